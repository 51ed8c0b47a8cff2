/**
 * Real applications that follow the recipes never read a row that was changed more than six seconds
 * earlier. Each fault lasts longer than that, while the rows keep changing.
 */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { slotOf } from '../../../src/statemachine/api/slots.js';
import { TypedPage } from '../../docs/typed-page.js';
import { startClient } from '../../harness/clients/process-client.js';
import { TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { makeTemporaryDir, removeDir } from '../../harness/processes/shared/runner.js';
import { djangoPython, needs, python, type Tool } from '../../harness/processes/tools.js';
import { Shop, sharedServer, update } from '../client/postgres/shop.js';
import { RelayShell } from './relays.js';

const server = sharedServer();
const boundMs = 6000;
const ids = [1, 2, 3];
const examples = path.join(import.meta.dirname, '../../../examples');
const PYTHONPATH = ['django', 'guarded-fills'].map((name) => path.join(examples, name)).join(':');

interface Application {
  readonly name: string;
  readonly tools: readonly Tool[];
  readonly program: readonly [interpreter: string, script: string];
  /** The commands that watch the table and run the relay. */
  readonly commands: readonly [watch: string, run: string];
}

function commandsOf(example: string): Application['commands'] {
  const page = TypedPage.read(`examples/${example}/README.md`);
  return [page.take('psql'), page.take('tgcache-node relay run')];
}

const django: Application = {
  name: 'Django',
  tools: ['django-5'],
  program: [djangoPython, 'django_rows.py'],
  commands: commandsOf('django'),
};
const plain: Application = {
  name: 'redis-py',
  tools: ['redis-py'],
  program: [python, 'plain_rows.py'],
  commands: [
    commandsOf('laravel')[0].replace('shop:', 'plain:'),
    'tgcache-node relay run --prefix plain: --connect 127.0.0.1:7001',
  ],
};
const rails: Application = {
  name: 'Rails',
  tools: ['rails', 'redis-rb'],
  program: ['ruby', 'rails_rows.rb'],
  commands: commandsOf('rails'),
};
const laravel: Application = {
  name: 'Laravel',
  tools: ['laravel', 'laravel-events', 'phpredis', 'predis'],
  program: ['php', 'laravel_rows.php'],
  commands: commandsOf('laravel'),
};

async function startSite(cluster: TestCluster, applications: readonly Application[]) {
  const shop = await Shop.createUnwatched(server());
  await shop.source.install();
  const address = cluster.address((await cluster.followers())[0] ?? 'n1');
  const shell = new RelayShell(server(), shop.database, `${address.host}:${address.port}`);
  const watch = () => shell.run(applications.map(({ commands }) => commands[0]).join('\n'));
  await watch();
  const relays = applications.map(({ commands }) => shell.start(commands[1]));
  for (const { logged } of relays) await logged('has caught up');
  const env = { ...shell.env, PYTHONPATH, PYTHONDONTWRITEBYTECODE: '1' };
  const clients = applications.map(({ name, program: [interpreter, script] }) => {
    const client = startClient(interpreter, `recipes/${script}`, 'rows', [address], env);
    onTestFinished(() => void client.close());
    return { name, ...client };
  });
  const changes: { id: number; price: number; atMs: number }[] = [];

  async function change(): Promise<void> {
    for (const id of ids) {
      const [price] = await shop.sql(`${update(id)} RETURNING price`);
      changes.push({ id, price: Number(price), atMs: performance.now() });
    }
  }

  /** Checks a read of each row. Returns `hit`, `miss` or the error for each. */
  async function readAll(): Promise<string[]> {
    const reads = clients.flatMap(({ name, ask }) =>
      ids.map(async (id) => {
        const dueMs = performance.now() - boundMs;
        const least =
          changes.filter((each) => each.id === id && each.atMs <= dueMs).at(-1)?.price ?? 0;
        const reply = await ask('read', String(id)).catch((error: Error) => error);
        if (reply instanceof Error) return `${name}: ${reply.message}`;
        const [price, origin] = reply!.split(' ');
        expect(Number(price), `${name} reads product ${id}`).toBeGreaterThanOrEqual(least);
        return origin!;
      }),
    );
    return Promise.all(reads);
  }

  async function untilHits(): Promise<void> {
    const endMs = performance.now() + 60_000;
    let outcomes = await readAll();
    while (outcomes.some((each) => each !== 'hit') && performance.now() < endMs)
      outcomes = await sleep(250).then(readAll);
    expect(new Set(outcomes)).toEqual(new Set(['hit']));
  }

  /** Reads until all changes so far are due, and returns the outcomes of the reads after that. */
  async function readPastBound(): Promise<string[]> {
    const endMs = performance.now() + boundMs;
    while (performance.now() < endMs) await sleep(250).then(readAll);
    return readAll();
  }

  for (const { ask } of clients) await ask('log_in');
  await untilHits();
  return {
    shop,
    shell,
    relays: relays.map(({ runner }) => runner),
    watch,
    change,
    untilHits,
    readPastBound,
    async expectSessions(): Promise<void> {
      for (const { name, ask } of clients)
        expect(await waitFor(name, () => ask('read_session'))).toBe('ada');
    },
    /** Changes the rows during a fault that stops all invalidations, until `repair` is called. */
    async missUntil(repair: () => unknown): Promise<void> {
      await change();
      expect(new Set(await readPastBound())).toEqual(new Set(['miss']));
      await repair();
      await untilHits();
    },
  };
}

async function startCluster(
  applications: readonly Application[],
  options: Parameters<typeof TestCluster.start>[0],
): Promise<TestCluster> {
  for (const tool of applications.flatMap(({ tools }) => tools)) needs(tool);
  const cluster = await TestCluster.start(options);
  onTestFinished(() => cluster.destroy());
  return cluster;
}

it('all four miss while their relays are killed or paused', async () => {
  const sites = [[django, plain], [rails], [laravel]];
  const cluster = await startCluster(sites.flat(), { nodes: 1 });
  for (const applications of sites) {
    await cluster.command('n1', 'FLUSHALL');
    const site = await startSite(cluster, applications);
    const killAll = () => Promise.all(site.relays.map((relay) => relay.kill()));
    await killAll();
    await site.missUntil(() => site.relays.map((relay) => relay.start()));
    for (const relay of site.relays) relay.signal('SIGSTOP');
    await site.missUntil(() => site.relays.map((relay) => relay.signal('SIGCONT')));
    await site.expectSessions();
    await killAll();
  }
}, 600_000);

it('Django and redis-py stay fresh through faults of the database and the cluster', async () => {
  const env: NodeJS.ProcessEnv = {};
  const cluster = await startCluster([django, plain], { env: () => env });
  const site = await startSite(cluster, [django, plain]);
  const { shop, shell, change, readPastBound, untilHits } = site;
  const checkFresh = () => change().then(readPastBound).then(untilHits);

  await change();
  await server().crash();
  await readPastBound().finally(() => server().start());
  await checkFresh();

  await shop.sql('ALTER TABLE products DISABLE TRIGGER ALL');
  await site.missUntil(async () => {
    expect(
      (await shell.attempt('tgcache-node cluster status --connect 127.0.0.1:7001')).stdout,
    ).toMatch(/Reads under 'shop:' in database 3 have missed for .*products/);
    await site.watch();
  });

  const leader = await cluster.leader();
  await cluster.kill(leader);
  await checkFresh();
  cluster.restart(leader);
  await cluster.ready();
  await site.expectSessions();

  // The backup has the old rows, and their invalidations have left the outbox when it is restored.
  const dir = makeTemporaryDir();
  onTestFinished(() => removeDir(dir));
  env.TGCACHE_RESTORE_FROM = path.join(dir, 'backup');
  await shell.run(`tgcache-node backup create ${dir}/backup --connect 127.0.0.1:7001`);
  await change();
  await shop.drained();
  for (const relay of site.relays) relay.signal('SIGSTOP');
  await cluster.killAll();
  for (const id of cluster.ids) cluster.wipe(id);
  for (const id of cluster.ids) cluster.restart(id);
  await cluster.ready();
  await readPastBound();
  for (const relay of site.relays) relay.signal('SIGCONT');
  await untilHits();
  await checkFresh();
}, 600_000);

it('Django and redis-py stay fresh when slots migrate to a new shard', async () => {
  const a = await startCluster([django, plain], { nodes: 1 });
  const b = await startCluster([], { nodes: 1 });
  await a.command('n1', 'TGCACHE', 'SHARD', 'ENABLE', 'a');
  const site = await startSite(a, [django, plain]);
  const invitation = String(await a.command('n1', 'TGCACHE', 'SHARD', 'INVITE'));
  await b.command('n1', 'TGCACHE', 'SHARD', 'JOIN', 'b', invitation);
  const target = String(await b.command('n1', 'CLUSTER', 'MYID'));
  // Django's backend doesn't follow redirects, so only the other program's rows can move.
  const migrate = async (id: number) => {
    const key = Buffer.from(`plain:product:${id}`);
    const slot = String(slotOf(key, 0, key.length));
    const words = ['MIGRATESLOTS', 'SLOTSRANGE', slot, slot, 'NODE', target];
    await waitFor('the start of the migration', () => a.command('n1', 'CLUSTER', ...words));
    await waitFor('the migrated key', async () =>
      Number(await b.command('n1', 'EXISTS', String(key))) === 1 ? true : null,
    );
  };

  // The new shard must hide the row, although no relay has ever reached it.
  for (const relay of site.relays) relay.signal('SIGSTOP');
  await migrate(1);
  await site.missUntil(() => site.relays.map((relay) => relay.signal('SIGCONT')));
  await migrate(2);
  await site.change().then(site.readPastBound).then(site.untilHits);
  await site.expectSessions();
}, 600_000);
