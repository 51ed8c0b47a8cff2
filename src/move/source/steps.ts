/**
 * Rewrites commands from a source's replication stream so that they can be replayed on one large
 * value in the cluster. For example, SMOVE becomes SREM for one key and SADD for the other.
 */

import type { Args } from '../../resp/args.js';
import type { Word } from '../../resp/words.js';
import { nameOfFields } from '../../statemachine/api/payloads.js';
import { differsBetweenServers, repeatableAsReplicated } from '../repeatable-commands.js';

/**
 * Replication offsets that bracket a read of a value. The value includes all changes up to `from`
 * and none after `to`. It may or may not include those in between.
 */
export type Offsets = readonly [from: number, to: number];

/** One change of a large value. */
export interface Step {
  /** The position in the stream after the change. */
  readonly offset: number;
  /** A command with its name in lower case. Null if the change cannot be repeated. */
  readonly words: readonly Word[] | null;
}

/**
 * Returns the commands that reproduce this command's effect on `key`, with null for one that can't
 * be replayed. `name` must be in lower case, and `key` a latin1 string. `hasMemberTtls` says
 * whether set members can expire at the source.
 */
export function commandsFor(
  name: string,
  args: Args,
  key: string,
  { hasMemberTtls = false } = {},
): readonly Step['words'][] {
  // SMOVE also replaces the member's TTL in the destination, and the stream doesn't say with what.
  if (name === 'smove' && hasMemberTtls && args.text(1) !== key) return [null];
  const producerAt = name === 'xadd' ? optionIn(args, ['IDMP', 'IDMPAUTO']) : -1;
  const words = wordsFor(name, args, key);
  if (producerAt < 0) return [words];
  // With `IDMP producer id`, a stream remembers the producer's ID for this message, so that it can
  // ignore a retried XADD. The replicated command also has an explicit entry ID, and only replicas
  // accept that combination. So `words` omits IDMP, and a separate XIDMPRECORD command makes the
  // stream remember the message.
  const idAt = entryIdAt(args);
  // If the ID is still `*`, the message was a duplicate and the master added nothing.
  if (args.is(idAt, '*')) return [];
  const isNamed = args.is(producerAt, 'IDMP');
  const fields = Array.from({ length: args.count - idAt - 1 }, (_, at) => args.view(idAt + 1 + at));
  // IDMP gives the message's idempotency ID, while IDMPAUTO derives it from the fields.
  const message = isNamed ? copyOf(args, producerAt + 2) : nameOfFields(fields);
  return [
    words,
    ['xidmprecord', copyOf(args, 1), copyOf(args, producerAt + 1), message, copyOf(args, idAt)],
  ];
}

function wordsFor(name: string, args: Args, key: string): readonly Word[] | null {
  const words: Word[] = [name];
  const isFirst = args.count > 2 && args.text(1) === key;
  if (name === 'smove' && args.count === 4) {
    if (isFirst && args.text(2) === key) return null;
    return [isFirst ? 'srem' : 'sadd', copyOf(args, isFirst ? 1 : 2), copyOf(args, 3)];
  }
  if (name === 'lmovem' || name === 'zmove') return isFirst ? popOfMove(name, args) : null;
  const isMove = name === 'lmove' || name === 'rpoplpush';
  if (isMove && args.text(1) !== args.text(2)) {
    // The stream does not say which element has arrived in the other list.
    if (!isFirst) return null;
    return [name === 'lmove' && args.is(3, 'LEFT') ? 'lpop' : 'rpop', copyOf(args, 1)];
  }
  if (!isMove && !repeatableAsReplicated.has(name)) return null;
  if (differsBetweenServers(name, args)) return null;
  for (let at = 1; at < args.count; at++) words.push(copyOf(args, at));
  // Drop NX, XX, GT or LT, because the command is only replicated if its condition was met.
  if (name === 'pexpireat') return words.slice(0, 3);
  if (name !== 'xadd' && name !== 'xtrim') return words;
  // A master replicates an approximate trim as an exact one but keeps its LIMIT, a combination that
  // only replicas accept. Drop LIMIT along with the IDMP options.
  const leftOut = ['LIMIT', 'IDMP', 'IDMPAUTO'].map((option) => optionIn(args, [option]));
  return words.filter((_, at) =>
    leftOut.every((from) => from < 0 || at < from || at >= from + optionLength(args, from)),
  );
}

/** Returns what LMOVEM or ZMOVE does to its source, if one command can do the same. */
function popOfMove(name: string, args: Args): readonly Word[] | null {
  if (args.text(1) === args.text(2) || args.is(3, 'BYSCORE')) return null;
  if (name === 'zmove') {
    const count = args.count > 5 ? copyOf(args, 5) : '1';
    return [args.is(3, 'MIN') ? 'zpopmin' : 'zpopmax', copyOf(args, 1), count];
  }
  const count = args.count > 6 ? copyOf(args, 6) : '1';
  return [args.is(3, 'LEFT') ? 'lpop' : 'rpop', copyOf(args, 1), count];
}

const copyOf = (args: Args, at: number) => Buffer.from(args.view(at));

/**
 * Returns how many arguments this option of XADD or XTRIM spans, including its name, or 0 if the
 * argument is the ID.
 */
function optionLength(args: Args, at: number): number {
  if (args.is(at, 'MAXLEN') || args.is(at, 'MINID'))
    return /^[=~]$/.test(args.text(at + 1, 2)) ? 3 : 2;
  if (args.is(at, 'LIMIT') || args.is(at, 'IDMPAUTO')) return 2;
  if (args.is(at, 'IDMP')) return 3;
  return /^[\d*]/.test(args.text(at, 1)) ? 0 : 1;
}

/** Returns the position of any of these options, or -1. */
function optionIn(args: Args, options: readonly string[]): number {
  const end = entryIdAt(args);
  for (let at = 2; at < end; at += optionLength(args, at)) {
    if (options.some((option) => args.is(at, option))) return at;
  }
  return -1;
}

/** Returns the position of the entry ID, which follows the options. */
function entryIdAt(args: Args): number {
  let at = 2;
  while (at < args.count && optionLength(args, at) > 0) at += optionLength(args, at);
  return at;
}
