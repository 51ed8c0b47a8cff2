/**
 * Formats commands for the slow log and MONITOR, without passwords. The slow log shortens long
 * ones.
 */

import type { Args } from '../../resp/args.js';
import { secretSettings } from '../../settings/settings-access.js';
import { isExec, scriptAsUser } from '../../statemachine/api/commands.js';
import { fullName, type SpecBase } from '../../statemachine/api/specs.js';
import { serverLimits } from '../limits.js';

const hidden = '(redacted)';
/** The value of SLOWLOG_ENTRY_MAX_ARGC in Redis. */
const logArgumentsMax = 32;
/** The slow log truncates each argument to this length (Redis: SLOWLOG_ENTRY_MAX_STRING). */
export const logBytesMax = 128;
/** Each argument counts as this many extra bytes toward MONITOR's limit. */
const bytesOfArgument = 16;

/** Returns whether argument `at` may contain a secret. */
function isSecret(spec: SpecBase, args: Args, at: number): boolean {
  switch (fullName(spec)) {
    case 'auth':
      return true;
    case 'hello':
      return (at >= 3 && args.is(at - 1, 'AUTH')) || (at >= 4 && args.is(at - 2, 'AUTH'));
    case 'config|set':
      return at >= 3 && secretSettings.has(args.text(at - 1, logBytesMax).toLowerCase());
    case 'acl|setuser':
    case 'tgcache|session':
      return at >= 2;
    default:
      return spec.isSecret?.(args, at) === true;
  }
}

/**
 * Returns at most `bytesMax` bytes of argument `at` as latin1 text, followed by the number of
 * omitted bytes.
 */
function shown(spec: SpecBase, args: Args, at: number, bytesMax: number): string {
  // The replicated log doesn't store command names.
  if (at === 0 && args.length(0) === 0) return spec.container ?? spec.name;
  if (at > 0 && isSecret(spec, args, at)) return hidden;
  const more = args.length(at) - bytesMax;
  const { buffer, byteOffset } = args.bytes;
  const kept = Buffer.from(
    buffer,
    byteOffset + args.start(at),
    Math.min(args.length(at), bytesMax),
  );
  const text = kept.toString('latin1');
  return more <= 0 ? text : `${text}... (${more} more bytes)`;
}

/**
 * Returns the number of arguments that the client sent, without the one that `scriptAsUser` adds.
 */
export function countSent(spec: SpecBase, args: Args): number {
  return scriptAsUser(spec) === spec ? args.count - 1 : args.count;
}

/** Hides the arguments from users who may not see them. `name` is the full name of the command. */
export function withoutArguments(name: string, texts: readonly string[]): string[] {
  const named = name.split('|').length;
  return texts.map((text, at) => (at < named ? text : hidden));
}

/** Returns the arguments for the slow log (Redis: slowlogCreateEntry). */
export function slowLogArguments(spec: SpecBase, args: Args): string[] {
  if (isExec(spec)) return ['EXEC'];
  const sent = countSent(spec, args);
  const count = Math.min(sent, logArgumentsMax);
  const texts: string[] = [];
  for (let at = 0; at < count; at++) {
    const isNote = at === logArgumentsMax - 1 && sent > logArgumentsMax;
    const more = sent - logArgumentsMax + 1;
    texts.push(isNote ? `... (${more} more arguments)` : shown(spec, args, at, logBytesMax));
  }
  return texts;
}

/**
 * Returns the arguments for MONITOR: in full length, unless the command is so long that showing it
 * would delay other clients.
 */
export function monitorArguments(spec: SpecBase, args: Args): string[] {
  const texts: string[] = [];
  let left: number = serverLimits.monitoredBytesMax;
  for (let at = 0; at < args.count; at++) {
    if (left <= 0) return [...texts, `... (${args.count - at} more arguments)`];
    texts.push(shown(spec, args, at, left));
    left -= args.length(at) + bytesOfArgument;
  }
  return texts;
}
