/** Dialogs that change the members or the leader. */
import { useState } from 'preact/hooks';
import type { ClusterNodes, NodeRow } from '../../../src/features/inspection/shapes/nodes.js';
import { change, changeJson } from '../../data/api.js';
import { joined } from '../../data/format.js';
import { Dialog } from '../../parts/dialog.js';
import { Field } from '../../parts/field.js';
import { Icon } from '../../parts/icon.js';
import { runChange } from './changes.js';
import { votesOf, whyNotLead } from './health.js';
import { isAddress, StartCommand } from './start-command.js';

export interface DialogProps {
  readonly cluster: ClusterNodes;
  readonly onClose: () => void;
}

interface NodeDialogProps extends DialogProps {
  readonly node: NodeRow;
}

const member = (id: string) => `v1/cluster/members/${encodeURIComponent(id)}`;

/** Returns n4 after n1, n2 and n3. Returns an empty text if the names have no numbers. */
function nextName({ nodes }: ClusterNodes): string {
  const numbered = nodes.map(({ id }) => /^(.*?)(\d+)$/.exec(id));
  const [first] = numbered;
  if (first == null || numbered.some((each) => each?.[1] !== first[1])) return '';
  return `${first[1]}${Math.max(...numbered.map((each) => Number(each![2]))) + 1}`;
}

/** Returns the next port if all nodes run on one machine, otherwise an empty text. */
function nextAddress({ nodes }: ClusterNodes): string {
  const hosts = new Set(nodes.map(({ peerAddress }) => peerAddress.replace(/:\d+$/, '')));
  const ports = nodes.map(({ peerAddress }) => Number(/\d+$/.exec(peerAddress)?.[0]));
  return hosts.size === 1 ? `${[...hosts][0]}:${Math.max(...ports) + 1}` : '';
}

export function AddNode({ cluster, onClose }: DialogProps) {
  const [id, setId] = useState(() => nextName(cluster));
  const [address, setAddress] = useState(() => nextAddress(cluster));
  const [learner, setLearner] = useState(false);
  const isTaken = cluster.nodes.some((node) => node.id === id);
  const isName = /^[\w.-]{1,64}$/.test(id) && !isTaken;
  const isWhole = isName && isAddress(address);
  const add = () => {
    if (!isWhole) return;
    onClose();
    void runChange({
      about: `add ${id}`,
      done: learner
        ? 'It was added as a learner.'
        : 'It will become a voter once it is running and has caught up.',
      send: () => changeJson('POST', 'v1/cluster/members', { id, address, learner }),
      holds: ({ nodes }) => nodes.some((node) => node.id === id),
    });
  };
  return (
    <Dialog title="Add node" onClose={onClose} onDo={add}>
      <Field
        label="Node ID"
        hint="Choose an ID that this cluster has never used."
        wrong={isTaken ? `${id} already exists` : null}
      >
        {(tied) => (
          <input
            class="input mono"
            value={id}
            onInput={({ currentTarget }) => setId(currentTarget.value.trim())}
            {...tied}
          />
        )}
      </Field>
      <Field
        label="Peer address"
        hint="The address that other nodes connect to, such as 10.0.0.4:17001"
      >
        {(tied) => (
          <input
            class="input mono"
            value={address}
            onInput={({ currentTarget }) => setAddress(currentTarget.value.trim())}
            {...tied}
          />
        )}
      </Field>
      <label class="check">
        <input
          type="checkbox"
          checked={learner}
          onChange={({ currentTarget }) => setLearner(currentTarget.checked)}
        />
        <span>
          Keep as a learner
          <br />
          <small class="hint">Otherwise, it becomes a voter once it has caught up.</small>
        </span>
      </label>
      {isWhole && (
        <div>
          <p class="hint">Give the node the same cluster-secret as the others, and start it:</p>
          <StartCommand id={id} address={address} cluster={cluster} />
        </div>
      )}
      <footer>
        <button class="btn" type="button" onClick={onClose}>
          Cancel
        </button>
        <button class="btn first" type="submit" disabled={!isWhole}>
          <Icon name="add" />
          Add {isName ? id : 'node'}
        </button>
      </footer>
    </Dialog>
  );
}

export function HowToStart({ cluster, node, onClose }: NodeDialogProps) {
  return (
    <Dialog title={`Start ${node.id}`} onClose={onClose} onDo={onClose}>
      <p>
        The other nodes expect it at {node.peerAddress}. Run this on that machine, with the same
        cluster-secret:
      </p>
      <StartCommand id={node.id} address={node.peerAddress} cluster={cluster} />
      <footer>
        <button class="btn first" type="submit" data-focus>
          Close
        </button>
      </footer>
    </Dialog>
  );
}

export function RemoveNode({ cluster, node, onClose }: NodeDialogProps) {
  const { id } = node;
  const left = cluster.voters.filter((voter) => voter !== id);
  const needed = Math.floor(left.length / 2) + 1;
  const isVoter = left.length < cluster.voters.length;
  const remove = () => {
    onClose();
    void runChange({
      about: `remove ${id}`,
      done: 'Its process will exit automatically.',
      send: () => change('DELETE', member(id)),
      holds: ({ nodes }) => !nodes.some((each) => each.id === id),
    });
  };
  return (
    <Dialog title={`Remove ${id} from the cluster?`} onClose={onClose} onDo={remove}>
      <p>
        {id === cluster.leader && 'Leadership will be transferred first. '}
        {isVoter
          ? `Writes will then need ${needed} of the ${left.length} remaining voters ` +
            `(${joined(left)}).`
          : "It isn't a voter, so clients won't be affected."}{' '}
        To rejoin, {id} must start with an empty data directory.
      </p>
      <footer>
        <button class="btn" type="button" data-focus onClick={onClose}>
          Cancel
        </button>
        <button class="btn removes first" type="submit">
          Remove {id}
        </button>
      </footer>
    </Dialog>
  );
}

export function TransferLeadership({ cluster, node, onClose }: NodeDialogProps) {
  const others = cluster.nodes.filter(({ id }) => id !== node.id);
  const { voters } = votesOf(cluster);
  const [chosen, setChosen] = useState(
    () => others.find((each) => whyNotLead(each, voters) === null)?.id ?? null,
  );
  const target = others.find(({ id }) => id === chosen);
  const canLead = target !== undefined && whyNotLead(target, voters) === null;
  const transfer = () => {
    if (!canLead) return;
    onClose();
    void runChange({
      about: `make ${chosen} the leader`,
      done: null,
      send: () => changeJson('POST', 'v1/cluster/leader', { id: chosen }),
      holds: ({ leader }) => leader === chosen,
    });
  };
  return (
    <Dialog title={`Transfer leadership from ${node.id}`} onClose={onClose} onDo={transfer}>
      <div class="choices">
        {others.map((each) => {
          const why = whyNotLead(each, voters);
          const zone = each.zone === null ? '' : `, zone ${each.zone}`;
          return (
            <label class={why === null ? 'choice' : 'choice off'} key={each.id}>
              <input
                type="radio"
                name="to"
                checked={each.id === chosen}
                disabled={why !== null}
                onChange={() => setChosen(each.id)}
              />
              <span>
                <b>{each.id}</b>
                <small>{why ?? `up to date${zone}`}</small>
              </span>
            </label>
          );
        })}
      </div>
      <p>Writes pause briefly, but none of them fail.</p>
      <footer>
        <button class="btn" type="button" data-focus onClick={onClose}>
          Cancel
        </button>
        <button class="btn first" type="submit" disabled={!canLead}>
          <Icon name="hand-over" />
          Transfer{chosen !== null && ` to ${chosen}`}
        </button>
      </footer>
    </Dialog>
  );
}
