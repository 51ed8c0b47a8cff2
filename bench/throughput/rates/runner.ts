/** Measures one row of the table: starts its deployments, and sends them its load in turns. */

import { ask as askAll } from '../../../src/admin/client/ask.js';
import { closedLoop } from '../../lib/load/closed-loop.js';
import { etcdLoop, fillEtcd } from '../../lib/load/etcd-loop.js';
import { fillKeys, inBatches } from '../../lib/load/fill.js';
import { type LoadResult, medianResult } from '../../lib/load/load-result.js';
import { encodeWords, keyName, makeLoad } from '../../lib/load/loads.js';
import { longReplies } from '../../lib/load/long-replies.js';
import { openLoop } from '../../lib/load/open-loop.js';
import { infoField } from '../../lib/peers/cluster.js';
import { ask, type Peer } from '../../lib/peers/peer.js';
import { isInstalled } from '../../lib/peers/redis.js';
import { pairedRatio, ratioText } from '../../lib/results/ratio.js';
import { type Report, tableHead, tableRow } from '../../lib/results/report.js';
import { runAtOnce, takeTurns } from '../../lib/results/turns.js';
import { printCounts, withProbe } from './counts.js';
import { type Deployment, deployments } from './deployments.js';
import { type Row, titleOf } from './table.js';

export interface RunOptions {
  readonly rounds: number;
  readonly seconds: number;
  /** How many seconds new Node.js processes run at full load before they are measured. */
  readonly warmUp?: number;
  /** The `dist` of another build. The first deployment of a row is then compared only with it. */
  readonly baseline?: string | undefined;
  /** Rows with a fixed rate load all deployments at once, so that they have the same noise. */
  readonly atOnce?: true;
  /** Prints what each process does for a command. Counting takes time itself. */
  readonly counts?: true;
  /** Puts this build's keys under a relayed prefix, whose deadline doesn't pass. */
  readonly deadline?: true;
}

interface Target {
  readonly deployment: Deployment;
  readonly writable: Peer;
  readonly peer: Peer;
}

export type Turns = ReadonlyMap<Deployment, readonly LoadResult[]>;

/** Large values get fewer keys, so that all servers hold them in memory. */
const keysMax = 100_000;
const valuesBytesMax = 128 * 2 ** 20;
/** New processes of Node.js run this long before they are measured, to compile their code. */
const compileMs = 4000;
/** At a moderate rate, V8 compiles the code for an iteration much later. */
const pacedCompileMs = 20_000;
/** Above this rate there is no time to sleep between two commands. */
const restingRateMax = 5000;
const warmUpMs = 200;

const shapeOf = ({ valueBytes, count }: Row) => ({
  keys: count ?? Math.min(keysMax, Math.floor(valuesBytesMax / valueBytes)),
  valueBytes,
});
const newKeysOf = ({ valueBytes }: Row) => ({ keys: 1e9, valueBytes, prefix: 'new:' });

/** Each row has new processes, so that its result does not depend on the rows before it. */
export async function measureRow(row: Row, options: RunOptions): Promise<Turns> {
  const targets: Target[] = [];
  try {
    for (const deployment of deploymentsOf(row, options.baseline)) {
      const { start, dist, view } = deployment;
      const shared = targets.find(
        ({ deployment: other }) => other.start === start && other.dist === dist,
      );
      const writable =
        shared?.writable ?? (await (options.counts ? withProbe(() => start(dist)) : start(dist)));
      targets.push({ deployment, writable, peer: { ...writable, ...view?.(writable) } });
      if (shared === undefined) await fill(targets.at(-1)!, row);
      if (options.deadline && targets.length === 1) await giveDeadline(writable);
    }
    const ofNodeJs = targets.filter(({ deployment }) => deployment.needs === undefined);
    await compile(ofNodeJs, row, options.warmUp);
    const run = (target: Target) => turn(target, row, 1000 * options.seconds);
    for (const target of options.counts ? ofNodeJs : []) {
      await printCounts(target.deployment.name, target.peer, async () => {
        const { answered, otherSets } = await run(target);
        return answered + (otherSets?.answered ?? 0);
      });
    }
    const measure = options.atOnce && row.pace !== undefined ? runAtOnce : takeTurns;
    const turns = await measure(targets, options.rounds, run);
    return new Map([...turns].map(([{ deployment }, results]) => [deployment, results]));
  } finally {
    for (const peer of new Set(targets.map(({ writable }) => writable))) await peer.stop();
  }
}

/** Lets the processes compile their code. */
async function compile(
  targets: readonly Target[],
  row: Row,
  seconds = compileMs / 1000,
): Promise<void> {
  if (row.pace === undefined) for (const target of targets) await turn(target, row, 1000 * seconds);
  else await Promise.all(targets.map((target) => turn(target, row, pacedCompileMs)));
}

function deploymentsOf({ at }: Row, baseline: string | undefined): readonly Deployment[] {
  const all = at.map((id): Deployment => deployments[id]);
  if (baseline !== undefined) return [all[0]!, { ...all[0]!, name: 'baseline', dist: baseline }];
  return all.filter(({ needs, name }) => {
    if (needs === undefined || isInstalled(needs)) return true;
    console.log(`${needs} is not installed: no comparison with ${name}`);
    return false;
  });
}

async function fill({ deployment, writable }: Target, row: Row): Promise<void> {
  if (deployment.protocol === 'bare') return;
  await (deployment.protocol === 'etcd' ? fillEtcd : fillKeys)(writable, shapeOf(row));
  const write = longReplies[row.load]?.write;
  if (write !== undefined) {
    const value = 'x'.repeat(row.valueBytes);
    await inBatches(writable, shapeOf(row).keys, (at) => encodeWords(write(keyName(at), value)));
  }
  if (!row.isFull) return;
  const port = writable.ports[0]!;
  const used = await infoField(port, 'memory', 'used_memory');
  // tgcache keeps its default policy, but the default of Redis evicts nothing.
  const policy = deployment.needs === 'redis-server' ? 'allkeys-lru' : 'allkeys-tlru';
  const reply = await ask(
    port,
    `CONFIG SET maxmemory ${used} maxmemory-policy ${policy}`,
    1,
    10_000,
  );
  if (!reply.startsWith('+OK')) throw new Error(`The memory limit was refused: ${reply}`);
}

/** Sends what a relay sends for one proof, with a lag of a day. */
async function giveDeadline({ ports }: Peer): Promise<void> {
  const node = { address: { host: '127.0.0.1', port: ports[0]! }, password: '', timeoutMs: 10_000 };
  const names = ['key:\0source:', 'key:'];
  const report = ['TGCACHE', 'RELAY-REPORT', ...names, ''];
  const [, stamp] = await askAll({ ...node, commands: [['SET', names[0]!, 'proof '], report] });
  const renewal = ['TGCACHE', 'RELAY-RENEW', ...names, 'proof', String(stamp), '0', '86400000'];
  const [reply] = await askAll({ ...node, commands: [renewal] });
  if (Number(reply) !== 1) throw new Error(`The deadline was refused: ${stamp} ${reply}`);
}

async function turn(target: Target, row: Row, measureMs: number): Promise<LoadResult> {
  const measured = send(target, row, measureMs);
  if (row.otherSets === undefined) return measured;
  // The threads of the measured load need some time to start.
  const shape =
    row.pace === undefined
      ? { connections: 4, warmUpMs: 700 }
      : { connections: row.connections, warmUpMs };
  const others = { ...shape, opsPerSecond: row.otherSets, measureMs };
  const written = openLoop(target.writable, makeLoad('SET', newKeysOf(row)), {
    ...others,
    rests: true,
  });
  const [result, otherSets] = await Promise.all([measured, written]);
  return { ...result, otherSets };
}

function send(
  { deployment: { protocol }, peer }: Target,
  row: Row,
  measureMs: number,
): Promise<LoadResult> {
  const options = { connections: row.connections, pipeline: row.pipeline, warmUpMs, measureMs };
  const shape = row.isFull && row.load === 'SET' ? newKeysOf(row) : shapeOf(row);
  if (protocol === 'etcd')
    return etcdLoop(peer, row.load === 'GET' ? 'Range' : 'Put', shape, options);
  const load = makeLoad(protocol === 'wait' ? `${row.load}+WAIT` : row.load, shape);
  if (row.pace === undefined) return closedLoop(peer, load, options);
  return openLoop(peer, load, {
    ...options,
    opsPerSecond: row.pace,
    ...(row.pace <= restingRateMax && { rests: true }),
  });
}

const compared = {
  rate: (result: LoadResult) => result.opsPerSecond,
  'CPU time': (result: LoadResult) => result.cpuSecondsPerMillion,
  'CPU time of the busiest process': (result: LoadResult) =>
    Math.max(...result.cpuSecondsByProcess),
};

/** Prints the results of a row, and returns them for a report. */
export function printRow(row: Row, turns: Turns): Pick<Report, 'rows' | 'ratios'> {
  const scenario = titleOf(row);
  const rows = [...turns].map(([{ name }, results]) => ({
    scenario,
    peer: name,
    result: medianResult(results),
  }));
  console.log([tableHead(scenario), ...rows.map(tableRow)].join('\n'));
  const [own, ...others] = [...turns];
  const ratios = others.flatMap(([{ name }, theirs]) =>
    Object.entries(compared).flatMap(([what, pick]) => {
      const ratio = pairedRatio(own![1].map(pick), theirs.map(pick));
      console.log(`  ${what} to ${name}: ${ratioText(ratio)}`);
      return what === 'rate' ? [{ scenario, to: name, aim: null, ...ratio }] : [];
    }),
  );
  return { rows, ratios };
}
