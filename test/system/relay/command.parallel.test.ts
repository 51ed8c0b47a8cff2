/** `tgcache-node relay` with a real PostgreSQL server and a real node. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { connectTo } from '../../client/application.js';
import { TypedPage } from '../../docs/typed-page.js';
import { waitFor } from '../../harness/processes/clusters.js';
import { productsTable, Shop, sharedServer, startNode, update } from '../client/postgres/shop.js';
import { RelayShell } from './relays.js';

const server = sharedServer();
const place = '--prefix shop: --connect 127.0.0.1:7001';
const run = `tgcache-node relay run ${place}`;

async function prepare(shop: Shop, set = {}) {
  const node = await startNode(set);
  const shell = new RelayShell(server(), shop.database, new URL(node.url).host);
  return { node, shell, client: await connectTo(node) };
}

function fill(client: Awaited<ReturnType<typeof connectTo>>, key: string) {
  return waitFor('a fill', async () => {
    const [position] = await client.sendCommand<string[]>(['TGCACHE', 'GET', key]);
    return client.sendCommand(['SET', key, '0', 'IFUNCHANGED', position!, 'RELAYED']);
  });
}

it("the guide's commands invalidate a row, and the prefix can be retired", async () => {
  const shop = await Shop.createEmpty(server());
  await shop.sql(productsTable);
  const { shell, client } = await prepare(shop);
  const page = TypedPage.read('docs/develop/postgresql.md');
  const missing = await shell.attempt(run);
  expect([missing.code, missing.stderr]).toEqual([1, expect.stringContaining('relay install')]);
  page.take('export DATABASE_URL');
  await shell.run(`${page.take('tgcache-node relay install')}\n${page.take('psql')}`);
  const relay = shell.start(page.take('tgcache-node relay run'));
  expect(page.untaken).toEqual([]);
  await relay.logged('has caught up');
  await client.set('session', 'ada');
  for (const key of ['shop:product:7', 'shop:product:8']) await fill(client, key);
  await shop.sql(update(7));
  await waitFor(
    'the invalidation',
    async () => (await client.exists('shop:product:7')) === 0 || null,
  );
  expect(await waitFor('a hit', () => client.get('shop:product:8'))).toBe('0');
  expect(relay.log()).not.toContain('warning');
  expect(await relay.runner.terminate()).toBe(0);

  expect(await shell.run(`DATABASE_URL= tgcache-node relay retire ${place}`)).toContain('cleared');
  expect(await client.exists(['shop:product:8', 'session'])).toBe(1);
  await client.set('shop:product:8', 'new');
  expect(await client.get('shop:product:8')).toBe('new');
});

it('existing keys need relay pair --clear once, even across a flush', async () => {
  const shop = await Shop.create(server());
  const { shell, client } = await prepare(shop);
  const pair = `tgcache-node relay pair ${place}`;
  await client.set('shop:cart:\u001b', 'kept');
  for (const command of [`${run} --clear`, pair]) {
    const stderr = expect.stringContaining('"shop:cart:\\u001b"');
    expect(await shell.attempt(command)).toMatchObject({ code: 3, stderr });
  }
  expect(await client.get('shop:cart:\u001b')).toBe('kept');
  expect(await shell.run(`${pair} --clear`)).toMatch(/^paired 'shop:' with 'shop.* cleared it$/);
  expect(await client.exists('shop:cart:\u001b')).toBe(0);
  await client.flushAll();
  await client.hSet('shop:product:1', 'price', '0');
  await shell.start(run).logged('has caught up');
});

it('a role that can neither install nor identify the server is told what it needs', {
  tags: 'release',
}, async () => {
  const shop = await Shop.createUnwatched(server());
  await shop.sql(`CREATE ROLE plain LOGIN; CREATE PUBLICATION providers FOR ALL TABLES;
    REVOKE EXECUTE ON FUNCTION pg_control_system FROM PUBLIC`);
  const { shell } = await prepare(shop);
  shell.env.DATABASE_URL += '?user=plain';
  const install = 'tgcache-node relay install';
  expect((await shell.attempt(install)).stderr).toContain("set tgcache.subscribers to 'ready'");
  const confirmed = `PGOPTIONS='-c tgcache.subscribers=ready' ${install}`;
  expect((await shell.attempt(confirmed)).stderr).toContain('a role needs CREATE on the database');
  await shop.sql(`GRANT CREATE ON DATABASE ${shop.database} TO plain`);
  await shell.run(confirmed);
  expect(await shell.run(`tgcache-node relay pair ${place}`)).toContain('(ID 0/');
});

it('a restricted user relays several prefixes, and is warned about their watches', {
  tags: 'release',
}, async () => {
  const shop = await Shop.createUnwatched(server());
  const { shell, client } = await prepare(shop);
  await shell.run('tgcache-node relay install --print | psql "$DATABASE_URL" -v ON_ERROR_STOP=1');
  await shop.source.watch('products', { prefix: 'shop:', tags: ['lists'] });
  const rules = ['on', '>pw', '~shop:*', '~blog:*', '+@read', '+@write', '+@scripting'];
  await client.aclSetUser('relay', [...rules, '+time', '+@connection']);
  const login = '--user relay --password pw';
  const relay = shell.start(`${run} --prefix blog: ${login}`);
  for (const prefix of ['shop:', 'blog:']) await relay.logged(`'${prefix}' has caught up`);
  await relay.logged("the watch on public.products for 'shop:' has tags");
  await relay.logged("no table is watched for 'blog:'");
  await fill(client, 'shop:post');
  await relay.runner.terminate();
  shell.start(`${run} --prefix blog: --manual-invalidation ${login}`);
  await fill(client, 'blog:post');
  expect(await waitFor('a hit', () => client.get('blog:post'))).toBe('0');
  const { code, stderr } = await shell.attempt(`${run} --prefix other: ${login}`);
  expect([code, stderr]).toEqual([1, expect.stringMatching(/^tgcache-node: .*NOPERM.*\n$/)]);
});

it.each([
  [`${run} --prefix ''`, 2, "can't be empty"],
  [`${run} --prefix shop:a:`, 2, 'overlap'],
  [`${run} --prefix jobs`, 2, 'keep-prefixes'],
  [`${run} --max-lag 5`, 2, 'from 1s to 1d'],
  [`DATABASE_URL= ${run}`, 2, 'set DATABASE_URL'],
  [`DATABASE_URL=$DATABASE_URL-missing ${run}`, 1, 'does not exist'],
])('%s fails with one line', { tags: 'release' }, async (command, code, text) => {
  const { shell } = await prepare(await Shop.create(server()), { 'keep-prefixes': 'jobs:' });
  const outcome = await shell.attempt(command);
  expect([outcome.code, outcome.stderr.trim().split('\n').at(-1)]).toEqual([
    code,
    expect.stringContaining(text),
  ]);
});

it("the systemd unit's command starts a relay", { tags: 'release' }, async () => {
  const { shell } = await prepare(await Shop.create(server()));
  const file = new URL('../../../examples/systemd/tgcache-relay.service', import.meta.url);
  const unit = readFileSync(file, 'utf8');
  const options = /RELAY_OPTIONS=(.*) 10\./.exec(unit)![1]!;
  const command = /^ExecStart=(.*)/m.exec(unit)![1]!;
  const relay = shell.start(command.replace('$RELAY_OPTIONS', `${options} 127.0.0.1:7001`));
  await relay.logged('has caught up');
});
