/** Paths and queries of any bytes. */

import fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';
import { HttpError } from '../../../src/features/http/http-error.js';
import { decodePart, encodePart, Query } from '../../../src/features/http/percent.js';
import type { ScenarioNode } from '../../harness/scenario/index.js';
import { waysToNode } from './through-shard.js';

describe.each(waysToNode)('$way', ({ start }) => {
  let node: ScenarioNode;
  beforeAll(async () => {
    node = await start();
  });

  /** What stands on a request line, mostly with what means something there. */
  const onLine = fc
    .array(
      fc.oneof(
        fc.constantFrom(...'%/?&=+#.;:@[]{}'.split(''), '%2F', '%00', '%ff', '%u0041', '..', '//'),
        fc.constantFrom('v1', 'keys', 'get', 'db=', 'ttl=', 'match=', 'cursor=', '__proto__', 'a'),
        fc.integer({ min: 0x21, max: 0xff }).map((code) => String.fromCharCode(code)),
      ),
      { maxLength: 30 },
    )
    .map((parts) => parts.join(''));

  /** Null: refused as it should be. */
  function orRefused<T>(run: () => T): T | null {
    try {
      return run();
    } catch (error) {
      if (error instanceof HttpError && error.status === 400) return null;
      throw error;
    }
  }

  it('bytes are decoded as they were encoded', () => {
    fc.assert(
      fc.property(fc.uint8Array(), (bytes) => {
        expect(decodePart(encodePart(bytes)).equals(bytes)).toBe(true);
        expect(
          Query.of(`a=${encodePart(bytes)}`)
            .bytes('a')!
            .equals(bytes),
        ).toBe(true);
      }),
      { seed: 17 },
    );
  });

  it('invalid encodings are refused', () => {
    fc.assert(
      fc.property(onLine, (text) => {
        orRefused(() => decodePart(text));
        const query = orRefused(() => Query.of(text));
        if (query !== null) orRefused(() => query.number('ttl', 1));
      }),
      { seed: 17, numRuns: 2000 },
    );
  });

  it('a node answers any path, and continues to serve', async () => {
    const method = fc.constantFrom('GET', 'HEAD', 'PUT', 'POST', 'DELETE', 'OPTIONS', 'PATCH');
    await fc.assert(
      fc.asyncProperty(method, onLine, async (name, target) => {
        const client = await node.connect({ port: node.httpPort });
        client.send(`${name} /${target} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n`);
        const [head, body] = (await client.rest()).split('\r\n\r\n', 2) as [string, string];
        const status = Number(/^HTTP\/1.1 (\d+) /.exec(head)?.[1]);
        expect(status).toBeGreaterThanOrEqual(200);
        expect(status).toBeLessThan(500);
        if (status >= 400 && name !== 'HEAD') expect(JSON.parse(body).error).toMatch(/\w{3}/);
      }),
      { seed: 17, numRuns: 500 },
    );
    expect((await node.http('GET', '/livez')).status).toBe(200);
  });
});
