/** Users in the log, where an older release leads for a while and changes them. */
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import type * as AclCommandsFile from '../../../../src/server/acl/acl-commands.js';
import { AclCommands } from '../../../../src/server/acl/acl-commands.js';
import { mergeSelectors, User } from '../../../../src/server/acl/user.js';
import type * as UserSettingsFile from '../../../../src/server/acl/user-settings.js';
import { storedRules, storedUser } from '../../../../src/server/acl/user-settings.js';
import type * as LocalSpecFile from '../../../../src/server/local-spec.js';
import { local } from '../../../../src/server/local-spec.js';
import type * as KeyspaceCommandsFile from '../../../../src/statemachine/api/commands.js';
import { keyspaceSpecs } from '../../../../src/statemachine/commands/client-commands.js';
import { releaseFolder } from './releases.js';

/** Returns how the release in this folder reads and stores a user. */
async function usersOf(folder: string) {
  const older = <Module>(file: string): Promise<Module> =>
    import(pathToFileURL(`${folder}/dist/src/${file}.js`).href);
  const { local } = await older<typeof LocalSpecFile>('server/local-spec');
  const { keyspaceSpecs } = await older<typeof KeyspaceCommandsFile>(
    'statemachine/keyspace-commands',
  );
  const settings = await older<typeof UserSettingsFile>('server/acl/user-settings');
  const { AclCommands } = await older<typeof AclCommandsFile>('server/acl/acl-commands');
  const commands = new AclCommands([
    ...keyspaceSpecs,
    local('unwatch', 1, { summary: '' }, () => {}),
  ]);
  return {
    userThere: (rules: string) => settings.storedUser('app', rules, commands),
    storedThere: settings.storedRules,
  };
}

it('keep their rules on commands that it does not know', async () => {
  const unwatch = local('unwatch', 1, { summary: '' }, () => {});
  const commands = new AclCommands([...keyspaceSpecs, unwatch]);
  const user = new User('app', commands);
  const rules = mergeSelectors('on ~* +@all -eval -set (~a +hset +get)'.split(' '));
  for (const rule of rules as string[]) expect(user.change(rule)).toBeNull();

  const { storedThere, userThere } = await usersOf(releaseFolder('0.1.0'));
  const there = userThere(storedRules(user));
  expect(there.selectors.length).toBe(2);
  expect(there.change('-append')).toBeNull();

  const back = storedUser('app', storedThere(there), commands);
  expect(back.root.commands.describe()).toBe('+@all -eval -set -append');
  expect(back.selectors[1]!.commands.describe()).toBe('-@all +hset +get');
});

it('keep their rules on what release 0.4.0 does not know', async () => {
  const unwatch = local('unwatch', 1, { summary: '' }, () => {});
  const commands = new AclCommands([...keyspaceSpecs, unwatch]);
  const user = new User('app', commands);
  const rules = mergeSelectors(
    'on ~* +@all -@bloom -xnack -hotkeys|get (~a +vadd +get)'.split(' '),
  );
  for (const rule of rules as string[]) expect(user.change(rule)).toBeNull();

  const { storedThere, userThere } = await usersOf(releaseFolder('0.4.0'));
  const there = userThere(storedRules(user));
  expect(there.change('-append')).toBeNull();

  const back = storedUser('app', storedThere(there), commands);
  expect(back.root.commands.describe()).toBe('+@all -@bloom -xnack -hotkeys|get -append');
  expect(back.selectors[1]!.commands.describe()).toBe('-@all +vadd +get');
});
