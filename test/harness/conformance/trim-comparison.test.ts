/** The comparison with Redis accepts any result of a trim with `~` that its contract allows. */
import { expect, it } from 'vitest';
import { ReplyComparison } from './reply-comparison.js';
import { withExactTrim } from './stream-command-generator.js';

const reply = (count: number) => ({ raw: `:${count}\r\n`, elements: null });

it.each([
  ['XTRIM s MINID ~ 7', [0, 1], [1, 0], true],
  ['XTRIM s MAXLEN ~ 7 LIMIT 3', [2, 1], [0, 3], true],
  // The second server has removed an entry that had to stay.
  ['XTRIM s MINID ~ 7', [0, 1], [2, 0], false],
  ['XTRIM s MINID 7', [0], [1], false],
])('%s removes %j there and %j here: %s', (line, theirs, ours, isSame) => {
  const comparison = new ReplyComparison();
  const commands = withExactTrim(line.split(' '));
  expect(commands).toHaveLength(theirs.length);
  const matches = (command: readonly string[], at: number) =>
    comparison.matches(command, reply(theirs[at]!), reply(ours[at]!));
  expect(commands.every(matches)).toBe(isSame);
});
