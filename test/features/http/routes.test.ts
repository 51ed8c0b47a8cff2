/** What holds for each route of the table, and what the document says of them. */
import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, it } from 'vitest';
import type { Route } from '../../../src/features/http/route.js';
import { type ScenarioNode, startNode } from '../../harness/scenario/index.js';
import { routes } from './all-routes.js';

let node: ScenarioNode;
beforeAll(async () => {
  node = await startNode({ requirepass: 'secret' });
  const admin = { authorization: `Basic ${Buffer.from(':secret').toString('base64')}` };
  const made = await node.http('GET', '/acl/setuser/nobody/on/>pass', { headers: admin });
  expect(made.status).toBe(200);
});

const pathOf = ({ path }: Route) =>
  path
    .replace('{command...}', 'get/k')
    .replace('{lat}', '1')
    .replace('{lon}', '2')
    .replace(/\{\w+\}/, 'k')
    .replace(/expire$/, 'expire?ttl=5');
const isOpen = ({ access }: Route) => access === 'anyone';

const bodies: Readonly<Record<string, string>> = {
  '/': '["GET","k"]',
  '/pipeline': '[["GET","k"]]',
  '/multi-exec': '[["GET","k"]]',
  '/v1/command': '["GET","k"]',
  '/v1/cluster/members': '{"id":"n4","address":"127.0.0.1:17004"}',
};

async function status({ method, path }: Route, headers: Record<string, string>, to: string) {
  const body = bodies[path];
  const answer = await node.http(method, to, { headers, ...(body === undefined ? {} : { body }) });
  // Several commands have an answer each.
  const isDenied = /"error":"NOPERM/.test(answer.body.toString());
  return answer.status === 200 && isDenied ? 403 : answer.status;
}

describe.each(routes.filter((route) => !isOpen(route)))('$method $path', (route) => {
  it('gives nothing to who says no password, or may do nothing', async () => {
    const nobody = { authorization: `Basic ${Buffer.from('nobody:pass').toString('base64')}` };
    expect(await status(route, {}, pathOf(route))).toBe(401);
    expect(await status(route, { authorization: 'Bearer any' }, pathOf(route))).toBe(401);
    // Anybody may know who he is.
    const expected = route.path === '/v1/me' ? 200 : 403;
    expect(await status(route, nobody, pathOf(route))).toBe(expected);
  });
});

describe.each(routes.filter(({ parameters }) => parameters !== undefined))(
  '$method $path',
  (route) => {
    it('refuses an unknown parameter before it checks permissions', async () => {
      const nobody = { authorization: `Basic ${Buffer.from('nobody:pass').toString('base64')}` };
      const path = pathOf(route).split('?', 1)[0];
      const answer = await node.http(route.method, `${path}?nonsense=1`, { headers: nobody });
      expect([answer.status, answer.body.toString()]).toEqual([
        400,
        expect.stringContaining("unknown parameter 'nonsense'"),
      ]);
    });
  },
);

it('the document names the commands that a route needs, and its bounds', async () => {
  const answer = await node.http('GET', '/v1/openapi.json');
  const { get } = JSON.parse(answer.body.toString()).paths['/v1/log'];
  expect(get.responses[403].description).toBe('The user may not run CLUSTER NODES and MONITOR.');
  const schemas = Object.fromEntries(
    get.parameters.map(({ name, schema }: { name: string; schema: object }) => [name, schema]),
  );
  expect(schemas).toMatchObject({
    count: { type: 'integer', minimum: 1, maximum: expect.any(Number) },
    kind: { enum: ['commands', 'terms', 'members'] },
  });
});

it('who has no password sees only what is for anyone', () => {
  const open = routes.filter(isOpen).map(({ path }) => path);
  const known = ['/v1/openapi.json', '/livez', '/readyz', '/v1/login', '/v1/logout'];
  expect(open).toEqual([...known, '/', '/web/{file}']);
});

it('the document names each route', async () => {
  const answer = await node.http('GET', '/v1/openapi.json');
  const document = JSON.parse(answer.body.toString());
  expect(document.openapi).toBe('3.1.0');
  for (const { method, path } of routes) {
    const described = document.paths[path.replace('...}', '}')][method.toLowerCase()];
    expect(Object.keys(described.responses).length, path).toBeGreaterThan(0);
  }
});

it('the document has each schema that it names', async () => {
  const answer = await node.http('GET', '/v1/openapi.json');
  const text = answer.body.toString();
  const { schemas } = JSON.parse(text).components;
  const named = [...text.matchAll(/"#\/components\/schemas\/(\w+)"/g)].map(([, name]) => name!);
  expect(named.length).toBeGreaterThan(50);
  expect(named.filter((name) => !(name in schemas))).toEqual([]);
});

it('the document says where a body belongs, and what it is', async () => {
  const answer = await node.http('GET', '/v1/openapi.json');
  const { paths } = JSON.parse(answer.body.toString());
  const types = Object.entries<Record<string, { requestBody?: { content: object } }>>(paths)
    .flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, { requestBody }]) => [
        `${method.toUpperCase()} ${path}`,
        Object.keys(requestBody?.content ?? {})[0],
      ]),
    )
    .filter(([, type]) => type !== undefined);
  const [json, bytes] = ['application/json', 'application/octet-stream'];
  expect(Object.fromEntries(types)).toEqual({
    'PUT /v1/keys/{key}': bytes,
    'POST /{command}': bytes,
    'PUT /{command}': bytes,
    'POST /v1/import': 'application/x-ndjson',
    'POST /v1/jobs': json,
    'POST /v1/command': json,
    'POST /v1/cluster/members': json,
    'POST /v1/cluster/leader': json,
    'POST /v1/login': json,
    'POST /': json,
    'POST /pipeline': json,
    'POST /multi-exec': json,
  });
});

it('figures are in the format of Prometheus', async () => {
  const headers = { authorization: `Basic ${Buffer.from(':secret').toString('base64')}` };
  const { status: got, body } = await node.http('GET', '/metrics', { headers });
  expect(got).toBe(200);
  const lines = body.toString().trim().split('\n');
  const value = '(?:[\\d.e+-]+|NaN|\\+Inf)';
  const sample = new RegExp(`^tgcache_\\w+(?:\\{\\w+="[^"]*"(?:,\\w+="[^"]*")*\\})? ${value}$`);
  for (const line of lines) if (!line.startsWith('#') && line !== '') expect(line).toMatch(sample);
  expect(lines).toContain('tgcache_raft_leader 1');
  expect(lines).toContain('# TYPE tgcache_command_duration_seconds histogram');
  const dashboard = readFileSync(
    new URL('../../../examples/grafana/tgcache.json', import.meta.url),
    'utf8',
  );
  const told = new Set([...body.toString().matchAll(/^# TYPE (\w+)/gm)].map(([, name]) => name));
  for (const [name] of dashboard.matchAll(/\btgcache_\w+/g)) {
    expect([...told], name).toContain(name.replace(/_bucket$/, ''));
  }
});
