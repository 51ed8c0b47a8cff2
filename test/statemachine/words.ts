/** Converts commands from words in latin1, with one char per byte. */
import { Args } from '../../src/resp/args.js';
import { specByName } from '../../src/statemachine/commands/client-commands.js';
import type { KeyspaceSpec } from '../../src/statemachine/specs/command-spec.js';

/** Finds a command such as "get" or "script|load". Throws if it does not exist. */
export function specOf(name: string): KeyspaceSpec {
  const spec = specByName(name.toLowerCase());
  if (spec === null) throw new Error(`no command ${name}`);
  return spec;
}

const between = '\r\n$3\r\n';

/** Returns arguments as the parser does, with the name as argument 0. */
export function argsOf(...words: string[]): Args {
  const args = new Args();
  // As in a request, there are other bytes between the arguments.
  args.reset(Buffer.from(words.join(between), 'latin1'));
  let at = 0;
  for (const word of words) {
    args.push(at, at + word.length);
    at += word.length + between.length;
  }
  return args;
}
