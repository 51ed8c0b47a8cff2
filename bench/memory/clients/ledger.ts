/**
 * Writes keys and finds out afterwards whether an acknowledged one is lost, in a cache that evicts.
 * Each key is written once, so the keys that exist and the evictions must add up to the writes. And
 * some keys have no TTL, so that `volatile-lru` must keep them: these are read back.
 */
import type { Client, Word } from './clients.js';

const keptBytesMax = 24 * 2 ** 20;
/** Values of medium length are kept at this interval, so that they span the whole load. */
const keptEvery = 50;
const shortBytesMax = 100;
const longBytesMin = 1_000_000;

interface Kept {
  readonly read: readonly Word[];
  readonly expected: Buffer;
}

export class Ledger {
  acknowledged = 0;
  private sent = 0;
  private keptBytes = 0;
  private readonly kept: Kept[] = [];

  /** Writes the value to a new key. */
  async set(client: Client, value: Buffer): Promise<void> {
    const key = `k:${value.length}:${this.sent++}`;
    const isKept = this.shouldKeep(value.length);
    if (isKept) this.keptBytes += value.length;
    const reply = await client.call('SET', key, value, ...(isKept ? [] : ['EX', 86_400]));
    if (reply instanceof Error) return;
    if (isKept) this.expect(['GET', key], value);
    else this.acknowledged++;
  }

  /** Records that a new key without a TTL was acknowledged, and what a read of it must return. */
  expect(read: readonly Word[], expected: Buffer): void {
    this.acknowledged++;
    this.kept.push({ read, expected });
  }

  /** Returns the number of lost writes at the node of `reader`. */
  async countLost(reader: Client, leader: Client): Promise<number> {
    let wrong = 0;
    for (let from = 0; from < this.kept.length; from += keptEvery) {
      const checks = this.kept.slice(from, from + keptEvery).map(async ({ read, expected }) => {
        const reply = await reader.demand(...read);
        if (!Buffer.isBuffer(reply) || !reply.equals(expected)) wrong++;
      });
      await Promise.all(checks);
    }
    const keys = Number(await reader.demand('DBSIZE'));
    return Math.max(wrong, this.acknowledged - keys - (await leader.info('evicted_keys')));
  }

  private shouldKeep(bytes: number): boolean {
    if (bytes <= shortBytesMax) return true;
    if (this.keptBytes + bytes > keptBytesMax) return false;
    return bytes >= longBytesMin || this.sent % keptEvery === 0;
  }
}
