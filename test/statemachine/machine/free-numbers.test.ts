/** The opcodes and type codes that the README offers for new commands and types. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { valueTypes } from '../../../src/statemachine/commands/value-types.js';
import { opcodeOf } from '../../../src/statemachine/entries/batch-format.js';
import { findSpec } from '../../../src/statemachine/machine/logged-commands.js';

const readme = readFileSync(
  new URL('../../../src/statemachine/README.md', import.meta.url),
  'utf8',
);

function offered(what: string): number[] {
  const [, from, to] = new RegExp(`${what} (\\d+) to (\\d+)`).exec(readme)!.map(Number);
  return Array.from({ length: to! - from! + 1 }, (_, at) => from! + at);
}

it('no command has one of the free opcodes, and all of them fit into the log', () => {
  const opcodes = offered('Take the next free one from');
  expect(opcodes.length).toBeGreaterThan(0);
  expect(opcodes.filter((opcode) => findSpec(opcode) !== undefined)).toEqual([]);
  expect(opcodes.map(opcodeOf)).toEqual(opcodes);
});

it('each code of a tree belongs to one type, or is free', () => {
  const free = /free type codes? (?:is|are) ([\d, ]+)\./.exec(readme)![1]!.split(', ').map(Number);
  const codes = [...valueTypes.map(({ code }) => code), ...free];
  expect(codes.sort((a, b) => a - b)).toEqual([0, 8, 9, 10, 11, 12, 13, 14, 15]);
});

it('the names of types differ in more than capitals', () => {
  expect(new Set(valueTypes.map(({ name }) => name.toLowerCase())).size).toBe(valueTypes.length);
});
