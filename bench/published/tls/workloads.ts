/** The workloads whose rates are compared with and without TLS. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import { promisify } from 'node:util';
import { connect, nearCache } from '../../../src/client/index.js';
import { ask } from '../../lib/peers/peer.js';
import { logIn, pageKeys, renderPage } from '../page/page-client.js';
import { contextOf, dial, followerPorts, type System, tlsFlags } from './systems.js';

export interface Workload {
  readonly title: string;
  readonly isOnlyForTgcache?: true;
  /** The number of operations in a first, short run. Null if each run is one piece of work. */
  readonly firstCount: number | null;
  /** Returns a function that performs this many operations. Only that function is timed. */
  prepare(system: System): Promise<Prepared>;
}

export interface Prepared {
  run(count: number): Promise<unknown>;
  close?(): unknown;
}

const value = 'x'.repeat(100);
const clients = 48;

interface Shape {
  readonly pipeline?: number;
  readonly valueBytes?: number;
  readonly atFollower?: true;
}

function commands(name: 'GET' | 'SET', connections: number, shape: Shape = {}): Workload {
  const { pipeline = 1, valueBytes = 100, atFollower } = shape;
  const title = [
    `${name}, ${connections} ${connections === 1 ? 'client' : 'clients'}`,
    pipeline > 1 && `pipelines of ${pipeline}`,
    valueBytes > 100 && `${valueBytes / 1000} KB`,
    atFollower && 'through a follower',
  ];
  const send = (system: System, test: string, count: number) => {
    const port = atFollower ? followerPorts(system)[0]! : system.port;
    const sizes = ['-c', connections, '-P', pipeline, '-d', valueBytes, '-n', count, '-p', port];
    const words = [...tlsFlags(system), '-q', '-t', test, ...sizes.map(String)];
    return promisify(execFile)('redis-benchmark', words);
  };
  return {
    title: title.filter(Boolean).join(', '),
    ...(atFollower && { isOnlyForTgcache: true }),
    firstCount: connections * pipeline * (valueBytes > 100_000 ? 10 : 200),
    async prepare(system) {
      await send(system, 'SET', connections * pipeline);
      return { run: (count) => send(system, name, count) };
    },
  };
}

async function inParallel(workers: number, count: number, work: (at: number) => Promise<unknown>) {
  let next = 0;
  const worker = async () => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: workers }, worker));
}

const connectTo = ({ port, caFile }: System) =>
  connect({
    servers: [`${caFile === null ? 'redis' : 'rediss'}://127.0.0.1:${port}`],
    ...(caFile !== null && { socket: { tls: true, secureContext: contextOf(caFile) } }),
  });
type Client = Awaited<ReturnType<typeof connectTo>>;

function withLibrary(title: string, start: (client: Client) => Prepared): Workload {
  return {
    title,
    isOnlyForTgcache: true,
    firstCount: 2000,
    async prepare(system) {
      const client = await connectTo(system);
      const { run, close } = start(client);
      return {
        run,
        async close() {
          await close?.();
          client.destroy();
        },
      };
    },
  };
}

const library = withLibrary('connect(), nine GETs per SET', (client) => ({
  run: (count) =>
    inParallel(clients, count, (at) => (at % 10 === 0 ? client.set('k', value) : client.get('k'))),
}));

/** Hits never leave the process, so this only has misses. */
const near = withLibrary('near cache, misses', (client) => {
  const cache = nearCache(client, { prefix: `near:${performance.now()}:`, ttl: '10s' });
  let next = 0;
  return {
    run: (count) =>
      inParallel(clients, count, () => cache.getOrLoad(`${next++}`, async () => value)),
    close: () => cache.close(),
  };
});

const subscribers: Workload = {
  title: 'PUBLISH to 100 subscribers',
  firstCount: 50,
  async prepare(system) {
    const sockets = Array.from({ length: 101 }, () => dial(system, system.port));
    const [publisher, ...listeners] = sockets;
    for (const each of listeners) each.write('SUBSCRIBE c\r\n');
    await Promise.all(listeners.map((each) => once(each, 'data')));
    const publish = () => {
      publisher!.write(`PUBLISH c ${value}\r\n`);
      return Promise.all(sockets.map((each) => once(each, 'data')));
    };
    return {
      run: (count) => inParallel(1, count, publish),
      close: () => sockets.map((each) => each.destroy()),
    };
  },
};

const httpReads: Workload = {
  title: `HTTP GET, ${clients} clients`,
  isOnlyForTgcache: true,
  firstCount: 1000,
  async prepare({ cluster, ports, caFile }) {
    await ask(ports[0]!, `SET k ${value}`);
    const { httpPort: port } = cluster!.nodes.find((node) => node.port === ports[0])!;
    const agent =
      caFile === null
        ? new http.Agent({ keepAlive: true })
        : new https.Agent({ keepAlive: true, secureContext: contextOf(caFile) });
    const target = { agent, host: '127.0.0.1', port, path: '/v1/keys/k' };
    const get = async () => {
      const [response] = await once((caFile === null ? http : https).get(target), 'response');
      if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
      await once(response.resume(), 'end');
    };
    return { run: (count) => inParallel(clients, count, get), close: () => agent.destroy() };
  },
};

function page({ resumes }: { readonly resumes: boolean }): Workload {
  return {
    title: `a page with its own connection${resumes ? ', resuming its TLS session' : ''}`,
    firstCount: 50,
    async prepare(system) {
      let session: Buffer | undefined;
      const open = () =>
        dial(system, system.port, resumes ? session : undefined).on('session', (ticket: Buffer) => {
          session = ticket;
        });
      const login = ['AUTH', 'default', 'any'];
      const client = await logIn(open(), login);
      for (const key of pageKeys) await client.send('SET', key, 'x'.repeat(500));
      client.close();
      return { run: (count) => inParallel(1, count, () => renderPage(open, login)) };
    },
  };
}

/** The rows of the manual's table. */
export const mainWorkloads: readonly Workload[] = [
  commands('GET', 1),
  commands('GET', clients),
  commands('SET', 1),
  commands('SET', clients),
];

export const otherWorkloads: readonly Workload[] = [
  ...(['GET', 'SET'] as const).flatMap((name) => [
    commands(name, clients, { pipeline: 16 }),
    commands(name, clients, { valueBytes: 10_000 }),
    commands(name, 4, { valueBytes: 1_000_000 }),
    commands(name, clients, { atFollower: true }),
  ]),
  library,
  near,
  subscribers,
  httpReads,
  page({ resumes: false }),
  page({ resumes: true }),
];
