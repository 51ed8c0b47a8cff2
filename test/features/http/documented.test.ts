/** Generated requests get only the answers that the OpenAPI document names, errors as JSON. */
import fc from 'fast-check';
import { beforeAll, expect, it } from 'vitest';
import type { Parameter } from '../../../src/features/http/route.js';
import { type ScenarioNode, startNode } from '../../harness/scenario/index.js';
import { byTier } from '../../harness/tiers/by-tier.js';

let node: ScenarioNode;
beforeAll(async () => {
  node = await startNode();
});

interface Operation {
  readonly parameters: readonly { readonly name: string; readonly in: string }[];
  readonly requestBody?: unknown;
  readonly responses: Readonly<Record<string, unknown>>;
}

const key = fc.uint8Array({ minLength: 1, maxLength: 6 }).map((bytes) => {
  return [...bytes].map((byte) => `%${byte.toString(16).padStart(2, '0')}`).join('');
});
const tags = fc.constantFrom('*', '"1"', 'W/"1", "a,b"', 'no tag');
const values: Readonly<Record<Parameter['name'], fc.Arbitrary<string>>> = {
  key: fc.oneof(fc.constantFrom('a', 'b'), key),
  cursor: fc.constantFrom('0', '1', 'x', ''),
  'If-Match': tags,
  'If-None-Match': tags,
};
const anyValue = fc.oneof(fc.constantFrom('', '0', '1', '3', '100', 'string', '*'), key);
it('holds for all paths of keys', async () => {
  const answer = await node.http('GET', '/v1/openapi.json');
  const { paths } = JSON.parse(answer.body.toString());
  const operations = Object.entries<Record<string, Operation>>(paths)
    .filter(([path]) => path.startsWith('/v1/keys'))
    .flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, described]) => ({ path, method, described })),
    );
  expect(operations.length).toBe(5);
  const seen = new Set<string>();
  const run = async (request: (typeof operations)[number], data: fc.GeneratorValue) => {
    const { path, method, described } = request;
    const given = described.parameters.map(({ name, in: location }) => ({
      location,
      name,
      value: data(() => values[name] ?? anyValue),
      isLeftOut: data(fc.integer, { min: 0, max: 3 }) > 0,
    }));
    const named = given.find(({ location }) => location === 'path')?.value ?? '';
    const sent = given.filter(({ isLeftOut }) => !isLeftOut);
    const query = sent.filter(({ location }) => location === 'query');
    const words = query.map(({ name, value }) => `${name}=${value}`);
    const headers = sent.filter(({ location }) => location === 'header');
    const target = `${path.replace('{key}', named)}?${words.join('&')}`;
    const body = described.requestBody === undefined ? {} : { body: data(fc.string) };
    const got = await node.http(method.toUpperCase(), target, {
      headers: Object.fromEntries(headers.map(({ name, value }) => [name, value])),
      ...body,
    });
    seen.add(`${method} ${got.status}`);
    expect(Object.keys(described.responses), `${method} ${target}`).toContain(String(got.status));
    if (got.status >= 400) expect(JSON.parse(got.body.toString()).error).toMatch(/\w/);
  };
  const requests = fc.asyncProperty(fc.constantFrom(...operations), fc.gen(), run);
  await fc.assert(requests, { seed: 17, numRuns: byTier({ usual: 400, full: 5000 }) });
  for (const met of [
    'get 200',
    'get 404',
    'get 412',
    'put 204',
    'put 400',
    'put 412',
    'delete 204',
  ]) {
    expect([...seen]).toContain(met);
  }
});
