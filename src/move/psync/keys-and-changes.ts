/** What the followers of a FollowerServer get. The caller implements it. */
import type { Word } from '../../resp/words.js';

export type Command = readonly Word[];

/** Where the changes go. */
export interface ChangeSink {
  /**
   * Adds commands that change this database. They reach the followers in the order of the calls.
   * The keys of a copy may contain some of their effects already, so each command must set the
   * state of its keys, like SET, RESTORE with REPLACE, DEL and FLUSHDB.
   */
  write(database: number, commands: readonly Command[]): void;
  /**
   * Some changes are lost, or cannot be expressed as commands. Each follower gets all keys again.
   * Call it when all later changes will be written.
   */
  restart(): void;
}

export interface KeysAndChanges {
  /**
   * Begins to write the changes to `sink`. Resolves when every later change will be written. It is
   * called once, when the first follower arrives. Later failures are the concern of the
   * implementation, which retries, and calls `restart` if it missed changes.
   */
  follow(sink: ChangeSink): Promise<void>;
  /**
   * Passes an RDB file to `save` with all keys at one moment after the call. It may call `save`
   * again, to begin from the start.
   */
  copy(save: (pieces: AsyncIterable<Uint8Array>) => Promise<void>): Promise<void>;
  /** Resolves when every change that was acknowledged before the call is written to the sink. */
  caughtUp(): Promise<void>;
}
