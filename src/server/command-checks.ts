/**
 * Performs the checks that only need a command's arguments: that the command exists, has the right
 * number of arguments, and has no key that is too long. The errors match Redis's.
 */

import type { Args } from '../resp/args.js';
import { KEY_BYTES_MAX } from '../statemachine/api/keys.js';
import { keyPositions, type SpecBase, whyLacking } from '../statemachine/api/specs.js';
import { type AnySpec, arityFits } from './command-table.js';

/** Maximum length, in bytes, of unknown arguments in error messages, as in Redis. */
export const shownMax = 128;

export function wrongArity(name: string): string {
  return `ERR wrong number of arguments for '${name}' command`;
}

/** Returns the error for an unknown command. */
export function unknownCommand(args: Args): string {
  let shown = '';
  for (let index = 1; index < args.count && shown.length < shownMax; index++) {
    shown += `'${args.printed(index, shownMax - shown.length)}' `;
  }
  const name = args.printed(0, shownMax);
  const why = whyLacking(name);
  if (why !== null) return `ERR unknown command '${name}': ${why}`;
  return `ERR unknown command '${name}', with args beginning with: ${shown}`;
}

/**
 * Returns the subcommand that argument 1 names, the command itself if it has no subcommands, or an
 * error text.
 */
export function resolve(spec: AnySpec, args: Args, isQueued: boolean): AnySpec | string {
  if (!arityFits(spec.arity, args.count)) return wrongArity(spec.name);
  if (spec.kind !== 'local') return spec;
  if (spec.subcommands === undefined || args.count < 2) {
    return spec.keyspaceSpec?.(args, isQueued) ?? spec;
  }
  const given = args.text(1, shownMax);
  const found = spec.subcommands.get(given.toLowerCase());
  if (found === undefined && spec.oneCommand === true) return spec;
  if (found === undefined) {
    const shown = args.printed(1, shownMax);
    return `ERR unknown subcommand '${shown}'. Try ${spec.name.toUpperCase()} HELP.`;
  }
  return arityFits(found.arity, args.count) ? found : wrongArity(`${spec.name}|${found.name}`);
}

export const keyTooLong = `ERR a key is longer than ${KEY_BYTES_MAX} bytes`;

export function hasLongKey(spec: Pick<SpecBase, 'keys'>, args: Args): boolean {
  if (args.byteLength <= KEY_BYTES_MAX) return false;
  return keyPositions(spec, args).some((index) => args.length(index) > KEY_BYTES_MAX);
}
