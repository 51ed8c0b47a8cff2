/**
 * The interface through which a `FollowerServer` gets its snapshots and changes from the caller.
 */
import type { Word } from '../../resp/words.js';
import type { TargetName } from '../rdb/targets.js';

export type Command = readonly Word[];

/** Commands that change one database. */
export type Change = readonly [database: number, commands: readonly Command[]];

export type SaveCopy = (pieces: AsyncIterable<Uint8Array>) => Promise<void>;

/** Where the changes go. */
export interface ChangeSink {
  /** Each follower runs these commands once, in the order of the calls. */
  write(changes: readonly Change[]): void;
  /**
   * Makes every follower copy all keys again, because changes were lost or can't be expressed as
   * commands. After a broken connection, for example, only call it once changes are reaching
   * write() again. Otherwise, followers could miss the ones made right after their new copy.
   */
  restart(): void;
  /** The size of the replication backlog in bytes. */
  readonly bytesMax: number;
}

export interface KeysAndChanges {
  /**
   * Called before a follower is sent anything, with the format that each follower can read. If that
   * requires a change of format, the implementation must call the sink's `restart`.
   */
  admit(reads: readonly TargetName[]): void;
  /**
   * Starts writing changes to `sink`, and resolves once every later change is sure to be written.
   * It is called when the first follower arrives. The implementation must handle later failures
   * itself, by retrying and by calling `restart` if it missed changes.
   */
  follow(sink: ChangeSink): Promise<void>;
  /**
   * Passes `save` an RDB snapshot that is taken after this call. It may call `save` again to start
   * over. It then calls `onAligned` at the moment when the sink has received exactly the changes
   * that the snapshot contains.
   */
  copy(save: SaveCopy, onAligned: () => void): Promise<void>;
  /**
   * Resolves once every change acknowledged before the call has been written to the sink. Returns a
   * description of any data that couldn't be sent, or null.
   */
  caughtUp(): Promise<string | null>;
}
