/**
 * Copies the identity of the clients behind recent changes to every node, so that it survives a
 * restart of a client's node. At first, only that node knows who the client is and what it changed.
 * So the nodes poll each other once a second, but only if keys have changed.
 */

import type { PeerRpc } from '../../../group/peer-rpc.js';
import { limits } from '../../../limits.js';
import type { Clock } from '../../../ports.js';
import type { Sender, Senders } from '../../../server/clients/senders.js';
import type { ChangeSender, ChangeSenders, KeyHistory } from './key-history.js';

const everyMs = 1000;

export interface SenderExchangeParts {
  readonly nodeId: string;
  readonly peerRpc: Pick<PeerRpc, 'call' | 'callAll'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly senders: Senders;
  readonly keyHistory: Pick<KeyHistory, 'newestIndex' | 'learnSenders'>;
}

function isSender(value: unknown): value is Sender {
  const { id, name, address, user } = Object(value) as Partial<Sender>;
  return typeof id === 'number' && [name, address, user].every((text) => typeof text === 'string');
}

const isChange = (value: unknown): value is ChangeSender =>
  Array.isArray(value) &&
  value.length === 5 &&
  value.every((each, at) => typeof each === (at === 3 ? 'string' : 'number'));

/** Returns null if the answer is invalid. */
function sendersIn(answer: unknown): ChangeSenders | null {
  const { deleted, changed, databases } = Object(answer) as Partial<ChangeSenders>;
  const isWhole = [deleted, changed, databases].every(
    (some) => Array.isArray(some) && some.every(isChange),
  );
  return isWhole ? (answer as ChangeSenders) : null;
}

export class SenderExchange {
  private askedAtMs = Number.NEGATIVE_INFINITY;
  /** The log index of our newest change at the last poll, and at the poll before that. */
  private askedIndex = 0;
  private knownIndex = 0;
  private isAsking = false;

  constructor(private readonly parts: SenderExchangeParts) {}

  /** Call it regularly. */
  async tick(): Promise<void> {
    const { clock, keyHistory } = this.parts;
    const { newestIndex } = keyHistory;
    const now = clock.monotonicMs();
    const isDue = now - this.askedAtMs >= everyMs && newestIndex !== this.knownIndex;
    if (!isDue || this.isAsking) return;
    this.askedAtMs = now;
    this.isAsking = true;
    try {
      await this.ask(newestIndex);
    } finally {
      this.isAsking = false;
    }
  }

  private async ask(newestIndex: number): Promise<void> {
    const { peerRpc, keyHistory } = this.parts;
    // Ask for the changes after the index of the poll before last. That covers each change twice,
    // in case the other node hadn't applied it yet the first time.
    const answers = await peerRpc.callAll('change-senders', this.knownIndex);
    const reported = [...answers.values()].map(sendersIn).filter((senders) => senders !== null);
    for (const senders of reported) {
      keyHistory.learnSenders(senders);
      const { deleted, changed, databases } = senders;
      await this.learnClients([...databases, ...deleted, ...changed]);
    }
    if (reported.length > 0) {
      this.knownIndex = this.askedIndex;
      this.askedIndex = newestIndex;
    }
  }

  private async learnClients(changes: readonly ChangeSender[]): Promise<void> {
    const { nodeId, peerRpc, senders } = this.parts;
    const wanted = new Map<string, Set<number>>();
    for (const [, , , node, number] of changes) {
      if (node === nodeId || senders.of(node, number) !== null) continue;
      const numbers = wanted.get(node) ?? new Set();
      wanted.set(node, numbers);
      // Any clients beyond the limit are looked up in a later poll, if they make more changes.
      if (numbers.size < limits.keyHistoryShownMax) numbers.add(number);
    }
    const ask = async ([node, some]: readonly [string, ReadonlySet<number>]) => {
      const numbers = [...some];
      const answer = await peerRpc.call(node, 'senders', numbers);
      if (!Array.isArray(answer)) return;
      for (const [at, number] of numbers.entries()) {
        const sender: unknown = answer[at];
        if (isSender(sender)) senders.learn(node, number, sender);
      }
    };
    await Promise.all([...wanted].map(ask));
  }
}
