/**
 * Operators can see a key's history, which lists its recent changes and the clients that made them.
 * The history only stores a sender number for each client, and this class remembers who that was,
 * even after it disconnects. A client gets a new number when its user or name changes, so a number
 * always refers to the same user. Numbering starts at a random value, so that numbers from before a
 * restart aren't mistaken for new ones.
 */

import { limits } from '../../limits.js';
import type { Random } from '../../ports.js';
import { serverLimits } from '../limits.js';
import type { Client } from './client.js';

/** A client as it was when it sent a command. */
export interface Sender {
  readonly id: number;
  readonly name: string;
  /** HOST:PORT */
  readonly address: string;
  readonly user: string;
}

/** Numbers are smaller than this, as the history of keys stores them as signed 32-bit numbers. */
const numberEnd = 2 ** 31;

function keepNewest(senders: Map<unknown, Sender>): void {
  if (senders.size <= serverLimits.sendersMax) return;
  const [oldest] = senders.keys();
  senders.delete(oldest);
}

export class Senders {
  private readonly known = new Map<number, Sender>();
  /** Clients of other nodes, by node and number. */
  private readonly others = new Map<string, Sender>();
  /** The random starting point for this process's sender numbers and client IDs. */
  readonly base: number;
  private last: number;

  constructor(
    private readonly nodeId: string,
    random: Pick<Random, 'below'>,
  ) {
    this.base = random.below(numberEnd);
    this.last = this.base;
  }

  /** Registers a sender and returns its number, which is never 0. */
  add(client: Client): number {
    const { id, address, session } = client;
    this.last = (this.last + 1) % numberEnd || 1;
    this.known.set(this.last, { id, address, name: session.name, user: session.user.name });
    keepNewest(this.known);
    return this.last;
  }

  /** Returns null if this node does not know the client. */
  of(node: string, number: number): Sender | null {
    const sender =
      node === this.nodeId ? this.known.get(number) : this.others.get(`${node} ${number}`);
    return sender ?? null;
  }

  /** Remembers a client of another node, which may restart and forget it. */
  learn(node: string, number: number, sender: Sender): void {
    this.others.set(`${node} ${number}`, sender);
    keepNewest(this.others);
  }

  /** Answers the request of another node: null for each number that is not known. */
  answer(numbers: unknown): readonly (Sender | null)[] | undefined {
    if (!Array.isArray(numbers)) return undefined;
    return numbers
      .slice(0, limits.keyHistoryShownMax)
      .map((number) => this.known.get(number) ?? null);
  }
}
