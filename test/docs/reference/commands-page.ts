/** Generates docs/reference/commands.md from the table of commands of a node. */

import { lackingCommands, laterCommands } from '../../../src/server/acl/later-commands.js';
import type { AnySpec, CommandTable } from '../../../src/server/command-table.js';
import { lackingTypes, whyLacking } from '../../../src/statemachine/specs/lacking-types.js';
import { alternatives, internal, notes, sections } from './command-notes.js';
import { code, contents, page, plain, table } from './markdown.js';

const intro = `This page lists every command that tgcache supports. Commands, replies and error
messages match Redis unless a note says otherwise. See [Redis compatibility](redis-compatibility.md)
for the versions that tgcache follows, and for differences that affect a whole data type.

Use \`COMMAND DOCS\` to look up a command's arguments. Any write is refused if it would make a
single value larger than \`maxmemory\`.
[Blocking commands](../develop/queues.md) work on any node.`;

const ownTitle = 'tgcache commands';

interface Entry {
  /** Such as `client|list`. */
  readonly name: string;
  readonly spec: AnySpec;
  /** Subcommands are listed with their command, so they have its group. */
  readonly group: string;
}

const shown = (name: string) => name.replace('|', ' ').toUpperCase();

export function entriesOf(spec: AnySpec): Entry[] {
  const group = spec.name === 'tgcache' ? spec.name : spec.group;
  const own = { name: spec.name, spec, group };
  if (spec.kind !== 'local' || spec.subcommands === undefined) return [own];
  const subcommands = [...spec.subcommands.values()]
    .filter(({ name }) => name !== 'help')
    .map((sub) => ({ name: `${spec.name}|${sub.name}`, spec: sub, group }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  // A command with this arity also runs without a subcommand.
  return spec.arity === -1 ? [own, ...subcommands] : subcommands;
}

function notesOf({ name }: Entry): string {
  const own = notes.filter(([names]) => names.split(' ').includes(name));
  return own.map(([, note]) => note).join(' ');
}

/** Aliases have the same summary and notes, so they share a row. */
function redisTable(entries: readonly Entry[]): string {
  const rows: [names: string, summary: string, notes: string][] = [];
  for (const entry of entries) {
    const [name, summary] = [code(shown(entry.name)), plain(entry.spec.summary)];
    const alias = rows.find((row) => row[1] === summary && row[2] === notesOf(entry));
    if (alias === undefined) rows.push([name, summary, notesOf(entry)]);
    else alias[0] += `, ${name}`;
  }
  return table(['command', 'what it does', 'differences and notes'], rows);
}

function describeOwn(entries: readonly Entry[]): string[] {
  const rows = entries
    .filter(({ name }) => !internal.test(name))
    .map((entry) => [
      code(`${shown(entry.name)} ${entry.spec.syntax}`.trim()),
      `${plain(entry.spec.summary)} ${notesOf(entry)}`.trim(),
    ]);
  const others = entries
    .filter(({ name }) => internal.test(name))
    .map(({ name }) => code(shown(name.split('|')[1]!)));
  return [
    table(['command', 'what it does'], rows),
    "The remaining subcommands are meant for tgcache's own nodes and its " +
      '[command line](command-line.md): ' +
      `${others.join(', ')}.`,
  ];
}

/** Lists the commands that rules of users may name, but that a node does not have. */
function refusedTable(commands: CommandTable): string {
  const missing = [...laterCommands.keys(), ...lackingCommands.keys()]
    .filter((name) => commands.named(name) === null && whyLacking(name) === null)
    .filter((name) => !name.endsWith('|help'))
    .sort();
  const familyOf = (name: string) => name.split('|')[0]!;
  const families = new Map<string, string>();
  for (const family of new Set(missing.map(familyOf))) {
    const names = missing.filter((name) => familyOf(name) === family);
    families.set(family, names.map((name) => code(shown(name))).join(', '));
  }
  for (const { name, prefix, reads, writes, partlyFrom } of lackingTypes) {
    const lacking = `${reads} ${writes}`.split(' ').filter((end) => !commands.named(prefix + end));
    const ends = prefix.endsWith('.') && partlyFrom === undefined ? ['*'] : lacking.sort();
    families.set(prefix, `${name}: ${ends.map((end) => code(shown(prefix + end))).join(', ')}`);
  }
  const instead = new Map(
    alternatives.flatMap(([names, text]) => names.split(' ').map((name) => [name, text] as const)),
  );
  mustBeEmpty(
    'alternatives for commands that are not refused',
    [...instead.keys()].filter((name) => !families.has(name)),
  );
  // Families that have the same alternative share a row.
  const rows: [names: string, alternative: string][] = [];
  for (const [family, names] of families) {
    const alternative = instead.get(family);
    const row = rows.find(([, other]) => other === alternative);
    if (row === undefined) rows.push([names, alternative ?? '']);
    else row[0] += `; ${names}`;
  }
  return table(['commands', 'instead'], rows);
}

function mustBeEmpty(what: string, names: readonly string[]): void {
  if (names.length > 0) throw new Error(`command-notes.ts has ${what}: ${names.join(', ')}`);
}

export function commandsPage(commands: CommandTable): string {
  const entries = commands.all.flatMap(entriesOf);
  const inGroup = (group: string) => entries.filter((entry) => entry.group === group);
  const noted = notes.flatMap(([names]) => names.split(' '));
  mustBeEmpty(
    'notes for commands that do not exist',
    noted.filter((name) => !entries.some((entry) => entry.name === name)),
  );
  const listed = ['tgcache', ...sections.map(({ group }) => group)];
  mustBeEmpty(
    'no section for',
    entries.filter(({ group }) => !listed.includes(group)).map(({ name }) => name),
  );
  return page('Commands', [
    intro,
    contents([...sections.map(({ title }) => title), ownTitle, 'Refused']),
    ...sections.flatMap(({ title, group, intro = '' }) => [
      `## ${title}`,
      intro,
      redisTable(inGroup(group)),
    ]),
    `## ${ownTitle}`,
    ...describeOwn(inGroup('tgcache')),
    '## Refused',
    'These Redis 8.12 and Valkey 9.1 commands return an error. ACL rules can still refer to them.',
    refusedTable(commands),
  ]);
}
