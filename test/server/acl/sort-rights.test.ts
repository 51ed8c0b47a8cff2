/** The keys that SORT names in its options, and those that its patterns read. */
import { beforeAll, expect, it } from 'vitest';
import type { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { type ScenarioNode, startNode } from '../../harness/scenario/index.js';
import { ask, logIn } from '../../harness/scenario/users.js';

let node: ScenarioNode;
let admin: RespPipe;
beforeAll(async () => {
  node = await startNode();
  admin = await node.pipe();
  await ask(admin, 'RPUSH a1 2 1', 'MSET w1 5 w2 4');
});

const noKey = '-NOPERM No permissions to access a key';
const denied = (option: string) =>
  `-ERR ${option} option of SORT denied due to insufficient ACL permissions.`;

it('patterns need the permission to read all keys', async () => {
  const some = await logIn(node, 'some', '+@all', '~a*', '%W~*');
  const asked = ['SORT a1', 'SORT a1 BY w*', 'SORT_RO a1 GET w*', 'SORT a1 BY nosort'];
  expect(await ask(some, ...asked)).toEqual(['[1 2]', denied('BY'), denied('GET'), '[2 1]']);
  const all = await logIn(node, 'all', '+@all', '%R~*');
  expect(await ask(all, ...asked)).toEqual(['[1 2]', '[2 1]', '[5 4]', '[2 1]']);
});

it('the result needs the permission to write its key', async () => {
  const user = await logIn(node, 'user', '+@all', '%R~*', '%W~b*');
  const asked = ['SORT a1 STORE a2', 'SORT a1 LIMIT 0 1 STORE b2', 'LRANGE b2 0 -1'];
  expect(await ask(user, ...asked)).toEqual([noKey, ':1', '[1]']);
  expect(await ask(admin, 'COMMAND GETKEYS SORT a BY STORE STORE c STORE d')).toEqual(['[a d]']);
});
