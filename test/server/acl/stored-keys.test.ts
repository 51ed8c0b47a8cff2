/** Commands that store a result need the permission to read each source, also the last one. */
import { beforeAll, expect, it } from 'vitest';
import type { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { type ScenarioNode, startNode } from '../../harness/scenario/index.js';
import { ask, logIn } from '../../harness/scenario/users.js';

let node: ScenarioNode;
let admin: RespPipe;
beforeAll(async () => {
  node = await startNode();
  admin = await node.pipe();
  await ask(admin, 'ZADD secret 1 a', 'ZADD mine:a 1 b', 'SADD secrets a');
});

const noKey = '-NOPERM No permissions to access a key';

it.each([
  'ZUNIONSTORE mine:x 1 secret',
  'ZUNIONSTORE mine:x 2 mine:a secret',
  'ZINTERSTORE mine:x 1 secret WEIGHTS 2',
  'ZDIFFSTORE mine:x 2 mine:a secret',
  'ZRANGESTORE mine:x secret 0 -1',
  'SUNIONSTORE mine:x mine:b secrets',
  'SORT secret STORE mine:x',
  'COPY secret mine:x',
])('%s', async (command) => {
  const user = await logIn(node, 'user', '+@all', '~mine:*');
  expect(await ask(user, command, 'EXISTS mine:x')).toEqual([noKey, ':0']);
  expect(await ask(admin, `COMMAND GETKEYS ${command}`)).toEqual([expect.stringMatching(/secret/)]);
});
