import { Socket } from 'node:net';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { TgError } from '../../src/errors.js';
import * as directWrites from '../../src/net/write-now.js';
import { SystemClock } from '../../src/node/time/system-clock.js';
import { frameType } from '../../src/transport/frame.js';
import { FrameSocket } from '../../src/transport/frame-socket.js';
import { PeerState } from '../../src/transport/peer-state.js';
import { append, entryOf, heartbeat, until } from './peer-fixtures.js';
import { type RawPeer, TcpWorld } from './tcp-world.js';

const MiB = 1 << 20;

describe('TcpTransport', () => {
  let world: TcpWorld;
  beforeEach(() => {
    world = new TcpWorld();
  });
  afterEach(async () => {
    vi.restoreAllMocks();
    await world.close();
  });

  it('writes once per peer and turn, and the messages of a turn are one set', async () => {
    const [a, b] = await world.pair();
    const direct = vi.spyOn(directWrites, 'writeNow');
    a.transport.send('b', [heartbeat('a', 'b', 1), heartbeat('a', 'b', 2)]);
    a.transport.send('b', [append('a', 'b', [entryOf(1, Buffer.alloc(50_000))])]);
    a.transport.sendApplication('b', 0, Buffer.from('payload'));
    a.transport.send('b', [heartbeat('a', 'b', 3)]);
    await until('all there', () => b.handler.applications.length === 1);
    expect(b.handler.sets.map((set) => set.length)).toEqual([4]);
    expect(direct).toHaveBeenCalledOnce();
  });

  it('ends a connection whose bytes do not decode, whatever the decoder calls it', async () => {
    const [a, b] = await world.pair();
    b.handler.onApplication = () => {
      throw new TgError('CORRUPT', 'a batch of touches is damaged');
    };
    a.transport.sendApplication('b', 0, Buffer.from('payload'));
    await until('the connection ended', () => b.handler.events.includes('down a'));
    await until('and came back', () => b.handler.isUp('a'));
  });

  it('carries an entry of 20 MB and one of 150 MB beside small ones', {
    tags: 'release',
  }, async () => {
    const [a, b] = await world.pair();
    const sizes = [20 * MiB, 10, 150 * MiB];
    const entries = sizes.map((size, i) => entryOf(i + 1, Buffer.alloc(size, i + 1)));
    for (const entry of entries) a.transport.send('b', [append('a', 'b', [entry])]);
    await until('all there', () => b.handler.messages.length === 3);
    const got = b.handler.messages.flatMap((m) => (m.kind === 'append-request' ? m.entries : []));
    expect(got.map(({ data }) => data.length)).toEqual(sizes);
    expect(got.every(({ data }, i) => Buffer.compare(data, entries[i]!.data) === 0)).toBe(true);
    expect(a.handler.events).toEqual(['up b']);
  });

  it('requirement 9: lets all but entries overtake a large one', { tags: 'release' }, async () => {
    const [a, b] = await world.pair();
    a.transport.send('b', [append('a', 'b', [entryOf(1, Buffer.alloc(100 * MiB))])]);
    await new Promise((resolve) => setImmediate(resolve));
    a.transport.send('b', [
      append('a', 'b', [entryOf(2, Buffer.alloc(10))]),
      heartbeat('a', 'b', 1),
    ]);
    a.transport.sendApplication('b', 0, Buffer.from('x'));
    let messagesBefore = -1;
    b.handler.onApplication = () => {
      messagesBefore = b.handler.messages.length;
    };
    await until('all there', () => messagesBefore >= 0);
    expect(messagesBefore).toBe(1);
    await until('the entries too', () => b.handler.messages.length === 3);
    const order = b.handler.messages.map((m) =>
      m.kind === 'append-request' ? `entry ${m.entries[0]!.index}` : m.kind,
    );
    expect(order).toEqual(['heartbeat-request', 'entry 1', 'entry 2']);
  });

  it('delivers what comes over a connection that outlived another one', async () => {
    const node = await world.start('a');
    const caller = await world.dial(node);
    await caller.join('b');
    const called: RawPeer[] = [];
    const address = await world.listen((raw) => {
      called.push(raw);
      raw.hello('b');
    });
    node.transport.setPeers([{ id: 'b', peerAddress: address }]);
    await until('both open', () => {
      return called.some(({ frames }) => frames.some(({ type }) => type === frameType.ready));
    });
    const say = () => caller.socket.write(caller.bytes(frameType.application, Buffer.alloc(5)));
    say();
    await until('it came', () => node.handler.applications.length === 1);
    called[0]!.socket.destroy();
    await until('a break', () => node.handler.events.includes('down b'));
    say();
    await until('it came too', () => node.handler.applications.length === 2);
    expect(node.handler.applications.map(({ from }) => from)).toEqual(['b', 'b']);
  });

  it('keeps the order of payloads while a second connection opens', async () => {
    const [a, b] = [await world.start('a'), await world.start('b')];
    b.transport.setPeers([{ id: 'a', peerAddress: a.address }]);
    await until('a was called', () => a.handler.isUp('b'));
    a.transport.sendApplication('b', 0, Buffer.alloc(40 * MiB));
    await new Promise((resolve) => setImmediate(resolve));
    a.transport.setPeers([{ id: 'b', peerAddress: b.address }]);
    const end = Date.now() + 20_000;
    while (b.handler.applications.length < 2 && Date.now() < end) {
      a.transport.sendApplication('b', 0, Buffer.from('x'));
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    expect(b.handler.applications[0]!.payload.length).toBe(40 * MiB);
  });

  it('drops entries behind a large one beyond the bound, and nothing else', async () => {
    const [a, b] = await world.pair({ outputBytesMax: 8 * MiB });
    a.transport.send('b', [append('a', 'b', [entryOf(1, Buffer.alloc(30 * MiB))])]);
    await new Promise((resolve) => setImmediate(resolve));
    a.transport.send('b', [append('a', 'b', [entryOf(2, Buffer.alloc(10))])]);
    a.transport.send('b', [heartbeat('a', 'b', 1)]);
    expect(a.transport.sendApplication('b', 0, Buffer.from('x'))).toBe(true);
    await until('both there', () => b.handler.messages.length === 2);
    expect(b.handler.applications.length).toBe(1);
    expect(b.handler.messages.map(({ kind }) => kind)).toEqual([
      'heartbeat-request',
      'append-request',
    ]);
  });

  it('cuts messages into frames of any size', async () => {
    const [a, b] = await world.pair({ frameBytesMax: 7 });
    a.transport.send('b', [append('a', 'b', [entryOf(1, Buffer.from('some data to be cut'))])]);
    a.transport.sendApplication('b', 3, Buffer.from('a payload to be cut'));
    await until('there', () => b.handler.applications.length === 1);
    expect(Buffer.from(b.handler.applications[0]!.payload).toString()).toBe('a payload to be cut');
    expect(b.handler.messages.length).toBe(1);
  });

  it('requirement 25: holds no more than the bound for a peer that does not read', async () => {
    const outputBytesMax = 2 * MiB;
    const node = await world.start('a', { outputBytesMax });
    let peer: RawPeer | null = null;
    const address = await world.listen((raw) => {
      peer = raw;
      raw.hello('b');
    });
    node.transport.setPeers([{ id: 'b', peerAddress: address }]);
    await until('up', () => node.handler.isUp('b'));
    peer!.socket.pause();
    const payload = Buffer.alloc(64 * 1024);
    const writes = vi.spyOn(Socket.prototype, 'write');
    let sent = 0;
    await until('full', () => {
      for (let i = 0; i < 10; i++) sent += node.transport.sendApplication('b', 0, payload) ? 1 : 0;
      return !node.transport.sendApplication('b', 0, payload);
    });
    const socket = writes.mock.contexts[0] as Socket;
    expect(socket.writableLength).toBeLessThan(outputBytesMax + MiB);
    for (let i = 0; i < 1000; i++) node.transport.send('b', [heartbeat('a', 'b', i)]);
    expect(socket.writableLength).toBeLessThan(outputBytesMax + MiB);
    peer!.socket.resume();
    const received = () => peer!.frames.filter(({ type }) => type === frameType.application).length;
    await until('all accepted ones arrived', () => received() >= sent);
    expect(node.transport.sendApplication('b', 0, payload)).toBe(true);
  });

  it('connects again when the listener restarts, and messages pass again', async () => {
    const [a, b] = await world.pair();
    const listenPort = b.transport.port;
    await b.transport.stop();
    await until('down', () => !a.handler.isUp('b'));
    a.transport.send('b', [heartbeat('a', 'b', 1)]);
    const again = await world.start('b', { listenPort });
    await until('up', () => a.handler.isUp('b') && again.handler.isUp('a'));
    a.transport.send('b', [heartbeat('a', 'b', 2)]);
    await until('there', () => again.handler.messages.length > 0);
    expect(again.handler.messages).toEqual([heartbeat('a', 'b', 2)]);
  });

  it('requirement 57: ends a connection on which nothing comes, and connects again', async () => {
    const node = await world.start('a', { silenceMs: 80 });
    const peers: RawPeer[] = [];
    const address = await world.listen((peer) => {
      peers.push(peer);
      peer.hello('b');
    });
    node.transport.setPeers([{ id: 'b', peerAddress: address }]);
    await until('called again', () => peers.length >= 2);
    expect(node.handler.events.slice(0, 2)).toEqual(['up b', 'down b']);
    const types = peers[0]!.frames.map(({ type }) => type);
    expect(types.filter((type) => type === frameType.ping).length).toBeGreaterThan(1);
  });

  it('a peer that has nothing to say says that, and stays', async () => {
    const [a, b] = await world.pair({ silenceMs: 40 });
    const pongs = vi.spyOn(PeerState.prototype, 'renewed');
    pongs.mockClear();
    await until('many answers', () => pongs.mock.calls.length > 40);
    expect(a.handler.events).toEqual(['up b']);
    expect(b.handler.events).toEqual(['up a']);
  });

  it('keeps a peer whose answers are held up behind a large value', {
    tags: 'release',
  }, async () => {
    const silenceMs = 200;
    const node = await world.start('a', { silenceMs });
    const peers: RawPeer[] = [];
    const address = await world.listen((raw) => {
      peers.push(raw);
      raw.hello('b');
    });
    node.transport.setPeers([{ id: 'b', peerAddress: address }]);
    await until('up', () => node.handler.isUp('b'));
    const { socket } = peers[0]!;
    socket.pause();
    node.transport.send('b', [append('a', 'b', [entryOf(1, Buffer.alloc(60 * MiB))])]);
    const pings = setInterval(() => socket.write(peers[0]!.bytes(frameType.ping)), silenceMs / 4);
    await until('pings', () => node.handler.alive.length > 20);
    clearInterval(pings);
    expect(peers).toHaveLength(1);
    await until('without pings it ends', () => peers.length > 1);
  });

  it('tells that a peer lives while a long message of it comes', async () => {
    const [a, b] = await world.pair();
    a.transport.send('b', [heartbeat('a', 'b', 1)]);
    await until('there', () => b.handler.messages.length === 1);
    expect(b.handler.alive).toEqual([]);
    a.transport.send('b', [append('a', 'b', [entryOf(1, Buffer.alloc(4 * MiB))])]);
    await until('there', () => b.handler.messages.length === 2);
    expect(b.handler.alive.length).toBeGreaterThan(10);
  });

  it('follows a peer to another address', async () => {
    const [a, b] = await world.pair();
    await b.transport.stop();
    const moved = await world.start('b');
    a.transport.setPeers([{ id: 'b', peerAddress: moved.address }]);
    await until('up', () => a.handler.isUp('b') && moved.handler.isUp('a'));
    a.transport.send('b', [heartbeat('a', 'b', 1)]);
    await until('there', () => moved.handler.messages.length === 1);
  });

  it('keeps the connection when it learns where else the peer may be', {
    tags: 'release',
  }, async () => {
    const [a, b] = await world.pair();
    const elsewhere = await world.listen(() => {});
    const [peerAddress, otherAddresses] = [elsewhere, [b.address]];
    a.transport.setPeers([{ id: 'b', peerAddress, otherAddresses }]);
    a.transport.send('b', [heartbeat('a', 'b', 1)]);
    await until('there', () => b.handler.messages.length === 1);
    expect(b.handler.events).toEqual(['up a']);
    // It goes on from there when the peer is at the other one.
    await b.transport.stop();
    const again = await world.start('b');
    a.transport.setPeers([{ id: 'b', peerAddress, otherAddresses: [again.address] }]);
    await until('up', () => a.handler.isUp('b'));
  });

  it('is up again when only one of two directions broke', async () => {
    const [a, b] = [await world.start('a'), await world.start('b')];
    let admitted = 0;
    for (const { handler } of [a, b]) {
      handler.admit_ = () => {
        admitted++;
        return null;
      };
    }
    a.transport.setPeers([{ id: 'b', peerAddress: b.address }]);
    b.transport.setPeers([{ id: 'a', peerAddress: a.address }]);
    await until('both dialed', () => admitted === 4);
    a.transport.sendApplication('b', 0, Buffer.from('x'));
    b.transport.sendApplication('a', 0, Buffer.from('x'));
    await until('both open', () =>
      [a, b].every(({ handler }) => handler.applications.length === 1),
    );
    // b's own connection goes elsewhere; the one of a to b stays.
    const elsewhere = await world.listen(() => {});
    b.transport.setPeers([{ id: 'a', peerAddress: elsewhere }]);
    await until('asked', () => a.handler.events.length >= 3);
    expect(a.handler.events).toEqual(['up b', 'down b', 'up b']);
    expect(b.handler.events).toEqual(['up a']);
  });

  it('forgets a peer that left and hears it no more', async () => {
    const [a, b] = await world.pair();
    a.transport.setPeers([]);
    b.transport.setPeers([]);
    await until('down', () => !a.handler.isUp('b') && !b.handler.isUp('a'));
    expect(a.transport.sendApplication('b', 0, Buffer.from('x'))).toBe(false);
  });

  it('waits longer and longer for a peer that hangs up', async () => {
    const clock = new SystemClock();
    const timers = vi.spyOn(clock, 'after');
    const options = { clock, reconnectMinMs: 5, reconnectMaxMs: 40, random: () => 1 };
    const node = await world.start('a', options);
    let calls = 0;
    const address = await world.listen((peer) => {
      calls++;
      peer.socket.destroy();
    });
    node.transport.setPeers([{ id: 'b', peerAddress: address }]);
    await until('several calls', () => calls >= 8);
    // The transport's other timers are timeouts, which are much longer.
    const delays = timers.mock.calls.map(([ms]) => ms).filter((ms) => ms < 500);
    expect(delays.slice(0, 7)).toEqual([0, 5, 10, 20, 40, 40, 40]);
    expect(delays.length).toBeGreaterThanOrEqual(calls - 1);
  });

  it('logs a new peer once, and warns once with the reason when it is lost', async () => {
    const logger = { info: vi.fn(), warn: vi.fn() };
    const [a, b] = [await world.start('a', { logger }), await world.start('b')];
    a.transport.setPeers([{ id: 'b', peerAddress: b.address }]);
    b.transport.setPeers([{ id: 'a', peerAddress: a.address }]);
    await until('both up', () => a.handler.isUp('b') && b.handler.isUp('a'));
    const hello = { ...b.handler.hello(), zone: 'moved' };
    vi.spyOn(b.handler, 'hello').mockReturnValue(hello);
    b.transport.refreshHello();
    await until('the new hello', () => a.handler.hellos.at(-1)?.zone === 'moved');
    const infos = () => logger.info.mock.calls.map(([, text]) => text);
    expect(infos()).toEqual(['peer is up']);
    // Like a process that is killed, it closes its connections without a word.
    const write = vi.spyOn(FrameSocket.prototype, 'write').mockImplementation(() => {});
    const stopped = b.transport.stop();
    write.mockRestore();
    await stopped;
    await until('a failed attempt', () => infos().includes('failed to connect to peer'));
    expect(logger.warn.mock.calls.filter(([, text]) => text.includes('peer is'))).toEqual([
      [
        { peer: 'b', address: b.address, reason: expect.stringMatching(/closed|ECONN|EPIPE/) },
        'peer is down',
      ],
    ]);
    expect(infos().filter((text) => text.startsWith('peer is'))).toEqual(['peer is up']);
  });

  it("logs a peer's planned stop without a warning", async () => {
    const logger = { info: vi.fn(), warn: vi.fn() };
    const [a, b] = [await world.start('a', { logger }), await world.start('b')];
    a.transport.setPeers([{ id: 'b', peerAddress: b.address }]);
    await until('both up', () => a.handler.isUp('b') && b.handler.isUp('a'));
    await b.transport.stop();
    await until('b is down', () => !a.handler.isUp('b'));
    const fields = { peer: 'b', address: b.address, reason: 'the peer was stopped' };
    expect(logger.info).toHaveBeenCalledWith(fields, 'peer is down');
    expect(logger.warn).not.toHaveBeenCalled();
  });

  it('does without a peer whose address is none', async () => {
    const warn = vi.fn();
    const node = await world.start('a', { logger: { info: () => {}, warn } });
    for (const peerAddress of ['nowhere', ':1', 'host:0', 'host:70000', '::1:80']) {
      node.transport.setPeers([{ id: 'b', peerAddress }]);
    }
    expect(warn).toHaveBeenCalledTimes(5);
    await expect(node.transport.introduce('nowhere')).rejects.toThrow('"nowhere" is not HOST:PORT');
  });

  it('says which port cannot be had', async () => {
    const node = await world.start('a');
    const taken = world.start('b', { listenPort: node.transport.port });
    await expect(taken).rejects.toThrow('EADDRINUSE');
  });

  it('reports an introduction that fails', async () => {
    const node = await world.start('a');
    const address = await world.listen((peer) => peer.socket.destroy());
    await expect(node.transport.introduce(address)).rejects.toThrow('no introduction from');
  });
});
