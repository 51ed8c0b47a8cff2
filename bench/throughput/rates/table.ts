/** All measurements of rates. A row is a load, and the deployments that get it in turns. */
import { longReplies } from '../../lib/load/long-replies.js';
import type { DeploymentId } from './deployments.js';

export interface Row {
  /** A name of makeLoad(). */
  readonly load: string;
  readonly connections: number;
  readonly pipeline: number;
  /** The first one is compared with each of the others. */
  readonly at: readonly DeploymentId[];
  readonly valueBytes: number;
  /** The number of keys or members in a long reply. */
  readonly count?: number;
  /** A fixed number of commands per second. */
  readonly pace?: number;
  /** The servers are at `maxmemory`, and SETs write new keys. */
  readonly isFull?: true;
  /** The number of SETs per second that other clients send meanwhile. */
  readonly otherSets?: number;
}

function row(
  load: string,
  connections: number,
  pipeline: number,
  at: Row['at'],
  more: Partial<Row> = {},
): Row {
  return { load, connections, pipeline, at, valueBytes: 100, ...more };
}

const writes = ['tgcache', 'redisSynced'] as const;
const reads = ['tgcache', 'redisInMemory'] as const;
const replicated = [...writes, 'redisWait', 'etcd'] as const;
const small = ['small', 'redisInMemory'] as const;
const leased = ['leased', 'redisInMemory'] as const;
const allRedis = [...writes, 'redisInMemory'] as const;

export const headlineRows: readonly Row[] = [
  ...[1, 8, 50].map((clients) => row('GET', clients, 1, [...allRedis, 'leased', 'etcd'])),
  row('GET', 50, 16, [...allRedis, 'leased']),
  ...[1, 8, 50].map((clients) => row('SET', clients, 1, [...allRedis, 'etcd'])),
  row('SET', 50, 16, allRedis),
  row('SET', 50, 1, allRedis, { valueBytes: 1000, isFull: true }),
];

const full = { valueBytes: 1000, isFull: true } as const;
const mix = { ...full, pace: 5000, otherSets: 500 } as const;
export const everydayRow = row('GET', 50, 1, ['tgcache', 'lease', 'redisReplicated'], mix);

export interface Selection {
  readonly about: string;
  readonly rows: readonly Row[];
}

/** Each is a command of `npm run bench`. */
export const selections: Readonly<Record<string, Selection>> = {
  loads: {
    about: 'the main rates, beside Redis and etcd',
    rows: [
      row('SET', 50, 16, writes),
      row('SET', 50, 64, writes),
      row('SET', 50, 1, replicated),
      row('SET', 256, 1, replicated),
      row('GET', 50, 1, reads),
      row('GET', 50, 16, [...reads, 'lease']),
      row('GET', 48, 16, ['local', 'redisInMemory']),
    ],
  },
  pipelines: {
    about: 'pipelines of the cheapest commands, which show any overhead per command',
    rows: ['GET', 'SET', 'PUBLISH'].map((load) => row(load, 50, 64, ['tgcache', 'redisSynced'])),
  },
  single: {
    about: 'clients that all use one node, with and without leases',
    rows: [
      ...[1, 8, 48].map((clients) => row('GET', clients, 1, leased)),
      row('GET', 48, 16, leased),
      row('GET', 8, 1, leased, { isFull: true, otherSets: 1000 }),
      row('GET', 1, 1, ['distant', 'redisInMemory']),
      ...[1, 8, 48].map((clients) => row('GET', clients, 1, reads)),
      ...[1, 192].map((clients) => row('SET', clients, 1, writes)),
      row('SET', 48, 16, writes),
    ],
  },
  replies: {
    about: 'long replies of each type, from one node of 512 MiB, whose limits are low',
    rows: [
      row('GET', 1, 100, small),
      row('MGET', 1, 1, small, { count: 500, valueBytes: 1024 }),
      // Most builds of Redis lack JSON.
      ...Object.keys(longReplies).map((load) =>
        row(load, 1, 1, load.startsWith('JSON') ? ['small'] : small, {
          count: 5000,
          valueBytes: 1024,
        }),
      ),
    ],
  },
  cost: {
    about: 'the CPU time of single SETs, also at low rates',
    rows: [
      ...[1, 50, 256].map((clients) => row('SET', clients, 1, writes)),
      ...[500, 1000].map((pace) => row('SET', 20, 1, writes, { pace })),
    ],
  },
  everyday: {
    about: 'single commands at a moderate rate, and from one connection',
    rows: [
      row('SET', 50, 1, ['tgcache', 'redisReplicated', 'floor'], { ...full, pace: 500 }),
      everydayRow,
      row('GET', 50, 1, ['lease'], mix),
      row('SET', 1, 1, ['tgcache', 'floor']),
      row('GET', 1, 1, ['tgcache', 'bare']),
    ],
  },
  storage: {
    about: '`storage leveldb` beside `storage files`',
    rows: [
      ...[1, 16].map((pipeline) => row('SET', 50, pipeline, ['tgcache', 'files'])),
      row('SET', 50, 1, ['tgcache', 'files'], { valueBytes: 10_000 }),
    ],
  },
};

export function titleOf({ load, connections, pipeline, valueBytes, ...more }: Row): string {
  const { count, pace, isFull, otherSets } = more;
  return [
    `${load}, ${connections} x ${pipeline}, ${valueBytes} B`,
    count && `${count} values`,
    pace && `${pace}/s`,
    isFull && 'full',
    otherSets && `beside ${otherSets} SETs/s`,
  ]
    .filter(Boolean)
    .join(', ');
}
