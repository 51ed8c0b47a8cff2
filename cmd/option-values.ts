/** Parsers for numeric command-line options, whose errors state the valid range. */
import { InvalidArgumentError } from 'commander';
import { parseBytes } from '../src/settings/settings-table.js';

/** Returns a function that accepts whole numbers from `min` to `max`. */
export function wholeNumber(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\d+$/.test(text) && value >= min && value <= max) return value;
    throw new InvalidArgumentError(`It must be a whole number from ${min} to ${max}.`);
  };
}

/**
 * Returns a parser for sizes from `min` to `max` bytes, with the same units as settings, such as
 * `20mb`. A number without a unit is multiplied by `plainBytes`.
 */
export function size(min: number, max: number, plainBytes = 1): (text: string) => number {
  return (text) => {
    const bytes = parseBytes(text) * (/^\d+$/.test(text) ? plainBytes : 1);
    if (bytes >= min && bytes <= max) return bytes;
    throw new InvalidArgumentError(`It must be a size from ${min} to ${max} bytes, such as 20mb.`);
  };
}
