/**
 * Whatever an operator gets wrong, a real Django application reads no stale row and loses no
 * session. `cluster status --check` reports the mistake, and its remedy brings the hits back.
 */
import { expect, it, onTestFinished } from 'vitest';
import { waitFor } from '../../harness/processes/clusters.js';
import { freePort } from '../../harness/processes/shared/free-port.js';
import { Shop, sharedServer } from '../client/postgres/shop.js';
import { django, startApplications, startCluster } from './applications.js';
import { RelayShell } from './relays.js';

const server = sharedServer();
const [watch, run] = django.commands;
const [pair, retire] = ['pair', 'retire'].map((verb) => run.replace('run', verb)) as [
  string,
  string,
];

async function startSite() {
  const cluster = await startCluster([django], { nodes: 1 });
  const address = cluster.address('n1');
  const shellFor = ({ database }: Shop, at = server()) =>
    new RelayShell(at, database, `${address.host}:${address.port}`);
  const shop = await Shop.createUnwatched(server());
  await shop.source.install();
  const shell = shellFor(shop);
  await shell.run(watch);
  const site = await startApplications([django], { shop, shell, address });

  async function startRelay(command = run, from = shell) {
    const relay = from.start(command);
    await relay.logged('has caught up');
    return relay.runner;
  }

  return {
    ...site,
    cluster,
    shop,
    shell,
    shellFor,
    startRelay,
    /** Starts the right relay, and waits until the rows are cached. */
    async work() {
      const relay = await startRelay();
      await site.untilHits();
      return relay;
    },
    async newStaging() {
      const staging = await Shop.createUnwatched(server());
      await staging.source.install();
      await shellFor(staging).run(watch);
      return shellFor(staging);
    },
  };
}

type Site = Awaited<ReturnType<typeof startSite>>;

interface Mistake {
  readonly name: string;
  /** Makes the mistake, and returns a function that follows the remedy. */
  readonly make: (site: Site) => Promise<() => Promise<unknown>>;
  /** Matches the finding, followed by its remedy. */
  readonly finding: RegExp;
}

async function expectExit(shell: RelayShell, command: string, code: number, text: RegExp) {
  expect(await shell.attempt(command)).toMatchObject({ code, stderr: expect.stringMatching(text) });
}

const noRelay = /Fills under 'shop:' in database 3 are refused.* relay run with --db 3/;

const mistakes: readonly Mistake[] = [
  {
    name: "staging's relay starts while production's is down",
    async make({ shell, work, newStaging, startRelay }) {
      await shell.run(pair);
      await (await work()).terminate();
      await expectExit(await newStaging(), run, 3, /is paired with 'shop\d+' .* at 127\.0\.0\.1:/);
      return startRelay;
    },
    finding: /A relay for 'shop:' in database 3 was refused.* Check the relay's DATABASE_URL/,
  },
  {
    name: "staging's relay reaches a new cluster first",
    async make({ shell, newStaging, startRelay, untilHits }) {
      await startRelay(run, await newStaging());
      await untilHits();
      await expectExit(shell, run, 3, /is paired with/);
      return () => shell.run(pair).then(() => startRelay());
    },
    finding: /relays have come from two databases.* relay pair with the right DATABASE_URL/,
  },
  {
    name: '--connect leads to a cluster with sessions under the prefix',
    async make({ shell, work, startRelay }) {
      await (await work()).terminate();
      const other = await startCluster([], { nodes: 1 });
      const cli = `redis-cli -p ${other.port('n1')} -n 3`;
      await shell.run(`${cli} set shop:session:1 ada`);
      const wrong = run.replace('127.0.0.1:7001', `127.0.0.1:${other.port('n1')}`);
      await expectExit(shell, `${wrong} --clear`, 3, /The database expected the cluster at /);
      return async () => {
        expect(await shell.run(`${cli} get shop:session:1; ${cli} dbsize`)).toBe('ada\n1');
        await startRelay();
      };
    },
    finding: /no relay is running.* Check that tgcache-node relay run is running/,
  },
  {
    name: '--db is forgotten',
    async make({ startRelay }) {
      const wrong = await startRelay(run.replace('--db 3', ''));
      return () => wrong.terminate().then(() => startRelay());
    },
    finding: /in database 3 are refused.* relayed in database 0.* relay run with --db 3/,
  },
  {
    name: '--prefix is misspelled',
    async make({ startRelay }) {
      const wrong = await startRelay(run.replace('shop:', 'shpo:'));
      return () => wrong.terminate().then(() => startRelay());
    },
    finding: /Reads under 'shpo:' .* no table is watched for it.* Check --prefix/,
  },
  {
    name: "--prefix and --db are the sessions'",
    async make({ shell, startRelay }) {
      await expectExit(shell, run.replace('shop: --db 3', ':1: --db 1'), 3, /sessions/);
      return startRelay;
    },
    finding: /keys that a relay would delete.* Check the relay's --connect, --prefix and --db/,
  },
  { name: 'the relay never starts', make: async ({ startRelay }) => startRelay, finding: noRelay },
  {
    name: 'the cluster is rebuilt while the relay is down',
    async make({ cluster, clients, work, startRelay }) {
      await (await work()).kill();
      await cluster.killAll();
      cluster.wipe('n1');
      cluster.restart('n1');
      await cluster.ready();
      await waitFor('a new session', () => clients[0]!.ask('log_in').then(() => true));
      return startRelay;
    },
    finding: noRelay,
  },
  {
    name: 'the prefix is retired while the application runs',
    async make({ shell, work, startRelay }) {
      await (await work()).terminate();
      await shell.run(retire);
      return startRelay;
    },
    finding: noRelay,
  },
  {
    name: 'the relay is pointed at a standby',
    async make({ shop, shellFor, work, startRelay }) {
      await (await work()).terminate();
      const standby = await server().standby(await freePort());
      onTestFinished(() => standby.remove());
      await standby.start();
      await expectExit(shellFor(shop, standby), run, 1, /is a standby/);
      return startRelay;
    },
    finding: /is a standby.* Point DATABASE_URL at the primary/,
  },
  {
    name: 'a script stores an old row with a plain SET',
    async make({ cluster, shell, work, change, readPastBound }) {
      await work();
      await change().then(readPastBound);
      await shell.run(`redis-cli -p ${cluster.port('n1')} -n 3 set shop:1:product:1 0`);
      return async () => {};
    },
    finding: /SET isn't a guarded fill.* Store rows with guarded fills/,
  },
  {
    name: 'the application stores an old row with set()',
    async make({ clients, work, change, readPastBound }) {
      await work();
      await change().then(readPastBound);
      await clients[0]!.ask('store', '1', '0');
      return async () => {};
    },
    finding: /SET isn't a guarded fill.* Store rows with guarded fills/,
  },
  {
    name: 'the only watch is removed',
    async make({ shop, shell, work }) {
      await work();
      await shop.source.unwatch('products', { prefix: 'shop:' });
      return () => shell.run(watch);
    },
    finding: /no table is watched for it.* call tgcache\.watch/,
  },
  {
    name: 'the table is renamed',
    async make({ shop, shell, work }) {
      // The application keeps its queries, by reading through a view.
      await shop.source.unwatch('products', { prefix: 'shop:' });
      await shop.sql('ALTER TABLE products RENAME TO items; CREATE VIEW products AS TABLE items');
      await shell.run(watch.replace("'products'", "'items'"));
      await work();
      await shop.sql('ALTER TABLE items RENAME TO goods');
      return async () => {
        await shell.run(watch.replace("'products'", "'goods'"));
        await shop.source.unwatch('items', { prefix: 'shop:' });
      };
    },
    finding: /renamed to public\.goods: watch the new name first, and then unwatch the old one/,
  },
];

it.each(mistakes)(
  '$name',
  async ({ make, finding }) => {
    const site = await startSite();
    const repair = await make(site);
    await site.readAll();
    await site.change().then(site.readPastBound);
    const check = 'tgcache-node cluster status --check --connect 127.0.0.1:7001';
    const isReported = async () => {
      const { code, stdout, stderr } = await site.shell.attempt(check);
      expect([code, `${stdout}${stderr}`.replace(/\s+/g, ' ')]).toEqual([
        1,
        expect.stringMatching(finding),
      ]);
      return true;
    };
    await waitFor('the finding', isReported, 50_000);
    await repair();
    await site.untilHits();
    await site.change().then(site.readPastBound).then(site.untilHits);
    await site.expectSessions();
  },
  300_000,
);

it('keep-prefixes is refused, and the relay carries on', async () => {
  const site = await startSite();
  await site.work();
  const keep = site.cluster.command('n1', 'CONFIG', 'SET', 'keep-prefixes', 'shop:1:cart:');
  await expect(keep).rejects.toThrow("a relay may delete any key under 'shop:'");
  await site.change().then(site.readPastBound).then(site.untilHits);
  await site.shell.run('tgcache-node cluster status --check --connect 127.0.0.1:7001');
}, 300_000);
