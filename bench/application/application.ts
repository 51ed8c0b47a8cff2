/** `npm run bench -- application`: how long requests wait with each way of caching. */
import { setTimeout as sleep } from 'node:timers/promises';
import { median, watchCpu } from '../load/load-result.js';
import { preferRedis8 } from '../peers/redis.js';
import { benchmarksPage, describeRun, measuredOn, writeParts } from '../results/manual.js';
import { takeTurns } from '../results/turns.js';
import { Application } from './replay.js';
import {
  applicationParts,
  type Comparison,
  type Round,
  ratioTable,
  roundLine,
  type WayName,
  wayTitles,
} from './results.js';
import type { Servers } from './servers.js';
import { generateTrace, readTrace } from './trace.js';
import { ways } from './ways.js';

export interface ApplicationOptions {
  readonly ways: readonly WayName[];
  readonly instances: number;
  readonly rate: number;
  readonly rounds: number;
  readonly requests?: number;
  readonly trace?: string | undefined;
  readonly write?: boolean;
}

export const applicationDefaults: ApplicationOptions = {
  ways: Object.keys(wayTitles) as WayName[],
  instances: 4,
  rate: 1500,
  rounds: 3,
};

const calibrationMs = 250;
const warmUpOf = (keys: readonly string[]) => Math.floor(keys.length / 5);
const sum = (values: readonly number[]) => values.reduce((a, b) => a + b, 0);

export async function benchApplication(options: ApplicationOptions): Promise<void> {
  const { trace, requests, instances, rate, rounds } = options;
  const { name, keys } = trace === undefined ? generateTrace(requests) : readTrace(trace, requests);
  preferRedis8();
  const needsRedis = options.ways.some((way) => way.startsWith('redis'));
  const comparison: Comparison = {
    measuredOn: measuredOn(describeRun(needsRedis ? ['redis-server'] : [])),
    trace: name,
    requests: keys.length - warmUpOf(keys),
    instances,
    rate,
    rounds,
    results: await takeTurns([...new Set(options.ways)], rounds, async (way) => {
      const round = await measureRound(way, keys, options);
      console.log(roundLine(way, round));
      return round;
    }),
  };
  const parts = applicationParts(comparison);
  console.log(`\n${parts[benchmarksPage]!.application}\n\n${ratioTable(comparison)}`);
  if (options.write) writeParts(parts);
}

/** Each round has new servers and instances. Errors count during the warm-up too. */
async function measureRound(
  way: WayName,
  keys: readonly string[],
  options: ApplicationOptions,
): Promise<Round> {
  let errors = 0;
  const onError = (error: unknown) => {
    if (errors++ === 0) console.error(`The first error of ${way}:`, error);
  };
  const servers = await ways[way].start();
  const instances = await Promise.all(
    Array.from({ length: options.instances }, () => ways[way].open(servers, onError)),
  );
  const application = new Application(instances, onError);
  const serve = async (part: readonly string[]) => {
    const endCalibration = keepCalibrated(servers);
    const [startMs, cpuUse] = [performance.now(), watchCpu(servers.pids())];
    const served = await application.serve(part, options.rate);
    const seconds = (performance.now() - startMs) / 1000;
    return { ...served, seconds, cpu: cpuUse(), rows: await endCalibration() };
  };
  await serve(keys.slice(0, warmUpOf(keys)));
  const measured = keys.slice(warmUpOf(keys));
  const before = await servers.counters();
  const { rows, loads, stale, waitsMs, seconds, cpu } = await serve(measured);
  const after = await servers.counters();
  await Promise.all(instances.map((instance) => instance.close()));
  await servers.stop();
  if (waitsMs.length === 0) throw new Error(`${way} has answered no read`);
  return {
    rows,
    loads,
    stale,
    errors,
    meanMs: sum(waitsMs) / waitsMs.length,
    medianMs: median(waitsMs),
    rate: measured.length / seconds,
    serverCores: sum(cpu.peer) / seconds,
    applicationCores: cpu.load / seconds,
    commands: (after.commands - before.commands) / measured.length,
    logEntries: (after.logEntries - before.logEntries) / measured.length,
    wakeUps: (after.wakeUps - before.wakeUps) / measured.length,
  };
}

/** Returns a function that ends the calibration, and returns the mean number of cached rows. */
function keepCalibrated(servers: Servers): () => Promise<number> {
  let isRunning = true;
  const calibrate = async () => {
    const rows: number[] = [];
    for (; isRunning; await sleep(calibrationMs)) rows.push(await servers.calibrate());
    return sum(rows) / rows.length;
  };
  const meanRows = calibrate();
  return () => {
    isRunning = false;
    return meanRows;
  };
}
