/** The home of a prefix moves between two clusters that have links in both directions. */

import type { Redis } from 'ioredis';
import { beforeAll, expect, it, vi } from 'vitest';
import * as features from '../../../src/features/features.js';
import { LogWriter } from '../../../src/group/log-writer.js';
import { specByName } from '../../../src/statemachine/commands/client-commands.js';
import { linkApplySpec } from '../../../src/statemachine/parts/links/link-commands.js';
import type { WriteSpec } from '../../../src/statemachine/specs/command-spec.js';
import { type ScenarioNode, startNode, until } from '../../harness/scenario/index.js';
import { eventually } from '../../harness/scenario/situations.js';

interface Site {
  readonly node: ScenarioNode;
  readonly redis: Redis;
}

async function start(): Promise<Site> {
  const node = await startNode();
  return { node, redis: node.ioredis() };
}

const statusAt = ({ node }: Site) => node.use(features.links).linkClients.statuses[0]!;

let eu: Site;
let us: Site;

async function add(to: Site, from: Site, name: string, own: string): Promise<void> {
  const servers = `127.0.0.1:${from.node.port}`;
  const words = [name, servers, 'AS', own, 'PREFIX', 'k:', 'REPLACE'];
  await to.redis.call('TGCACHE', 'LINK', 'ADD', ...words);
  await until(() => /follows|idle/.test(statusAt(to).state));
}

beforeAll(async () => {
  eu = await start();
  us = await start();
});

const setWhenHome = ({ redis }: Site, key: string, value: string) =>
  eventually(() => redis.set(key, value).catch(() => null), 'OK');

it('keeps all writes, and the old home needs only the changes since', async () => {
  await eu.redis.mset('k:1', '1', 'k:2', '2');
  await add(us, eu, 'eu', 'us');
  await add(eu, us, 'us', 'eu');
  await eu.redis.set('k:3', '3');
  await eu.redis.call('TGCACHE', 'LINK', 'HOME', 'k:', 'us');
  await expect(eu.redis.set('k:3', 'x')).rejects.toThrow(/^NOTHOME .* 'us' at 127/);
  await setWhenHome(us, 'k:4', '4');
  expect(await us.redis.mget('k:1', 'k:3')).toEqual(['1', '3']);
  await eventually(() => eu.redis.get('k:4'), '4');
  expect(statusAt(eu).copies).toBe(0);
  await us.redis.call('TGCACHE', 'LINK', 'HOME', 'k:', 'eu');
  await setWhenHome(eu, 'k:5', '5');
  await eventually(() => us.redis.get('k:5'), '5');
  expect(statusAt(us).copies).toBe(1);
});

it('copies a write that is in the same log entry as the move', async () => {
  const { group, server } = us.node;
  const write = group.write.bind(group);
  const written: Promise<unknown>[] = [];
  // The command of a client arrives in the same event loop iteration as the new home.
  const spy = vi.spyOn(group, 'write').mockImplementation((origin, spec, args) => {
    const refusal = write(origin, spec, args);
    if (spec === linkApplySpec && args.text(4).includes('"home":"us"')) {
      const set = specByName('set') as WriteSpec;
      written.push(new LogWriter(group, server.clock).write(set, ['k:first', '1']));
    }
    return refusal;
  });
  await eu.redis.call('TGCACHE', 'LINK', 'HOME', 'k:', 'us');
  await until(() => written.length > 0);
  spy.mockRestore();
  await written[0];
  expect(await us.redis.get('k:first')).toBe('1');
  await eventually(() => eu.redis.get('k:first'), '1');
  expect(statusAt(eu).copies).toBe(0);
  await us.redis.call('TGCACHE', 'LINK', 'HOME', 'k:', 'eu');
  await setWhenHome(eu, 'k:5', '5');
});

it('discards the writes of a home that was replaced by force', async () => {
  await us.redis.call('TGCACHE', 'LINK', 'PAUSE', 'eu');
  await eu.redis.set('k:lost', '1');
  await us.redis.call('TGCACHE', 'LINK', 'HOME', 'k:', 'us', 'FORCE');
  expect(await us.redis.set('k:6', '6')).toBe('OK');
  await eventually(() => eu.redis.get('k:6'), '6');
  await eventually(() => eu.redis.exists('k:lost'), 0);
  await expect(eu.redis.set('k:6', 'x')).rejects.toThrow(/^NOTHOME/);
});
