/** Runs all programs in one situation, and records their results, errors and stored data. */
import { inspect } from 'node:util';
import type { Keyv } from 'keyv';
import { outcomeOf } from '../../../../client/application.js';
import { hostApplications } from '../../../../harness/scenario/applications.js';
import { type Client, pass, scenario, startCluster } from '../../../../harness/scenario/index.js';
import { type Library, startApplication } from './application.js';
import { programs } from './programs.js';
import { moments, situations } from './situations.js';

/** The keys have the form `SITUATION, MOMENT: PROGRAM returns`, or end in `stores`. */
export type Observations = ReadonlyMap<string, string>;

/** The time in ms that workers get to find their jobs after the fault. */
const catchUpMs = 3000;

const readCommands: Readonly<Record<string, readonly string[]>> = {
  string: ['GET'],
  list: ['LRANGE', '0', '-1'],
  zset: ['ZRANGE', '0', '-1', 'WITHSCORES'],
  stream: ['XPENDING', 'group'],
};

export async function observe(
  library: Library,
  Keyv6: typeof Keyv,
  situation: string,
): Promise<Observations> {
  const { nodes, play } = situations[situation]!;
  hostApplications();
  const cluster = await startCluster({ nodes });
  const app = await startApplication(library, Keyv6, cluster);
  const runs = await Promise.all(
    moments.flatMap((moment) =>
      [...programs].map(async ([program, prepare], at) => {
        const [name, key] = [`${situation}, ${moment}: ${program}`, `_${moment}${at}_`];
        return { moment, name, key, call: await prepare(app, key) };
      }),
    ),
  );
  await pass(500);

  const outcomes = new Map<string, Promise<unknown>>();
  const launch = (now: string) => () => {
    for (const { moment, name, call } of runs) {
      if (moment === now) outcomes.set(name, outcomeOf((async () => call())()));
    }
  };
  await play({ cluster, app, early: launch('early'), late: launch('late') });
  await pass(catchUpMs);
  app.isFinishing = true;
  await Promise.all(outcomes.values());
  await app.closeTools();
  await app.closeClients();

  scenario().wires.bytesPerMs = null;
  const stored = await readAll(await cluster.leader.connect());
  const observations = new Map<string, string>();
  for (const { name, key } of runs) {
    const own = stored.filter((line) => line.includes(key)).join('; ');
    observations.set(`${name} returns`, show(await outcomes.get(name)).replaceAll(key, 'KEY'));
    observations.set(`${name} stores`, own.replaceAll(key, 'KEY') || 'nothing');
  }
  return observations;
}

/** Leaves out what differs between runs: the library's own keys, versions, IDs and exact times. */
async function readAll(client: Client): Promise<string[]> {
  const lines = [];
  for (const key of ((await client.call('KEYS', '*')) as string[]).sort()) {
    if (key.includes('\0')) continue;
    const type = String(await client.call('TYPE', key));
    if (type === 'none') continue;
    const [command, ...args] = readCommands[type]!;
    const value = String(await client.call(command!, key, ...args))
      .replace(/,"expires":\d+/, '')
      .replace(/^[\da-f-]{36}$/, 'a holder')
      .replace(/^("[^"]*").+/s, '$1 with tags');
    const ttl = Number(await client.call('TTL', key));
    lines.push(`${key} = ${show(value)}${ttl < 0 ? '' : ` for ${Math.ceil(ttl / 3600)} h`}`);
  }
  return lines;
}

function show(value: unknown): string {
  const breakLength = Number.POSITIVE_INFINITY;
  return inspect(value, { depth: null, compact: true, breakLength, maxStringLength: 60 });
}
