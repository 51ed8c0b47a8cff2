import { expect, it } from 'vitest';
import { KeySender } from '../../../src/move/files/key-sender.js';

it('throws the first failure, and leaves none of the others unhandled', async () => {
  const failures = ['first', 'second', 'third'].map((text) => new Error(text));
  let next = 0;
  const sender = new KeySender(() => Promise.reject(failures[next++]), {
    keepsKnown: false,
    keysAtOnce: 10,
  });
  for (const line of [1, 2, 3]) await sender.set({ line }, ['SET', 'k', 'v']);
  // Node.js reports unhandled rejections before the next iteration, and vitest fails then.
  await new Promise((resolve) => setImmediate(resolve));
  await expect(sender.end()).rejects.toBe(failures[0]);
});
