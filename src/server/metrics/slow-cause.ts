/**
 * Facts that may explain why a command was slow. They are collected only after a slow command, so
 * other commands have no extra cost.
 */

import type { Origin } from '../../group/origin.js';
import type { Args } from '../../resp/args.js';
import { isExec } from '../../statemachine/api/commands.js';
import { ABSENT, type StreamedView } from '../../statemachine/api/keys.js';
import { fullName, type SpecBase } from '../../statemachine/api/specs.js';
import { Client } from '../clients/client.js';
import { countSent } from './redacted-arguments.js';

export interface SlowCause {
  /** The full name, such as "client|list". */
  readonly command: string;
  readonly argumentCount: number;
  readonly longestArgumentBytes: number;
  /**
   * Length of the value of the first key after the command; 0 if there is none or its name is very
   * long.
   */
  readonly valueBytes: number;
  /** True if the command was sent for a user of the console. */
  readonly isOfConsole: boolean;
}

const nameBytesMax = 64 * 1024;

export function slowCauseOf(
  origin: Origin,
  spec: SpecBase,
  args: Args,
  keyspace: StreamedView,
): SlowCause {
  const common = {
    command: fullName(spec),
    isOfConsole: origin instanceof Client && origin.isOfConsole,
  };
  // A logged EXEC has the whole transaction in its arguments, but the client only sent `EXEC`.
  if (isExec(spec)) return { ...common, argumentCount: 1, longestArgumentBytes: 4, valueBytes: 0 };
  let longest = 0;
  const argumentCount = countSent(spec, args);
  for (let at = 0; at < argumentCount; at++) longest = Math.max(longest, args.length(at));
  return {
    ...common,
    argumentCount,
    longestArgumentBytes: longest,
    valueBytes: keyspace.isReleased ? 0 : valueBytes(keyspace, origin.database, spec, args),
  };
}

function valueBytes(
  keyspace: StreamedView,
  database: number,
  { keys }: SpecBase,
  args: Args,
): number {
  const { first } = keys;
  // Looking up a very long key would take as long as the command itself.
  if (first === 0 || first >= args.count || args.length(first) > nameBytesMax) return 0;
  const record = keyspace.find(args.bytes, args.start(first), args.end(first), database);
  return record === ABSENT ? 0 : keyspace.valueSize(record);
}
