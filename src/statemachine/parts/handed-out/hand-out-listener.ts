/**
 * The events about blocked clients that a keyspace listener receives, in order with key changes.
 */
import type { KeyListener } from '../../keyspace/records/key-listener.js';

/** In these events, `owner` and `wait` identify the client, as they do in `Handed`. */
export interface HandOutListener extends KeyListener {
  /** The named command is about to run for a blocked client. */
  handingOut?(owner: string, wait: number, command: string): void;
  /**
   * A command has run for a blocked client. `answer` is its stored reply, or null if it found
   * nothing. `attempt` identifies the TGCACHE ONCE attempt, if the client uses that.
   */
  handedOut?(owner: string, wait: number, answer: string | null, attempt?: string): void;
  /** Elements that a blocked client didn't receive were put back into this key, given as latin1. */
  returned?(key: string, database: number, elements: number): void;
  /** A node's process was declared lost, so its blocked clients will receive nothing more. */
  processLost?(owner: string): void;
}
