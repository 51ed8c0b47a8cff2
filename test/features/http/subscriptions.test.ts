/** Messages as events. */

import { beforeAll, expect, it, vi } from 'vitest';
import { type ScenarioNode, startNode, until } from '../../harness/scenario/index.js';
import { responseTo } from './requests.js';

const headers = { authorization: 'Bearer any' };
let node: ScenarioNode;
beforeAll(async () => {
  node = await startNode();
});

it('arrive as long as the request lasts', async () => {
  let received = '';
  const response = await responseTo(node, '/psubscribe/n*', headers);
  response.on('data', (bytes: Buffer) => {
    received += bytes.toString();
  });
  await until(() => received !== '');
  expect(received).toBe('data: psubscribe,n*,1\n\n');
  const sent = await node.http('GET', '/publish/news/hello');
  expect(sent.body.toString()).toBe('{"result":1}');
  await until(() => received.includes('hello'));
  expect(received).toMatch(/\n\ndata: pmessage,n\*,news,hello\n\n$/);
  await node.http('POST', '/publish/news', { body: 'a\nb\r\nc\rd' });
  await until(() => received.endsWith('d\n\n'));
  expect(received).toMatch(/\n\ndata: pmessage,n\*,news,a\ndata: b\ndata: c\ndata: d\n\n$/);
  response.destroy();
  await until(() => [...node.server.clients.values()].every((client) => !client.listens));
});

it('arrive also if the first one is as early as the answer', async () => {
  const { pubsub } = node.server;
  const listen = pubsub.subscribe.bind(pubsub);
  const message = { kind: 'channel', channel: 'soon', payload: Buffer.from('hello') } as const;
  const spy = vi.spyOn(pubsub, 'subscribe').mockImplementation((subscriber, kind, name) => {
    listen(subscriber, kind, name);
    queueMicrotask(() => pubsub.publish(message));
  });
  let received = '';
  const response = await responseTo(node, '/subscribe/soon', headers);
  response.on('data', (bytes: Buffer) => {
    received += bytes.toString();
  });
  await until(() => received.includes('hello'));
  expect(received).toBe('data: subscribe,soon,1\n\ndata: message,soon,hello\n\n');
  response.destroy();
  spy.mockRestore();
});
