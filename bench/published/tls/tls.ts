/** Measures how much of its rate each system keeps when all its connections use TLS. */
import { median, watchCpu } from '../../lib/load/load-result.js';
import { type Files, temporaryCertificates } from '../../lib/peers/certificates.js';
import { preferRedis8, versionOf } from '../../lib/peers/redis.js';
import { pairedRatio, ratioText } from '../../lib/results/ratio.js';
import { takeTurns } from '../../lib/results/turns.js';
import { measureReconnects, reconnectingClients } from './reconnects.js';
import { type System, startNodes, startReplicatedRedis } from './systems.js';
import { transfers } from './transfers.js';
import { mainWorkloads, otherWorkloads, type Prepared, type Workload } from './workloads.js';

export interface TlsOptions {
  readonly all?: true;
  readonly only?: readonly string[];
  readonly rounds: number;
  readonly seconds: number;
  readonly warmUp: number;
  readonly baseline?: string;
}

/** One system twice, first in plain text. */
interface Pair {
  readonly name: string;
  readonly systems: readonly [System, System];
}

interface Contestant {
  readonly system: System;
  readonly prepared: Prepared;
  /** The number of operations that it manages in a round. */
  count: number;
}

async function runOnce({ system, prepared, count }: Contestant) {
  const [cpuUse, startMs] = [watchCpu(system.pids()), performance.now()];
  await prepared.run(count);
  const rate = (1000 * count) / (performance.now() - startMs);
  return { rate, cpuUs: (1e6 * cpuUse().peer.reduce((sum, each) => sum + each, 0)) / count };
}

/** Lets Node.js compile its code, and finds the count that fills a round. */
async function warmUp(contestant: Contestant, { seconds, warmUp }: TlsOptions): Promise<void> {
  const endMs = performance.now() + (contestant.system.cluster ? 1000 * warmUp : 0);
  do contestant.count = Math.ceil((await runOnce(contestant)).rate * seconds);
  while (performance.now() < endMs);
}

async function compare(workload: Workload, all: readonly Pair[], options: TlsOptions) {
  const pairs = all.filter(({ systems }) => systems[0].cluster || !workload.isOnlyForTgcache);
  const contestants: Contestant[] = [];
  for (const system of pairs.flatMap(({ systems }) => systems)) {
    const prepared = await workload.prepare(system);
    contestants.push({ system, prepared, count: workload.firstCount ?? 1 });
    if (workload.firstCount !== null) await warmUp(contestants.at(-1)!, options);
  }
  const turns = [...(await takeTurns(contestants, options.rounds, runOnce)).values()];
  for (const { prepared } of contestants) await prepared.close?.();
  const show = (figures: number[]) =>
    median(figures).toLocaleString('en', { maximumSignificantDigits: 3 });
  console.log(workload.title);
  for (const [at, { name }] of pairs.entries()) {
    const both = turns.slice(2 * at, 2 * at + 2);
    const [plain, encrypted] = both.map((each) => each.map(({ rate }) => rate));
    const cpu = both.map((each) => show(each.map(({ cpuUs }) => cpuUs))).join(' to ');
    const kept = ratioText(pairedRatio(encrypted!, plain!));
    // A workload that restarts a node loses track of its CPU time.
    const cpuText = cpu.includes('NaN') ? '' : `${cpu} µs of CPU time, `;
    console.log(
      `  ${name}: ${show(plain!)} to ${show(encrypted!)} per second, ${cpuText}keeps ${kept}`,
    );
  }
}

async function compareReconnects(files: Files, dist: string | undefined, name: string) {
  for (const certificates of [null, files]) {
    const system = await startNodes(certificates, dist);
    const { seconds, elections } = await measureReconnects(system).finally(system.stop);
    const how = certificates === null ? 'plain text' : 'TLS';
    console.log(`  ${name}, ${how}: ${seconds.toFixed(1)} s, ${elections} election(s)`);
  }
}

export async function benchTls(options: TlsOptions): Promise<void> {
  preferRedis8();
  const { all, only, baseline } = options;
  const isChosen = (title: string, isMain = false) =>
    only ? only.some((text) => title.includes(text)) : all || isMain;
  const workloads = [...mainWorkloads, ...otherWorkloads, ...transfers].filter((each) =>
    isChosen(each.title, mainWorkloads.includes(each)),
  );
  const files = await temporaryCertificates();
  const builds = [['tgcache', undefined], ...(baseline ? [['baseline', baseline]] : [])] as const;
  const pairs: Pair[] = [];
  for (const [name, dist] of builds) {
    pairs.push({ name, systems: [await startNodes(null, dist), await startNodes(files, dist)] });
  }
  const redis = [await startReplicatedRedis(null), await startReplicatedRedis(files)] as const;
  pairs.push({ name: versionOf('redis-server'), systems: redis });
  for (const workload of workloads) await compare(workload, pairs, options);
  await Promise.all(pairs.flatMap(({ systems }) => systems.map((system) => system.stop())));

  const title = `${reconnectingClients} clients reconnect after the leader is killed`;
  if (!isChosen(title)) return;
  console.log(title);
  for (const [name, dist] of builds) await compareReconnects(files, dist, name);
}
