/**
 * Reads a command's arguments in order. Like all strings in search, they hold one byte per
 * character.
 */
import { SearchError, shown, unsupported } from '../search-error.js';

const decimal = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;
const infinite = /^[+-]?inf(inity)?$/i;
const numberBytesMax = 400;

/** Returns NaN if the text isn't a number. */
export function parseNumber(text: string): number {
  if (text.length > numberBytesMax) return Number.NaN;
  if (decimal.test(text)) return Number(text);
  if (!infinite.test(text)) return Number.NaN;
  return text[0] === '-' ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
}

export function badArgument(option: string, why: string): SearchError {
  return new SearchError(`Bad arguments for ${shown(option)}: ${why}`);
}

export function parseCount(text: string, option: string): number {
  if (/^\d{1,20}$/.test(text)) return Number(text);
  throw badArgument(option, 'Could not convert argument to expected type');
}

export class Arguments {
  private at = 0;

  constructor(readonly all: readonly string[]) {}

  get hasMore(): boolean {
    return this.at < this.all.length;
  }

  /** Consumes the next argument and returns true if it is this keyword. */
  takes(keyword: string): boolean {
    const next = this.all[this.at];
    const isNext = next?.length === keyword.length && next.toUpperCase() === keyword;
    if (isNext) this.at++;
    return isNext;
  }

  /** Returns the next argument. If it is missing, the error mentions `option`. */
  text(option: string): string {
    if (!this.hasMore) throw badArgument(option, 'Expected an argument, but none provided');
    return this.all[this.at++]!;
  }

  /** Returns the next argument in upper case, which must be one of the choices. */
  choice<const Choice extends string>(option: string, choices: readonly Choice[]): Choice {
    const found = choices.find((choice) => this.takes(choice));
    if (found === undefined) throw unsupported(`${option} ${this.text(option)}`);
    return found;
  }

  count(option: string): number {
    return parseCount(this.text(option), option);
  }

  number(option: string): number {
    const number = parseNumber(this.text(option));
    if (Number.isFinite(number) && number >= 0) return number;
    throw badArgument(option, 'Could not convert argument to expected type');
  }

  /** Reads a count and that many arguments. */
  list(option: string): Arguments {
    const items: string[] = [];
    for (let left = this.count(option); left > 0; left--) items.push(this.text(option));
    return new Arguments(items);
  }

  /** Returns the error for an unsupported next argument of this command. */
  unknown(command: string): SearchError {
    return unsupported(`the argument \`${this.text(command)}\` of ${command}`);
  }
}
