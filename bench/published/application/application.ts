/** `npm run bench -- application`: how long requests wait with each way of caching. */
import { setTimeout as sleep } from 'node:timers/promises';
import { median, watchCpu } from '../../lib/load/load-result.js';
import { preferRedis8 } from '../../lib/peers/redis.js';
import { benchmarksPage, describeRun, measuredOn, writeParts } from '../../lib/results/manual.js';
import { takeTurns } from '../../lib/results/turns.js';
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
import { deleteKeys, type Servers } from './servers.js';
import { generateTrace, readTrace } from './trace.js';
import { type Way, ways } from './ways.js';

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
const minuteSeconds = 60;
/** Returns how many requests of a round only fill the caches. */
const fillingOf = (keys: readonly string[]) => Math.floor(keys.length / 5);
const sum = (values: readonly number[]) => values.reduce((a, b) => a + b, 0);

export async function benchApplication(options: ApplicationOptions): Promise<void> {
  const { trace, requests, instances, rate, rounds } = options;
  const { name, keys } = trace === undefined ? generateTrace(requests) : readTrace(trace, requests);
  preferRedis8();
  const needsRedis = options.ways.some((way) => way.startsWith('redis'));
  const comparison: Comparison = {
    measuredOn: measuredOn(describeRun(needsRedis ? ['redis-server'] : [])),
    trace: name,
    requests: keys.length - fillingOf(keys),
    instances,
    rate,
    rounds,
    ...(await measureWays(keys, options)),
  };
  const parts = applicationParts(comparison);
  console.log(`\n${parts[benchmarksPage]!.application}\n\n${ratioTable(comparison)}`);
  if (options.write) writeParts(parts);
}

/**
 * Each way has its first minute at new servers. One set of each kind of servers stays, warms up for
 * a second minute with all its ways, and then serves their rounds.
 */
async function measureWays(
  trace: readonly string[],
  options: ApplicationOptions,
): Promise<Pick<Comparison, 'firstMinutes' | 'results'>> {
  const chosen = [...new Set(options.ways)];
  const running = new Map<Way['start'], Servers>();
  let runs = 0;
  /** No run has the keys of another one, because a repeated trace would favour TLRU. */
  const run = async (title: string, way: WayName, length: number, filling = 0) => {
    runs++;
    const keys = Array.from({ length }, (_, at) => `${runs}:${trace[at % trace.length]}`);
    const round = await measureRound(way, running.get(ways[way].start)!, keys, filling, options);
    console.log(`${title}, ${roundLine(way, round)}`);
    return round;
  };
  const minute = minuteSeconds * options.rate;
  const firstMinutes = new Map<WayName, Round>();
  try {
    for (const way of chosen) {
      const { start } = ways[way];
      await running.get(start)?.stop();
      running.set(start, await start());
      firstMinutes.set(way, await run('first minute', way, minute));
    }
    for (const way of chosen) {
      const sharing = chosen.filter((other) => ways[other].start === ways[way].start);
      await run('second minute', way, Math.ceil(minute / sharing.length));
    }
    const warm = (way: WayName) => run('warm', way, trace.length, fillingOf(trace));
    return { firstMinutes, results: await takeTurns(chosen, options.rounds, warm) };
  } finally {
    for (const servers of running.values()) await servers.stop();
  }
}

/** Each round has new instances. Of its first `filling` requests, only the errors count. */
async function measureRound(
  way: WayName,
  servers: Servers,
  keys: readonly string[],
  filling: number,
  options: ApplicationOptions,
): Promise<Round> {
  let errors = 0;
  const onError = (error: unknown) => {
    if (errors++ === 0) console.error(`The first error of ${way}:`, error);
  };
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
  await serve(keys.slice(0, filling));
  const measured = keys.slice(filling);
  const before = await servers.counters();
  const { rows, loads, stale, waitsMs, seconds, cpu } = await serve(measured);
  const after = await servers.counters();
  await Promise.all(instances.map((instance) => instance.close()));
  await deleteKeys(servers);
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
