/**
 * Restores a node from its data directory: the newest complete snapshot, and the log after it. If
 * the node crashed after storing a received snapshot but before updating its log, the two may not
 * match. The snapshot then wins, because it was made durable first (requirements 6, 42, 46).
 */
import { TgError } from '../../errors.js';
import type { LogStore, SnapshotStore } from '../../ports.js';
import type { RestoredLog, SnapshotMeta } from '../../raft/types.js';
import { StateMachine, StateMachineRestorer } from '../../statemachine/state-machine.js';
import type { Loading } from '../consensus/loading.js';
import { nodeLimits } from '../limits.js';

export interface Recovered {
  readonly log: RestoredLog;
  readonly machine: StateMachine;
  /** Size of the snapshot, or 0 if there is none. */
  readonly snapshotBytes: number;
}

export interface Inspected extends Recovered {
  /** The snapshot if it replaces the whole log, otherwise null. */
  readonly replacing: SnapshotMeta | null;
}

/** Called before the data takes any memory. `logBytes` counts the log after the snapshot. */
export type OnSizes = (snapshotBytes: number, logBytes: number) => void;

/**
 * Loads the node's state. The stores aren't modified until everything has been read and verified.
 */
export async function recover(
  logStore: LogStore,
  snapshots: SnapshotStore,
  loading: Loading,
  onSizes?: OnSizes,
): Promise<Recovered> {
  const found = await inspect(logStore, snapshots, loading, onSizes);
  // The snapshot store goes first, because that may free disk space that the log needs.
  await snapshots.accept?.();
  await logStore.accept?.();
  if (found.replacing === null) return found;
  await logStore.reset(found.replacing);
  return { ...found, log: await logStore.load(nodeLimits.logWindowBytesMax) };
}

/** Reads and checks the stores without changing them. */
export async function inspect(
  logStore: LogStore,
  snapshots: SnapshotStore,
  loading: Loading,
  onSizes?: OnSizes,
): Promise<Inspected> {
  const latest = await snapshots.latest();
  const snapshotBytes = latest === null ? 0 : await snapshots.byteLength(latest);
  loading.expect(snapshotBytes);
  const read = (logStore.inspect ?? logStore.load).bind(logStore);
  let logBytes = 0;
  let log = await read(nodeLimits.logWindowBytesMax, (index, bytes) => {
    const isApplied = index > (latest?.lastIncludedIndex ?? 0);
    if (isApplied) logBytes += bytes;
    // An entry after the snapshot counts twice toward the progress: to read it, and to apply it.
    loading.expect(isApplied ? 2 * bytes : bytes);
    loading.addLoaded(bytes);
  });
  checkBase(log, latest);
  onSizes?.(snapshotBytes, logBytes);
  let replacing: SnapshotMeta | null = null;
  if (latest !== null && latest.lastIncludedIndex > (log.snapshot?.lastIncludedIndex ?? 0)) {
    if (matches(log, latest)) log = { ...log, snapshot: latest };
    else replacing = latest;
  }
  const machine = await restoreMachine(snapshots, latest, (bytes) => {
    loading.addLoaded(bytes);
    loading.restoredBytes += bytes;
  });
  return { log, machine, snapshotBytes, replacing };
}

/** Checks that the snapshot under which the log was compacted still exists. */
function checkBase(log: RestoredLog, latest: SnapshotMeta | null): void {
  const base = log.snapshot?.lastIncludedIndex ?? 0;
  const have = latest?.lastIncludedIndex ?? 0;
  if (have >= base) return;
  throw new TgError(
    'CORRUPT',
    `the log needs a snapshot at index ${base}, but the newest one is at ${have}`,
  );
}

/** Returns true if the log contains the last entry of the snapshot or starts right after it. */
function matches(log: RestoredLog, snapshot: SnapshotMeta): boolean {
  const { lastIncludedIndex: index, lastIncludedTerm: term } = snapshot;
  if (index === log.beforeIndex) return log.beforeTerm === term;
  const entry = log.entries[index - log.beforeIndex - 1];
  if (entry !== undefined) return entry.term === term;
  // Entries older than the in-memory window can't be compared, but they were already durable here
  // when the snapshot was taken.
  return index < log.beforeIndex && index >= log.firstIndex;
}

/** Loads a stored snapshot. `onChunk` gets the size of each chunk. */
export async function restoreMachine(
  snapshots: SnapshotStore,
  meta: SnapshotMeta | null,
  onChunk: (bytes: number) => void,
): Promise<StateMachine> {
  if (meta === null) return new StateMachine();
  const restorer = new StateMachineRestorer('load');
  for await (const chunk of snapshots.read(meta, { reusesMemory: true })) {
    restorer.chunk(chunk);
    onChunk(chunk.length);
  }
  return finishRestore(restorer, meta);
}

/** Returns the state that a start would read from a snapshot taken now. */
export function rebuilt(machine: StateMachine): StateMachine {
  const restorer = new StateMachineRestorer();
  const view = machine.openSnapshot();
  try {
    for (let chunk = view.next(); chunk !== null; chunk = view.next()) {
      restorer.chunk(new Uint8Array(chunk));
    }
  } finally {
    view.close();
  }
  return restorer.finish();
}

/**
 * Returns the restored state machine.
 *
 * @throws TgError CORRUPT if the chunks hold the state at a different index than `meta` says.
 */
export function finishRestore(restorer: StateMachineRestorer, meta: SnapshotMeta): StateMachine {
  const machine = restorer.finish();
  if (machine.appliedIndex === meta.lastIncludedIndex) return machine;
  const text = `a snapshot at ${meta.lastIncludedIndex} holds the state at ${machine.appliedIndex}`;
  throw new TgError('CORRUPT', text);
}
