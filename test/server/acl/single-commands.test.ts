/** The right to one command suffices to run it, in whatever way the node executes it. */
import { beforeAll, expect, it } from 'vitest';
import type { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { type ScenarioNode, startNode } from '../../harness/scenario/index.js';
import { ask, logIn } from '../../harness/scenario/users.js';

let node: ScenarioNode;
let admin: RespPipe;
beforeAll(async () => {
  node = await startNode();
  admin = await node.pipe();
  await ask(admin, 'RPUSH l 2 1', 'GEOADD g 15 37 x', 'SET s v');
});

/** Commands that do not answer, or stop clients; the last two have the rules of other commands. */
const skipped = [
  'client|pause',
  'quit',
  'shutdown',
  'tgcache|edits',
  'tgcache|near',
  'tgcache|slots',
];

it.each([
  ['+sort', 'SORT l', '[1 2]'],
  ['+georadius', 'GEORADIUS g 15 37 10 km', '[x]'],
  ['+georadiusbymember', 'GEORADIUSBYMEMBER g x 10 km', '[x]'],
  ['+cluster|getkeysinslot', 'CLUSTER GETKEYSINSLOT 7233 1', '[g]'],
  ['+@all -flushall', 'SORT l', '[1 2]'],
  ['+@read +@write', 'GEORADIUS g 15 37 10 km', '[x]'],
  ['+eval +get', 'EVAL return(redis.call("GET","s")) 0', 'v'],
])('%s allows %s', async (rules, command, answer) => {
  const user = await logIn(node, 'one', 'reset on >pw ~*', rules);
  expect(await ask(user, command)).toEqual([answer]);
});

it('no command is refused to a user who was given only that one', { tags: 'release' }, async () => {
  const infos = (await admin.ask([['COMMAND']]))[0]!.elements!;
  const commands = infos.flatMap(({ elements }) => [
    elements!,
    ...elements![9]!.elements!.map((sub) => sub.elements!),
  ]);
  const refused: string[] = [];
  for (const [name, arity] of commands) {
    const full = name!.raw.split('\r\n')[1]!;
    if (skipped.includes(full)) continue;
    const words = full.split('|');
    // DEBUG SLEEP takes real time.
    const filler = full === 'debug|sleep' ? '0' : '1';
    while (words.length < Math.abs(Number(arity!.raw.slice(1)))) words.push(filler);
    const user = await logIn(node, 'one', 'reset on >pw ~* &*', `+${full}`);
    const [answer] = await ask(user, words.join(' '));
    if (/^-NOPERM/.test(answer!)) refused.push(`${words.join(' ')}: ${answer}`);
    user.close();
  }
  expect(refused.sort()).toEqual([
    // Only a user that may take a backup may hold the writes for one.
    expect.stringMatching(/^tgcache shard-backup 1: -NOPERM .*, and to run TGCACHE BACKUP$/),
    // No right lets a user forge the steps of a move.
    'tgcache shard-peer 1 1 1: -NOPERM only the nodes of other shards can send this command',
  ]);
});
