/**
 * Describes a part of the state beside the keys. Only entries of the log change it, so it is equal
 * on all nodes. The floors below do not name it: machine/parts.ts lists all parts and calls them.
 */
import type { Keyspace } from '../keyspace/keyspace.js';
import type { DatabaseWatcher, WriteGuard, WriteSpec } from '../specs/command-spec.js';
import type { SharedSettingsMap } from './shared-settings.js';

/** The rest of the state. */
export interface PartHost {
  readonly keyspace: Keyspace;
  readonly settings: SharedSettingsMap;
}

/** `State` is a class that no other part has. Commands find it with `context.parts.get()`. */
export interface Part<State extends object = object> {
  /**
   * The commands that change it. Scripts cannot send them, and clients only those of the server.
   */
  readonly commands: readonly WriteSpec[];
  /** Returns the state, unless `stored` restores it. */
  create(host: PartHost): State;
  /** Absent if all of its state is in the shared settings. */
  readonly stored?: StoredPart<State>;
  writeGuard?(state: State): WriteGuard;
  databaseWatcher?(state: State): DatabaseWatcher;
  /** The state comes from a backup or a survivor, and becomes that of a new cluster. */
  beginLog?(state: State): void;
}

/** What a part adds to a snapshot, and so to the digest, which is a hash of the same bytes. */
export interface StoredPart<State> {
  /** The name of its summary among the settings in the header. */
  readonly name: string;
  /** Identifies its chunks. Kinds below 100 belong to the keyspace. */
  readonly chunkKind: number;
  openView(state: State): PartView;
  restorer(): PartRestorer<State>;
}

/**
 * A part as it was when the view was opened. One that was never used has no summary and no chunks,
 * so releases without the part have the same snapshot.
 */
export interface PartView {
  /** One line, by which the restorer knows whether it has got all chunks. */
  readonly summary: string | null;
  /** Returns null after the last chunk. */
  next(): Uint8Array | null;
  close?(): void;
}

export interface PartRestorer<State> {
  /** Returns false if the chunk has another kind. */
  take(chunk: Uint8Array): boolean;
  /** Call after the last chunk. Throws CORRUPT if the chunks do not match the summary. */
  finish(summary: string | null, host: PartHost): State;
}
