/** Lists all commands of the keyspace and finds them by name or by opcode. */
import { assert, TgError } from '../errors.js';
import { firstLevel } from '../levels.js';
import { opcodeOf } from './batch-format.js';
import { fullName, type KeyspaceSpec, type SpecBase } from './command-spec.js';
import { databaseCommands } from './commands/databases.js';
import { dumpCommands } from './commands/dump.js';
import { expiryCommands } from './commands/expiry.js';
import { keyCommands } from './commands/keys.js';
import { objectCommands } from './commands/object.js';
import { scanCommands } from './commands/scan.js';
import { scriptCommands, scriptSubcommands, scriptsAsUser } from './commands/scripting.js';
import { sortCommands } from './commands/sorting/sort.js';
import type { ValueType } from './commands/value-type.js';
import { valueTypes } from './commands/value-types.js';
import { keepSpec, makeHandOutSpec, makeSettleSpec } from './handed-out/hand-out-commands.js';
import { linkSetSpec, makeLinkApplySpec } from './links/link-commands.js';
import { openSessionSpec } from './once/open-session.js';
import { raiseLevelSpec } from './raise-level.js';
import { makeExecReadSpec, makeExecSpec } from './transaction.js';

/** Members that do not know a type would stop at its commands, so these need its level. */
function commandsOf({ name, level, commands }: ValueType): readonly KeyspaceSpec[] {
  const known = commands.every((spec) => (spec.level ?? firstLevel) >= level);
  assert(known, `a command of the type ${name} needs no level, or a lower one than its type`);
  return commands;
}

const typeCommands = valueTypes.flatMap(commandsOf);

/** The commands that clients can send. */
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

/** Subcommands. The server knows the commands to which they belong. */
export const keyspaceSubcommands: readonly KeyspaceSpec[] = [
  ...objectCommands,
  ...scriptSubcommands,
  ...typeCommands.filter(({ container }) => container !== undefined),
];

/** EXEC as it is logged. The server builds it from MULTI ... EXEC. */
export const execSpec = makeExecSpec(specByOpcode);
/** EXEC for a transaction that only reads. */
export const execReadSpec = makeExecReadSpec(execSpec, specByOpcode);

export function isExec(spec: SpecBase): boolean {
  return spec === execSpec || spec === execReadSpec;
}

/** Serves clients that wait for elements. */
export const handOutSpec = makeHandOutSpec(specByName);
export const settleSpec = makeSettleSpec(specByName);
export { keepSpec };

/** Writes the keys that a link has copied. */
export const linkApplySpec = makeLinkApplySpec(specByName);

const byOpcode = indexByOpcode([
  ...keyspaceSpecs,
  ...keyspaceSubcommands,
  ...scriptsAsUser.values(),
  execSpec,
  openSessionSpec,
  linkSetSpec,
  linkApplySpec,
  handOutSpec,
  settleSpec,
  keepSpec,
  raiseLevelSpec,
]);

/** Returns null if the command runs no script. */
export function scriptAsUser({ container, name }: SpecBase): KeyspaceSpec | null {
  return container === undefined ? (scriptsAsUser.get(name) ?? null) : null;
}

function indexByOpcode(specs: readonly KeyspaceSpec[]): readonly (KeyspaceSpec | undefined)[] {
  const index: (KeyspaceSpec | undefined)[] = [];
  for (const spec of specs) {
    assert(opcodeOf(spec.opcode) === spec.opcode, `opcode ${spec.opcode} is too large`);
    assert(index[spec.opcode] === undefined, `opcode ${spec.opcode} is used twice`);
    index[spec.opcode] = spec;
  }
  return index;
}

export function findSpec(opcode: number): KeyspaceSpec | undefined {
  return byOpcode[opcode];
}

const byName: ReadonlyMap<string, KeyspaceSpec> = new Map(
  [...keyspaceSpecs, ...keyspaceSubcommands].map((spec) => [fullName(spec), spec]),
);

/** Finds a command by its name in lower case, such as "get" or "object|encoding". */
export function specByName(name: string): KeyspaceSpec | null {
  return byName.get(name) ?? null;
}

/** Finds a command by its opcode. An unknown opcode in an entry stops the node (requirement 33). */
export function specByOpcode(opcode: number): KeyspaceSpec {
  const spec = findSpec(opcode);
  if (spec === undefined) {
    throw new TgError('UNKNOWN_FORMAT', `the log holds a command (${opcode}) of a newer version`);
  }
  return spec;
}
