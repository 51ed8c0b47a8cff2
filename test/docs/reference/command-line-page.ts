/** Generates docs/reference/command-line.md from what `--help` shows. */
import type { Argument, Command, Option } from 'commander';
import { withLogin, withNodes } from '../../../cmd/connection-options.js';
import { visibleCommands } from '../../../cmd/suggest-commands.js';
import { code, page, plain, table } from './markdown.js';

const intro = `This page lists every \`tgcache-node\` command and its options. Commands take the
form \`tgcache-node [GROUP] VERB [ARGUMENT] [options]\`. The argument is what the verb acts on.
Every command accepts \`--help\`, and \`tgcache-node --version\` prints the version.

All commands use the same exit codes:

| exit code | meaning |
| --- | --- |
| 0 | The command succeeded, or the node stopped on request. |
| 1 | The command failed and printed the reason, such as a port in use or a removed node. |
| 2 | An argument, option or setting is invalid. |
| 3 | A node stopped because of damaged data, a disk failure or a bug. |

\`restart\` and \`relay run\` also exit with 3 when they refuse to do something unsafe.

Select a command to see its arguments and options:`;

/** For these commands, a guide covers the notes in `--help`, so the page links to it instead. */
const guides: Readonly<Record<string, string>> = {
  start:
    '[Install](../install.md#one-node-per-machine) to create a cluster, and ' +
    '[Members](../operate/members.md#add-a-node) to join one. Options can also come from the ' +
    '[environment or a file](../operate/configuration.md#change-a-setting)',
  'shard backup': '[Shard recovery](../scale/shard-recovery.md#back-up-all-shards)',
  'backup create': '[Backups](../operate/backups.md#back-up)',
  recover: '[Backups](../operate/backups.md#recover-after-the-loss-of-the-majority)',
  'import file': '[Migration](../operate/migration.md#from-a-file)',
  'import follow': '[Migration](../operate/migration.md#from-a-running-server)',
  'export file': '[Migration](../operate/migration.md#back-to-redis-or-valkey)',
  'export serve': '[Migration](../operate/migration.md#without-an-outage)',
  certs: '[TLS](../operate/tls.md#renewal)',
};

type Row = readonly string[];

/** Options that many commands accept. The page describes them once, and links to them. */
interface OptionSet {
  readonly title: string;
  readonly rows: readonly Row[];
}

const sentence = (text: string) => `${text[0]!.toUpperCase()}${plain(text.slice(1))}.`;
const nameOf = (command: Command): string =>
  command.parent?.parent ? `${nameOf(command.parent)} ${command.name()}` : command.name();
const linkTo = (text: string, heading: string) =>
  `[${text}](#${heading.toLowerCase().replace(' ', '-')})`;

const argumentName = (argument: Argument) => argument.name() + (argument.variadic ? '...' : '');

function usageOf(command: Command): string {
  const words = command.registeredArguments.map((argument) => {
    const name = argumentName(argument);
    return argument.required ? name : `[${name}]`;
  });
  return [nameOf(command), ...words].join(' ');
}

function rowOf(command: Command, option: Option): Row {
  const text = command.createHelp().optionDescription(option).replace(' (default: [])', '');
  return [code(option.flags.replace(/[<>]/g, '')), plain(text)];
}

/** Returns the text that follows the options in the help, without the list of settings. */
function notesOf(command: Command): string {
  let text = '';
  const help = command.helpInformation();
  command.configureOutput({ writeOut: (more) => (text += more) }).outputHelp();
  const blocks = text.slice(help.length).trim().split('\n\n');
  return blocks
    .filter((block) => !block.startsWith('Settings:'))
    .map((block) => (/^ {2}/m.test(block) ? `\`\`\`text\n${block}\n\`\`\`` : plain(block)))
    .join('\n\n');
}

function optionsOf(command: Command): Row[] {
  return command.options.filter(({ hidden }) => !hidden).map((option) => rowOf(command, option));
}

const isIn = (rows: readonly Row[]) => (row: Row) =>
  rows.some((each) => each.join() === row.join());
const without = (rows: readonly Row[], others: readonly Row[]) =>
  rows.filter((row) => !isIn(others)(row));

/** Replaces as many rows as possible with a link to the first set that they include. */
function splitOptions(rows: readonly Row[], sets: readonly OptionSet[]) {
  const set = sets.find((each) => each.rows.every(isIn(rows)));
  if (set === undefined) return { link: undefined, rest: rows };
  return { link: linkTo(set.title.toLowerCase(), set.title), rest: without(rows, set.rows) };
}

function describeVerb(
  command: Command,
  sets: readonly OptionSet[],
  groupOptions: readonly Row[] = [],
): string[] {
  const { link, rest } = splitOptions(without(optionsOf(command), groupOptions), sets);
  const rows = [
    ...command.registeredArguments.map((each) => [
      code(argumentName(each)),
      plain(each.description),
    ]),
    ...rest,
  ];
  const guide = guides[nameOf(command)];
  const more = link === undefined ? '' : ` Accepts the ${link}.`;
  return [
    `${command.parent?.parent ? '###' : '##'} ${nameOf(command)}`,
    `${code(`tgcache-node ${usageOf(command)}`)}: ${sentence(command.description())}${more}`,
    rows.length === 0 ? '' : table(['argument or option', 'meaning'], rows),
    guide === undefined ? notesOf(command) : `See ${guide}.`,
  ];
}

/** Describes a group's verbs. The options that all of them accept are only listed for the group. */
function describeGroup(group: Command, sets: readonly OptionSet[]): string[] {
  const verbs = visibleCommands(group);
  const inAll = optionsOf(verbs[0]!).filter((row) =>
    verbs.every((verb) => isIn(optionsOf(verb))(row)),
  );
  const { link, rest } = splitOptions(inAll, sets);
  // If only part of a set is common to all verbs, that part stays with the verbs.
  const own = without(rest, sets[0]!.rows);
  const common = verbs.length === 1 ? [] : without(inAll, without(rest, own));
  const accepted = [link && `the ${link}`, own.length > 0 && 'the following'].filter(Boolean);
  const lead = `All ${code(group.name())} commands accept ${accepted.join(' and ')}`;
  const listing = own.length === 0 ? [`${lead}.`] : [`${lead}:`, table(['option', 'meaning'], own)];
  return [
    `## ${group.name()}`,
    sentence(group.description()),
    ...(common.length === 0 ? [] : listing),
    ...verbs.flatMap((verb) => describeVerb(verb, sets, common)),
  ];
}

export function commandLinePage(program: Command): string {
  const login = { title: 'Login options', rows: optionsOf(withLogin(program.createCommand())) };
  const connection = {
    title: 'Connection options',
    rows: optionsOf(withNodes(program.createCommand())),
  };
  const top = visibleCommands(program);
  const optionsOfTop = (name: string) => optionsOf(top.find((each) => each.name() === name)!);
  const directory = {
    title: 'Directory options',
    rows: optionsOfTop('restore').filter(isIn(optionsOfTop('recover'))),
  };
  const sets = [connection, login, directory];
  const overview = top.map((each) => [
    linkTo(code(usageOf(each)), each.name()),
    plain(each.description()),
    visibleCommands(each)
      .map((verb) => linkTo(code(verb.name()), nameOf(verb)))
      .join(', '),
  ]);
  return page('Command line', [
    intro,
    table(['command', 'what it does', 'verbs'], overview),
    `## ${connection.title}`,
    'The connection options are these two, which find the cluster, and the login options below.',
    table(['option', 'meaning'], without(connection.rows, login.rows)),
    `### ${login.title}`,
    table(['option', 'meaning'], login.rows),
    `## ${directory.title}`,
    "These options locate a stopped node's data:",
    table(['option', 'meaning'], directory.rows),
    ...top.flatMap((each) =>
      each.commands.length === 0 ? describeVerb(each, sets) : describeGroup(each, sets),
    ),
  ]);
}
