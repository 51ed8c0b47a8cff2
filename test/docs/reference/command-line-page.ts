/** Generates docs/reference/command-line.md from what `--help` shows. */
import type { Argument, Command, Option } from 'commander';
import { withLogin } from '../../../cmd/connection-options.js';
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

Select a command to see its arguments and options:`;

const sharedTitle = 'Connection options';

const sentence = (text: string) => `${text[0]!.toUpperCase()}${plain(text.slice(1))}.`;
const nameOf = (command: Command): string =>
  command.parent?.parent ? `${nameOf(command.parent)} ${command.name()}` : command.name();

const argumentName = (argument: Argument) => argument.name() + (argument.variadic ? '...' : '');

function usageOf(command: Command): string {
  const words = command.registeredArguments.map((argument) => {
    const name = argumentName(argument);
    return argument.required ? name : `[${name}]`;
  });
  return [nameOf(command), ...words].join(' ');
}

function rowOf(command: Command, option: Option): string[] {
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

function describeVerb(command: Command, heading: string, shared: readonly string[][]): string[] {
  const options = command.options.filter(({ hidden }) => !hidden);
  const rows = [
    ...command.registeredArguments.map((each) => [
      code(argumentName(each)),
      plain(each.description),
    ]),
    ...options.map((option) => rowOf(command, option)),
  ];
  const isIn = (list: readonly string[][]) => (row: readonly string[]) =>
    list.some((each) => each.join() === row.join());
  const connects = shared.every(isIn(rows));
  const own = connects ? rows.filter((row) => !isIn(shared)(row)) : rows;
  const more = connects ? ' Accepts the [connection options](#connection-options).' : '';
  return [
    `${heading} ${nameOf(command)}`,
    `${code(`tgcache-node ${usageOf(command)}`)}: ${sentence(command.description())}${more}`,
    table(['argument or option', 'meaning'], own),
    notesOf(command),
  ];
}

export function commandLinePage(program: Command): string {
  const login = withLogin(program.createCommand());
  const shared = login.options.map((option) => rowOf(login, option));
  const top = visibleCommands(program);
  const verbs = top.flatMap((each) => (each.commands.length > 0 ? visibleCommands(each) : [each]));
  const overview = verbs.map((verb) => [
    `[${code(usageOf(verb))}](#${nameOf(verb).replace(' ', '-')})`,
    plain(verb.description()),
  ]);
  return page('Command line', [
    intro,
    table(['command', 'what it does'], overview),
    `## ${sharedTitle}`,
    table(['option', 'meaning'], shared),
    ...top.flatMap((each) =>
      each.commands.length === 0
        ? describeVerb(each, '##', shared)
        : [
            `## ${each.name()}`,
            sentence(each.description()),
            ...visibleCommands(each).flatMap((verb) => describeVerb(verb, '###', shared)),
          ],
    ),
  ]);
}
