/** Suggests the correct command for an unknown one, such as `cluster stat` or just `stop`. */
import type { Command } from 'commander';
import { closestName } from '../src/settings/closest-name.js';

/**
 * Replaces Commander's suggestions, which would offer `start` for `stat`, and wouldn't find
 * `cluster stop` for a bare `stop`.
 */
export function suggestCommands(program: Command): void {
  for (const group of [program, ...program.commands.filter(hasCommands)]) {
    group.on('command:*', ([word]: readonly string[]) => {
      const meant = nearCommands(program, group, word!);
      const question = meant.length === 0 ? '' : `\n(Did you mean ${meant.join(' or ')}?)`;
      // The word may be a URL with a password.
      group.error(`error: unknown command '${word!.replace(/^.*@/, '...@')}'${question}`);
    });
  }
}

/** Returns true for a pure command group. A command with an argument accepts any unknown word. */
function hasCommands({ commands, registeredArguments }: Command): boolean {
  return commands.length > 0 && registeredArguments.length === 0;
}

/** Returns the closest commands by their full names, such as `cluster stop`. */
function nearCommands(program: Command, group: Command, word: string): readonly string[] {
  const own = namesIn(group);
  const elsewhere = program.commands.filter(hasCommands).flatMap(namesIn);
  const guesses = [
    own.filter((name) => lastWord(name).startsWith(word)),
    elsewhere.filter((name) => lastWord(name) === word),
    elsewhere.filter((name) => lastWord(name).startsWith(word)),
    nearIn(own, word),
    nearIn(elsewhere, word),
  ];
  return guesses.find((names) => names.length > 0) ?? [];
}

function nearIn(names: readonly string[], word: string): readonly string[] {
  const near = closestName(word, names.map(lastWord));
  return names.filter((name) => lastWord(name) === near);
}

function namesIn(group: Command): string[] {
  const prefix = group.parent === null ? '' : `${group.name()} `;
  return visibleCommands(group).map((command) => `${prefix}${command.name()}`);
}

/** Returns the commands that the help lists, without `help` itself. */
export function visibleCommands(group: Command): Command[] {
  const listed = group.createHelp().visibleCommands(group);
  return group.commands.filter((command) => listed.includes(command));
}

function lastWord(name: string): string {
  return name.slice(name.lastIndexOf(' ') + 1);
}
