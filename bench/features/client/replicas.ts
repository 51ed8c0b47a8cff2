/**
 * `npm run bench -- replica`: how long an application needs to copy all keys, compared with
 * SCAN and MGET; how soon it receives a change; and the memory that it needs per key.
 */
import { setTimeout as rest } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { createClient } from 'redis';
import { replica } from '../../../src/client/index.js';
import { fillKeys } from '../../lib/load/fill.js';
import { keyName } from '../../lib/load/loads.js';
import { startCluster } from '../../lib/peers/cluster.js';

const valueBytes = 100;
const changes = 1000;
/** Pause between two changes, so that the machine does nothing else meanwhile. */
const restMs = 5;
const aimMs = 5;

type Client = ReturnType<typeof clientOf>;

const clientOf = (port: number) => createClient({ url: `redis://127.0.0.1:${port}` });

/** Once all garbage is collected, buffers included, which takes a few turns. */
async function usedBytes(): Promise<number> {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  for (let times = 0; times < 5; times++) {
    collect();
    await rest(20);
  }
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

async function timed(name: string, keys: number, work: () => Promise<unknown>): Promise<void> {
  const before = await usedBytes();
  const begunAtMs = performance.now();
  const kept = await work();
  const tookMs = performance.now() - begunAtMs;
  const bytes = ((await usedBytes()) - before) / keys;
  console.log(`${name.padEnd(24)}${(tookMs / 1000).toFixed(2)} s, ${bytes.toFixed(0)} bytes a key`);
  if (kept === undefined) throw new Error('nothing was kept');
}

async function scanned(client: Client): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  for await (const keys of client.scanIterator({ COUNT: 1000 })) {
    const values = await client.mGet(keys);
    for (const [at, value] of values.entries()) if (value !== null) found.set(keys[at]!, value);
  }
  return found;
}

export async function benchReplica(keys: number): Promise<void> {
  const cluster = await startCluster({ name: 'tgcache' });
  const client = clientOf(await cluster.leaderPort());
  await client.connect();
  try {
    await fillKeys(cluster, { keys, valueBytes });
    const codec = { encode: (text: string) => Buffer.from(text), decode: textOf };
    const copy = replica<string>(client, { codec });
    await timed('replica', keys, () => copy.ready.then(() => copy));
    if (copy.size !== keys) throw new Error(`the replica holds ${copy.size} of ${keys} keys`);
    await timed('SCAN and MGET', keys, () => scanned(client));
    const delays = (await delaysOf(client, copy, keys)).sort((one, other) => one - other);
    const [median, late] = [delays[changes / 2]!, delays[Math.floor(changes * 0.99)]!];
    const verdict = median < aimMs ? '' : ', missed';
    console.log(
      `a change arrives after   ${median.toFixed(2)} ms (aim ${aimMs}${verdict}), p99 ` +
        `${late.toFixed(2)} ms, from the moment when its SET was sent`,
    );
    await copy.close();
  } finally {
    await client.close();
    await cluster.stop();
  }
}

const textOf = (bytes: Uint8Array) => Buffer.from(bytes).toString();

async function delaysOf(
  client: Client,
  copy: ReturnType<typeof replica<string>>,
  keys: number,
): Promise<number[]> {
  const delays: number[] = [];
  for (let nth = 0; nth < changes; nth++) {
    const value = `change ${nth}`;
    const sentAtMs = performance.now();
    const arrived = new Promise<void>((resolve) => {
      copy.on('change', function received(change) {
        if (change.value !== value) return;
        copy.off('change', received);
        resolve();
      });
    });
    await client.set(keyName(nth % keys), value);
    await arrived;
    delays.push(performance.now() - sentAtMs);
    await rest(restMs);
  }
  return delays;
}
