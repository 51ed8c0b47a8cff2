/** Defines subcommands that each take one argument, such as `backup check FILE`. */
import type { Command } from 'commander';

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

export function addVerbs<Options>(parent: Command, verbs: readonly Verb<Options>[]): void {
  for (const { name, about, argument, options, notes = '', run } of verbs) {
    const command = parent.command(name).description(about).addHelpText('after', notes);
    for (const add of options) add(command);
    command.argument(`<${argument[0]}>`, argument[1]).action(run);
  }
}
