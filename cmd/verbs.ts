/**
 * Gives a command a verb for each of its jobs. Its released spelling, in which options choose the
 * job, keeps working, but is not shown in the help.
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
  readonly notes?: string;
  run(argument: string, options: Options): Promise<void>;
}

export interface WithoutVerb<Choosing> {
  /** The options that choose the job. */
  readonly options: readonly Option[];
  /** Returns the verb and its argument, or null if no job is named. */
  verbFor(argument: string | undefined, options: Choosing): readonly [string, string] | null;
}

/** Words that people try as verbs. Without a verb before them, they are file names. */
const likelyVerbs = (
  'cancel check compare create delete dump export extract file follow help import info inspect ' +
  'list load ls now remove restore resume run save serve show start status stop test ' +
  'validate verify'
).split(' ');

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
      parent.addOption((Object.create(option) as Option).hideHelp());
    }
    command.action((word: string | undefined) => {
      // In the released spelling, this is the name of a file.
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
