/** Reads a cluster's keys, users and settings, with commands that all releases answer alike. */
import { createHash } from 'node:crypto';
import { ask } from '../../../../../src/admin/client/ask.js';
import type { TestCluster } from '../../../../harness/processes/clusters.js';

const readers: Readonly<Record<string, string>> = {
  string: 'GET #',
  hash: 'HGETALL #',
  list: 'LRANGE # 0 -1',
  set: 'SMEMBERS #',
  zset: 'ZRANGE # 0 -1 WITHSCORES',
  stream: 'XRANGE # - +',
  'ReJSON-RL': 'JSON.GET #',
  'MBbloom--': 'BF.MEXISTS # a b',
};

/** A longer value is replaced with its hash. */
const shownCharsMax = 400;

function textOf(reply: unknown): string {
  const text = [reply].flat(Number.POSITIVE_INFINITY).join(' ');
  return text.length <= shownCharsMax ? text : createHash('sha1').update(text).digest('hex');
}

export async function contentsOf(nodes: TestCluster): Promise<Record<string, string>> {
  const address = nodes.address(await nodes.leader());
  async function send(database: string, ...words: string[]): Promise<unknown> {
    const commands = [['SELECT', database], words];
    const [, reply] = await ask({ address, password: '', commands, timeoutMs: 60_000 });
    if (reply instanceof Error) throw reply;
    return reply;
  }
  const contents: Record<string, string> = {};
  for (const database of ['0', '1']) {
    for (const key of ((await send(database, 'KEYS', '*')) as unknown[]).map(String).sort()) {
      const type = String(await send(database, 'TYPE', key));
      const words = readers[type]!.split(' ').map((word) => (word === '#' ? key : word));
      const value = textOf(await send(database, ...words));
      const deadline = await send(database, 'PEXPIRETIME', key);
      contents[`db${database} ${key}`] = `${type}, expires ${deadline}: ${value}`;
    }
  }
  contents.users = textOf(await send('0', 'ACL', 'LIST'));
  for (const name of ['maxkeys', 'maxmemory-policy'])
    contents[name] = textOf(await send('0', 'CONFIG', 'GET', name));
  return contents;
}
