/**
 * Checks for every command that a user without rights may not run it, and which clients protected
 * mode accepts.
 */
import { beforeEach, describe, expect, it } from 'vitest';
import type { AnySpec } from '../../../src/server/command-table.js';
import { fullName } from '../../../src/statemachine/specs/command-spec.js';
import type { Command } from '../../harness/conformance/resp-pipe.js';
import { pass, type ScenarioNode, startNode } from '../../harness/scenario/index.js';
import { countWrites } from '../../harness/scenario/situations.js';
import { logIn, plain } from '../../harness/scenario/users.js';

let node: ScenarioNode;
let writes: () => number;

/**
 * The smallest number of arguments that the command accepts, with keys and numbers where they are
 * required.
 */
function call(name: string, { arity, keys }: AnySpec): Command {
  const words = name.split('|');
  if (keys.behind !== undefined) words.push(keys.behind);
  const least = Math.max(Math.abs(arity), keys.first + 1, (keys.countAt ?? -2) + 2);
  while (words.length < least) words.push('1');
  return words;
}

/** ACL rules can also name commands of Redis that do not exist here. */
function existing(): AnySpec[] {
  return [...node.server.acl.commands.all].filter((each): each is AnySpec => 'kind' in each);
}

describe('a user without rights', () => {
  beforeEach(async () => {
    node = await startNode();
    writes = countWrites(node);
  });

  // TGCACHE ONCE needs the right to the command that it contains. SHARD-LOGIN is a login.
  // IDENTITY and INPUT belong to the library's handshake, even for users that predate them.
  const free = [
    'auth',
    'hello',
    'quit',
    'reset',
    'tgcache|identity',
    'tgcache|input',
    'tgcache|once',
    'tgcache|shard-login',
  ];

  function everyCommand(): { name: string; command: Command }[] {
    return existing()
      .map((spec) => ({
        name: fullName(spec),
        command: call(fullName(spec), spec),
      }))
      .filter(({ name }) => !free.includes(name))
      .filter(({ command }) => !isBareContainer(command));
  }

  /** Without an existing subcommand it would be refused for that reason. */
  function isBareContainer(command: Command): boolean {
    const spec = existing().find((each) => fullName(each) === command[0])!;
    const subs = spec.kind === 'local' ? spec.subcommands : undefined;
    return subs !== undefined && command.length > 1 && !subs.has(command[1]!);
  }

  it('may run no command of the table', async () => {
    const nobody = await logIn(node, 'nobody');
    const all = everyCommand();
    expect(all.length).toBeGreaterThan(100);
    const replies = await nobody.ask(all.map(({ command }) => command));
    for (const [at, { name }] of all.entries()) {
      const prefix = name === 'exec' ? 'EXECABORT Transaction discarded because of: ' : '';
      expect(plain(replies[at]!)).toBe(
        `-${prefix}NOPERM User nobody has no permissions to run the '${name}' command`,
      );
    }
    // A node that had accepted SHUTDOWN would have ended by now.
    await pass(5000);
    expect([writes(), node.isRunning]).toEqual([0, true]);
  });

  it('may run none inside MULTI either, and EXEC then aborts', async () => {
    const nobody = await logIn(node, 'nobody', '+multi +exec');
    const all = everyCommand().filter(({ name }) => name !== 'multi' && name !== 'exec');
    for (const { name, command } of all) {
      const replies = await nobody.ask([['MULTI'], command, ['EXEC']]);
      expect(replies.map(plain)).toEqual([
        '+OK',
        `-NOPERM User nobody has no permissions to run the '${name}' command`,
        '-EXECABORT Transaction discarded because of previous errors.',
      ]);
    }
    await pass(5000);
    expect([writes(), node.isRunning]).toEqual([0, true]);
  });

  it('may use no key and no channel even if it may run every command', async () => {
    const nobody = await logIn(node, 'nobody', '+@all -@dangerous');
    const touching = existing().filter(
      (spec) =>
        !spec.acl.includes('dangerous') &&
        (spec.keys.first > 0 || (spec.kind === 'local' && spec.channels !== undefined)),
    );
    expect(touching.length).toBeGreaterThan(40);
    const replies = await nobody.ask(touching.map((spec) => call(fullName(spec), spec)));
    for (const [at, { name }] of touching.entries()) {
      expect(plain(replies[at]!), name).toMatch(
        /^-NOPERM No permissions to access a (key|channel)$/,
      );
    }
    expect(writes()).toBe(0);
  });
});

it('protected mode lets nobody in from outside without a password', async () => {
  node = await startNode();
  const fromOutside = () => node.connect({ localAddress: '192.0.2.7' });
  const denied = await fromOutside();
  expect(await denied.rest()).toMatch(/^-DENIED Redis is running in protected mode/);
  await node.command('CONFIG', 'SET', 'protected-mode', 'no');
  expect(await (await fromOutside()).call('PING')).toBe('PONG');
  await node.command('CONFIG', 'SET', 'protected-mode', 'yes');
  await node.command('ACL', 'SETUSER', 'default', '>pw');
  expect(await (await fromOutside()).call('AUTH', 'pw')).toBe('OK');
});
