/**
 * Random pipelines of clients that write on before they read, with short and long values, against a
 * plain copy of what they wrote: each byte of each reply is checked, and pushes come between them.
 */

import type { Socket } from 'node:net';
import { beforeAll, describe, expect, it } from 'vitest';
import { Prng } from '../../src/statemachine/bytes/prng.js';
import { type Cluster, pass, type ScenarioNode, startCluster } from '../harness/scenario/index.js';
import { scenario } from '../harness/scenario/scenario.js';
import { byTier } from '../harness/tiers/by-tier.js';

const channel = 'news';
const push = Buffer.from(`>3\r\n$7\r\nmessage\r\n$4\r\n${channel}\r\n$5\r\nhello\r\n`);
const subscribed = `>3\r\n$9\r\nsubscribe\r\n$4\r\n${channel}\r\n:1\r\n`;
const lengths = [0, 3, 700, 20_000, 70_000, 300_000, 1_100_000, 2_300_000];
/** Values are parts of it. */
const noise = Buffer.alloc(4_000_000);

let cluster: Cluster;

beforeAll(async () => {
  const prng = new Prng();
  prng.seed(1);
  for (let at = 0; at < noise.length; at += 4) noise.writeInt32LE(prng.next() | 0, at);
  cluster = await startCluster();
});

type Word = string | Buffer;

function encoded(words: readonly Word[]): Buffer {
  const parts = words.flatMap((word) => {
    const bytes = Buffer.from(word as string);
    return [Buffer.from(`$${bytes.length}\r\n`), bytes, Buffer.from('\r\n')];
  });
  return Buffer.concat([Buffer.from(`*${words.length}\r\n`), ...parts]);
}

function bulk(value: Buffer | undefined): Buffer {
  if (value === undefined) return Buffer.from('_\r\n');
  return Buffer.concat([Buffer.from(`$${value.length}\r\n`), value, Buffer.from('\r\n')]);
}

/** Makes commands, and knows what they are answered. */
class PlainCopy {
  private values = new Map<string, Buffer>();
  private readonly prng = new Prng();

  constructor(seed: number) {
    this.prng.seed(seed);
  }

  below(bound: number): number {
    return this.prng.next() % bound;
  }

  /** Commands as they are sent together, and the replies to them. */
  next(): { readonly sent: readonly Buffer[]; readonly replies: readonly Buffer[] } {
    const kind = this.below(12);
    if (kind === 0) {
      const { sent } = this.one();
      return { sent: [encoded(['CLIENT', 'REPLY', 'SKIP']), sent], replies: [] };
    }
    if (kind > 1) {
      const { sent, reply } = this.one();
      return { sent: [sent], replies: [reply] };
    }
    const queued = Array.from({ length: this.below(5) }, () => this.one());
    const answers = [Buffer.from(`*${queued.length}\r\n`), ...queued.map(({ reply }) => reply)];
    const replies = ['+OK\r\n', ...queued.map(() => '+QUEUED\r\n')].map((text) =>
      Buffer.from(text),
    );
    return {
      sent: [encoded(['MULTI']), ...queued.map(({ sent }) => sent), encoded(['EXEC'])],
      replies: [...replies, Buffer.concat(answers)],
    };
  }

  private value(): Buffer {
    const length = lengths[this.below(lengths.length)]!;
    const from = this.below(noise.length - length);
    return noise.subarray(from, from + length);
  }

  private one(): { readonly sent: Buffer; readonly reply: Buffer } {
    const { values } = this;
    const [key, other] = [`k${this.below(4)}`, `k${4 + this.below(2)}`];
    const held = values.get(key);
    const said = (reply: string | Buffer, ...words: Word[]) => ({
      sent: encoded(words),
      reply: Buffer.from(reply as string),
    });
    const changed = (value: Buffer, ...words: Word[]) => {
      values.set(key, value);
      return said(`:${value.length}\r\n`, ...words);
    };
    const value = this.value();
    const choice = this.below(24);
    if (choice < 6) {
      values.set(key, value);
      return said('+OK\r\n', 'SET', key, value);
    }
    if (choice < 12) return said(bulk(held), 'GET', key);
    switch (choice) {
      case 12:
        return said(
          Buffer.concat([Buffer.from('*2\r\n'), bulk(held), bulk(values.get(other))]),
          'MGET',
          key,
          other,
        );
      case 13:
        return said(
          bulk((held ?? Buffer.alloc(0)).subarray(5, 400_001)),
          'GETRANGE',
          key,
          '5',
          '400000',
        );
      case 14: {
        const tail = value.subarray(0, 100_000);
        return changed(Buffer.concat([held ?? Buffer.alloc(0), tail]), 'APPEND', key, tail);
      }
      case 15: {
        const part = Buffer.from('middle');
        const longer = Buffer.alloc(Math.max(held?.length ?? 0, 50_000 + part.length));
        held?.copy(longer);
        part.copy(longer, 50_000);
        return changed(longer, 'SETRANGE', key, '50000', part);
      }
      case 16:
        values.delete(key);
        return said(`:${held === undefined ? 0 : 1}\r\n`, 'DEL', key);
      case 17:
        if (held === undefined) return said('-ERR no such key\r\n', 'RENAME', key, other);
        values.delete(key);
        values.set(other, held);
        return said('+OK\r\n', 'RENAME', key, other);
      case 18:
        if (held !== undefined) values.set(other, held);
        return said(`:${held === undefined ? 0 : 1}\r\n`, 'COPY', key, other, 'REPLACE');
      case 19:
        values.set(key, value);
        return said(bulk(held), 'SET', key, value, 'GET');
      case 20:
        values.delete(key);
        return said(bulk(held), 'GETDEL', key);
      case 21:
        return said(bulk(value), 'ECHO', value);
      case 22:
        if (this.below(4) > 0) return said(`:${held?.length ?? 0}\r\n`, 'STRLEN', key);
        values.clear();
        return said('+OK\r\n', 'FLUSHDB');
      default:
        return said(`:${values.size}\r\n`, 'DBSIZE');
    }
  }
}

/** Takes the bytes of replies one after the other; pushes may stand between them, not inside. */
class Checked {
  pushes = 0;
  private readonly expected: Buffer[] = [];
  private current: Buffer | null = null;
  private at = 0;

  expect(replies: readonly Buffer[]): void {
    this.expected.push(...replies.filter(({ length }) => length > 0));
  }

  get isDone(): boolean {
    return this.current === null && this.expected.length === 0;
  }

  take(bytes: Buffer): void {
    for (let from = 0; from < bytes.length; ) {
      if (this.current === null) {
        const isPush = bytes[from] === push[0] && this.expected[0]?.[0] !== push[0];
        this.current = isPush ? push : this.expected.shift()!;
        if (isPush) this.pushes++;
      }
      const { current, at } = this;
      const length = Math.min(current.length - at, bytes.length - from);
      if (bytes.compare(current, at, at + length, from, from + length) !== 0) {
        const text = (some: Buffer, start: number) => some.toString('latin1', start, start + 60);
        throw new Error(`${text(bytes, from)} instead of ${text(current, at)} at ${at}`);
      }
      from += length;
      this.at += length;
      if (this.at < current.length) break;
      this.current = null;
      this.at = 0;
    }
  }
}

/** Resolves once all replies have come, and a push among them. */
async function client(node: ScenarioNode, database: number, seed: number): Promise<void> {
  const socket = node.dial();
  socket.write(encoded(['HELLO', '3']));
  await new Promise((resolve) => socket.once('data', resolve));
  const copy = new PlainCopy(seed);
  const checked = new Checked();
  const pauses = new Prng();
  pauses.seed(seed);
  const send = (sent: readonly Buffer[], replies: readonly Buffer[]) => {
    checked.expect(replies);
    for (const command of sent) socket.write(command);
  };
  let allSent = false;
  const end = new Promise<void>((resolve, reject) => {
    socket.on('error', reject);
    socket.on('close', () => reject(new Error('closed')));
    socket.on('data', (bytes: Buffer) => {
      try {
        checked.take(bytes);
      } catch (error) {
        reject(error);
      }
      if (allSent && checked.isDone && checked.pushes > 0) resolve();
      if (pauses.next() % 20 > 0) return;
      socket.pause();
      scenario().scheduler.after(pauses.next() % 20, () => socket.resume());
    });
  });
  send([encoded(['SUBSCRIBE', channel])], [Buffer.from(subscribed)]);
  send([encoded(['SELECT', String(database)])], [Buffer.from('+OK\r\n')]);
  const sendAll = async () => {
    for (let left = byTier({ quick: 10, usual: 40, full: 400 }); left > 0; left--) {
      const { sent, replies } = copy.next();
      send(sent, replies);
      // Long values take long to make: others go on meanwhile.
      if (left % 10 === 0) await pass(1);
    }
    send([encoded(['PING'])], [Buffer.from('+PONG\r\n')]);
    allSent = true;
  };
  await Promise.all([end, sendAll()]);
  socket.removeAllListeners('close');
  socket.destroy();
}

/** Sends one message after the other until the socket ends. */
function publisher(node: ScenarioNode): Socket {
  const socket = node.dial();
  const publish = () => socket.write(encoded(['PUBLISH', channel, 'hello']));
  socket.on('data', () => scenario().scheduler.after(5, publish));
  publish();
  return socket;
}

it('replies are correct and in order, however slowly clients read', async () => {
  const leader = cluster.leader;
  const news = publisher(leader);
  for (let seed = 1; seed <= byTier({ usual: 1, full: 5 }); seed++) {
    await leader.command('FLUSHALL');
    await Promise.all([1, 2, 3].map((database) => client(leader, database, 10 * seed + database)));
  }
  news.destroy();
  await cluster.equalDigest();
});

// system/cluster/long-arguments.slow.test.ts checks that the leader isn't busy with it for long.
describe('a long argument', () => {
  it('MONITOR shows it completely', { tags: 'release' }, async () => {
    const leader = cluster.leader;
    const [monitor, writer] = [leader.dial(), leader.dial()];
    monitor.write(encoded(['MONITOR']));
    await new Promise((resolve) => monitor.once('data', resolve));
    const text = 'plain "text"\n'.repeat(150_000);
    const shown = `"SET" "long" ${JSON.stringify(text)}\r\n`;
    let seen = '';
    const isSeen = new Promise<void>((resolve) => {
      monitor.on('data', (bytes: Buffer) => {
        seen += bytes.toString('latin1');
        if (seen.includes('"PING"')) resolve();
      });
    });
    writer.write(encoded(['SET', 'long', text]));
    writer.write(encoded(['PING']));
    await isSeen;
    expect(seen.includes(shown)).toBe(true);
    for (const socket of [monitor, writer]) socket.destroy();
  });

  it('may stand in place of a command name', async () => {
    const leader = cluster.leader;
    const value = 'v'.repeat(8_000_000);
    for (const words of [
      ['NO-COMMAND', value],
      [value],
      ['CLIENT', value],
      ['OBJECT', value, 'k'],
    ]) {
      await expect(leader.command(...words)).rejects.toThrow(/^ERR unknown .*v{100}/);
    }
  });
});
