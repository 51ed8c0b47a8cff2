/**
 * `npm run bench -- search`: processor time and memory of search at one node, its longest work at
 * a time, and its peak at maxmemory. The control is a redis-server with the modules for search.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MiB } from '../../../src/limits.js';
import { median } from '../../lib/load/load-result.js';
import { type Cluster, startCluster } from '../../lib/peers/cluster.js';
import { noPersistence, preferRedis8, startRedis } from '../../lib/peers/redis.js';
import {
  clearStalls,
  readStalls,
  startProbedCluster,
} from '../../throughput/stalls/node-stalls.js';
import { below, type DataSet, dataSets, texts, times, vectors } from './data-sets.js';
import { SearchedServer, searchOf } from './searched-server.js';

export interface SearchOptions {
  readonly only: string;
  readonly rounds: number;
  readonly megabytes: number;
  /** The files of the modules that the control loads. Without them there is no control. */
  readonly modules?: readonly string[];
}

const computingMsAim = 20;
const batchKeys = 200;
/** Its reply shows that the index has all earlier writes. */
const afterWrites = searchOf(['nothing']);

export async function benchSearch(options: SearchOptions): Promise<void> {
  const isChosen = (name: string) => new RegExp(options.only).test(name);
  for (const set of dataSets.filter(({ name }) => isChosen(name))) {
    const cluster = await startProbedCluster(1);
    const servers = [new SearchedServer(cluster.ports[0]!, cluster.stop)];
    if (options.modules && set.aims.overwrite) servers.push(await startControl(options.modules));
    await new Comparison(cluster, servers, set, options.rounds).run();
    for (const server of servers) await server.stop();
  }
  if (options.modules && isChosen('HNSW')) await benchGraph(await startControl(options.modules));
  if (!isChosen('maxmemory')) return;
  for (const set of [vectors, texts]) await benchPeak(set, options.megabytes);
}

async function startControl(modules: readonly string[]): Promise<SearchedServer> {
  preferRedis8();
  const loads = modules.flatMap((file) => ['--loadmodule', path.resolve(file)]);
  const { ports, stop } = await startRedis('control', [...noPersistence, ...loads]);
  return new SearchedServer(ports[0]!, stop);
}

async function fill(servers: readonly SearchedServer[], { keys, put }: DataSet): Promise<void> {
  for (let first = 0; first < keys; first += 1000) {
    const batch = times(Math.min(1000, keys - first), (nth) => put(first + nth));
    for (const server of servers) await server.send(...batch);
  }
}

function printRow(name: string, cells: readonly string[], note = ''): void {
  console.log(`${name.padEnd(40)}${cells.map((cell) => cell.padStart(11)).join('')}${note}`);
}

class Comparison {
  constructor(
    private readonly cluster: Cluster,
    /** The node, and perhaps the control. */
    private readonly servers: readonly SearchedServer[],
    private readonly set: DataSet,
    private readonly rounds: number,
  ) {}

  async run(): Promise<void> {
    const { set } = this;
    await fill(this.servers, set);
    printRow(`${set.name}, ${set.keys} keys`, ['tgcache', 'control', 'ratio', 'aim', 'longest ms']);
    await this.build();
    if (set.aims.overwrite) await this.overwrite();
    for (const { name, repeats, aim, make } of set.queries) {
      // Otherwise the compiler would take most of the time of the short queries.
      if (repeats >= 20) await this.servers[0]!.queryMs(times(8 * repeats, make));
      const ms = await this.medians(this.rounds, () => {
        const queries = times(repeats, make);
        return (server) => server.queryMs(queries);
      });
      this.print(`${name}, ms`, ms, aim);
    }
    const drop = await this.each((server) =>
      server.cpuMs(() => server.send(['FT.DROPINDEX', 'i'])),
    );
    await sleep(300);
    this.print('drop, ms', drop);
  }

  private async build(): Promise<void> {
    const { definition, aims } = this.set;
    const used = () => this.each((server) => server.info('memory', 'used_memory'));
    const before = await used();
    await sleep(1000);
    clearStalls(this.cluster);
    const ms = await this.each((server) => server.cpuMs(() => server.build(definition)));
    this.print('build, ms', ms, aims.build);
    const sizes = (await used()).map((bytes, nth) => (bytes - before[nth]!) / MiB);
    this.print('index, MiB', sizes, aims.size);
  }

  private async overwrite(): Promise<void> {
    const { keys, put, aims } = this.set;
    const count = Math.max(1000, keys / 50);
    const ms = await this.medians(this.rounds, () => {
      const batches = times(count / batchKeys, () => times(batchKeys, () => put(below(keys))));
      return (server) =>
        server.cpuMs(async () => {
          for (const batch of batches) await server.send(...batch, afterWrites);
        });
    });
    this.print(
      'overwrite, µs',
      ms.map((each) => (1000 * each) / count),
      aims.overwrite,
    );
  }

  private async each(measure: Measure): Promise<number[]> {
    const figures: number[] = [];
    for (const server of this.servers) figures.push(await measure(server));
    return figures;
  }

  private async medians(rounds: number, prepare: () => Measure): Promise<number[]> {
    const all: number[][] = [];
    while (all.length < rounds) all.push(await this.each(prepare()));
    return this.servers.map((_, nth) => median(all.map((figures) => figures[nth]!)));
  }

  /** The last column is the longest work of the node since the row before. */
  private print(name: string, [own, control]: readonly number[], aim: number | null = null): void {
    const stalls = readStalls(this.cluster.nodes[0]!);
    const longest = stalls.reduce((most, { computingMs }) => Math.max(most, computingMs), 0);
    clearStalls(this.cluster);
    const ratio = control === undefined ? null : own! / control;
    const cells = [own, control, ratio, aim].map((figure) => figure?.toFixed(2) ?? '');
    const isMissed = (aim !== null && (ratio ?? 0) > aim) || longest > computingMsAim;
    printRow(
      `  ${name}`,
      [...cells, longest < 6 ? '< 6' : longest.toFixed(1)],
      isMissed ? '  missed' : '',
    );
  }
}

type Measure = (server: SearchedServer) => Promise<number>;

async function benchGraph(control: SearchedServer): Promise<void> {
  await fill([control], vectors);
  const buildMs = await control.cpuMs(() =>
    control.build(vectors.definition.replace('FLAT', 'HNSW')),
  );
  const ms = await control.queryMs(times(300, vectors.queries[0]!.make));
  console.log(
    `HNSW of the control, which is not exact, with ${vectors.name}: ` +
      `build ${buildMs.toFixed(0)} ms, KNN 10 ${ms.toFixed(2)} ms`,
  );
  await control.stop();
}

/** Writes and searches until as many keys were evicted as the node holds. */
async function benchPeak({ name, definition, put, queries }: DataSet, megabytes: number) {
  const cluster = await startCluster({
    name: 'tgcache',
    size: 1,
    set: [`maxmemory=${megabytes}mb`, 'maxmemory-policy=allkeys-tlru'],
  });
  const server = new SearchedServer(cluster.ports[0]!, cluster.stop);
  await server.build(definition);
  for (let written = 0; 2 * (await server.info('stats', 'evicted_keys')) <= written; ) {
    for (let left = 20; left > 0; left--)
      await server.send(...times(batchKeys, () => put(written++)));
    await server.send(searchOf(queries[0]!.make()));
  }
  const used = (await server.info('memory', 'used_memory_peak')) / MiB;
  const status = readFileSync(`/proc/${cluster.pids()[0]}/status`, 'latin1');
  const peak = Number(/VmHWM:\s*(\d+)/.exec(status)![1]) / 1024;
  const bound = 2 * megabytes + 200;
  console.log(
    `${name} at maxmemory ${megabytes} MiB: used_memory at most ${used.toFixed(0)}, ` +
      `process at most ${peak.toFixed(0)} (bound ${bound}${peak > bound ? ', missed' : ''})`,
  );
  await server.stop();
}
