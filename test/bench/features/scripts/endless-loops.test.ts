import { expect, it } from 'vitest';
import {
  expressions,
  loopOver,
  operators,
} from '../../../../bench/features/scripts/endless-loops.js';
import { Machine } from '../../../../bench/features/values/machine.js';

/** Returns the names of all functions that scripts can call. `server` is an alias of `redis`. */
const listFunctions = `
local names = {}
for name, value in pairs(_G) do
  if type(value) == 'function' then names[#names + 1] = name end
  if type(value) == 'table' and name ~= '_G' and name ~= 'server' then
    for field, member in pairs(value) do
      if type(member) == 'function' then names[#names + 1] = name .. '.' .. field end
    end
  end
end
return table.concat(names, ' ')`;

it('the endless loops use every operator and library function', () => {
  const functions = new Machine().ask(['eval', listFunctions, '0']).split('\r\n')[1]!.split(' ');
  expect(functions).toEqual(expect.arrayContaining(['pcall', 'math.sin', 'redis.call']));
  const used = new Set(expressions.join(' ').match(/[\w.]+|[=~<>]=|\S/g));
  expect([...operators, ...functions].filter((name) => !used.has(name))).toEqual([]);
});

it('no loop ends early with an error', () => {
  const machine = new Machine();
  const replyTo = (expression: string) => machine.attempt(['eval', loopOver(expression, 2), '0']);
  const replies = expressions.map((each) => [each, replyTo(each)]);
  expect(replies.filter(([, reply]) => reply !== '$-1\r\n')).toEqual([]);
});
