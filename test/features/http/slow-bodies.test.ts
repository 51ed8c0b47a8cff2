/** Bodies that arrive slowly, or not at all. */
import { beforeEach, expect, it } from 'vitest';
import { httpLimits } from '../../../src/features/http/limits.js';
import {
  type Client,
  now,
  pass,
  type ScenarioNode,
  startNode,
} from '../../harness/scenario/index.js';
import { byTier } from '../../harness/tiers/by-tier.js';

let node: ScenarioNode;
let client: Client;
beforeEach(async () => {
  node = await startNode();
  client = await node.connect({ port: node.httpPort });
});

const head = (line: string, length: number) =>
  `${line} HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer any\r\n` +
  `content-length: ${length}\r\n\r\n`;

it('a body is accepted if each part arrives just in time', { tags: 'release' }, async () => {
  client.send(head('PUT /v1/keys/k', 2));
  for (const letter of 'ab') {
    await pass(httpLimits.httpIdleMsMax - 10);
    client.send(letter);
  }
  await client.until(() => client.received.startsWith('HTTP/1.1 204'));
  expect(await node.command('GET', 'k')).toBe('ab');
});

it.each(byTier({ quick: 1 }, ['PUT /v1/keys/k', 'POST /', 'POST /v1/import']))(
  '%s is refused when nothing more arrives',
  async (line) => {
    const sentMs = now();
    client.send(`${head(line, 1000)}{"key":"set","value":"x"}\n{"key":`);
    const answer = await client.rest();
    expect(now() - sentMs).toBeCloseTo(httpLimits.httpIdleMsMax, -2);
    expect(answer).toMatch(/^HTTP\/1.1 408 .*connection: close.*nothing of the body came/is);
    if (line.endsWith('import')) expect(answer).toMatch(/; 1 keys were set before/);
  },
);
