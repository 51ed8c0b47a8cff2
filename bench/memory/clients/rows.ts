/** The loads with which clients make a node hold much memory. Each runs on a full cache. */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { item } from '../../features/values/documents.js';
import { encodeWords } from '../../lib/load/loads.js';
import type { Client, Clients } from './clients.js';
import type { Ledger } from './ledger.js';
import type { Server } from './servers.js';

export interface Scene {
  readonly clients: Clients;
  readonly ledger: Ledger;
  /** The leader is the first. Clients never connect to the last of three. */
  readonly servers: readonly Server[];
  /** The number of clients is multiplied by this. */
  readonly factor: number;
  /** Time for which clients write, or read slowly. */
  readonly loadMs: number;
}

export interface Row {
  readonly name: string;
  readonly title: string;
  /** The value of `maxmemory`. */
  readonly megabytes: number;
  readonly needs?: 'followers' | 'JSON';
  /** The number of clients that the factor multiplies; 0 if it does not change the load. */
  readonly count: number;
  run(scene: Scene): Promise<void>;
}

type Load = Pick<Row, 'count' | 'run'>;

const valueBytes = 10_000;
/** A pipeline is handed to the system in parts of this number of commands. */
const commandsPerWrite = 50;
const slowReadMs = 100;

/** Waits for the work, but not for longer than this time. */
async function atMost(ms: number, work: readonly Promise<unknown>[]): Promise<void> {
  await Promise.race([Promise.all(work), sleep(ms, null, { ref: false })]);
}

/** Writes this many megabytes with few commands in flight. */
export async function fill(client: Client, ledger: Ledger, megabytes: number): Promise<void> {
  const value = randomBytes(valueBytes);
  let left = (megabytes * 2 ** 20) / valueBytes;
  const write = async () => {
    while (left-- > 0) await ledger.set(client, value);
  };
  await Promise.all(Array.from({ length: 64 }, write));
}

function writers(count: number, bytes: number, pipeline: number): Load {
  const run: Row['run'] = async ({ clients, ledger, factor, loadMs }) => {
    const value = randomBytes(bytes);
    const all = await clients.connectMany(count * factor);
    const endMs = performance.now() + loadMs;
    const write = async (client: Client) => {
      const inFlight: Promise<void>[] = [];
      for (let sent = 1; client.isOpen && performance.now() < endMs; sent++) {
        inFlight.push(ledger.set(client, value));
        if (inFlight.length === pipeline) await inFlight.shift();
        if (sent % commandsPerWrite === 0) await client.flushed();
      }
      await Promise.all(inFlight);
    };
    await atMost(3 * loadMs, all.map(write));
  };
  return { count, run };
}

function slowReaders(count: number): Load {
  const run: Row['run'] = async ({ clients, factor, loadMs }) => {
    const keys = (await clients.connect().demand('KEYS', `k:${valueBytes}:*`)) as Buffer[];
    const gets = keys.slice(-2000).map((key) => encodeWords(['GET', String(key)]));
    const commands = Buffer.concat(gets);
    const all = await clients.connectMany(count * factor);
    for (const { socket } of all) socket.pause();
    const replies = all.map((client) => client.pipeline(commands, gets.length));
    for (const endMs = performance.now() + loadMs; performance.now() < endMs; ) {
      await sleep(slowReadMs);
      for (const { socket } of all) socket.read();
    }
    for (const { socket } of all) socket.resume();
    await atMost(loadMs, replies);
  };
  return { count, run };
}

function stalledSubscribers(count: number): Load {
  const run: Row['run'] = async ({ clients, factor, loadMs }) => {
    const all = await clients.connectMany(count * factor);
    await Promise.all(all.map((client) => client.call('SUBSCRIBE', 'news')));
    for (const { socket } of all) socket.pause();
    const [publisher, message] = [clients.connect(), randomBytes(valueBytes)];
    let left = 6000;
    const publish = async () => {
      while (left-- > 0) await publisher.call('PUBLISH', 'news', message);
    };
    await Promise.all(Array.from({ length: 10 }, publish));
    // A subscriber notices only now that the server has closed its connection.
    for (const { socket } of all) socket.resume();
    const pongs = all.map((client) => client.call('PING'));
    await atMost(loadMs, pongs);
  };
  return { count, run };
}

/** One large object takes more memory than an array, because its members are sorted. */
async function writeDocument({ clients, ledger }: Scene): Promise<void> {
  const members = Array.from(
    { length: 212_000 },
    (_, id) => `"user${id}":${JSON.stringify(item(id))}`,
  );
  const client = clients.connect();
  const reply = await client.call('JSON.SET', 'document', '$', Buffer.from(`{${members.join()}}`));
  if (reply instanceof Error) return;
  ledger.expect(['JSON.GET', 'document', '$.user7'], Buffer.from(JSON.stringify([item(7)])));
  await client.call('JSON.GET', 'document');
}

async function pauseFollower({ clients, ledger, servers }: Scene): Promise<void> {
  const { pid, port } = servers.at(-1)!;
  const [leader, follower] = [clients.connect(servers[0]!.port), clients.connect(port)];
  for (let round = 0; round < 2; round++) {
    process.kill(pid, 'SIGSTOP');
    try {
      await fill(clients.connect(), ledger, 100);
      // SAVE is refused while another snapshot is being written.
      do {
        while ((await leader.info('rdb_bgsave_in_progress')) === 1) await sleep(100);
      } while ((await leader.call('SAVE')) instanceof Error);
    } finally {
      process.kill(pid, 'SIGCONT');
    }
    const index = await leader.info('commit_index');
    while ((await follower.info('last_applied')) < index) await sleep(100);
  }
}

const fixed = (run: Row['run']): Load => ({ count: 0, run });

function row(name: string, title: string, load: Load, more: Partial<Row> = {}): Row {
  return { name, title, ...load, megabytes: 128, ...more };
}

export const rows: readonly Row[] = [
  row('pipelines', '50 clients pipeline 1,000 SETs of 10 KB', writers(50, valueBytes, 1000)),
  row('200x1mb', '200 clients write 1 MB each', writers(200, 2 ** 20, 1)),
  row('50x10mb', '50 clients write 10 MB each', writers(50, 10 * 2 ** 20, 1)),
  row('32x1mb', '32 clients write 1 MB each', writers(32, 2 ** 20, 1)),
  row('3x10mb', '3 clients write 10 MB each', writers(3, 10 * 2 ** 20, 1)),
  row('60-readers', '60 clients pipeline GETs of 10 KB and read slowly', slowReaders(60)),
  row('200-readers', '200 clients pipeline GETs of 10 KB and read slowly', slowReaders(200)),
  row('20-subscribers', '20 subscribers stall while 60 MB are published', stalledSubscribers(20)),
  row('50-subscribers', '50 subscribers stall while 60 MB are published', stalledSubscribers(50)),
  row('document', 'one JSON document of 23 MB is written and read', fixed(writeDocument), {
    needs: 'JSON',
  }),
  row('snapshots', 'a follower is paused twice and gets two snapshots', fixed(pauseFollower), {
    megabytes: 256,
    needs: 'followers',
  }),
];
