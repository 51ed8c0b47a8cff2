/** Authentication with the default user's password from the settings. */
import { describe, expect, it } from 'vitest';
import { hashPassword } from '../../../src/server/acl/passwords.js';
import type { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { type Given, type ScenarioNode, startNode } from '../../harness/scenario/index.js';
import { restartWith } from '../../harness/scenario/situations.js';
import { ask } from '../../harness/scenario/users.js';

let node: ScenarioNode;
let admin: RespPipe;

async function start(set: Given = {}): Promise<void> {
  node = await startNode(set);
  admin = await node.pipe();
}

async function accepted(...passwords: string[]): Promise<string[]> {
  const client = await node.pipe();
  const answers = await ask(client, ...passwords.map((password) => `AUTH default ${password}`));
  return passwords.filter((_, at) => answers[at] === '+OK');
}

/** Starts the node again with this setting in its file, and logs in with a password that works. */
async function fileSays(requirepass: string, password = requirepass): Promise<void> {
  await restartWith(node, { requirepass });
  admin = await node.pipe();
  expect(await ask(admin, `AUTH ${password}`)).toEqual(['+OK']);
}

describe('requirepass', () => {
  it.each([
    { rules: '>new', left: ['first', 'new'] },
    { rules: 'resetpass >new', left: ['new'] },
    { rules: '<first', left: [] },
    { rules: 'resetpass', left: [] },
    { rules: 'reset', left: [] },
    { rules: 'nopass', left: ['first', 'new', 'other'] },
    { rules: 'off', left: [] },
    { rules: '-flushall', left: ['first'] },
  ])('is the password that ACL SETUSER default $rules changes', async ({ rules, left }) => {
    await start({ requirepass: 'first' });
    expect(await ask(admin, 'AUTH first', `ACL SETUSER default ${rules}`)).toEqual(['+OK', '+OK']);
    expect(await accepted('first', 'new', 'other')).toEqual(left);
  });

  it('from a file applies until ACL SETUSER gives the default user a password', async () => {
    await start();
    await ask(admin, 'ACL SETUSER default off', 'ACL SETUSER default on -flushall');
    await fileSays('other');
    expect(await accepted('other')).toEqual(['other']);
    await ask(admin, 'ACL SETUSER default resetpass >new');
    await fileSays('another', 'new');
    expect(await accepted('other', 'another', 'new')).toEqual(['new']);
  });

  it('set by a client applies to all nodes', async () => {
    await start({ requirepass: 'own' });
    await ask(admin, 'AUTH own', 'CONFIG SET requirepass own');
    expect(node.machine.clusterSetting('user:default')).toContain(`#${hashPassword('own')}`);
    await ask(admin, 'ACL SETUSER default >new', 'CONFIG SET requirepass last');
    expect(node.machine.clusterSetting('user:default')).toContain(`#${hashPassword('last')}`);
    await fileSays('own', 'last');
    expect(await accepted('own', 'new', 'last')).toEqual(['last']);
    await ask(admin, 'CONFIG SET requirepass', 'CONFIG SET requirepass own');
    expect(await accepted('own', 'last')).toEqual(['own']);
  });
});
