/**
 * Changes of the members and the leader. If the result is unknown, the cluster is checked for it.
 */
import type { ClusterNodes } from '../../../src/features/inspection/shapes/nodes.js';
import { type Outcome, readJson } from '../../data/api.js';
import { chosenShard } from '../../data/chosen-shard.js';
import { reportOutcome, showNote } from '../../data/notes.js';

interface Change {
  /** The change in a few words, such as "add n4". */
  readonly about: string;
  /** Null if there is nothing to add, because each page shows the leader. */
  readonly done: string | null;
  readonly send: () => Promise<Outcome>;
  /** Returns whether the change has taken effect. */
  readonly holds: (cluster: ClusterNodes) => boolean;
}

const checksMax = 5;
const betweenMs = 1000;

async function hasTakenEffect(holds: Change['holds'], shard: string | null): Promise<boolean> {
  for (let at = 0; at < checksMax; at++) {
    const cluster = await readJson<ClusterNodes>('v1/cluster/nodes', { shard }).catch(() => null);
    if (cluster !== null && holds(cluster)) return true;
    await new Promise<void>((resolve) => setTimeout(resolve, betweenMs));
  }
  return false;
}

async function settle(change: Change, outcome: Outcome, shard: string | null): Promise<void> {
  const { about, done, holds } = change;
  if (
    outcome.kind === 'done' ||
    (outcome.kind === 'not-known' && (await hasTakenEffect(holds, shard)))
  ) {
    if (done !== null) showNote('done', `Done: ${about}`, done);
    return;
  }
  const retry = () => {
    chosenShard.set(shard);
    void runChange(change);
  };
  reportOutcome(outcome, { about, retry, check: () => void settle(change, outcome, shard) });
}

/** Sends a change, and shows its result. */
export async function runChange(change: Change): Promise<void> {
  const shard = chosenShard.value;
  await settle(change, await change.send(), shard);
}
