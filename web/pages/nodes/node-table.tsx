/** The table of nodes, with the role, the progress, the address and the actions of each. */
import type { ClusterNodes, NodeRow } from '../../../src/features/inspection/shapes/nodes.js';
import { change } from '../../data/api.js';
import { about, size, took } from '../../data/format.js';
import { useRights } from '../../data/session.js';
import { FoldingTable } from '../../parts/folding-table.js';
import { Icon } from '../../parts/icon.js';
import { runChange } from './changes.js';
import { hasLittleDisk, healthOf, votesOf, whyNotLead } from './health.js';
import { LogShare } from './log-share.js';

export type NodeDialog = 'transfer' | 'remove' | 'start';

function Role({ node }: { node: NodeRow }) {
  const { role, says } = node;
  const health = healthOf(node);
  const asks = says?.standing?.candidacy != null;
  const [style, icon, text] =
    health === 'silent' || health === 'new'
      ? ['bad', 'silent', health === 'new' ? 'not connected' : 'unreachable']
      : asks
        ? ['wait', 'vote', 'candidate']
        : role === 'leader'
          ? ['leads', 'leader', 'leader']
          : health === 'behind'
            ? ['wait', 'behind', role === 'learner' ? 'learner' : 'catching up']
            : ['ok', 'ok', node.isSpare ? 'spare' : role];
  return (
    <span class={`pill ${style}`}>
      <Icon name={icon!} />
      {text}
    </span>
  );
}

/** A line can break before the port. */
function Address({ text }: { text: string }) {
  const at = text.lastIndexOf(':') + 1;
  return (
    <>
      {text.slice(0, at)}
      <wbr />
      {text.slice(at)}
    </>
  );
}

function Where({ node }: { node: NodeRow }) {
  const { zone, clientAddress, peerAddress, says } = node;
  return (
    <>
      {zone === null ? <Address text={clientAddress ?? peerAddress} /> : `zone ${zone}`}
      <span class="two">
        {zone !== null && <Address text={clientAddress ?? peerAddress} />}
        {says !== null && (
          <span class="only-wide">
            {zone !== null && ', '}up {about(says.upMs)}
          </span>
        )}
      </span>
    </>
  );
}

/** The CPU time of the node, and the space on its disk. */
function Load({ node: { says } }: { node: NodeRow }) {
  const { cpuShare = null, disk = null } = says ?? {};
  return (
    <>
      {cpuShare === null ? '–' : `${Math.round(cpuShare * 100)}% of a core`}
      {disk !== null && (
        <span class={hasLittleDisk(disk) ? 'two text-bad' : 'two'}>
          {size(disk.freeBytes)} of {size(disk.totalBytes)} free
        </span>
      )}
    </>
  );
}

interface RowProps {
  readonly cluster: ClusterNodes;
  readonly node: NodeRow;
  readonly leftMs: number | undefined;
  readonly onAsk: (what: NodeDialog, id: string) => void;
}

function promote({ id }: NodeRow): void {
  void runChange({
    about: `promote ${id}`,
    done: 'It is now a voter.',
    send: () => change('POST', `v1/cluster/members/${encodeURIComponent(id)}/promote`),
    holds: ({ voters }) => voters.includes(id),
  });
}

function Actions({ cluster, node, onAsk }: RowProps) {
  const { mayChange } = useRights();
  const { id, staysLearner, role } = node;
  const { voters } = votesOf(cluster);
  const health = healthOf(node);
  const isLate = health !== 'ok';
  const canTransfer = cluster.nodes.some(
    (each) => each.id !== id && whyNotLead(each, voters) === null,
  );
  const isAlone = voters.length === 1 && voters[0] === id;
  const whyWait = staysLearner
    ? 'Available once the node has caught up.'
    : 'The node is promoted automatically once it has caught up.';
  return (
    <div class="acts">
      {role === 'leader' && mayChange('tgcache|transfer-leader') && (
        <button
          class="btn"
          type="button"
          disabled={!canTransfer}
          title={canTransfer ? 'Transfer leadership' : 'No other node can take over right now.'}
          onClick={() => onAsk('transfer', id)}
        >
          Transfer…
        </button>
      )}
      {mayChange('tgcache|member') && (
        <>
          {health === 'new' && (
            <button class="btn" type="button" onClick={() => onAsk('start', id)}>
              Start command
            </button>
          )}
          {role === 'learner' && health !== 'new' && (
            <button
              class="btn"
              type="button"
              disabled={isLate}
              title={isLate ? whyWait : undefined}
              onClick={() => promote(node)}
            >
              Promote
            </button>
          )}
          <button
            class="btn plain"
            type="button"
            aria-label={`Remove ${id}`}
            disabled={isAlone}
            title={isAlone ? "The only voter can't be removed." : undefined}
            onClick={() => onAsk('remove', id)}
          >
            Remove…
          </button>
        </>
      )}
    </div>
  );
}

function Row(props: RowProps) {
  const { cluster, node, leftMs } = props;
  const leader = cluster.nodes.find(({ id }) => id === cluster.leader);
  const roundTripMs = node.silentSince === null ? (node.follows?.roundTripMs ?? null) : null;
  return (
    <tr role="row">
      <td role="cell" class="c-who">
        <span class="who">{node.id}</span>
      </td>
      <td role="cell" class="c-role">
        <Role node={node} />
      </td>
      <td role="cell" class="c-log">
        <LogShare node={node} leader={leader} leftMs={leftMs} />
      </td>
      <td role="cell" class="c-latency num">
        {roundTripMs === null ? '–' : took(roundTripMs)}
      </td>
      <td role="cell" class="c-load">
        <Load node={node} />
      </td>
      <td role="cell" class="c-memory num">
        {node.says === null ? '–' : size(node.says.residentBytes)}
      </td>
      <td role="cell" class="c-facts">
        <Where node={node} />
      </td>
      <td role="cell" class="c-acts">
        <Actions {...props} />
      </td>
    </tr>
  );
}

const columns = [
  ['Node', 'w-who'],
  ['Role', 'w-role'],
  ['Replication'],
  ['Latency', 'w-latency', 'num', 'Round-trip time from the leader'],
  ['CPU and disk', 'w-load'],
  ['Memory', 'w-memory', 'num', 'Resident memory of the process'],
  ['Address', 'w-facts'],
  ['Actions', 'w-acts', 'sr'],
] as const;

export interface NodeTableProps {
  readonly cluster: ClusterNodes;
  readonly timeLeft: ReadonlyMap<string, number>;
  readonly onAsk: RowProps['onAsk'];
}

export function NodeTable({ cluster, timeLeft, onAsk }: NodeTableProps) {
  return (
    <section class="panel" aria-label="Nodes">
      <FoldingTable look="roomy members" columns={columns}>
        {cluster.nodes.map((node) => (
          <Row
            key={node.id}
            cluster={cluster}
            node={node}
            leftMs={timeLeft.get(node.id)}
            onAsk={onAsk}
          />
        ))}
      </FoldingTable>
    </section>
  );
}
