/** The shop on PostgreSQL and the code of its guide do what their pages say. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { resolveClientImports } from '../../docs/typed-page.js';
import { needs } from '../../harness/processes/tools.js';
import { Shop, sharedServer, startNode } from '../client/postgres/shop.js';
import { Page } from './pages.js';

const server = sharedServer();
const urlOf = (database: string) => `postgres://postgres@127.0.0.1:${server().port}/${database}`;

it('the shop follows its database', async () => {
  needs('curl');
  const page = new Page('postgresql', [(await startNode()).url], {
    DATABASE_URL: urlOf('postgres'),
  });
  onTestFinished(() => page.end());
  await page.start();
  await page.follow(tmpdir());
});

it('the code and the SQL of the guide run', async () => {
  const guide = ['docs/develop/postgresql.md', 'docs/reference/postgresql.md']
    .map((name) => new URL(`../../../${name}`, import.meta.url))
    .map((page) => readFileSync(page, 'utf8'))
    .join('');
  const [shop, node] = [await Shop.create(server()), await startNode()];
  const blocks = Array.from(guide.matchAll(/^```js\n(.*?)^```/gms), ([, code]) => code);
  const code = resolveClientImports(blocks.join(''));
  const script = `${code.replace('redis://127.0.0.1:7001', node.url)}
    console.log(String([(await getProduct(7)).price, (await setPrice(7, 5)).price]));
    await cache.close();
    await Promise.all([client.close(), pool.end()]);`;
  const env = { ...process.env, DATABASE_URL: urlOf(shop.database) };
  const words = ['--input-type=module', '-e', script];
  expect((await promisify(execFile)(process.execPath, words, { env })).stdout).toBe('0,5\n');
  const statements = Array.from(guide.matchAll(/`((?:SELECT|WITH) .*?)`/g), ([, sql]) => sql!);
  expect(statements).toHaveLength(8);
  for (const statement of ['CREATE ROLE app', ...statements]) await shop.sql(statement);
});
