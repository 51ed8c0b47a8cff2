/** The Shards page: who has which slots, how full each shard is, and what is being moved. */
import type {
  MoveStatus,
  ShardStatus,
  ShardsStatus,
} from '../../src/features/shards/shapes/shards.js';
import { count, moment, size } from '../data/format.js';
import { usePolled } from '../data/poll.js';
import { Bar } from '../parts/bar.js';
import { Empty } from '../parts/empty.js';
import { Findings } from '../parts/findings.js';
import { FoldingTable } from '../parts/folding-table.js';
import { Icon } from '../parts/icon.js';
import { PageHeader } from '../parts/page-header.js';
import { Stats } from '../parts/stats.js';
import { NumberCell } from './queues/cells.js';
import { movesOf, shardFindings, shardStats, slotCount, slotsText } from './shards/texts.js';

const everyMs = 2000;

const pills = {
  serving: ['ok', 'ok'],
  success: ['ok', 'ok'],
  running: ['wait', 'up'],
  cancelled: ['wait', 'warn'],
  removed: ['wait', 'warn'],
  restored: ['bad', 'warn'],
  unreachable: ['unknown', 'not-known'],
  failed: ['bad', 'warn'],
} as const;

function StateCell({ state }: { state: keyof typeof pills }) {
  const [style, icon] = pills[state];
  return (
    <td role="cell" class="c-state">
      <span class={`pill ${style}`}>
        <Icon name={icon} />
        {state}
      </span>
    </td>
  );
}

function ShareCell({ label, bytes, of }: { label: string; bytes: number; of: number }) {
  return (
    <NumberCell label={label}>
      {of > 0 ? `${size(bytes)} of ${size(of)}` : size(bytes)}
      {of > 0 && <Bar parts={[{ share: bytes / of, tone: 'accent' }]} />}
    </NumberCell>
  );
}

const shardColumns = [
  ['Shard'],
  ['State', 'w-state'],
  ['Ranges'],
  ['Slots', 'w-figure', 'num'],
  ['Keys', 'w-seen', 'num'],
  ['Memory', 'w-trend', 'num'],
] as const;

function ShardLine({
  shard: { name, slots, nodes, report, error, isRemoved },
}: {
  shard: ShardStatus;
}) {
  const connected = nodes.filter((node) => node.connected).length;
  const state = report?.isRestored ? 'restored' : isRemoved ? 'removed' : 'serving';
  return (
    <tr role="row">
      <td role="cell" class="c-key whole">
        {name}
        <span class="two">
          {error ?? `Leader: ${nodes[0]!.address}, ${connected} of ${nodes.length} nodes connected`}
        </span>
      </td>
      <StateCell state={report === null ? 'unreachable' : state} />
      <td role="cell" class="c-group whole">
        {slotsText(slots)}
      </td>
      <NumberCell label="slots">{count(slotCount(slots))}</NumberCell>
      <NumberCell label="keys" isQuiet={report === null}>
        {report === null ? 'unknown' : count(report.keys)}
      </NumberCell>
      {report === null ? (
        <NumberCell label="memory" isQuiet>
          unknown
        </NumberCell>
      ) : (
        <ShareCell label="memory" bytes={report.usedBytes} of={report.maxmemory} />
      )}
    </tr>
  );
}

const moveColumns = [
  ['Migration'],
  ['State', 'w-state'],
  ['Ranges'],
  ['Slots', 'w-figure', 'num'],
  ['Remaining', 'w-seen', 'num'],
  ['Copied', 'w-trend', 'num'],
] as const;

function MoveLine({ move }: { move: MoveStatus }) {
  return (
    <tr role="row">
      <td role="cell" class="c-key whole">
        {move.from} to {move.to}
        <span class="two">{move.message || moment(move.createdMs)}</span>
      </td>
      <StateCell state={move.state} />
      <td role="cell" class="c-group whole">
        {slotsText(move.slots)}
      </td>
      <NumberCell label="slots">{count(slotCount(move.slots))}</NumberCell>
      <NumberCell label="remaining" isQuiet={move.left.length === 0}>
        {count(slotCount(move.left))}
      </NumberCell>
      <ShareCell label="copied" bytes={move.copiedBytes} of={move.bytes} />
    </tr>
  );
}

export function Shards() {
  const polled = usePolled<ShardsStatus>('v1/shards', everyMs);
  const status = polled.value;
  const header = <PageHeader title="Shards" source={polled} />;
  if (status === null) return <div class="page">{header}</div>;
  if (status.shards.length === 0) {
    const more = "Run 'tgcache-node shard enable' to make this cluster the first shard.";
    return (
      <div class="page">
        {header}
        <Empty icon="shards" title="Sharding is not enabled" more={more} />
      </div>
    );
  }
  const moves = movesOf(status);
  return (
    <div class="page">
      {header}
      <Stats stats={shardStats(status)} />
      <Findings rows={shardFindings(status)} />
      <section class="panel" aria-label="Shards">
        <FoldingTable look="queue-table" columns={shardColumns}>
          {status.shards.map((shard) => (
            <ShardLine key={shard.id} shard={shard} />
          ))}
        </FoldingTable>
      </section>
      {moves.length > 0 && (
        <section class="panel" aria-labelledby="moves">
          <header>
            <h2 id="moves">Slot migrations</h2>
            <p>running first, then most recent</p>
          </header>
          <FoldingTable look="queue-table" columns={moveColumns}>
            {moves.map((move) => (
              <MoveLine key={move.name} move={move} />
            ))}
          </FoldingTable>
        </section>
      )}
    </div>
  );
}
