/**
 * The interface of a *part*, which is a piece of replicated state other than keys. Only log entries
 * change a part, so it is the same on all nodes. Lower layers don't refer to any specific part:
 * machine/parts.ts lists them all and calls them through this interface.
 */
import type { Keyspace } from '../keyspace/keyspace.js';
import type { DatabaseWatcher, WriteGuard, WriteSpec } from '../specs/command-spec.js';
import type { SharedSettingsMap } from './shared-settings.js';

/** The rest of the state, which a part may use. */
export interface PartHost {
  readonly keyspace: Keyspace;
  readonly settings: SharedSettingsMap;
}

/**
 * `State` must be a class that no other part uses. Commands look it up with `context.parts.get()`.
 */
export interface Part<State extends object = object> {
  /**
   * The commands that change the part. Scripts can't call them, and clients can only send those
   * that the server exposes.
   */
  readonly commands: readonly WriteSpec[];
  /** Creates the initial state. It isn't called if `stored` restores the state from a snapshot. */
  create(host: PartHost): State;
  /** Absent if all of its state is in the shared settings. */
  readonly stored?: StoredPart<State>;
  /** Returns the check by which the part can refuse writes. */
  writeGuard?(state: State): WriteGuard;
  /** Returns the object to notify when databases are flushed or swapped. */
  databaseWatcher?(state: State): DatabaseWatcher;
  /** Called when the state from a backup or a surviving node becomes the start of a new cluster. */
  beginLog?(state: State): void;
}

/**
 * How a part is stored in snapshots. The digest by which nodes compare their states hashes the same
 * bytes, so it covers the part.
 */
export interface StoredPart<State> {
  /** The name under which its summary appears among the settings in the snapshot's header. */
  readonly name: string;
  /** Identifies its chunks. Kinds below 100 belong to the keyspace. */
  readonly chunkKind: number;
  openView(state: State): PartView;
  restorer(): PartRestorer<State>;
  /**
   * Returns a 32-bit number for the summary of each entry, so it must be cheap. It may only depend
   * on what a snapshot stores. Use counters for anything that changes with ordinary writes.
   */
  fingerprint(state: State): number;
}

/**
 * A part as it was when the view was opened. A part that was never used must have no summary and no
 * chunks, so that its snapshot matches that of a release without the part.
 */
export interface PartView {
  /**
   * A line for the snapshot's header, which lets the restorer check that it has received all
   * chunks.
   */
  readonly summary: string | null;
  /** Returns null after the last chunk. */
  next(): Uint8Array | null;
  close?(): void;
}

export interface PartRestorer<State> {
  /** Consumes a chunk. Returns false if the chunk is of another kind. */
  take(chunk: Uint8Array): boolean;
  /** Call after the last chunk. Throws CORRUPT if the chunks do not match the summary. */
  finish(summary: string | null, host: PartHost): State;
}
