/**
 * What a user with few rights can learn about others from SLOWLOG, MONITOR, tokens and the names of
 * keys.
 */
import { beforeEach, expect, it } from 'vitest';
import type { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { type ScenarioNode, startNode } from '../../harness/scenario/index.js';
import { ask, logIn, plain } from '../../harness/scenario/users.js';

let node: ScenarioNode;
let admin: RespPipe;
beforeEach(async () => {
  node = await startNode();
  admin = await node.pipe();
});

/** Commands, and whether a user with the rules `~app:* %W~in:* +@all` sees their arguments. */
const sent: readonly (readonly [command: string, isSeen: boolean])[] = [
  ['SET app:1 mine', true],
  ['MGET app:1 app:2', true],
  ['MGET app:1 secret:1', false],
  ['SET secret:1 value', false],
  ['SET in:1 value', false],
  ['EVAL return(redis.call("get","secret:1")) 0', false],
  ['EVAL return(redis.call("get","secret:1")) 1 app:1', false],
  ['KEYS secret:*', false],
  ['SCAN 0 MATCH secret:*', false],
  ['PUBLISH news secret', false],
  ['DBSIZE', true],
  ['CLIENT ID', true],
];

/** The command as that user sees it. The names of writes are logged without their case. */
function shownTo([command, isSeen]: (typeof sent)[number]): string {
  const [name, ...others] = command.split(' ');
  return [name!.toUpperCase(), ...(isSeen ? others : others.map(() => '(redacted)'))].join(' ');
}

async function run(commands: typeof sent): Promise<void> {
  for (const [command] of commands) await ask(admin, command);
}

it('SLOWLOG shows arguments only to users that may read what they name', async () => {
  const bob = await logIn(node, 'bob', '~app:*', '%W~in:*', '+@all');
  await ask(admin, 'CONFIG SET slowlog-log-slower-than 0', 'SLOWLOG RESET');
  await run(sent);
  await ask(admin, 'CONFIG SET slowlog-log-slower-than -1');
  const seenBy = async (pipe: RespPipe) => {
    const [log] = await pipe.ask([['SLOWLOG', 'GET', '-1']]);
    const shown = log!.elements!.map(({ elements }) => {
      const [name, ...others] = elements![3]!.elements!.map(plain);
      return [name!.toUpperCase(), ...others].join(' ');
    });
    return shown.reverse().filter((command) => !/^(SLOWLOG|CONFIG)/.test(command));
  };
  expect(await seenBy(bob)).toEqual(sent.map(shownTo));
  expect(await seenBy(admin)).toEqual(sent.map(([command]) => command));
  const reader = await logIn(node, 'reader', '%R~*', '+@read', '+slowlog|get');
  expect(await seenBy(reader)).toEqual(sent.map(([command]) => command));
});

it('MONITOR shows them to the same users', async () => {
  await logIn(node, 'bob', '~app:*', '%W~in:*', '+@all');
  // Commands inside scripts are shown too.
  const all = sent.flatMap((each) =>
    each[0].startsWith('EVAL') ? [each, ['GET secret:1', false] as const] : [each],
  );
  const watch = async (login: string) => {
    const client = await node.connect();
    client.send(`${login}MONITOR\r\n`);
    await client.until(() => client.received.endsWith('+OK\r\n'));
    return client;
  };
  const watchers = [await watch('AUTH bob pw\r\n'), await watch('')];
  await run(sent);
  const [byBob, byAdmin] = await Promise.all(
    watchers.map(async (client) => {
      await client.until(() => client.received.endsWith('"CLIENT" "ID"\r\n'));
      client.close();
      const lines = client.received.split('\r\n').filter((line) => line.includes('] "'));
      return lines.map((line) => {
        const [name, ...others] = line.replace(/^.*?\] "|"$/g, '').split('" "');
        return [name!.toUpperCase(), ...others].join(' ').replaceAll('\\"', '"');
      });
    }),
  );
  expect(byBob).toEqual(all.map(shownTo));
  expect(byAdmin).toEqual(all.map(([command]) => command));
});

it('a user has tokens for itself alone, unless it may change users', async () => {
  const bob = await logIn(node, 'bob', '+tgcache', '~app:*');
  const refusal = "-NOPERM User bob has no permissions to run the 'acl|setuser' command";
  const [own] = await ask(bob, 'TGCACHE TOKEN CREATE bob');
  const [others] = await ask(admin, 'TGCACHE TOKEN CREATE default');
  const [ownId, othersId] = [own!, others!].map((token) => token.split('_')[0]!);
  expect(
    await ask(bob, 'TGCACHE TOKEN CREATE default', `TGCACHE TOKEN REVOKE ${othersId}`),
  ).toEqual([refusal, refusal]);
  const [seen] = await ask(bob, 'TGCACHE TOKEN LIST');
  expect(seen).toContain(`id ${ownId} user bob`);
  expect(seen).not.toContain(othersId);
  expect(await ask(bob, `TGCACHE TOKEN REVOKE ${ownId}`, 'TGCACHE TOKEN REVOKE none')).toEqual([
    ':1',
    ':0',
  ]);
  const keeper = await logIn(node, 'keeper', '+tgcache', '+acl|setuser');
  expect((await ask(keeper, 'TGCACHE TOKEN LIST'))[0]).toContain(othersId);
  expect(await ask(keeper, `TGCACHE TOKEN REVOKE ${othersId}`)).toEqual([':1']);
  expect((await ask(keeper, 'TGCACHE TOKEN CREATE bob'))[0]).toMatch(/^\w{12}_/);
});

it('as in Redis, KEYS, SCAN and tracking by prefix tell the names of all keys', async () => {
  await ask(admin, 'SET secret:1 v');
  const bob = await logIn(node, 'bob', '~app:*', '+@all');
  expect(await ask(bob, 'KEYS *', 'SCAN 0', 'RANDOMKEY', 'GET secret:1')).toEqual([
    '[secret:1]',
    '[0 [secret:1]]',
    'secret:1',
    '-NOPERM No permissions to access a key',
  ]);
  const client = await node.connect();
  client.send('HELLO 3 AUTH bob pw\r\nCLIENT TRACKING ON BCAST\r\n');
  await client.until(() => client.received.endsWith('+OK\r\n'));
  await ask(admin, 'SET secret:2 v');
  await client.until(() => client.received.endsWith('secret:2\r\n'));
  client.close();
});
