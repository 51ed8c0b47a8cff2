/** Lists the keyspace commands that clients and scripts can send, and looks them up by name. */

import { assert } from '../../errors.js';
import { firstLevel } from '../../levels.js';
import { fullName, type KeyspaceSpec, type SpecBase } from '../specs/command-spec.js';
import type { ValueType } from '../values/value-type.js';
import { blessCommands } from './bless.js';
import { databaseCommands } from './databases.js';
import { dumpCommands } from './dump.js';
import { expiryCommands } from './expiry.js';
import { geoCommands } from './geo/geo-commands.js';
import { hyperLogLogCommands } from './hyperloglogs/hyperloglog-commands.js';
import { keyCommands } from './keys.js';
import { objectCommands } from './object.js';
import { scanCommands } from './scan.js';
import { scriptCommands, scriptSubcommands, scriptsAsUser } from './scripting.js';
import { sortCommands } from './sort.js';
import { valueTypes } from './value-types.js';

/** Command families that are built on another type, such as GEO on sorted sets, by type name. */
const builtOn: Readonly<Record<string, readonly KeyspaceSpec[]>> = {
  string: hyperLogLogCommands,
  zset: geoCommands,
};

/**
 * Returns a type's commands. Each must require at least the type's level, because a node that
 * doesn't know the type would exit when it reached the command in the log.
 */
function commandsOf({ name, level, commands: ownCommands }: ValueType): readonly KeyspaceSpec[] {
  const commands = [...ownCommands, ...(builtOn[name] ?? [])];
  const haveTypeLevel = commands.every((spec) => (spec.level ?? firstLevel) >= level);
  assert(
    haveTypeLevel,
    `a command of the type ${name} needs no level, or a lower one than its type`,
  );
  return commands;
}

const typeCommands = valueTypes.flatMap(commandsOf);

/** The commands that aren't subcommands. */
export const keyspaceSpecs: readonly KeyspaceSpec[] = [
  ...typeCommands.filter(({ container }) => container === undefined),
  ...keyCommands,
  ...databaseCommands,
  ...dumpCommands,
  ...expiryCommands,
  ...scanCommands,
  ...sortCommands,
  ...scriptCommands,
];

/** Subcommands such as OBJECT ENCODING. Their container commands are defined in the server. */
export const keyspaceSubcommands: readonly KeyspaceSpec[] = [
  ...objectCommands,
  ...blessCommands,
  ...scriptSubcommands,
  ...typeCommands.filter(({ container }) => container !== undefined),
];

/** Returns the variant of a script command from `scriptsAsUser`, or null for any other command. */
export function scriptAsUser({ container, name }: SpecBase): KeyspaceSpec | null {
  return container === undefined ? (scriptsAsUser.get(name) ?? null) : null;
}

const byName: ReadonlyMap<string, KeyspaceSpec> = new Map(
  [...keyspaceSpecs, ...keyspaceSubcommands].map((spec) => [fullName(spec), spec]),
);

/** Finds a command by its name in lower case, such as "get" or "object|encoding". */
export function specByName(name: string): KeyspaceSpec | null {
  return byName.get(name) ?? null;
}
