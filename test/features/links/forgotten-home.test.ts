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

async function startWithEarlierHome(before = async (_eu: ScenarioNode) => {}) {
  const [eu, us] = [await startNode(), await startNode()];
  await before(eu);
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
  ['the other cluster has only heard of the move', { first: 'eu' }],
  ['the other cluster copied before this one was restored', { cluster: 'another' }],
  ['the other cluster has been idle here since then', { has: [] }],
  ['a link may have replaced its keys', { isLinked: true }],
])('only FORCE makes it the home if %s', async (_, differences) => {
  const { eu, us } = await startWithEarlierHome();
  const proof = { first: 'us', cluster: us.parts.report.clusterId!, has: ['k:'], isLinked: false };
  const { first, cluster, has, isLinked } = { ...proof, ...differences };
  if (isLinked) await add(us, 'us', eu, 'eu');
  const homes = { 'k:': { home: 'us', epoch: 2, via: [first] } };
  await open(us, 'eu', { homes, has, from: { cluster, at: '1' } });
  await expect(us.command('SET', 'k:2', 'v')).rejects.toThrow('NOTHOME');
  await link(us, 'HOME', 'k:', 'us', 'FORCE', 'INCOMPLETE');
  expect(await us.command('SET', 'k:2', 'v')).toBe('OK');
});

it('it does not replace newer keys of others with older ones that it has copied', async () => {
  const ap = await startNode();
  const { eu, us } = await startWithEarlierHome(async (home) => {
    await home.command('SET', 'k:1', 'old');
    await add(ap, 'ap', home, 'eu');
    await until(() => stateOf(ap) === 'follows');
    await link(ap, 'PAUSE', 'eu');
  });
  await add(us, 'us', ap, 'ap');
  await until(() => stateOf(us) === 'follows');
  await link(eu, 'RESUME', 'us');
  await until(() => stateOf(eu) === 'idle');
  expect([await us.command('GET', 'k:1'), await eu.command('GET', 'k:1')]).toEqual(['old', 'kept']);
  await link(eu, 'HOME', 'k:', 'eu', 'FORCE', 'INCOMPLETE');
  expect(await eu.command('APPEND', 'k:1', '!')).toBe('kept!'.length);
});
