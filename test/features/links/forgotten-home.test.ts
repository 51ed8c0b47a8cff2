/** The home `us` removes all its links, and a cluster that is behind names an earlier home. */

import { expect, it } from 'vitest';
import * as features from '../../../src/features/features.js';
import type { LinkRequest } from '../../../src/features/links/link-messages.js';
import { type ScenarioNode, startNode, until } from '../../scenario/index.js';

const stateOf = (node: ScenarioNode) => node.use(features.links).linkClients.statuses[0]?.state;
const link = (node: ScenarioNode, ...words: string[]) => node.command('TGCACHE', 'LINK', ...words);
const add = (to: ScenarioNode, own: string, from: ScenarioNode, name: string) =>
  link(to, 'ADD', name, `127.0.0.1:${from.port}`, 'AS', own, 'PREFIX', 'k:', 'REPLACE');

/** Registers another cluster that knows this home. */
function open(node: ScenarioNode, reader: string, more: Partial<LinkRequest>) {
  const request: LinkRequest = {
    ...{ reader, source: 'us', linked: ['k:'], prefixes: [], from: null, has: [], homes: {} },
    ...{ copies: [], copiesAgain: false, bytesPerSecond: 0, ...more },
  };
  return node.command('TGCACHE', 'LINK-READ', 'OPEN', JSON.stringify(request));
}

async function startWithEarlierHome() {
  const [eu, us] = [await startNode(), await startNode()];
  await add(us, 'us', eu, 'eu');
  await until(() => stateOf(us) === 'follows');
  await add(eu, 'eu', us, 'us');
  await link(eu, 'HOME', 'k:', 'us');
  await until(() => us.machine.homes.here.length === 1);
  await us.command('SET', 'k:1', 'kept');
  await us.command('TGCACHE', 'LINK-WAIT', 'eu', 0);
  await link(eu, 'PAUSE', 'us');
  await link(us, 'REMOVE', 'eu');
  await open(us, 'ap', { homes: { 'k:': { home: 'eu', epoch: 1, via: ['eu'] } } });
  await expect(us.command('SET', 'k:2', 'v')).rejects.toThrow('NOTHOME');
  return { eu, us };
}

it('it is the home again when a cluster that has copied from it connects', async () => {
  const { eu, us } = await startWithEarlierHome();
  await link(eu, 'RESUME', 'us');
  await until(() => us.machine.homes.here.length === 1);
  await us.command('SET', 'k:2', 'new');
  await us.command('TGCACHE', 'LINK-WAIT', 'eu', 0);
  expect(await eu.command('MGET', 'k:1', 'k:2')).toEqual(['kept', 'new']);
});

it.each([
  ['has only heard of the move', 'eu', true],
  ['has copied from the cluster before it was restored', 'us', false],
])('only FORCE makes it the home if the other cluster %s', async (_, first, isSameCluster) => {
  const { us } = await startWithEarlierHome();
  const cluster = isSameCluster ? us.parts.report.clusterId! : 'another';
  const homes = { 'k:': { home: 'us', epoch: 2, via: [first] } };
  await open(us, 'eu', { homes, from: { cluster, at: '1' } });
  await expect(us.command('SET', 'k:2', 'v')).rejects.toThrow('NOTHOME');
  await link(us, 'HOME', 'k:', 'us', 'FORCE', 'INCOMPLETE');
  expect(await us.command('SET', 'k:2', 'v')).toBe('OK');
});
