/** A group or a consumer may be called like the option STREAMS of XREADGROUP. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { AclWorld, ask, plain } from '../acl-world.js';
import { until } from '../harness.js';

let acl: AclWorld;
beforeEach(async () => {
  acl = await AclWorld.start();
  for (const key of ['shop', 'billing']) {
    const groups = ['g', 'streams'].map((group) => `XGROUP CREATE ${key} ${group} 0`);
    await ask(acl.admin, `XADD ${key} 1-1 f v`, ...groups);
  }
});
afterEach(() => acl.stop());

const noKey = '-NOPERM No permissions to access a key';
const entryOf = (key: string, id = '1-1') => `[[${key} [[${id} [f v]]]]]`;
const foreign = 'XREADGROUP GROUP g streams streams billing >';
const untilBlocked = () =>
  until(() => [...acl.world.server.clients.values()].some((each) => each.session.blocked));
const setLevel = (level: number) => {
  acl.world.group.machine.keyspace.level = level;
};

describe.each([5, 6])('at level %i', (level) => {
  beforeEach(() => setLevel(level));

  it('the permissions are checked for the real keys', async () => {
    const user = await acl.logIn('user', '+@all', '~s*');
    const own = 'XREADGROUP GROUP streams w COUNT 1 STREAMS shop >';
    expect(await ask(user, foreign, own)).toEqual([noKey, entryOf('shop')]);
    expect(await ask(user, 'MULTI', foreign, 'DISCARD')).toEqual(['+OK', noKey, '+OK']);
    expect(await ask(acl.admin, `COMMAND GETKEYS ${foreign}`)).toEqual(['[billing]']);
  });

  it.each(['streams w', 'g Streams'])('the worker of GROUP %s is woken', async (names) => {
    const worker = await acl.open();
    const read = `XREADGROUP GROUP ${names} BLOCK 0 STREAMS shop >`;
    expect(await ask(worker, read)).toEqual([entryOf('shop')]);
    const woken = ask(worker, read);
    await untilBlocked();
    await ask(acl.admin, 'XADD shop 2-1 f v');
    expect(await woken).toEqual([entryOf('shop', '2-1')]);
  });
});

/** Each node checks the commands of a script, so below level 6 all do it as release 0.4.0 does. */
it.each([
  [5, ':1', entryOf('billing')],
  [6, '', expect.stringContaining("can't access at least one of the keys")],
])('at level %i a script has the permissions that all members find', async (level, may, read) => {
  setLevel(level);
  const user = await acl.logIn('user', '+@all', '~s*');
  const scripts = ['acl_check_cmd', 'call'].map((name) => `return redis.${name}(unpack(ARGV))`);
  const replies = await user.ask(scripts.map((text) => ['EVAL', text, '0', ...foreign.split(' ')]));
  expect(replies.map(plain)).toEqual([may, read]);
});

it('a worker gets NOTHOME when the home of its stream moves, and afterwards', async () => {
  const read = 'XREADGROUP GROUP g streams BLOCK 0 STREAMS shop >';
  const worker = await acl.open();
  expect(await ask(worker, read)).toEqual([entryOf('shop')]);
  const ended = ask(worker, read);
  await untilBlocked();
  const { links } = acl.world.group.machine;
  links.set('link-name', 'us');
  links.set('link-home:shop', JSON.stringify({ home: 'eu', epoch: 1, via: [] }));
  const notHome = [expect.stringMatching(/^-NOTHOME .* 'eu'/)];
  expect(await ended).toEqual(notHome);
  expect(await ask(worker, read)).toEqual(notHome);
});
