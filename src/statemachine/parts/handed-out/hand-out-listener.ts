/** What a listener of the keyspace learns about waiting clients, in order with the changes. */
import type { KeyListener } from '../../keyspace/records/key-listener.js';

export interface HandOutListener extends KeyListener {
  /** The command with this name is about to run for a waiting client. */
  handingOut?(owner: string, wait: number, command: string): void;
  /**
   * A command was run for a waiting client. `answer` is its stored reply, or null if it has found
   * nothing. `attempt` is the name of the attempt of TGCACHE ONCE, if the client uses it.
   */
  handedOut?(owner: string, wait: number, answer: string | null, attempt?: string): void;
  /** Elements that a waiting client did not get are in this key again. `key` is latin1. */
  returned?(key: string, database: number, elements: number): void;
  /** A process of a node was given up, so its waiting clients get nothing more. */
  processLost?(owner: string): void;
}
