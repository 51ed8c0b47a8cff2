/**
 * Real applications that follow the recipes never read a row that was changed more than six seconds
 * earlier. Each fault lasts longer than that, while the rows keep changing.
 */
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { slotOf } from '../../../src/statemachine/api/slots.js';
import { type TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { PostgresServer } from '../../harness/processes/shared/postgres.js';
import { makeTemporaryDir, removeDir } from '../../harness/processes/shared/runner.js';
import { quote } from '../../harness/processes/shell.js';
import { needs } from '../../harness/processes/tools.js';
import { Shop, sharedServer } from '../client/postgres/shop.js';
import { extractReleased, lastRelease } from '../cluster/upgrade/releases.js';
import { programOf, VersionedCluster } from '../cluster/upgrade/versions.js';
import {
  type Application,
  django,
  djangoRedis,
  laravel,
  plain,
  rails,
  startApplications,
  startCluster,
} from './applications.js';
import { RelayShell } from './relays.js';

const server = sharedServer();

async function startSite(
  cluster: TestCluster,
  applications: readonly Application[],
  database: { readonly port: number } = server(),
) {
  const shop = await Shop.createUnwatched(database);
  await shop.source.install();
  const address = cluster.address((await cluster.followers())[0] ?? 'n1');
  const shell = new RelayShell(database, shop.database, `${address.host}:${address.port}`);
  const watch = () => shell.run(applications.map(({ commands }) => commands[0]).join('\n'));
  await watch();
  const relays = applications.map(({ commands }) => shell.start(commands[1]));
  for (const { logged } of relays) await logged('has caught up');
  const site = await startApplications(applications, { shop, shell, address });
  await site.untilHits();
  return { ...site, shop, shell, address, watch, relays: relays.map(({ runner }) => runner) };
}

it.each([django, djangoRedis, rails, laravel])(
  '$name misses while its relay is killed, paused or retired',
  async (application) => {
    const applications = application === django ? [django, plain] : [application];
    const site = await startSite(await startCluster(applications, { nodes: 1 }), applications);
    const killAll = () => Promise.all(site.relays.map((relay) => relay.kill()));
    const startAll = () => site.relays.map((relay) => relay.start());
    await killAll();
    await site.missUntil(startAll);
    for (const relay of site.relays) relay.signal('SIGSTOP');
    await site.missUntil(() => site.relays.map((relay) => relay.signal('SIGCONT')));
    await killAll();
    for (const { commands } of applications)
      await site.shell.run(commands[1].replace('relay run', 'relay retire'));
    // An unguarded write must neither be read, nor keep the relay from pairing the prefix again.
    await site.clients[0]!.ask('store', '1', '0');
    await site.missUntil(startAll);
    await site.expectSessions();
  },
  600_000,
);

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

it('a promotion behind the same address needs no operator', async () => {
  const primary = await PostgresServer.create();
  onTestFinished(() => primary.remove());
  const site = await startSite(await startCluster([django], { nodes: 1 }), [django], primary);
  const standby = await primary.standby();
  onTestFinished(() => standby.remove());
  await primary.crash();
  await standby.start();
  await site.readPastBound();
  await site.shop.sql('SELECT pg_promote()');
  await site.change().then(site.readPastBound).then(site.untilHits);
  await site.shell.until('tgcache-node cluster status --check --connect 127.0.0.1:7001');
}, 600_000);

/** Returns the application with the last release's relay. */
function withReleasedRelay(application: Application): Application {
  const [watch, run] = application.commands;
  // That build consists of ES modules, but its client library loads redis with require().
  const preload = `data:text/javascript,import { createRequire } from "node:module";
    globalThis.require = createRequire(process.argv[1]);`;
  const released = [process.execPath, '--import', preload, programOf('last')].map(quote).join(' ');
  return { ...application, commands: [watch, run.replace('tgcache-node', released)] };
}

it.each([[djangoRedis], [rails], [laravel]])(
  '$name caches rows below the level of RELAYED',
  async (application) => {
    needs(...application.tools);
    const { nodes } = await VersionedCluster.start('last', { nodes: 1 });
    onTestFinished(() => nodes.destroy());
    const site = await startSite(nodes, [application]);
    await site.change().then(site.readPastBound).then(site.untilHits);
  },
  600_000,
);

it('a rolling upgrade of the nodes, the relay and the recipe needs no operator', async () => {
  needs(...django.tools);
  const cluster = await VersionedCluster.start('last');
  onTestFinished(() => cluster.nodes.destroy());
  const site = await startSite(cluster.nodes, [withReleasedRelay(django)]);
  const dir = makeTemporaryDir();
  onTestFinished(() => removeDir(dir));
  extractReleased('examples/django', dir);
  const install = () => ({ PYTHONPATH: path.join(dir, 'examples/django') });
  const copy = await startApplications([{ ...django, install }], site);
  const checkFresh = async () => {
    for (const each of [copy, site])
      await each.change().then(each.readPastBound).then(each.untilHits);
  };

  await cluster.replace('n1', 'this');
  const relay = site.shell.start(django.commands[1]);
  await relay.logged('has caught up');
  for (const id of ['n2', 'n3']) await cluster.replace(id, 'this');
  await checkFresh();
  await cluster.works(lastRelease.level);

  await cluster.nodes.command(await cluster.nodes.leader(), 'TGCACHE', 'RAISE-LEVEL');
  await checkFresh();
  await site.relays[0]!.terminate();
  await checkFresh();
  await site.expectSessions();
  await site.shell.until('tgcache-node cluster status --check --connect 127.0.0.1:7001');
}, 600_000);
