import { beforeEach, describe, expect, it } from 'vitest';
import {
  type Client,
  encode,
  helloEnd,
  type ScenarioNode,
  startCluster,
  startNode,
  until,
} from '../../harness/scenario/index.js';
import { pendingAt } from '../../harness/scenario/situations.js';

let node: ScenarioNode;

const open = () => node.connect();

/** Sends a text and expects exactly this reply. */
async function talk(client: Client, words: string[], reply: string): Promise<void> {
  client.send(encode(...words));
  expect(await client.take(reply.length)).toBe(reply);
}

/** `@3` is an array or push message of 3, `hi` a bulk string, `:1` an integer, and `~` null. */
function resp(text: string, push = '*'): string {
  return text
    .split(' ')
    .map((word) => {
      if (word.startsWith('@')) return `${push}${word.slice(1)}\r\n`;
      if (word.startsWith(':')) return `${word}\r\n`;
      if (word === '~') return push === '*' ? '$-1\r\n' : '_\r\n';
      return `$${word.length}\r\n${word}\r\n`;
    })
    .join('');
}

describe('publish and subscribe', () => {
  beforeEach(async () => {
    node = await startNode();
  });

  it('CLIENT REPLY silences replies, but no confirmation and no message', async () => {
    const [listener, speaker] = [await open(), await open()];
    listener.send(encode('CLIENT', 'REPLY', 'OFF') + encode('PING'));
    await talk(listener, ['SUBSCRIBE', 'a'], resp('@3 subscribe a :1'));
    await talk(speaker, ['PUBLISH', 'a', 'hi'], ':1\r\n');
    await talk(listener, ['UNSUBSCRIBE', 'a'], resp('@3 message a hi @3 unsubscribe a :0'));
    listener.send(encode('CLIENT', 'REPLY', 'ON') + encode('CLIENT', 'REPLY', 'SKIP'));
    await talk(listener, ['SUBSCRIBE', 'b'], `+OK\r\n${resp('@3 subscribe b :1')}`);
  });

  it('counts subscriptions as Redis does and delivers to channels and patterns', async () => {
    const [listener, speaker] = [await open(), await open()];
    await talk(listener, ['SUBSCRIBE', 'a', 'b'], resp('@3 subscribe a :1 @3 subscribe b :2'));
    await talk(listener, ['PSUBSCRIBE', 'a*'], resp('@3 psubscribe a* :3'));
    await talk(listener, ['SSUBSCRIBE', 's'], resp('@3 ssubscribe s :1'));
    await talk(speaker, ['PUBLISH', 'a', 'hi'], ':2\r\n');
    const messages = resp('@3 message a hi @4 pmessage a* a hi');
    expect(await listener.take(messages.length)).toBe(messages);
    await talk(speaker, ['SPUBLISH', 's', 'yo'], ':1\r\n');
    const shard = resp('@3 smessage s yo');
    expect(await listener.take(shard.length)).toBe(shard);
    await talk(speaker, ['PUBLISH', 'nobody', 'hi'], ':0\r\n');
  });

  it('leaves one channel, or all; a closed or reset client is forgotten', async () => {
    const [listener, speaker] = [await open(), await open()];
    await talk(listener, ['UNSUBSCRIBE'], resp('@3 unsubscribe ~ :0'));
    await talk(listener, ['SUBSCRIBE', 'a', 'b'], resp('@3 subscribe a :1 @3 subscribe b :2'));
    await talk(listener, ['UNSUBSCRIBE', 'a'], resp('@3 unsubscribe a :1'));
    await talk(speaker, ['PUBLISH', 'a', 'hi'], ':0\r\n');
    await talk(listener, ['UNSUBSCRIBE'], resp('@3 unsubscribe b :0'));
    await talk(listener, ['PSUBSCRIBE', 'x'], resp('@3 psubscribe x :1'));
    await talk(listener, ['RESET'], '+RESET\r\n');
    await talk(speaker, ['PUBSUB', 'NUMPAT'], ':0\r\n');
    await talk(listener, ['SUBSCRIBE', 'c'], resp('@3 subscribe c :1'));
    listener.close();
    await until(() => node.server.clients.size === 1);
    await talk(speaker, ['PUBSUB', 'CHANNELS'], '*0\r\n');
  });

  it('RESP2 allows a listener few commands, RESP3 all', async () => {
    const listener = await open();
    await talk(listener, ['SUBSCRIBE', 'a'], resp('@3 subscribe a :1'));
    const refused =
      "-ERR Can't execute 'get': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET " +
      'are allowed in this context\r\n';
    await talk(listener, ['GET', 'k'], refused);
    await talk(listener, ['PING'], resp('@2 pong ').replace('$0', '$0'));
    await talk(listener, ['PING', 'hi'], resp('@2 pong hi'));
    const modern = await open();
    modern.send(encode('HELLO', '3'));
    await modern.until(() => modern.received.includes(helloEnd));
    modern.received = '';
    await talk(modern, ['SUBSCRIBE', 'a'], resp('@3 subscribe a :1', '>'));
    await talk(modern, ['SET', 'k', 'v'], '+OK\r\n');
    await talk(modern, ['PUBLISH', 'a', 'me'], `:2\r\n${resp('@3 message a me', '>')}`);
  });

  it('answers PUBSUB', async () => {
    const [listener, asker] = [await open(), await open()];
    await talk(listener, ['SUBSCRIBE', 'a1', 'b1'], resp('@3 subscribe a1 :1 @3 subscribe b1 :2'));
    await talk(listener, ['SSUBSCRIBE', 's1'], resp('@3 ssubscribe s1 :1'));
    await talk(asker, ['PUBSUB', 'CHANNELS', 'a*'], resp('@1 a1'));
    await talk(asker, ['PUBSUB', 'NUMSUB', 'a1', 'no'], resp('@4 a1 :1 no :0'));
    await talk(asker, ['PUBSUB', 'SHARDCHANNELS'], resp('@1 s1'));
    await talk(asker, ['PUBSUB', 'SHARDNUMSUB', 's1'], resp('@2 s1 :1'));
    await talk(asker, ['PUBSUB', 'NUMPAT'], ':0\r\n');
    asker.send(encode('CLIENT', 'LIST', 'TYPE', 'pubsub'));
    await asker.until(() => asker.received.includes('sub=2 psub=0 ssub=1'));
    expect(asker.received).toContain('flags=P ');
  });

  it('gives messages between replies, also while commands are pending', async () => {
    const client = await open();
    client.send(encode('HELLO', '3'));
    await client.until(() => client.received.includes(helloEnd));
    client.received = '';
    await talk(client, ['SUBSCRIBE', 'a'], resp('@3 subscribe a :1', '>'));
    node.disk.hold();
    client.send(encode('SET', 'k', 'v') + encode('GET', 'k'));
    await until(() => pendingAt(node) === 2);
    await node.command('PUBLISH', 'a', 'x');
    const message = resp('@3 message a x', '>');
    expect(await client.take(message.length)).toBe(message);
    node.disk.release();
    expect(await client.take(12)).toBe('+OK\r\n$1\r\nv\r\n');
  });

  it('gives a message to its own sender behind the reply of its transaction', async () => {
    const client = await open();
    client.send(encode('HELLO', '3'));
    await client.until(() => client.received.includes(helloEnd));
    client.received = '';
    await talk(client, ['SUBSCRIBE', 'a'], resp('@3 subscribe a :1', '>'));
    client.send(encode('MULTI') + encode('PUBLISH', 'a', 'x') + encode('EXEC'));
    const message = resp('@3 message a x', '>');
    const expected = `+OK\r\n+QUEUED\r\n*1\r\n:1\r\n${message}`;
    expect(await client.take(expected.length)).toBe(expected);
  });

  it.each([2, 3])('answers once to each command of a transaction; RESP%i', async (protocol) => {
    const client = await open();
    client.send(encode('HELLO', `${protocol}`));
    await client.until(() => client.received.includes(helloEnd));
    client.received = '';
    // The transaction runs either at this node only or as an entry of the log.
    for (const [at, write] of [['PING'], ['SET', 'k', 'v']].entries()) {
      const names = [`a${at}`, `b${at}`];
      const all = [['SUBSCRIBE', ...names], ['PUBLISH', names[0]!, 'hi'], write];
      await talk(client, ['MULTI'], '+OK\r\n');
      for (const words of all) await talk(client, words, '+QUEUED\r\n');
      const replies = `${resp(`@3 subscribe ${names[0]} :1`)}:1\r\n`;
      const last = at === 1 ? '+OK\r\n' : protocol === 3 ? '+PONG\r\n' : resp('@2 pong ');
      const push = protocol === 3 ? '>' : '*';
      const pushes = resp(`@3 subscribe ${names[1]} :2 @3 message ${names[0]} hi`, push);
      await talk(client, ['EXEC'], `*3\r\n${replies}${last}${pushes}`);
      const left = resp(`@3 unsubscribe ${names[0]} :1 @3 unsubscribe ${names[1]} :0`, push);
      await talk(client, ['UNSUBSCRIBE'], left);
    }
  });

  it('closes a listener that does not read, at the hard and after the soft limit', async () => {
    for (const limit of ['pubsub 1mb 0 0', 'pubsub 0 64kb 1']) {
      const [listener, speaker] = [await open(), await open()];
      await talk(speaker, ['CONFIG', 'SET', 'client-output-buffer-limit', limit], '+OK\r\n');
      await talk(listener, ['SUBSCRIBE', 'a'], resp('@3 subscribe a :1'));
      listener.socket.pause();
      const payload = 'x'.repeat(500_000);
      for (let at = 0; at < 6; at++) await speaker.call('PUBLISH', 'a', payload);
      expect(node.server.pubsub.hasListeners).toBe(limit.endsWith('1'));
      await until(() => !node.server.pubsub.hasListeners, 2500);
    }
  });
});

describe('a cluster', () => {
  it('delivers what is published at another node', async () => {
    const cluster = await startCluster({ nodes: 2 });
    const [listener, speaker] = [
      await cluster.node('n1').connect(),
      await cluster.node('n2').connect(),
    ];
    await talk(listener, ['SUBSCRIBE', 'a'], resp('@3 subscribe a :1'));
    await talk(listener, ['SSUBSCRIBE', 's'], resp('@3 ssubscribe s :1'));
    await speaker.pipeline([
      ['PUBLISH', 'a', 'far'],
      ['PUBLISH', 'nobody', 'hi'],
      ['SPUBLISH', 's', 'yo'],
    ]);
    const messages = resp('@3 message a far @3 smessage s yo');
    expect(await listener.take(messages.length)).toBe(messages);
  });

  it('tells Sentinel clients of a new leader', async () => {
    const cluster = await startCluster();
    const listener = await cluster.leader.connect();
    await talk(listener, ['PSUBSCRIBE', '+*'], resp('@3 psubscribe +* :1'));
    await cluster.changeLeader();
    const bulk = (text: string) => `$${text.length}\r\n${text}\r\n`;
    const expected = [
      ['+switch-master', 'tgcache 127.0.0.1 7001 127.0.0.1 7002'],
      ['+slave', 'slave 127.0.0.1:7001 127.0.0.1 7001 @ tgcache 127.0.0.1 7002'],
      ['+slave', 'slave 127.0.0.1:7003 127.0.0.1 7003 @ tgcache 127.0.0.1 7002'],
    ].map(([channel, text]) => `${resp(`@4 pmessage +* ${channel}`)}${bulk(text!)}`);
    expect(await listener.take(expected.join('').length)).toBe(expected.join(''));
  });
});
