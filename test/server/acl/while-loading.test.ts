/** A node that has not loaded its users yet shows its state, and nothing else. */
import { expect, it } from 'vitest';
import { fullName } from '../../../src/statemachine/api/specs.js';
import { routes } from '../../features/http/all-routes.js';
import { pass, startNode } from '../../harness/scenario/index.js';
import { restartLoading } from '../../harness/scenario/situations.js';

const harmless = `asking client|caching client|getname client|getredir client|help client|id
  client|info client|maint_notifications client|no-touch client|reply
  client|setinfo client|setname client|tracking client|trackinginfo cluster|help
  cluster|info cluster|keyslot cluster|myid cluster|myshardid cluster|nodes
  cluster|shards cluster|slots command|count command|docs command|getkeys
  command|getkeysandflags command|help command|info command|list discard echo
  hello info multi quit readonly readwrite reset role select tgcache|forward
  tgcache|identity tgcache|input tgcache|slots wait waitaof`;

async function loadingNode() {
  const node = await startNode();
  await node.command('ACL', 'SETUSER', 'default', 'resetpass', '>secret');
  await restartLoading(node);
  return node;
}

it('runs only these commands for a client without a login', async () => {
  const node = await loadingNode();
  const specs = node.server.table.all.flatMap((spec) =>
    spec.kind === 'local' && spec.subcommands ? [...spec.subcommands.values()] : [spec],
  );
  const sent = await Promise.all(
    specs.map(async (spec) => {
      const words = fullName(spec).split('|');
      while (words.length < Math.abs(spec.arity)) words.push(spec.name === 'once' ? 'DBSIZE' : '1');
      const client = await node.connect();
      client.send(`${words.join(' ')}\r\n`);
      return { name: fullName(spec), client };
    }),
  );
  await pass(2000);
  // The commands of Pub/Sub wait for the users.
  const run = sent.filter(({ client }) => !/^$|^-.*LOADING/.test(client.received));
  expect(run.map(({ name }) => name).sort()).toEqual(harmless.split(/\s+/));
});

it('serves only these routes without a login', async () => {
  const node = await loadingNode();
  const served: string[] = [];
  for (const { method, path } of routes.filter(({ access }) => access === 'user')) {
    const url = path.replace('{command...}', 'dbsize').replace(/\{.*?\}/g, '1');
    const body = path === '/' || path === '/v1/command' ? '["DBSIZE"]' : '[["DBSIZE"]]';
    const hasBody = method !== 'GET' && !path.includes('{');
    const query = path.endsWith('/expire') ? '?ttl=1' : '';
    const answer = await node.http(method, url + query, hasBody ? { body } : {});
    if (!String(answer.body).includes('LOADING')) served.push(path);
  }
  expect(served).toEqual(['/metrics', '/v1/cluster', '/closest/{lat}/{lon}', '/v1/me']);
});
