/**
 * Reproduces Redis 8.8's argument errors for HEXPIRE, HGETEX, HSETEX and their counterparts for
 * sets, whose options and fields may come in any order. The first invalid argument determines the
 * error.
 */
import type { Args } from '../../../resp/args.js';
import type { ReadContext } from '../../specs/command-spec.js';
import { integerAt, syntaxError } from '../../specs/spec-helpers.js';
import { unitAt } from '../../values/expire-time.js';
import type { ExpiringType } from './expiring-type.js';
import { type OptionForm, timeError } from './field-arguments.js';

export const noCount = ({ noun }: ExpiringType) =>
  `ERR Parameter \`${noun === 'field' ? 'numFields' : 'numMembers'}\` should be greater than 0`;
const fieldCountMax = 2 ** 31 - 1;

interface Grammar {
  readonly form: OptionForm;
  /** Returns an error text if `left`, the number of arguments after FIELDS, is too small. */
  shortError(left: number): string | null;
  countError(): string;
  /**
   * Checks an option. Returns how many arguments it spans, including its name, or an error text.
   */
  option(word: string, at: number): number | string;
}

function firstError(args: Args, grammar: Grammar): string | null {
  const { type, first, words } = grammar.form;
  const { keyword } = type;
  let hasFields = false;
  for (let at = first; at < args.count; ) {
    const word = words.find((each) => args.is(at, each));
    if (word === undefined) {
      if (!args.is(at, keyword)) return `ERR unknown argument: ${args.printed(at)}`;
      if (hasFields) return `ERR ${keyword} keyword specified multiple times`;
      hasFields = true;
    }
    const length =
      word === undefined ? lengthOfFields(args, at, grammar) : grammar.option(word, at);
    if (typeof length === 'string') return length;
    at += length;
  }
  return hasFields ? null : `ERR missing ${keyword} argument`;
}

/** Returns the number of arguments from FIELDS to its last field, or an error text. */
function lengthOfFields(args: Args, at: number, grammar: Grammar): number | string {
  const error = grammar.shortError(args.count - at - 1);
  if (error !== null) return error;
  const count = integerAt(args, at + 1) ?? 0;
  if (count < 1 || count > fieldCountMax) return grammar.countError();
  const length = 2 + count * grammar.form.step;
  return at + length > args.count ? 'ERR wrong number of arguments' : length;
}

/** Checks what follows the time of HEXPIRE and its variants. Returns an error text or null. */
export function conditionsError(args: Args, form: OptionForm): string | null {
  const { keyword, noun } = form.type;
  const conditions = new Set<string>();
  const error = firstError(args, {
    form,
    shortError: (left) =>
      left < 2 ? `ERR ${keyword} requires at least num${noun}s and one ${noun} argument` : null,
    countError: () => noCount(form.type),
    option(word) {
      conditions.add(word);
      return 1;
    },
  });
  return error ?? (conditions.size > 1 ? 'ERR Multiple condition flags specified' : null);
}

/**
 * Checks the arguments of HGETEX, HSETEX or SADDEX, and returns an error text or null. `context` is
 * passed on to timeError().
 */
export function optionsError(
  args: Args,
  form: OptionForm,
  command: 'hgetex' | 'hsetex' | 'saddex',
  context?: ReadContext,
): string | null {
  const ofTime = `EX, PX, EXAT, PXAT or ${command === 'hgetex' ? 'PERSIST' : 'KEEPTTL'}`;
  const ofCondition = command === 'saddex' ? 'MXX or MNX' : 'FXX or FNX';
  const seen = new Set<string>();
  return firstError(args, {
    form,
    shortError: (left) =>
      left < 1 ? `ERR wrong number of arguments for '${command}' command` : null,
    countError: () => `ERR invalid number of ${form.type.noun}s`,
    option(word, at) {
      // Only Valkey has these two.
      if (word === 'NX' || word === 'XX') {
        seen.add(word);
        return seen.has('NX') && seen.has('XX') ? syntaxError : 1;
      }
      const choice = word.endsWith('NX') || word.endsWith('XX') ? ofCondition : ofTime;
      if (seen.has(choice)) return `ERR Only one of ${choice} arguments can be specified`;
      seen.add(choice);
      const unit = unitAt(args, at);
      if (unit === null) return 1;
      if (at + 1 === args.count) return 'ERR missing expire time';
      return timeError(args, at + 1, unit, command, context) ?? 2;
    },
  });
}
