/** The ways in which a client can keep a node busy. */
import { setTimeout as rest } from 'node:timers/promises';
import { type Connection, type Connections, times, type Words } from './connections.js';

export interface Place {
  readonly connections: Connections;
  /** The leader's port comes first. */
  readonly ports: readonly number[];
}

export interface Workload {
  /** The command that is pipelined on the leader, and how often. */
  readonly command: Words;
  readonly count: number;
  /** A command that precedes them in the same pipeline. */
  readonly first?: Words;
  /** Creates the data, and resolves to the subscribers that should get every message. */
  prepare(place: Place): Promise<readonly Connection[]>;
}

/** Time for subscriptions to reach the other nodes. */
const settleMs = 500;

export async function subscribe(
  { connections, ports }: Place,
  clients: number,
  commands: readonly Words[],
): Promise<Connection[]> {
  const subscribers: Connection[] = [];
  while (subscribers.length < clients) {
    const subscriber = await connections.open(ports.at(-1)!);
    await subscriber.run(commands);
    subscriber.receivedBytes = 0;
    subscribers.push(subscriber);
  }
  await rest(settleMs);
  return subscribers;
}

/** Starts workers that poll 30 queues with a timeout of two seconds, as Sidekiq's do. */
export async function startIdleWorkers({ connections, ports }: Place): Promise<void> {
  const poll = `BRPOP ${times(30, (at) => `queue:${at}`).join(' ')} 2\r\n`;
  for (let at = 0; at < 2000; at++, await rest(1)) {
    const worker = await connections.open(ports[at % ports.length]!);
    worker.onData = () => worker.socket.write(poll);
    worker.socket.write(poll);
  }
}

function filled(commands: () => readonly Words[]): Workload['prepare'] {
  return async ({ connections, ports }) => {
    await (await connections.open(ports[0]!)).run(commands());
    return [];
  };
}

export const prefixPatterns = times(20_000, (at) => ['PSUBSCRIBE', `socket.io#/tenant-${at}#*`]);
export const wildcardPatterns = times(20_000, (at) => ['PSUBSCRIBE', `*#/tenant-${at}#*`]);
export const toTenant = ['PUBLISH', 'socket.io#/tenant-7#room#', 'hello'];

const numbers = filled(() =>
  times(50, (from) => ['RPUSH', 'list', ...times(1000, (at) => `${(at * 7919 + from) % 50_021}`)]),
);
const sort = ['SORT', 'list', 'LIMIT', '0', '10'];
const loop = 'local sum = 0 for at = 1, 500000 do sum = sum + at % 7 end return sum';

export const workloads: Readonly<Record<string, Workload>> = {
  'PUBLISH, 20,000 prefix patterns': {
    command: toTenant,
    count: 5000,
    prepare: (place) => subscribe(place, 1, prefixPatterns),
  },
  'PUBLISH, 20,000 wildcard patterns': {
    command: toTenant,
    count: 2000,
    prepare: (place) => subscribe(place, 1, wildcardPatterns),
  },
  'PUBLISH, 5 KB to 1,000 subscribers': {
    command: ['PUBLISH', 'news', 'x'.repeat(5000)],
    count: 100,
    prepare: (place) => subscribe(place, 1000, [['SUBSCRIBE', 'news']]),
  },
  'KEYS, 200,000 keys': {
    command: ['KEYS', '*none*'],
    count: 50,
    prepare: filled(() =>
      times(200, (from) => ['MSET', ...times(1000, (at) => [`key:${from}:${at}`, 'v']).flat()]),
    ),
  },
  'SORT, 50,000 elements': { command: sort, count: 60, prepare: numbers },
  'SORT after a write': { command: sort, count: 60, first: ['SET', 'k', 'v'], prepare: numbers },
  EVAL_RO: { command: ['EVAL_RO', loop, '0'], count: 60, prepare: filled(() => []) },
  'XPENDING, 100,000 consumers': {
    command: ['XPENDING', 'jobs', 'workers', 'IDLE', '3600000', '-', '+', '10'],
    count: 30,
    prepare: filled(() => [
      ...times(20_000, () => ['XADD', 'jobs', '*', 'field', 'value']),
      ['XGROUP', 'CREATE', 'jobs', 'workers', '0'],
      ...times(100_000, (at) => ['XGROUP', 'CREATECONSUMER', 'jobs', 'workers', `pod-${at}`]),
      ...times(20, () => 'XREADGROUP GROUP workers alive COUNT 1000 STREAMS jobs >'.split(' ')),
    ]),
  },
  'BRPOP, 2,000 idle workers': {
    command: ['BRPOP', 'queue:0', '0.05'],
    count: 60,
    prepare: (place) => startIdleWorkers(place).then(() => []),
  },
};
