/**
 * Adds subcommands (verbs) to a command while keeping its older syntax working. For example,
 * `backup check FILE` used to be `backup --check FILE`. The older syntax is hidden from the help.
 */
import type { Command, Option } from 'commander';
import { CommandError } from '../src/admin/command-error.js';
import { say } from './terminal.js';

export interface Verb<Options> {
  readonly name: string;
  readonly about: string;
  readonly argument: readonly [name: string, about: string];
  /** Each function adds a group of options. */
  readonly options: readonly ((command: Command) => Command)[];
  /** Text to append to the verb's help. */
  readonly notes?: string;
  run(argument: string, options: Options): Promise<void>;
}

/** Describes the older syntax, in which options rather than a verb select the operation. */
export interface WithoutVerb<Choosing> {
  /** The options that select the operation, such as --check. */
  readonly options: readonly Option[];
  /** Returns the equivalent verb and its argument, or null to show the help. */
  verbFor(argument: string | undefined, options: Choosing): readonly [string, string] | null;
}

/** Words that were probably meant as verbs, so we warn when one is treated as a file name. */
const likelyVerbs = (
  'cancel check compare create delete dump export extract file follow help import info inspect ' +
  'list load ls now remove restore resume run save serve show start status stop test ' +
  'validate verify'
).split(' ');

/** Adds `verbs` to `parent`. `released` is the older syntax, which earlier releases used. */
export function addVerbs<Options, Choosing>(
  parent: Command,
  verbs: readonly Verb<Options>[],
  released: WithoutVerb<Choosing>,
): void {
  // The parent parses all options, before and after the verb.
  const given = () => parent.opts() as Options & Choosing;
  const runReleased = (word: string | undefined) => {
    const [name, argument] = released.verbFor(word, given()) ?? parent.help({ error: true });
    if (word !== undefined && likelyVerbs.includes(word)) {
      const command = `${parent.name()} ${name}`;
      say(
        `Warning: '${word}' is treated as a file name, as in '${command} ./${word}'. ` +
          `See '${parent.name()} --help' for the verbs and their arguments.`,
      );
    }
    return verbs.find((verb) => verb.name === name)!.run(argument, given());
  };
  for (const option of released.options) parent.addOption(option.hideHelp());
  parent.usage('VERB [options]').argument('[ARGUMENT]').action(runReleased);
  parent.configureHelp({ subcommandTerm: (verb) => `${verb.name()} ${verb.usage()}` });
  for (const { name, about, argument, options, notes = '', run } of verbs) {
    const command = parent.command(name).description(about).usage(`${argument[0]} [options]`);
    command.argument(`[${argument[0]}]`, argument[1]).addHelpText('after', notes);
    for (const add of options) add(command);
    for (const option of command.options) {
      if (parent.options.some(({ long }) => long === option.long)) continue;
      // Give the parent its own object, so that the option stays visible in the verb's help.
      parent.addOption((Object.create(option) as Option).hideHelp());
    }
    command.action((word: string | undefined) => {
      // Without an argument, this is the older syntax for a file that is named like the verb.
      if (word === undefined) return runReleased(name);
      refuseOthers(parent, command);
      return run(word, given());
    });
  }
}

/** Throws CommandError if an option was given that this verb does not have. */
function refuseOthers(parent: Command, verb: Command): void {
  const other = parent.options.find(
    (option) =>
      parent.getOptionValueSource(option.attributeName()) === 'cli' &&
      !verb.options.some(({ long }) => long === option.long),
  );
  if (other === undefined) return;
  const name = `${parent.name()} ${verb.name()}`;
  throw new CommandError(`'${name}' has no option ${other.long}: see '${name} --help'`, 2);
}
