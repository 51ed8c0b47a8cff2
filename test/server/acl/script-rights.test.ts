/**
 * Whether a user's script may send a command is decided on each node while the entry is applied, by
 * the node's own table of commands. So nodes of all releases in a cluster must decide alike.
 */

import { readFileSync } from 'node:fs';
import { beforeAll, expect, it } from 'vitest';
import { AclCommands } from '../../../src/server/acl/acl-commands.js';
import type { CheckedSpec } from '../../../src/server/acl/selector.js';
import type { AnySpec, CommandTable } from '../../../src/server/command-table.js';
import { fullName, type KeyUse } from '../../../src/statemachine/specs/command-spec.js';
import { useOfKey, usesOf } from '../../../src/statemachine/specs/key-arguments.js';
import { startNode } from '../../harness/scenario/index.js';
import { argsOf } from '../../statemachine/words.js';

/** Categories, keys and channels of each command in words, by its name. */
type Rules = Readonly<Record<string, string>>;

let table: CommandTable;
beforeAll(async () => {
  table = (await startNode()).server.table;
});

function allSpecs(): AnySpec[] {
  return table.all.flatMap((spec) => {
    const parts = spec.kind === 'local' ? (spec.subcommands?.values() ?? []) : [];
    return [spec, ...parts];
  });
}

const nameOf = ({ container, name }: AnySpec) => (container ? `${container}|${name}` : name);

const levelOf = (spec: AnySpec) => ('level' in spec ? (spec.level ?? 1) : 1);

function argumentsOf(spec: AnySpec): string {
  const { first, last, step, countAt, behind } = spec.keys;
  const parts: string[] = [];
  if (spec.flags.includes('no_auth')) parts.push('always allowed');
  if (first !== 0) parts.push(`keys ${first} ${last} ${step}`, usesOf(spec).join('/'));
  if (countAt !== undefined) parts.push(`as many as ${countAt} says`);
  if (behind !== undefined) parts.push(`behind ${behind}`);
  const { channels } = spec as CheckedSpec;
  if (channels !== undefined) {
    parts.push(`${channels.pattern ? 'patterns' : 'channels'} ${channels.first} ${channels.last}`);
  }
  return parts.join(', ');
}

/** Those that Redis has and tgcache does not are among them: rules may name them already. */
function rules(): Rules {
  const specs = allSpecs();
  const described = new Map(specs.map((spec) => [nameOf(spec), argumentsOf(spec)]));
  for (const command of new AclCommands(table.all).all) {
    const name = fullName(command);
    const categories = `@${[...command.acl].sort().join(' @')}`;
    described.set(name, [categories, described.get(name)].filter(Boolean).join(', '));
  }
  return Object.fromEntries([...described].sort(([a], [b]) => (a < b ? -1 : 1)));
}

const whatToDo =
  'These commands have other categories, keys or channels than in release 0.2.0. Its nodes would ' +
  'let other scripts run than this version does, and the nodes of a cluster would no longer have ' +
  'the same state. Take the change back, or let it hold only from a new level on (src/levels.ts).';

it('rules on released commands mean what they meant', () => {
  const file = new URL('command-rules-0.2.0.json', import.meta.url);
  const released: Rules = JSON.parse(readFileSync(file, 'utf8'));
  const current = rules();
  // Release 0.2.0 knew only the categories of later commands, and its scripts cannot call them.
  const later = new Set(allSpecs().flatMap((spec) => (levelOf(spec) > 3 ? [nameOf(spec)] : [])));
  const isSame = (name: string, text: string) =>
    current[name] === text || (later.has(name) && current[name]!.startsWith(`${text}, `));
  // No script could call XREAD before there were streams.
  const callable = Object.entries(released).filter(([name]) => name !== 'xread');
  const changed = callable.filter(([name, text]) => !isSame(name, text));
  const shown = changed.map(([name, text]) => `${name}: ${text} -> ${current[name]}`);
  expect(shown, whatToDo).toEqual([]);
});

/** Where the arguments decide what becomes of a key. */
const calls: readonly (readonly [string, KeyUse])[] = [
  ['SET k v', 'OW update'],
  ['SET k v GET', 'RW access update'],
  ['BITFIELD k GET u8 0', 'RO access'],
  ['BITFIELD k SET u8 0 1', 'RW access update'],
  ['DELEX k', 'RM delete'],
  ['DELEX k IFEQ v', 'RW access delete'],
];

it.each(calls)('%s needs the rights that it needed', (words, use) => {
  const args = argsOf(...words.split(' '));
  expect(useOfKey(table.find(args)!, args, 0), whatToDo).toBe(use);
});
