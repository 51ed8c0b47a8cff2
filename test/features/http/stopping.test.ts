/** A planned stop breaks no request of clients that keep their connections. */

import { expect, it } from 'vitest';
import {
  type Client,
  type ScenarioNode,
  startCluster,
  waitFor,
} from '../../harness/scenario/index.js';
import { untilPending } from './requests.js';

const get = (path: string) => `GET ${path} HTTP/1.1\r\nhost: localhost\r\n\r\n`;

const untilRefused = (node: ScenarioNode) =>
  waitFor('a refused connection', () =>
    node.connect({ port: node.httpPort }).then(
      (client) => {
        client.close();
        return null;
      },
      () => true,
    ),
  );

it('answers remaining requests, and announces the end of the connection', async () => {
  const cluster = await startCluster();
  const node = cluster.node('n3');
  const clients = await Promise.all(
    Array.from({ length: 40 }, () => node.connect({ port: node.httpPort })),
  );
  const [waits, silent, ...others] = clients as [Client, Client, ...Client[]];
  for (const client of clients) {
    client.send(get('/livez'));
    await client.until(() => client.received.endsWith('ok\n'));
  }
  cluster.leader.pause();
  waits.send(get('/v1/keys/k'));
  await untilPending(node);
  const stopped = node.stop();
  // No more connections are taken.
  await untilRefused(node);
  cluster.leader.resume();
  for (const client of others) client.send(get('/v1/keys/k'));
  for (const client of [waits, ...others]) {
    expect(await client.rest()).toMatch(/\r\n\r\nok\nHTTP\/1.1 404 .*\r\nconnection: close\r\n/is);
  }
  expect(await silent.rest()).toMatch(/ok\n$/);
  await stopped;
});

it('answers all requests that arrived together', async () => {
  const cluster = await startCluster();
  const node = cluster.node('n3');
  const client = await node.connect({ port: node.httpPort });
  cluster.leader.pause();
  client.send(get('/v1/keys/k').repeat(3));
  await untilPending(node);
  const stopped = node.stop();
  await untilRefused(node);
  cluster.leader.resume();
  const answers = (await client.rest()).split('HTTP/1.1 404').slice(1);
  expect(answers.map((each) => /connection: close/i.test(each))).toEqual([false, false, true]);
  await stopped;
});
