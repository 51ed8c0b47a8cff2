/** A steady workload whose counts are known, to check the figures that operators see. */
import {
  type Cluster,
  now,
  pass,
  type ScenarioNode,
  startCluster,
} from '../harness/scenario/index.js';

export const roundSeconds = 15;

/** What happens in each round, over all nodes. */
export const perRound = { reads: 10, writes: 18, hits: 7, misses: 4, expired: 3, evicted: 5 };
/** The commands that n1, n2 and n3 receive in each round. One of them fails at n2. */
export const commandsPerRound = [13, 7, 8];

/** What the cluster holds after each round. Each node also has one client of the workload. */
export const held = {
  keysByDatabase: [13, 2],
  keys: 15,
  keysWithTtl: 10,
  maxmemory: 64 * 1024 * 1024,
  jobs: 4,
  entries: 3,
  lag: 2,
};

export const settings = {
  'follower-writes': 'forward',
  'maxmemory-policy': 'volatile-ttl',
  maxmemory: String(held.maxmemory),
  maxkeys: String(held.keys + perRound.expired),
};

type Connection = Awaited<ReturnType<ScenarioNode['connect']>>;

export class KnownWorkload {
  private rounds = 0;

  private constructor(
    readonly cluster: Cluster,
    private readonly clients: readonly Connection[],
  ) {}

  /** Fills a new cluster, and leaves a worker blocked on the queue `idle` at n3. */
  static async start(): Promise<KnownWorkload> {
    const cluster = await startCluster({ set: settings });
    for (const node of cluster.nodes) node.closeClients();
    const clients = await Promise.all(cluster.nodes.map((node) => node.connect()));
    const [first, second] = clients as [Connection, Connection];
    await second.call('SELECT', 1);
    await second.call('MSET', 'text', 'x', 'counter', 0);
    await first.call('SET', 'hot', 'x');
    await first.call('FT.CREATE', 'index', 'PREFIX', 1, 'doc:', 'SCHEMA', 'title', 'TEXT');
    await first.call('RPUSH', 'jobs', ...new Array(held.jobs + 1).fill('job'));
    await first.call('BLPOP', 'jobs', 0);
    for (let at = 0; at < held.entries; at++) await first.call('XADD', 'events', '*', 'f', 'v');
    await first.call('XGROUP', 'CREATE', 'events', 'g', 0);
    await first.call('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 1, 'STREAMS', 'events', '>');
    for (let at = 0; at < held.keysWithTtl; at++)
      await first.call('SET', `old${at}`, 'x', 'EX', 3600);
    const worker = await cluster.node('n3').connect();
    worker.send('BLPOP idle 0\r\n');
    await pass(1000);
    return new KnownWorkload(cluster, clients);
  }

  /** Runs one round, and then waits until `roundSeconds` have passed since `sinceMs`. */
  async round(sinceMs = now()): Promise<void> {
    const [first, second, third] = this.clients as [Connection, Connection, Connection];
    const round = ++this.rounds;
    for (let at = 0; at < 3; at++) await second.call('INCR', 'counter');
    await second.call('INCR', 'text').catch((error: Error) => error);
    for (let at = 0; at < 3; at++) await second.call('GET', 'absent');
    for (let at = 0; at < 6; at++) await third.call('GET', 'hot');
    await first.call('MGET', 'hot', 'absent');
    await first.call('RPUSH', 'jobs', 'job');
    await third.call('BLPOP', 'jobs', 0);

    // These keys fill the free space, and then expire.
    for (let at = 0; at < perRound.expired; at++)
      await first.call('SET', `brief${at}`, 'x', 'PX', 500);
    await pass(3000);
    // These fill it again, and then displace the keys of earlier rounds.
    const names = Array.from({ length: 8 }, (_, at) => `new${round}:${at}`);
    for (const name of names) await first.call('SET', name, 'x', 'EX', 3600 + round);
    await third.call('DEL', ...names.slice(perRound.evicted));
    await pass(sinceMs + roundSeconds * 1000 - now());
  }
}

/** Returns a node's samples by series, such as `tgcache_keys{db="0"}`. */
export async function scrape(node: ScenarioNode): Promise<Map<string, number>> {
  const { body } = await node.http('GET', '/metrics');
  const samples = [...String(body).matchAll(/^(tgcache_.*) (\S+)$/gm)];
  return new Map(samples.map(([, series, value]) => [series!, Number(value)]));
}
