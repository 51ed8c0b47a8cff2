/** /v1/command: one command, whose words and answers keep every byte and their kinds. */

import { beforeAll, describe, expect, it } from 'vitest';
import { httpLimits } from '../../../src/features/http/limits.js';
import type { ScenarioNode } from '../../harness/scenario/index.js';
import { waysToNode } from './through-shard.js';

describe.each(waysToNode)('$way', ({ start }) => {
  let node: ScenarioNode;
  beforeAll(async () => {
    node = await start();
  });

  /** As a page does it: without a token. */
  async function send(words: unknown, query = '') {
    const headers = { authorization: 'none' };
    const body = JSON.stringify(words);
    const answer = await node.http('POST', `/v1/command${query}`, { body, headers });
    return [answer.status, JSON.parse(answer.body.toString())] as const;
  }

  async function reply(...words: unknown[]) {
    const [status, answer] = await send(words);
    expect(status, JSON.stringify(answer)).toBe(200);
    expect(answer.ms).toBeGreaterThanOrEqual(0);
    return answer.reply;
  }

  it('returns the type of each reply', async () => {
    expect(await reply('SET', 'k', 'OK')).toEqual({ status: 'OK' });
    expect(await reply('GET', 'k')).toBe('OK');
    expect(await reply('GET', 'none')).toBeNull();
    expect(await reply('SET', 'n', '9223372036854775806')).toEqual({ status: 'OK' });
    expect(await reply('INCR', 'n')).toEqual({ integer: '9223372036854775807' });
    expect(await reply('MGET', 'k', '{k}none')).toEqual(['OK', null]);
    expect(await reply('TYPE', 'k')).toEqual({ status: 'string' });
    expect(await reply('COMMAND', 'INFO', 'nothing')).toEqual([null]);
  });

  it('keeps every byte', async () => {
    const odd = '\u0000"\r\n</script>\ufeff 🜁 \u202e';
    await reply('SET', odd, odd);
    expect(await reply('GET', odd)).toBe(odd);
    const raw = { base64: 'AP/+' };
    await reply('SET', raw, raw);
    expect(await reply('GET', raw)).toEqual(raw);
    expect((await send(['GET', { base64: 'A' }]))[0]).toBe(400);
    expect((await send(['GET', 5]))[0]).toBe(400);
  });

  it('runs in the given database', async () => {
    expect((await send(['SET', 'only', 'here'], '?db=3'))[0]).toBe(200);
    expect(await reply('EXISTS', 'only')).toEqual({ integer: '0' });
    expect((await send(['GET', 'only'], '?db=3'))[1].reply).toBe('here');
    expect((await send(['GET', 'only'], '?db=99'))[0]).toBe(400);
  });

  it.each([
    [['SELECT', '1'], 400, /needs a connection of its own/],
    [['SUBSCRIBE', 'c'], 400, /needs a connection of its own/],
    [['GET'], 400, /wrong number/],
    [[], 400, /an array/],
    [{ a: 1 }, 400, /an array/],
  ])('refuses %j', async (words, status, text) => {
    const [got, { error }] = await send(words);
    expect([got, error]).toEqual([status, expect.stringMatching(text)]);
  });

  it('leaves out a reply that is too long, and returns its length', async () => {
    await reply('SET', 'long', 'x');
    await reply('SETRANGE', 'long', String(httpLimits.commandReplyBytesMax), 'x');
    const [status, answer] = await send(['GET', 'long']);
    expect(status).toBe(200);
    expect(answer.reply).toBeUndefined();
    expect(answer.bytes).toBeGreaterThan(httpLimits.commandReplyBytesMax);
    const many = Array.from({ length: 30_000 }, () => 'k');
    expect((await reply('MGET', ...many)).length).toBe(many.length);
  });
});
