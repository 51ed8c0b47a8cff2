/** `npm run bench -- memory-limit`: the peaks and the speed of full nodes with that setting. */

import { randomInt } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Command, Option } from 'commander';
import { KiB, MiB } from '../../../src/limits.js';
import { type BenchNode, type Cluster, infoField, startCluster } from '../../lib/peers/cluster.js';
import { ask, until } from '../../lib/peers/peer.js';
import { type Client, Clients } from '../clients/clients.js';
import { peakOf } from '../clients/servers.js';
import { type Kind, type KindName, kinds, write } from './writers.js';

export interface Setup {
  /** The `memory-limit` in MiB. */
  readonly limit: number;
  readonly kind: KindName;
  readonly set?: readonly string[];
}

const catchUpMs = 900_000;
const slowGetMs = 10;
/** One pass over a small cache takes two seconds, and may or may not include a snapshot. */
const speedPasses = 4;
const largeKeys = 4;
/** `memory_value_max` grows by one byte for this many free bytes. */
const valueCopies = 6;
const scrubMs = 3_600_000;
/** The default of `verify-interval`. */
const defaultIntervalSeconds = 6 * 3600;

const peak = ({ id, port, runner }: BenchNode) => peakOf({ role: id, port, pid: runner.pid }).sum;

function info(port: number, section: string, name: string): Promise<number> {
  return until(name, () => infoField(port, section, name), catchUpMs);
}

async function cpuSeconds(port: number): Promise<number> {
  return (await info(port, 'cpu', 'used_cpu_user')) + (await info(port, 'cpu', 'used_cpu_sys'));
}

function save(port: number) {
  return until('SAVE', async () => /^\+OK/.exec(await ask(port, 'SAVE', 1, catchUpMs)), catchUpMs);
}

/** Waits until the node has applied all acknowledged writes. */
function countKeys({ id, port }: BenchNode): Promise<number> {
  const count = async () => /^:(\d+)/.exec(await ask(port, 'DBSIZE', 1, 60_000))?.[1] ?? null;
  return until(`${id} to catch up`, count, catchUpMs).then(Number);
}

async function withCluster<Result>(
  setup: Setup & { readonly size?: number },
  maxmemory: string,
  run: (cluster: Cluster, clients: Clients, kind: Kind) => Promise<Result>,
): Promise<Result> {
  // The roles must stay although the load takes all cores.
  const own = [
    `memory-limit=${setup.limit}mb`,
    `maxmemory=${maxmemory}`,
    'maxmemory-policy=allkeys-tlru',
    'election-timeout-ms=5s',
  ];
  const cluster = await startCluster({
    ...setup,
    name: 'limited',
    set: [...own, ...(setup.set ?? [])],
  });
  const clients = new Clients(cluster.ports[0]!);
  try {
    const kind: Kind = kinds[setup.kind];
    await Promise.all(cluster.nodes.map(countKeys));
    if (kind.prepare !== undefined) await clients.connect().demand(...kind.prepare);
    return await run(cluster, clients, kind);
  } finally {
    clients.close();
    await cluster.stop();
  }
}

/** Returns `maxmemory`, and a function that writes as much again: to old and new keys at random. */
async function fill({ ports }: Cluster, clients: Clients, kind: Kind) {
  const maxmemory = await info(ports[0]!, 'memory', 'maxmemory');
  const count = Math.ceil(maxmemory / kind.bytes);
  const all = async (keyOf: (nth: number) => number) => {
    const refusal = await write(clients, kind, count, keyOf);
    if (refusal !== null) throw new Error(refusal);
  };
  await all((nth) => nth);
  return { maxmemory, count, overwrite: () => all(() => randomInt(2 * count)) };
}

/** Overwrites a full cache twice. Before the second time, a follower loses its data. */
export function measureOverwrites(setup: Setup) {
  return withCluster(setup, 'auto', async (cluster, clients, kind) => {
    const [leader] = cluster.ports as [number];
    const { maxmemory, overwrite } = await fill(cluster, clients, kind);
    await overwrite();
    const follower = cluster.nodes.find(({ port }) => port !== leader)!;
    const replaced = peak(follower);
    await follower.runner.kill();
    rmSync(follower.dataDir, { recursive: true });
    follower.runner.start();
    await overwrite();
    await Promise.all(cluster.nodes.map(countKeys));
    const used = await info(leader, 'memory', 'used_memory');
    const snapshots = await info(leader, 'persistence', 'rdb_saves');
    const { errors } = clients.tally;
    return { maxmemory, used, snapshots, errors, peaks: [...cluster.nodes.map(peak), replaced] };
  });
}

/** Writes new keys without `maxmemory` until they are refused, and then kills all nodes. */
export function measureRefusal(setup: Setup) {
  return withCluster(setup, '0', async ({ nodes, ports }, clients, kind) => {
    const before = clients.tally.answered;
    const refusal = await write(clients, kind, (setup.limit * MiB) / kind.bytes, (nth) => nth);
    const acknowledged = clients.tally.answered - before;
    const used = await info(ports[0]!, 'memory', 'used_memory');
    await Promise.all(nodes.map(countKeys));
    const peaks = nodes.map(peak);
    await Promise.all(nodes.map(({ runner }) => runner.kill()));
    for (const { runner } of nodes) runner.start();
    const keys = await Promise.all(nodes.map(countKeys));
    return { refusal, used, acknowledged, keys, peaks, restartPeaks: nodes.map(peak) };
  });
}

/**
 * Writes and reads the largest values that a full cache accepts, while other clients overwrite it.
 * Then it kills all nodes, so that they have to load those values.
 */
export function measureLargestValues(setup: Setup) {
  return withCluster(setup, 'auto', async (cluster, clients, kind) => {
    const { nodes, ports } = cluster;
    const { count } = await fill(cluster, clients, kind);
    // The limit includes the key, and falls as the last of the capacity is used up.
    const valueMax = await info(ports[0]!, 'memory', 'memory_value_max');
    const inValues = async (name: string) => (await info(ports[0]!, 'memory', name)) / valueCopies;
    const unused = (await inValues('memory_capacity')) - (await inValues('memory_capacity_used'));
    const bytes = Math.floor(valueMax - Math.max(0, unused)) - KiB;
    const value = Buffer.alloc(bytes, 'v');
    let written = 0;
    const writeAndRead = async (client: Client) => {
      const key = `large:${written++ % largeKeys}`;
      for (const reply of [await client.call('SET', key, value), await client.call('GET', key)]) {
        // This load can stall a leader for long enough that a command fails.
        if (reply instanceof Error && !/^(TRYAGAIN|UNCERTAIN) /.test(reply.message)) throw reply;
      }
    };
    const writers = nodes.map(({ port }) => new Clients(port).connect());
    const overwritten = write(clients, kind, count / 4, () => randomInt(2 * count));
    const done = overwritten.then(() => save(ports[0]!));
    await Promise.all(writers.map((each) => repeatUntil(done, 0, () => writeAndRead(each))));
    for (const each of writers) each.close();
    await Promise.all(nodes.map(countKeys));
    const peaks = nodes.map(peak);
    await Promise.all(nodes.map(({ runner }) => runner.kill()));
    for (const { runner } of nodes) runner.start();
    await Promise.all(nodes.map(countKeys));
    return { bytes, written, peaks, restartPeaks: nodes.map(peak) };
  });
}

/** Returns the writes per second with which a single node overwrites its full cache. */
function measureSpeed(setup: Setup, setting: string) {
  return withCluster({ ...setup, size: 1 }, setting, async (cluster, clients, kind) => {
    const { maxmemory, count, overwrite } = await fill(cluster, clients, kind);
    const seconds = async () => [performance.now() / 1000, await cpuSeconds(cluster.ports[0]!)];
    const before = await seconds();
    for (let pass = 0; pass < speedPasses; pass++) await overwrite();
    const written = speedPasses * count;
    const [rate, cpuRate] = (await seconds()).map((now, at) => written / (now - before[at]!));
    return { maxmemory, rate: rate!, cpuRate: cpuRate!, peak: peak(cluster.nodes[0]!) };
  });
}

/** Compares checks with snapshots of all nodes, beside about 10 MB of writes a second. */
function measureChecks(setup: Setup) {
  return withCluster(setup, 'auto', async (cluster, clients, kind) => {
    const { count } = await fill(cluster, clients, kind);
    const ports = cluster.nodes.map(({ port }) => port);
    const saveAll = () => Promise.all(ports.map(save));
    const check = async () => {
      const reply = await ask(ports[0]!, 'TGCACHE VERIFY', 1, catchUpMs);
      if (reply.match(/equal/g)?.length !== ports.length) throw new Error(reply);
    };
    const writeSome = (bytes: number) =>
      write(clients, kind, bytes / kind.bytes, () => randomInt(count));
    await saveAll();
    const lines: string[] = [];
    for (const [name, work] of [
      ['check', check],
      ['snapshot', saveAll],
      ['check', check],
    ] as const) {
      const waits: number[] = [];
      const reader = clients.connect();
      const read = async () => {
        const sentMs = performance.now();
        await reader.demand('GET', 'missing');
        waits.push(performance.now() - sentMs);
      };
      const fromMs = performance.now();
      const done = work();
      await Promise.all([repeatUntil(done, 2, read), repeatUntil(done, 100, () => writeSome(MiB))]);
      waits.sort((a, b) => a - b);
      const at = (part: number) => waits[Math.floor(part * (waits.length - 1))]!.toFixed(1);
      const seconds = Math.round((performance.now() - fromMs) / 1000);
      const times = `median ${at(0.5)} ms, p99 ${at(0.99)}, longest ${at(1)}`;
      // A snapshot lasts longer than a check, so its slow GETs are a smaller share of all.
      const lostMs = waits.reduce((sum, ms) => sum + (ms > slowGetMs ? ms : 0), 0);
      const lost = `${(lostMs / 1000).toFixed(1)} s in those over ${slowGetMs} ms`;
      lines.push(`GETs during a ${name} of ${seconds} s: ${times}; ${lost}`);
    }
    const before = await cpuSeconds(ports[0]!);
    await check();
    lines.push(`a check: ${cpuText((await cpuSeconds(ports[0]!)) - before)}`);
    await repeatUntil(check(), 0, () => writeSome(50 * MiB));
    return { lines, peaks: cluster.nodes.map(peak) };
  });
}

/** Returns what a scrub costs a single node, which makes no checks, and has a long log. */
function measureScrub(setup: Setup) {
  return withCluster({ ...setup, size: 1 }, 'auto', async (cluster, clients, kind) => {
    const [{ port, logFile }] = cluster.nodes as [BenchNode];
    const { count } = await fill(cluster, clients, kind);
    await save(port);
    await write(clients, kind, count / 3, () => randomInt(count));
    const before = await cpuSeconds(port);
    await clients.connect().demand('CONFIG', 'SET', 'verify-interval', 1);
    const findEnd = async () => /"ms":(\d+).*found no damage/.exec(readFileSync(logFile, 'utf8'));
    const [, ms] = await until('the scrub', findEnd, scrubMs);
    return {
      ms: Number(ms),
      seconds: (await cpuSeconds(port)) - before,
      peak: peak(cluster.nodes[0]!),
    };
  });
}

function cpuText(seconds: number): string {
  const percent = ((100 * seconds) / defaultIntervalSeconds).toFixed(3);
  return `${seconds.toFixed(1)} s of CPU time at a node, or ${percent} % of a core by default`;
}

async function repeatUntil(done: Promise<unknown>, pauseMs: number, step: () => Promise<unknown>) {
  const isDone = done.then(() => true);
  // The race below reports an error, once the step has ended.
  isDone.catch(() => {});
  do await step();
  while (!(await Promise.race([isDone, sleep(pauseMs, false)])));
}

const share = (bytes: number, { limit }: Setup) =>
  `${Math.round(bytes / MiB)} (${((100 * bytes) / MiB / limit).toFixed(1)} %)`;
const judged = (peaks: readonly number[], { limit }: Setup) =>
  `${peaks.join(', ')}${Math.max(...peaks) > limit ? ' MISSED' : ''}`;

const cases = {
  async overwrite(setup: Setup) {
    const { maxmemory, used, snapshots, errors, peaks } = await measureOverwrites(setup);
    return (
      `maxmemory ${share(maxmemory, setup)}, used ${share(used, setup)}, ${snapshots} snapshots, ` +
      `${errors} errors; peaks ${judged(peaks, setup)}`
    );
  },
  async refuse(setup: Setup) {
    const { refusal, used, acknowledged, keys, peaks, restartPeaks } = await measureRefusal(setup);
    return (
      `${refusal === null ? 'NO' : 'got'} OOM at ${share(used, setup)}; ${acknowledged} keys ` +
      `acknowledged, ${keys.join(', ')} found; peaks ${judged(peaks, setup)}; ` +
      `after kill -9 ${judged(restartPeaks, setup)}`
    );
  },
  async largest(setup: Setup) {
    const { bytes, written, peaks, restartPeaks } = await measureLargestValues(setup);
    return (
      `${written} values of ${(bytes / MiB).toFixed(1)} MiB; peaks ${judged(peaks, setup)}; ` +
      `after kill -9 ${judged(restartPeaks, setup)}`
    );
  },
  async check(setup: Setup) {
    const { lines, peaks } = await measureChecks(setup);
    return [`peaks, also under full load, ${judged(peaks, setup)}`, ...lines].join('\n  ');
  },
  async scrub(setup: Setup) {
    const { ms, seconds, peak } = await measureScrub(setup);
    return `${Math.round(ms / 1000)} s; ${cpuText(seconds)}; peak ${judged([peak], setup)}`;
  },
  async speed(setup: Setup) {
    const tight = await measureSpeed(setup, 'auto');
    const ample = await measureSpeed({ ...setup, limit: 4 * setup.limit }, String(tight.maxmemory));
    return (
      `${Math.round(tight.rate)} writes/s with a peak of ${tight.peak}, and with ample memory ` +
      `${Math.round(ample.rate)} with ${ample.peak}: ${(tight.rate / ample.rate).toFixed(2)}; ` +
      `by CPU time ${(tight.cpuRate / ample.cpuRate).toFixed(2)}`
    );
  },
};

interface Given {
  readonly only: readonly (keyof typeof cases)[];
  readonly limits: readonly string[];
  readonly kinds: readonly KindName[];
  readonly set: readonly string[];
}

export function addMemoryLimit(program: Command): void {
  const someOf = (flags: string, text: string, table: object, chosen: readonly string[]) =>
    new Option(flags, text).choices(Object.keys(table)).default(chosen);
  program
    .command('memory-limit')
    .description('peaks in MiB, refusals and speed of full nodes that have a memory-limit')
    .addOption(someOf('--only <name...>', 'what is measured', cases, ['overwrite', 'refuse']))
    .addOption(someOf('--kinds <name...>', 'what is written', kinds, ['strings']))
    .option('--limits <MiB...>', 'values of memory-limit', ['512', '2048'])
    .option('--set <setting...>', 'NAME=VALUE for the nodes', [])
    .action(async ({ only, limits, kinds, set }: Given) => {
      const setups = limits.flatMap((each) => kinds.map((kind) => ({ limit: Number(each), kind })));
      for (const { limit, kind } of setups) {
        for (const name of only) {
          console.log(`${limit} MiB, ${kind}, ${name}: ${await cases[name]({ limit, kind, set })}`);
        }
      }
    });
}
