import { expect, it } from 'vitest';
import { loopbackWarnings } from '../../src/assembly/loopback-names.js';
import { nodeConfig } from '../../src/settings/node-config.js';

function warningsWith(hosts: Readonly<Record<string, string>>, own = 'one') {
  const values = {
    id: 'n1',
    'data-dir': 'data',
    'client-listen': `${own}:7001`,
    'peer-listen': `${own}:17001`,
    'initial-cluster': `n1=${own}:17001,n2=two:17001`,
  };
  const given = Object.entries(values).map(([name, value]) => ({ name, value, from: 'the test' }));
  return loopbackWarnings(nodeConfig(given, []), async (host) => {
    if (hosts[host] === undefined) throw new Error('not found');
    return { address: hosts[host] };
  });
}

it.each([{ two: '10.0.0.2' }, {}])('warns once about a name on loopback, with %o', async (peer) => {
  expect(await warningsWith({ one: '127.0.1.1', ...peer })).toEqual([
    expect.stringContaining('one resolves to the loopback address 127.0.1.1'),
  ]);
});

it("doesn't warn if the name is reachable, or if loopback is evidently intended", async () => {
  expect(await warningsWith({ one: '10.0.0.1', two: '10.0.0.2' })).toEqual([]);
  expect(await warningsWith({ one: '127.0.1.1', two: '127.0.1.2' })).toEqual([]);
  expect(await warningsWith({ localhost: '127.0.0.1' }, 'localhost')).toEqual([]);
});
