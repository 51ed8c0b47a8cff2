/** A server that stalls during a comparison with Redis doesn't cause a difference. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { firstDifference } from './reply-difference.js';
import { type Command, readReply } from './resp-pipe.js';

const pending = (idleMs: number) => `*1\r\n*4\r\n$3\r\n1-1\r\n$1\r\nc\r\n:${idleMs}\r\n:1\r\n`;
const consumers = (idleMs: number) =>
  `*1\r\n*4\r\n$4\r\nname\r\n$1\r\nc\r\n$4\r\nidle\r\n:${idleMs}\r\n`;

it.each([
  ['PTTL k', ':100000\r\n', ':90000\r\n'],
  ['TTL k', ':100\r\n', ':90\r\n'],
  ['XPENDING s g - + 1', pending(0), pending(10_000)],
  ['XINFO CONSUMERS s g', consumers(0), consumers(10_000)],
])('%s may differ by ten seconds only if the replies took that long', async (line, ...replies) => {
  let nowMs = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  onTestFinished(() => clock.mockRestore());
  const server = (raw: string, stallMs: number) => ({
    async ask(commands: readonly Command[]) {
      nowMs += stallMs;
      return commands.map(() => readReply(raw, 0)!.reply);
    },
  });
  const compare = (stallMs: number) =>
    firstDifference({ redis: server(replies[0], 0), tgcache: server(replies[1], stallMs) }, [
      line.split(' '),
    ]);
  expect(await compare(5000)).toMatchObject({ at: 0 });
  expect(await compare(10_000)).toBeNull();
});
