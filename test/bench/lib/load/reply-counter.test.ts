import { expect, it } from 'vitest';
import { ReplyCounter } from '../../../../bench/lib/load/reply-counter.js';

const replies = [
  '+OK\r\n',
  ':-12\r\n',
  '$-1\r\n',
  '*-1\r\n',
  '*0\r\n',
  '$0\r\n\r\n',
  '$12\r\n-a\r\n*3\r\n$1\r\n\r\n',
  '*3\r\n:1\r\n*2\r\n$1\r\na\r\n$-1\r\n*0\r\n',
];

it('counts a reply with its last byte, however the stream is cut', () => {
  const stream = Buffer.from(replies.join(''));
  const ends = replies.map((_, at) => replies.slice(0, at + 1).join('').length);
  for (let step = 1; step <= stream.length; step++) {
    const counter = new ReplyCounter();
    for (let from = 0; from < stream.length; from += step) {
      const to = Math.min(from + step, stream.length);
      const expected = ends.filter((end) => end > from && end <= to).length;
      expect(counter.feed(stream.subarray(from), to - from)).toBe(expected);
    }
  }
});

it('throws at an error reply', () => {
  const counter = new ReplyCounter();
  expect(counter.feed(Buffer.from('+OK\r\n-OOM no'), 12)).toBe(1);
  expect(() => counter.feed(Buffer.from(' room\r\n'), 7)).toThrow('an error reply: -OOM no room');
});
