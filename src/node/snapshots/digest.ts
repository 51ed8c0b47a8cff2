/**
 * Computes a digest for comparing nodes' states. It hashes exactly the bytes that a snapshot at the
 * same index would contain, so equal digests mean identical replicas, including their eviction
 * order. It reads one chunk of a copy-on-write view per event loop iteration, so that millions of
 * keys don't block the event loop.
 */
import { createHash } from 'node:crypto';
import type { Clock } from '../../ports.js';
import type { AppliedState } from '../consensus/applied-state.js';
import { closeView } from './spooled-view.js';

export interface StateDigest {
  readonly index: number;
  /** A hash of 40 hexadecimal digits. */
  readonly digest: string;
}

type State = Pick<AppliedState, 'machine' | 'untilKeys'>;

interface Digests {
  readonly current: Promise<StateDigest>;
  /** The digest that will begin when the current one is done. */
  next: Promise<StateDigest> | null;
}

/** Weak references let unused states be freed. */
const inProgress = new WeakMap<State, Digests>();

/**
 * Computes one digest at a time, because the number of views is limited and snapshots need them
 * too. All requests that arrive in the meantime share the next digest, so retries don't build up a
 * queue.
 */
export function digestOf(state: State, clock: Clock): Promise<StateDigest> {
  const digests = inProgress.get(state);
  if (digests === undefined) return begin(state, clock);
  const next = () => begin(state, clock);
  digests.next ??= digests.current.then(next, next);
  return digests.next;
}

function begin(state: State, clock: Clock): Promise<StateDigest> {
  const digests: Digests = { current: walk(state, clock), next: null };
  inProgress.set(state, digests);
  const ended = () => {
    if (digests.next === null) inProgress.delete(state);
  };
  digests.current.then(ended, ended);
  return digests.current;
}

async function walk(state: State, clock: Clock): Promise<StateDigest> {
  while (state.machine.keyspace.isReleased) await state.untilKeys();
  const { machine } = state;
  const index = machine.appliedIndex;
  const view = machine.openSnapshot();
  const hash = createHash('sha1');
  try {
    for (let chunk = view.next(); chunk !== null; chunk = view.next()) {
      hash.update(chunk);
      await new Promise<void>((resolve) => clock.nextIteration(resolve));
    }
  } finally {
    await closeView(view, clock);
  }
  return { index, digest: hash.digest('hex') };
}
