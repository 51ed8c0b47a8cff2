/** The connection of tools and links, with a socket and a clock that the test controls. */
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ErrorReply, RespClient, type RespClientOptions } from '../../src/net/resp-client.js';
import { asTextReply } from '../../src/resp/reply.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function open(options: RespClientOptions = {}) {
  const socket = Object.assign(new EventEmitter(), { write: vi.fn(), destroy: vi.fn() });
  const connect = () => socket as unknown as Socket;
  const client = new RespClient({ host: '127.0.0.1', port: 1 }, { ...options, connect });
  const receive = (text: string) => socket.emit('data', Buffer.from(text));
  const send = (count: number, timeoutMs?: number) =>
    client.send(Buffer.alloc(0), count, timeoutMs);
  return { client, socket, receive, send };
}

it('gives each call its replies, also refusals, but not those that are intercepted', async () => {
  const { client, receive, send } = open({ intercept: (reply) => String(reply) === 'pushed' });
  const [first, second] = [send(2, 100), send(1, 100)];
  receive('-ERR no\r\n+pushed\r\n:7\r\n*2\r\n$1\r');
  receive('\na\r\n$-1\r\n');
  expect((await first).map(asTextReply)).toEqual([expect.any(ErrorReply), 7]);
  expect(asTextReply(await second)).toEqual([['a', null]]);
  vi.advanceTimersByTime(100);
  expect(client.isClosed).toBe(false);
});

it('ends for all calls if one is not answered in time, with the explained reason', async () => {
  const explain = ({ message }: Error) => new Error(`n1: ${message}`);
  const { client, socket, send } = open({ explain });
  const calls = [send(1, 100), send(1)];
  vi.advanceTimersByTime(100);
  socket.emit('close');
  const reason = new Error('n1: no answer in 100 ms');
  const outcomes = await Promise.allSettled([...calls, send(1)]);
  expect(outcomes).toEqual(Array(3).fill({ status: 'rejected', reason }));
  expect(await client.ended).toEqual(reason);
  expect(socket.destroy).toHaveBeenCalledOnce();
});

it('counts silence from the last received bytes, whatever it sends', async () => {
  const { client, receive, send } = open();
  client.limitSilence({ ms: 100, text: 'silent' });
  vi.advanceTimersByTime(99);
  receive('+');
  vi.advanceTimersByTime(99);
  const call = send(1);
  expect(client.isClosed).toBe(false);
  vi.advanceTimersByTime(1);
  await expect(call).rejects.toThrow('silent');
});

it('ends at bytes that are no reply', async () => {
  const { receive, send } = open();
  const call = send(1);
  receive('HTTP/1.1 400\r\n');
  await expect(call).rejects.toThrow('Protocol error');
});
