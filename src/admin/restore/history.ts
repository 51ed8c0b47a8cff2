/**
 * Reads a stopped node's history without changing it. That consists of its snapshot and log, and
 * the undo copies of earlier states that it saved before flushes such as FLUSHALL.
 */
import { Loading } from '../../node/consensus/loading.js';
import { inspect } from '../../node/snapshots/recovery.js';
import { readLog } from '../../node/snapshots/stored-log.js';
import type { UndoSpan, UndoStore } from '../../ports.js';
import type { Entry, LogIndex, Term } from '../../raft/types.js';
import { decodeWallClock, PayloadKind, PayloadReader } from '../../statemachine/api/entries.js';
import { StateMachine } from '../../statemachine/state-machine.js';
import { openUndo } from '../../storage/undo-files.js';
import type { OpenStores } from './new-cluster.js';
import type { CheckedDirectory } from './out-warning.js';
import { readBackup } from './restore.js';

/** A stopped node's stores. */
export interface History extends Pick<OpenStores, 'log' | 'snapshots'>, CheckedDirectory {
  readonly undo: UndoStore;
  /** The node's ID. */
  readonly node: string;
  readonly clusterId: string;
}

export interface TimedEntry {
  readonly entry: Entry;
  /** Null for Raft's own entries, which have no timestamp. */
  readonly unixMs: number | null;
}

/**
 * A starting state and the entries to replay on it. The first entries may already be included in
 * the state, but there is no gap.
 */
export interface Replay {
  readonly machine: StateMachine;
  /** The term of the last entry that `machine` includes, or 0 if it is empty. */
  readonly term: Term;
  readonly entries: AsyncIterable<TimedEntry>;
  /** The last index that the node knew to be committed. */
  readonly commit: LogIndex;
}

/** Opens the node's current snapshot and the log that follows it. */
export async function openCurrent({ log, snapshots }: History): Promise<Replay> {
  const { log: found, machine, replacing } = await inspect(log, snapshots, new Loading(Date.now()));
  const last = replacing === null ? found.beforeIndex + found.entries.length : 0;
  return {
    machine,
    term: (replacing ?? found.snapshot)?.lastIncludedTerm ?? 0,
    entries: addTimes(readLog(log, found.firstIndex, last), machine.keyspace.wallAheadMs),
    // A node applies only committed entries.
    commit: Math.max(found.hardState.commit, machine.appliedIndex),
  };
}

/** Opens an undo copy: the state at `span.from`, and the entries up to `span.through`. */
export async function openKept({ undo }: History, span: UndoSpan): Promise<Replay> {
  const after = { entries: readKeptEntries(undo, span), commit: span.through.index };
  if (span.from.index === 0) return { ...after, machine: new StateMachine(), term: 0 };
  const file = await openUndo(undo, span);
  const { machine, head } = await readBackup(file.name, file.backup());
  return { ...after, machine, term: head.term };
}

export async function* readKeptEntries(
  undo: UndoStore,
  span: UndoSpan,
): AsyncGenerator<TimedEntry> {
  const file = await openUndo(undo, span);
  yield* addTimes(file.entries(), file.wallAheadMs);
}

/**
 * Adds each entry's Unix time. Entries are stamped by the log's clock, which all nodes share and
 * which can differ from the wall clock. `firstAheadMs` is how far the wall clock was ahead of it
 * before the first entry.
 */
async function* addTimes(
  batches: AsyncIterable<readonly Entry[]>,
  firstAheadMs: number,
): AsyncGenerator<TimedEntry> {
  const reader = new PayloadReader();
  let aheadMs = firstAheadMs;
  const timeOf = ({ kind, data }: Entry) => {
    if (kind !== 'command') return null;
    reader.open(data);
    if (reader.kind === PayloadKind.wallClock) aheadMs = decodeWallClock(reader.rest());
    return Math.floor(reader.stampMs + aheadMs);
  };
  for await (const entries of batches) {
    for (const entry of entries) yield { entry, unixMs: timeOf(entry) };
  }
}
