/** CLIENT TRACKING at one node. */
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { serverLimits } from '../../../src/server/limits.js';
import {
  type Client,
  encode,
  helloEnd,
  type ScenarioNode,
  startCluster,
  startNode,
  until,
} from '../../harness/scenario/index.js';
import { blockedAt } from '../../harness/scenario/situations.js';

let node: ScenarioNode;
beforeEach(async () => {
  node = await startNode();
});

async function open(protocol: 2 | 3 = 3): Promise<Client> {
  const client = await node.connect();
  if (protocol === 3) {
    client.send(encode('HELLO', '3'));
    await client.until(() => client.received.includes(helloEnd));
    client.received = '';
  }
  return client;
}

async function talk(client: Client, words: string[], reply: string): Promise<void> {
  client.send(encode(...words));
  expect(await client.take(reply.length)).toBe(reply);
}

const bulk = (text: string) => `$${text.length}\r\n${text}\r\n`;
const invalidated = (...keys: string[]) =>
  `>2\r\n${bulk('invalidate')}*${keys.length}\r\n${keys.map(bulk).join('')}`;
const allInvalidated = `>2\r\n${bulk('invalidate')}_\r\n`;
const ok = '+OK\r\n';

describe('CLIENT TRACKING', () => {
  it('tells a client once about a key it has read and another client changed', async () => {
    const [reader, writer] = [await open(), await open()];
    await talk(writer, ['SET', 'k', '1'], ok);
    await talk(reader, ['CLIENT', 'TRACKING', 'ON'], ok);
    await talk(reader, ['GET', 'k'], bulk('1'));
    await talk(reader, ['GET', 'none'], '_\r\n');
    await talk(writer, ['SET', 'other', '1'], ok);
    await talk(writer, ['SET', 'k', '2'], ok);
    await talk(writer, ['SET', 'k', '3'], ok);
    await talk(writer, ['SET', 'none', '1'], ok);
    await talk(reader, ['PING'], `${invalidated('k')}${invalidated('none')}+PONG\r\n`);
  });

  /** Returns three clients that hold `k`. The node knows all keys only of the first. */
  async function holders(): Promise<Client[]> {
    const readers: Client[] = [];
    for (const mode of [[], ['BCAST'], ['NOLOOP']]) {
      const reader = await open();
      await talk(reader, ['CLIENT', 'TRACKING', 'ON', ...mode], ok);
      await talk(reader, ['GET', 'k'], '_\r\n');
      readers.push(reader);
    }
    return readers;
  }

  async function expectEmptied(readers: readonly Client[]): Promise<void> {
    for (const [at, reader] of readers.entries()) {
      const message = at === 0 ? invalidated('k') : allInvalidated;
      expect(await reader.take(message.length)).toBe(message);
    }
  }

  it('tells clients to empty their caches before it closes their connections', async () => {
    const readers = await holders();
    await node.stop();
    await expectEmptied(readers);
  });

  it('invalidates at once what clients read while the node stops', async () => {
    const readers = await holders();
    node.server.tracking.leave();
    await expectEmptied(readers);
    for (const reader of readers) await talk(reader, ['GET', 'b'], `_\r\n${invalidated('b')}`);
  });

  it('tells clients to empty their caches as long as the node is cut off', async () => {
    const cluster = await startCluster({
      nodes: 2,
      set: { 'read-consistency': 'local', 'election-timeout-ms': 10_000, 'max-staleness-ms': 1000 },
    });
    node = cluster.leader;
    const readers = await holders();
    cluster.isolate(node);
    await expectEmptied(readers);
    await talk(readers[0]!, ['GET', 'b'], `_\r\n${invalidated('b')}`);
  });

  it('does not name the keys if very many are tracked', async () => {
    const reader = await open();
    await talk(reader, ['CLIENT', 'TRACKING', 'ON'], ok);
    const keys = Array.from(
      { length: serverLimits.namedInvalidationsMax + 1 },
      (_, at) => `k${at}`,
    );
    reader.send(`*${keys.length + 1}\r\n${['EXISTS', ...keys].map(bulk).join('')}`);
    await reader.take(':0\r\n'.length);
    node.server.tracking.leave();
    await talk(reader, ['PING'], `${allInvalidated}+PONG\r\n`);
  });

  describe('with a client that is closed for the size of an invalidation', () => {
    const keys = Array.from({ length: 2000 }, (_, at) => `key${at}`);
    beforeEach(async () => {
      const limit = ['client-output-buffer-limit', 'normal 10000 0 0'];
      await talk(await open(), ['CONFIG', 'SET', ...limit], ok);
    });

    it('completes its transaction', async () => {
      const [client, other] = [await open(), await open()];
      await talk(client, ['CONFIG', 'SET', 'tracking-table-max-keys', '10'], ok);
      await talk(client, ['CLIENT', 'TRACKING', 'ON'], ok);
      const commands = [['MULTI'], ['EXISTS', ...keys], ['GET', 'b'], ['SET', 'c', '1'], ['EXEC']];
      client.send(commands.map((words) => encode(...words)).join(''));
      await client.rest();
      await talk(other, ['GET', 'c'], bulk('1'));
    });

    it('stops, also if that client receives the messages of another one', async () => {
      const [reader, target] = [await open(), await open()];
      const id = String(Math.max(...node.server.clients.keys()));
      await talk(reader, ['CLIENT', 'TRACKING', 'ON', 'REDIRECT', id], ok);
      await talk(reader, ['EXISTS', ...keys], ':0\r\n');
      await talk(target, ['CLIENT', 'TRACKING', 'ON'], ok);
      await talk(target, ['GET', 'k'], '_\r\n');
      await node.stop();
      expect(await target.rest()).toBe('');
    });
  });

  it('still tracks the keys of a client that turns tracking on again', async () => {
    const [reader, writer] = [await open(), await open()];
    await talk(reader, ['CLIENT', 'TRACKING', 'ON'], ok);
    await talk(reader, ['GET', 'k'], '_\r\n');
    await talk(reader, ['CLIENT', 'TRACKING', 'ON'], ok);
    await talk(writer, ['SET', 'k', '1'], ok);
    await talk(reader, ['PING'], `${invalidated('k')}+PONG\r\n`);
  });

  it.each([
    [['BLPOP', 'empty', '0']],
    [['XREAD', 'BLOCK', '0', 'STREAMS', 'empty', '$']],
    [['XREAD', 'BLOCK', '0', 'STREAMS', 'tgcache:changes:other', '$']],
    [['WAIT', '9', '0']],
  ])('tells a client that waits in %s', async (wait) => {
    const [reader, writer] = [await open(), await open()];
    await talk(reader, ['CLIENT', 'TRACKING', 'ON'], ok);
    await talk(reader, ['GET', 'k'], '_\r\n');
    reader.send(encode(...wait));
    await until(() => blockedAt(node).length === 1);
    // The wait has looked at its keys by the time of this answer.
    await talk(writer, ['GET', 'k'], '_\r\n');
    await talk(writer, ['SET', 'k', '1'], ok);
    expect(await reader.take(invalidated('k').length)).toBe(invalidated('k'));
  });

  it('tells of deletion, expiry, a new due time, renaming and flushing', async () => {
    const [reader, writer] = [await open(), await open()];
    await talk(reader, ['CLIENT', 'TRACKING', 'ON'], ok);
    const read = async (...keys: string[]) => {
      await talk(writer, ['MSET', ...keys.flatMap((key) => [key, 'x'])], ok);
      await talk(
        reader,
        ['MGET', ...keys],
        `*${keys.length}\r\n${keys.map(() => bulk('x')).join('')}`,
      );
    };
    await read('a', 'b', 'c', 'd');
    await talk(writer, ['DEL', 'a'], ':1\r\n');
    await talk(writer, ['EXPIRE', 'b', '100'], ':1\r\n');
    await talk(writer, ['RENAME', 'c', 'd'], ok);
    const pushes = ['a', 'b', 'd', 'c'].map((key) => invalidated(key));
    const got = await reader.take(pushes.join('').length);
    for (const push of pushes) expect(got).toContain(push);
    await read('e');
    await talk(writer, ['FLUSHALL'], ok);
    expect(await reader.take(allInvalidated.length)).toBe(allInvalidated);
    await read('f');
    await talk(writer, ['PEXPIRE', 'f', '1'], ':1\r\n');
    await talk(reader, ['PING'], `${invalidated('f')}+PONG\r\n`);
    await read('g');
    await talk(writer, ['EXPIRE', 'g', '-1'], ':1\r\n');
    await talk(reader, ['PING'], `${invalidated('g')}+PONG\r\n`);
  });

  it('tells that a key is forgotten behind the reply of the transaction that read it', async () => {
    const [reader, other] = [await open(), await open()];
    await node.command('CONFIG', 'SET', 'tracking-table-max-bytes', '200');
    for (const client of [reader, other]) await talk(client, ['CLIENT', 'TRACKING', 'ON'], ok);
    await talk(other, ['GET', 'k'], '_\r\n');
    await talk(reader, ['MULTI'], ok);
    await talk(reader, ['GET', 'k'], '+QUEUED\r\n');
    await talk(reader, ['SET', 'n', '1'], '+QUEUED\r\n');
    await talk(reader, ['EXEC'], `*2\r\n_\r\n${ok}${invalidated('k')}`);
    await talk(other, ['PING'], `${invalidated('k')}+PONG\r\n`);
  });

  it('tells the writer itself behind its reply, unless NOLOOP', async () => {
    const client = await open();
    await talk(client, ['CLIENT', 'TRACKING', 'ON'], ok);
    await talk(client, ['GET', 'k'], '_\r\n');
    await talk(client, ['SET', 'k', '1'], `${ok}${invalidated('k')}`);
    await talk(client, ['CLIENT', 'TRACKING', 'ON', 'NOLOOP'], ok);
    await talk(client, ['GET', 'k'], bulk('1'));
    await talk(client, ['SET', 'k', '2'], ok);
    await talk(client, ['PING'], '+PONG\r\n');
  });

  it('NOLOOP: tracks a key that a transaction reads after it has changed it', async () => {
    const [client, writer] = [await open(), await open()];
    await talk(client, ['CLIENT', 'TRACKING', 'ON', 'NOLOOP'], ok);
    client.send(encode('MULTI') + encode('SET', 'k', '1') + encode('GET', 'k'));
    await talk(client, ['EXEC'], `${ok}+QUEUED\r\n+QUEUED\r\n*2\r\n${ok}${bulk('1')}`);
    await talk(writer, ['SET', 'k', '2'], ok);
    await talk(client, ['PING'], `${invalidated('k')}+PONG\r\n`);
  });

  it('registers what a transaction reads, and what it changes after reading', async () => {
    const [client, writer] = [await open(), await open()];
    await talk(client, ['CLIENT', 'TRACKING', 'ON'], ok);
    const exec = async (...commands: string[][]) => {
      await talk(client, ['MULTI'], ok);
      for (const words of commands) await talk(client, words, '+QUEUED\r\n');
    };
    await exec(['GET', 'k']);
    await talk(client, ['EXEC'], '*1\r\n_\r\n');
    await talk(writer, ['SET', 'k', '1'], ok);
    await talk(client, ['PING'], `${invalidated('k')}+PONG\r\n`);
    await exec(['GET', 'k'], ['SET', 'k', '2']);
    await talk(client, ['EXEC'], `*2\r\n${bulk('1')}${ok}${invalidated('k')}`);
  });

  it.each([[[]], [['BCAST']]])(
    'tells of a flush behind the transaction with it: ON %s',
    async (mode) => {
      const client = await open();
      await talk(client, ['SET', 'k', '1'], ok);
      await talk(client, ['CLIENT', 'TRACKING', 'ON', ...mode], ok);
      for (const flush of [['SWAPDB', '0', '1'], ['FLUSHDB'], ['FLUSHALL']]) {
        await talk(client, flush, `${ok}${allInvalidated}`);
        await talk(client, ['MULTI'], ok);
        await talk(client, flush, '+QUEUED\r\n');
        await talk(client, ['EXEC'], `*1\r\n${ok}${allInvalidated}`);
        await talk(client, ['ECHO', 'one'], bulk('one'));
      }
    },
  );

  it('OPTIN and OPTOUT: CLIENT CACHING is about the next command alone', async () => {
    const [client, writer] = [await open(), await open()];
    await talk(client, ['CLIENT', 'TRACKING', 'ON', 'OPTIN'], ok);
    client.send(
      encode('GET', 'a') +
        encode('CLIENT', 'CACHING', 'YES') +
        encode('GET', 'b') +
        encode('GET', 'c'),
    );
    await client.take('_\r\n+OK\r\n_\r\n_\r\n'.length);
    await talk(writer, ['MSET', 'a', '1', 'b', '1', 'c', '1'], ok);
    await talk(client, ['PING'], `${invalidated('b')}+PONG\r\n`);
    await talk(client, ['CLIENT', 'CACHING', 'YES'], ok);
    await talk(client, ['MULTI'], ok);
    await talk(client, ['GET', 'a'], '+QUEUED\r\n');
    await talk(client, ['EXEC'], `*1\r\n${bulk('1')}`);
    await talk(client, ['GET', 'b'], bulk('1'));
    await talk(writer, ['MSET', 'a', '2', 'b', '2'], ok);
    await talk(client, ['PING'], `${invalidated('a')}+PONG\r\n`);
    await talk(client, ['CLIENT', 'TRACKING', 'OFF'], ok);
    await talk(client, ['CLIENT', 'TRACKING', 'ON', 'OPTOUT'], ok);
    await talk(client, ['CLIENT', 'CACHING', 'NO'], ok);
    await talk(client, ['GET', 'a'], bulk('2'));
    await talk(client, ['GET', 'b'], bulk('2'));
    await talk(writer, ['MSET', 'a', '3', 'b', '3'], ok);
    await talk(client, ['PING'], `${invalidated('b')}+PONG\r\n`);
  });

  it('OPTOUT: CLIENT CACHING does not apply to the command after a refused one', async () => {
    const [client, writer] = [await open(), await open()];
    await talk(client, ['CLIENT', 'TRACKING', 'ON', 'OPTOUT'], ok);
    await talk(client, ['CLIENT', 'CACHING', 'NO'], ok);
    vi.spyOn(node.group, 'read').mockReturnValueOnce('older-member');
    client.send(encode('GET', 'a'));
    await client.until(() => client.received.endsWith('\r\n'));
    client.received = '';
    await talk(client, ['GET', 'b'], '_\r\n');
    await talk(writer, ['SET', 'b', '1'], ok);
    await talk(client, ['PING'], `${invalidated('b')}+PONG\r\n`);
  });

  it('OPTOUT: CLIENT CACHING does not apply to the command after one that waits', async () => {
    const [client, writer] = [await open(), await open()];
    await talk(client, ['CLIENT', 'TRACKING', 'ON', 'OPTOUT'], ok);
    await talk(client, ['CLIENT', 'CACHING', 'NO'], ok);
    await talk(client, ['BLPOP', 'empty', '0.001'], '_\r\n');
    await talk(client, ['GET', 'b'], '_\r\n');
    await talk(writer, ['SET', 'b', '1'], ok);
    await talk(client, ['PING'], `${invalidated('b')}+PONG\r\n`);
  });

  it('BCAST tells of every key with a prefix, read or not', async () => {
    const [client, all, writer] = [await open(), await open(), await open()];
    await talk(client, ['CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', 'user:', 'PREFIX', 'x'], ok);
    await talk(all, ['CLIENT', 'TRACKING', 'ON', 'BCAST'], ok);
    await talk(writer, ['MSET', 'user:1', '1', 'item:1', '1'], ok);
    await talk(writer, ['SET', 'user:1', '2'], ok);
    await talk(client, ['PING'], `${invalidated('user:1')}${invalidated('user:1')}+PONG\r\n`);
    const both = `>2\r\n${bulk('invalidate')}*2\r\n${bulk('user:1')}${bulk('item:1')}`;
    const told = both + invalidated('user:1');
    expect(await all.take(told.length)).toBe(told);
  });

  it('BCAST takes the place of what was read before', async () => {
    const [client, writer] = [await open(), await open()];
    await talk(client, ['CLIENT', 'TRACKING', 'ON'], ok);
    await talk(client, ['GET', 'k'], '_\r\n');
    await talk(client, ['CLIENT', 'TRACKING', 'OFF'], ok);
    await talk(client, ['CLIENT', 'TRACKING', 'ON', 'BCAST'], ok);
    await talk(writer, ['SET', 'k', '1'], ok);
    await talk(client, ['PING'], `${invalidated('k')}+PONG\r\n`);
  });

  it('BCAST tells what a transaction changed in one message for each prefix', async () => {
    const [client, writer] = [await open(), await open()];
    await talk(client, ['CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', 'a', 'PREFIX', 'b'], ok);
    for (const words of [['MULTI'], ['SET', 'a1', '1'], ['SET', 'b1', '1'], ['SET', 'a2', '1']]) {
      writer.send(encode(...words));
    }
    await talk(writer, ['EXEC'], `${ok}${'+QUEUED\r\n'.repeat(3)}*3\r\n${ok.repeat(3)}`);
    const both = `>2\r\n${bulk('invalidate')}*2\r\n${bulk('a1')}${bulk('a2')}`;
    await talk(client, ['PING'], `${both}${invalidated('b1')}+PONG\r\n`);
  });

  it('REDIRECT gives messages to a RESP2 listener; a lost one is told', async () => {
    const [listener, reader, writer] = [await open(2), await open(), await open()];
    const id = String(await listener.call('CLIENT', 'ID'));
    await talk(
      listener,
      ['SUBSCRIBE', '__redis__:invalidate'],
      `*3\r\n${bulk('subscribe')}${bulk('__redis__:invalidate')}:1\r\n`,
    );
    await talk(reader, ['CLIENT', 'TRACKING', 'ON', 'REDIRECT', id], ok);
    await talk(reader, ['CLIENT', 'GETREDIR'], `:${id}\r\n`);
    await talk(reader, ['GET', 'k'], '_\r\n');
    await talk(writer, ['SET', 'k', '1'], ok);
    const message = `*3\r\n${bulk('message')}${bulk('__redis__:invalidate')}*1\r\n${bulk('k')}`;
    expect(await listener.take(message.length)).toBe(message);
    await talk(writer, ['FLUSHALL'], ok);
    const all = `*3\r\n${bulk('message')}${bulk('__redis__:invalidate')}$-1\r\n`;
    expect(await listener.take(all.length)).toBe(all);
    listener.close();
    await until(() => node.server.clients.size === 2);
    await talk(reader, ['GET', 'k'], '_\r\n');
    await talk(writer, ['SET', 'k', '2'], ok);
    const broken = `>2\r\n${bulk('tracking-redir-broken')}:${id}\r\n`;
    expect(await reader.take(broken.length)).toBe(broken);
    reader.send(encode('CLIENT', 'TRACKINGINFO'));
    await reader.until(() => reader.received.includes('broken_redirect'));
  });

  it('invalidates what a full table forgets', async () => {
    const [client, writer] = [await open(), await open()];
    await talk(writer, ['CONFIG', 'SET', 'tracking-table-max-keys', '2'], ok);
    await talk(client, ['CLIENT', 'TRACKING', 'ON'], ok);
    await talk(client, ['GET', 'a'], '_\r\n');
    await talk(client, ['GET', 'b'], '_\r\n');
    await talk(client, ['GET', 'c'], `_\r\n${invalidated('a')}`);
    // A lower limit takes effect at once.
    await talk(writer, ['CONFIG', 'SET', 'tracking-table-max-keys', '1'], ok);
    expect(await client.take(invalidated('b').length)).toBe(invalidated('b'));
  });

  it('invalidates what has no room, and forgets clients that went away', async () => {
    const [client, writer, third] = [await open(), await open(), await open()];
    await talk(client, ['CLIENT', 'TRACKING', 'ON'], ok);
    await talk(third, ['CLIENT', 'TRACKING', 'ON'], ok);
    const items = async () => {
      writer.received = '';
      writer.send(encode('INFO', 'stats'));
      await writer.until(() => /tracking_total_items:\d+\r/.test(writer.received));
      return Number(/tracking_total_items:(\d+)/.exec(writer.received)![1]);
    };
    for (const reader of [client, third]) await talk(reader, ['GET', 'a'], '_\r\n');
    expect(await items()).toBe(2);
    third.close();
    while ((await items()) !== 1);
    writer.received = '';
    await talk(writer, ['CONFIG', 'SET', 'tracking-table-max-bytes', '300'], ok);
    await talk(client, ['GET', 'b'], `_\r\n${invalidated('a')}`);
  });

  it('refuses what does not go together, in the words of Redis', async () => {
    const client = await open();
    const refused = async (words: string[], text: string) => {
      client.send(encode('CLIENT', ...words));
      await client.until(() => client.received.endsWith('\r\n'));
      expect(client.received).toBe(`-ERR ${text}\r\n`);
      client.received = '';
    };
    const tracking = (...words: string[]) => ['TRACKING', 'ON', ...words];
    await refused(tracking('PREFIX', 'a'), 'PREFIX option requires BCAST mode to be enabled');
    await refused(tracking('OPTIN', 'OPTOUT'), "You can't specify both OPTIN mode and OPTOUT mode");
    await refused(tracking('BCAST', 'OPTIN'), 'OPTIN and OPTOUT are not compatible with BCAST');
    const nobody =
      'The client ID you want redirect to does not exist at this node: ' +
      'open both connections to the same node, or use RESP3 without REDIRECT';
    await refused(tracking('REDIRECT', '99'), nobody);
    await refused(tracking('NONSENSE'), 'syntax error');
    await refused(
      ['CACHING', 'YES'],
      'CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or ' +
        'OPTOUT mode enabled',
    );
    await refused(
      tracking('BCAST', 'PREFIX', 'foo', 'PREFIX', 'foobar'),
      "Prefix 'foo' overlaps with another provided prefix 'foobar'. Prefixes for a single client " +
        'must not overlap.',
    );
    await talk(client, ['CLIENT', ...tracking()], ok);
    await refused(
      tracking('BCAST'),
      "You can't switch BCAST mode on/off before disabling tracking for this client, and then " +
        're-enabling it with a different mode.',
    );
  });
});
