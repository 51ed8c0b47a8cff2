/** Users in the log, where the first release leads for a while and changes them. */
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import type * as AclCommandsFile from '../../../src/server/acl/acl-commands.js';
import { AclCommands } from '../../../src/server/acl/acl-commands.js';
import { mergeSelectors, User } from '../../../src/server/acl/user.js';
import type * as UserSettingsFile from '../../../src/server/acl/user-settings.js';
import { storedRules, storedUser } from '../../../src/server/acl/user-settings.js';
import type * as LocalSpecFile from '../../../src/server/local-spec.js';
import { local } from '../../../src/server/local-spec.js';
import type * as KeyspaceCommandsFile from '../../../src/statemachine/keyspace-commands.js';
import { keyspaceSpecs } from '../../../src/statemachine/keyspace-commands.js';
import { releaseFolder } from './releases.js';

const first = releaseFolder('0.1.0');

function older<Module>(file: string): Promise<Module> {
  return import(pathToFileURL(`${first}/dist/src/${file}.js`).href);
}

it('keep their rules on commands that it does not know', async () => {
  const unwatch = local('unwatch', 1, { summary: '' }, () => {});
  const commands = new AclCommands([...keyspaceSpecs, unwatch]);
  const user = new User('app', commands);
  const rules = mergeSelectors('on ~* +@all -eval -set (~a +hset +get)'.split(' '));
  for (const rule of rules as string[]) expect(user.change(rule)).toBeNull();

  const oldLocal = await older<typeof LocalSpecFile>('server/local-spec');
  const oldKeyspace = await older<typeof KeyspaceCommandsFile>('statemachine/keyspace-commands');
  const oldSettings = await older<typeof UserSettingsFile>('server/acl/user-settings');
  const oldCommands = new (
    await older<typeof AclCommandsFile>('server/acl/acl-commands')
  ).AclCommands([
    ...oldKeyspace.keyspaceSpecs,
    oldLocal.local('unwatch', 1, { summary: '' }, () => {}),
  ]);
  const there = oldSettings.storedUser('app', storedRules(user), oldCommands);
  expect(there.selectors.length).toBe(2);
  expect(there.change('-append')).toBeNull();

  const back = storedUser('app', oldSettings.storedRules(there), commands);
  expect(back.root.commands.describe()).toBe('+@all -eval -set -append');
  expect(back.selectors[1]!.commands.describe()).toBe('-@all +hset +get');
});
