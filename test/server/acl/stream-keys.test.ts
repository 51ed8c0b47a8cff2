/** A group or a consumer may be called like the option STREAMS of XREADGROUP. */

import { beforeEach, describe, expect, it } from 'vitest';
import { moveHome } from '../../features/links/moved-home.js';
import type { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { type ScenarioNode, startCluster, until } from '../../harness/scenario/index.js';
import { blockedAt } from '../../harness/scenario/situations.js';
import { ask, logIn, plain } from '../../harness/scenario/users.js';

let node: ScenarioNode;
let admin: RespPipe;

async function start(level?: number): Promise<void> {
  node = (await startCluster({ nodes: 1, ...(level && { level }) })).leader;
  admin = await node.pipe();
  for (const key of ['shop', 'billing']) {
    const groups = ['g', 'streams'].map((group) => `XGROUP CREATE ${key} ${group} 0`);
    await ask(admin, `XADD ${key} 1-1 f v`, ...groups);
  }
}

const noKey = '-NOPERM No permissions to access a key';
const entryOf = (key: string, id = '1-1') => `[[${key} [[${id} [f v]]]]]`;
const foreign = 'XREADGROUP GROUP g streams streams billing >';
const untilBlocked = () => until(() => blockedAt(node).length === 1);

describe('with such a name', () => {
  beforeEach(() => start());

  it('the permissions are checked for the real keys', async () => {
    const user = await logIn(node, 'user', '+@all', '~s*');
    const own = 'XREADGROUP GROUP streams w COUNT 1 STREAMS shop >';
    expect(await ask(user, foreign, own)).toEqual([noKey, entryOf('shop')]);
    expect(await ask(user, 'MULTI', foreign, 'DISCARD')).toEqual(['+OK', noKey, '+OK']);
    expect(await ask(admin, `COMMAND GETKEYS ${foreign}`)).toEqual(['[billing]']);
  });

  it.each(['streams w', 'g Streams'])('the worker of GROUP %s is woken', async (names) => {
    const worker = await node.pipe();
    const read = `XREADGROUP GROUP ${names} BLOCK 0 STREAMS shop >`;
    expect(await ask(worker, read)).toEqual([entryOf('shop')]);
    const woken = ask(worker, read);
    await untilBlocked();
    await ask(admin, 'XADD shop 2-1 f v');
    expect(await woken).toEqual([entryOf('shop', '2-1')]);
  });
});

/** A script's permissions are checked again when it is replayed, by the rules of its level. */
it.each([
  [5, ':1', entryOf('billing')],
  [6, '', expect.stringContaining("can't access at least one of the keys")],
])('at level %i a script has the permissions that all members find', async (level, may, read) => {
  await start(level);
  const user = await logIn(node, 'user', '+@all', '~s*');
  const scripts = ['acl_check_cmd', 'call'].map((name) => `return redis.${name}(unpack(ARGV))`);
  const replies = await user.ask(scripts.map((text) => ['EVAL', text, '0', ...foreign.split(' ')]));
  expect(replies.map(plain)).toEqual([may, read]);
});

it('a worker gets NOTHOME when the home of its stream moves, and afterwards', async () => {
  await start();
  const read = 'XREADGROUP GROUP g streams BLOCK 0 STREAMS shop >';
  const worker = await node.pipe();
  expect(await ask(worker, read)).toEqual([entryOf('shop')]);
  const ended = ask(worker, read);
  await untilBlocked();
  await moveHome(node, 'shop');
  const notHome = [expect.stringMatching(/^-NOTHOME .* 'eu'/)];
  expect(await ended).toEqual(notHome);
  expect(await ask(worker, read)).toEqual(notHome);
});
