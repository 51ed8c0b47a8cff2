/** Chunks must have the same results and errors as in Lua 5.1, which made the expected ones. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { SyntaxFault } from '../../../src/statemachine/lua/lexer.js';
import { environmentOf } from '../../../src/statemachine/lua/library/environment.js';
import { Machine } from '../../../src/statemachine/lua/machine.js';
import { all, first, LuaError, type LuaFunction } from '../../../src/statemachine/lua/value.js';

const file = new URL('cases.lua', import.meta.url);
const cases = readFileSync(file, 'latin1')
  .split('\n-- "')
  .slice(1)
  .map((text): [chunk: string, result: string] => {
    const end = text.indexOf('\n');
    return [text.slice(end + 1).trimEnd(), JSON.parse(`"${text.slice(0, end)}`)];
  });

function run(chunk: string): string {
  const machine = new Machine();
  const { globals } = environmentOf(machine);
  machine.begin({ steps: 10_000_000, bytes: 100_000_000 });
  const show = globals.get('tostring') as LuaFunction;
  try {
    const values = all(machine.compile(chunk, 'user_script', globals)());
    const text = values.map((value) => String(first(show(value)))).join('\t');
    return text.replace(/(table|function): 0x\w+/g, '$1');
  } catch (error) {
    if (error instanceof LuaError) return `error: ${String(error.value)}`;
    if (error instanceof SyntaxFault) return `error: user_script:${error.line}: ${error.message}`;
    throw error;
  }
}

describe('Lua 5.1', () => {
  it('has cases', () => expect(cases.length).toBeGreaterThan(90));
  it.each(cases)('%s', (chunk, result) => expect(run(chunk)).toBe(result));
});
