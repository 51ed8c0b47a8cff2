/** The port for followers, with a source in memory and followers that are plain sockets. */
import { connect, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import {
  FollowerServer,
  type FollowerServerOptions,
} from '../../../src/move/psync/follower-server.js';
import type {
  ChangeSink,
  KeysAndChanges,
  SaveCopy,
} from '../../../src/move/psync/keys-and-changes.js';

const backlogBytes = 200_000;

/** The keys are a text, to which each copy adds its number. */
class FakeSource implements KeysAndChanges {
  sink: ChangeSink | null = null;
  copies = 0;
  /** Called before the keys are passed on. */
  beforeKeys: () => Promise<void> = async () => {};

  afterKeys = () => {};
  admitted: readonly string[] = [];
  lacking: string | null = null;

  admit(reads: readonly string[]): void {
    this.admitted = reads;
  }

  async follow(sink: ChangeSink): Promise<void> {
    this.sink = sink;
  }

  async copy(save: SaveCopy, onAligned: () => void): Promise<void> {
    this.copies++;
    await this.beforeKeys();
    const text = `keys ${this.copies}`;
    await save(
      (async function* () {
        yield Buffer.from(text.slice(0, 2));
        yield Buffer.from(text.slice(2));
      })(),
    );
    onAligned();
    this.afterKeys();
  }

  async caughtUp(): Promise<string | null> {
    return this.lacking;
  }

  set(key: string, value = 'v'): void {
    this.sink!.write([[0, [['SET', key, value]]]]);
  }
}

const open = new Set<Socket>();

class Client {
  received = '';
  isClosed = false;

  constructor(
    readonly socket: Socket,
    ...commands: string[]
  ) {
    open.add(socket);
    socket.on('data', (bytes) => {
      this.received += bytes.toString('latin1');
    });
    socket.on('error', () => {});
    socket.on('close', () => {
      this.isClosed = true;
    });
    this.send(...commands);
  }

  send(...commands: string[]): void {
    for (const command of commands) this.socket.write(`${command}\r\n`);
  }

  /** Waits for a text, and returns everything up to it, without empty lines in between. */
  async until(text: string): Promise<string> {
    await vi.waitUntil(() => this.received.includes(text), { timeout: 10_000 });
    const end = this.received.indexOf(text) + text.length;
    const taken = this.received.slice(0, end);
    this.received = this.received.slice(end);
    return taken.replace(/^\n+/, '');
  }
}

let source: FakeSource;
let server: FollowerServer;
const notes: string[] = [];

async function start(options: Partial<FollowerServerOptions> = {}): Promise<void> {
  await server?.close();
  source = new FakeSource();
  const login = { password: '' };
  const note = (line: string) => void notes.push(line);
  server = new FollowerServer({ source, login, backlogBytes, note, ...options });
  await server.start({ host: '127.0.0.1', port: 0 });
}

const client = (...commands: string[]) =>
  new Client(connect(server.port, '127.0.0.1'), ...commands);

beforeEach(() => start());
afterEach(async () => {
  for (const socket of open) socket.destroy();
  open.clear();
  notes.length = 0;
  await server.close();
});

/** Lets a client follow, and returns the ID of the stream. */
async function follow(follower: Client): Promise<string> {
  follower.send('PSYNC ? -1');
  return /FULLRESYNC (\w{40}) 0/.exec(await follower.until('keys 1'))![1]!;
}

const set = (key: string) => `*3\r\n$3\r\nSET\r\n$1\r\n${key}\r\n$1\r\nv\r\n`;
const select = '*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n';

it('sends all keys, and then exactly the changes that they lack', async () => {
  source.beforeKeys = async () => source.set('x');
  source.afterKeys = () => source.set('a');
  const follower = client('PING', 'REPLCONF listening-port 6379', 'PSYNC ? -1');
  const begin = await follower.until('keys 1');
  expect(begin).toMatch(/^\+PONG\r\n\+OK\r\n\n*\+FULLRESYNC \w{40} 50\r\n\$6\r\nkeys 1$/);
  source.set('b');
  expect(await follower.until(set('b'))).toBe(select + set('a') + set('b'));
  const behindBytes = (select + set('a') + set('b')).length;
  expect(server.status()).toMatchObject([{ state: 'loading', behindBytes }]);
  follower.send(`REPLCONF ACK ${50 + behindBytes}`);
  await vi.waitUntil(() => server.status()[0]!.behindBytes === 0);
  expect(server.status()).toMatchObject([{ state: 'following', address: '127.0.0.1:6379' }]);
});

it('continues where a follower was, and otherwise sends all keys again', async () => {
  const first = client();
  const id = await follow(first);
  source.set('a');
  await first.until(set('a'));
  first.socket.destroy();
  source.set('b');
  const next = (select + set('a')).length + 1;
  const second = client(`PSYNC ${id} ${next}`);
  expect(await second.until(set('b'))).toBe(`+CONTINUE ${id}\r\n${set('b')}`);
  const stranger = client(`PSYNC ${'0'.repeat(40)} ${next}`);
  // The next change names its database, although the others know it.
  expect(await stranger.until('keys 2')).toContain(`FULLRESYNC ${id}`);
  source.set('c');
  expect(await stranger.until(set('c'))).toBe(select + set('c'));
  source.sink!.restart();
  await vi.waitUntil(() => second.isClosed && stranger.isClosed);
  expect(await client(`PSYNC ${id} ${next}`).until('keys 3')).not.toContain(id);
});

it('lets followers share a copy', async () => {
  let finish = () => {};
  const hold = new Promise<void>((resolve) => (finish = resolve));
  source.beforeKeys = () => hold;
  const followers = [client('SYNC'), client('PSYNC ? -1')];
  await vi.waitUntil(() => server.status().length === 2);
  finish();
  for (const each of followers) await each.until('$6\r\nkeys 1');
  expect(source.copies).toBe(1);
});

it('a follower that stops reading is disconnected, and the others go on', async () => {
  const [slow, quick] = [client(), client()];
  await follow(slow);
  quick.send('PSYNC ? -1');
  await quick.until('keys');
  slow.socket.pause();
  const value = 'x'.repeat(100_000);
  // The system buffers some megabytes.
  await vi.waitUntil(
    async () => {
      source.set('k', value);
      await quick.until(value);
      return server.status().length === 1;
    },
    { timeout: 30_000, interval: 1 },
  );
  expect(notes.join()).toMatch(/has fallen behind by more than the backlog/);
});

it('disconnects a follower that gives no sign of life, but no other client', async () => {
  await start({ silenceMsMax: 50 });
  const other = client('PING');
  await other.until('+PONG');
  const follower = client();
  await follow(follower);
  await vi.waitUntil(() => follower.isClosed, { timeout: 10_000 });
  other.send('PING');
  await other.until('+PONG');
  expect(notes.join()).toMatch(/has stopped responding/);
});

it('accepts only followers with the password', async () => {
  await start({ login: { password: 'secret' } });
  const follower = client('PSYNC ? -1', 'AUTH wrong', 'AUTH default secret', 'PSYNC ? -1');
  const replies = await follower.until('keys 1');
  expect(replies).toMatch(/^-NOAUTH .*\r\n-WRONGPASS .*\r\n\+OK\r\n\n*\+FULLRESYNC/);
});

it('WAIT does not count a follower that still loads the keys', async () => {
  await follow(client());
  expect(await client('WAIT 1 10').until('\r\n')).toBe(':0\r\n');
});

it('WAIT returns the number of followers that have all changes', async () => {
  const follower = client();
  await follow(follower);
  source.set('a');
  const waiting = client('WAIT 1 0');
  await follower.until('GETACK\r\n$1\r\n*\r\n');
  follower.send(`REPLCONF ACK ${(select + set('a')).length}`);
  expect(await waiting.until('\r\n')).toBe(':1\r\n');
  // It has not confirmed the request to confirm.
  expect(await client('WAIT 1 10').until('\r\n')).toBe(':0\r\n');
  const info = await client('INFO replication').until('master_repl_offset');
  expect(info).toMatch(
    /role:master\r\nconnected_slaves:1\r\nslave0:ip=127.0.0.1,port=\d+,state=onl/,
  );
});

it('WAIT counts the first follower also if that connects later', async () => {
  const waiting = client('WAIT 1 0', 'PING');
  await waiting.until('+PONG\r\n');
  const follower = client();
  await follow(follower);
  await follower.until('GETACK\r\n$1\r\n*\r\n');
  follower.send('REPLCONF ACK 0');
  expect(await waiting.until('\r\n')).toBe(':1\r\n');
});

it('WAIT fails if keys were left out', async () => {
  await follow(client());
  source.lacking = '1 keys were left out';
  expect(await client('WAIT 1 0').until('\r\n')).toBe('-INCOMPLETE 1 keys were left out\r\n');
});

it('tells the source what each follower can read', async () => {
  const handshakes = ['capa eof', 'capa eof capa rdb-channel-repl', 'version 9.1.0', 'version 8.1'];
  for (const handshake of handshakes) {
    await client('REPLCONF listening-port 1', `REPLCONF ${handshake}`, 'PSYNC ? -1').until('keys');
  }
  await client('SYNC').until('keys');
  expect(source.admitted).toEqual(['redis7.0', 'redis7.4', 'valkey9', 'redis7.0']);
});

it('takes over from a master, which continues without a copy', async () => {
  const known = 'f'.repeat(40);
  const refused = client(`PSYNC ${known} 1001 FAILOVER`);
  expect(await refused.until('\r\n')).toMatch(/^-ERR this port does not take part/);
  const handed: unknown[] = [];
  await start({
    takeOver: async (id, offset, prepare) => {
      handed.push(id, offset);
      await prepare();
      source.set('a');
    },
  });
  const master = client(`PSYNC ${known} 1001 FAILOVER`);
  expect(await master.until(set('a'))).toMatch(/^\+CONTINUE \w{40}\r\n\*2\r\n\$6\r\nSELECT/);
  expect([handed, source.copies]).toEqual([[known, 1000], 0]);
  expect(server.status()[0]!.behindBytes).toBe((select + set('a')).length);
  // It may not have received the answer.
  master.socket.destroy();
  source.set('b');
  const again = client(`PSYNC ${known} 1001 FAILOVER`);
  expect(await again.until(set('b'))).toContain(select + set('a') + set('b'));
});
