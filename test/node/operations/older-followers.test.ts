/** Commands that followers of release 0.3.0 forward, with the bytes that these write. */

import { beforeEach, describe, expect, it } from 'vitest';
import { ByteReader, GrowingWriter } from '../../../src/codec/byte-cursor.js';
import type { Group, Origin, Refusal, SessionReadSpec } from '../../../src/group/group.js';
import { firstLevel } from '../../../src/levels.js';
import { limits } from '../../../src/limits.js';
import { OlderFollowers } from '../../../src/node/operations/older-followers.js';
import type { Args } from '../../../src/resp/args.js';
import { BatchWriter, commandCode } from '../../../src/statemachine/batch-format.js';
import type { KeyspaceSpec } from '../../../src/statemachine/command-spec.js';
import { StateMachine } from '../../../src/statemachine/state-machine.js';
import { specOf } from '../../statemachine/words.js';
import { FakeClock } from '../fake-clock.js';
import { leaderGroup } from '../leader-group.js';

/** Encodes commands as a follower of that release, and decodes the replies. */
class Follower {
  session = 1;
  usersMark = 7;
  /** What each client has received, by the number of its stream. */
  readonly replies = new Map<number, string>();
  private commands = new GrowingWriter();
  private count = 0;

  ask(stream: number, command: string, { protocol = 2, database = 0 } = {}): void {
    const words = command.split(' ');
    this.count++;
    this.commands.u32(stream);
    this.commands.u8(protocol);
    this.commands.u32(commandCode(specOf(words[0]!.toLowerCase()).opcode, database));
    this.commands.u32(words.length);
    for (const word of words) this.commands.name(word);
  }

  take(): Uint8Array {
    const message = new GrowingWriter();
    message.u8(2);
    for (const number of [this.session, this.usersMark, this.count]) message.u32(number);
    message.bytes(this.commands.take());
    this.count = 0;
    return message.take();
  }

  receive(payload: Uint8Array): void {
    const reader = new ByteReader(payload);
    expect([reader.u8(), reader.u32()]).toEqual([3, this.session]);
    reader.integer();
    for (let left = reader.u32(); left > 0; left--) {
      const stream = reader.u32();
      const reply = Buffer.from(reader.view(reader.u32())).toString();
      this.replies.set(stream, (this.replies.get(stream) ?? '') + reply);
    }
  }

  /** Returns what the client has received since the last call. */
  text(stream = 2): string {
    const text = this.replies.get(stream) ?? '';
    this.replies.delete(stream);
    return text;
  }
}

/** Runs operations on a state machine in their order, each an event loop iteration later. */
class QueueGroup {
  readonly machine = new StateMachine();
  readonly level = firstLevel;
  refusal: Refusal | null = null;
  writes = 0;
  readonly keyspace = () => this.machine.keyspace;

  write(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null {
    const writer = new BatchWriter();
    writer.begin();
    writer.append(spec.opcode, args, origin.database);
    return this.queueUnlessRefused(origin, () => {
      this.writes++;
      this.machine.beginEntry(this.machine.appliedIndex + 1, writer.finish(1, 1));
      this.machine.applyNext(origin.reply);
      this.machine.endEntry();
    });
  }

  read(origin: Origin, spec: KeyspaceSpec | SessionReadSpec, args: Args): Refusal | null {
    if (spec.kind !== 'read') throw new Error(`${spec.name} is no read`);
    const copy = args.clone();
    return this.queueUnlessRefused(origin, () => {
      spec.read(
        this.machine.readContext(1, () => 1, true, origin.database),
        copy,
        origin.reply,
      );
    });
  }

  defer(origin: Origin, bytes: Uint8Array): void {
    const copy = new Uint8Array(bytes);
    this.queue(origin, () => origin.reply.raw(copy));
  }

  private queueUnlessRefused(origin: Origin, answer: () => void): Refusal | null {
    if (this.refusal === null) this.queue(origin, answer);
    return this.refusal;
  }

  private queue(origin: Origin, answer: () => void): void {
    origin.pending++;
    setImmediate(() => {
      origin.pending--;
      answer();
      origin.answered();
    });
  }
}

/** Waits for the answers of the group, which arrive some iterations later. */
const iterations = async () => {
  for (let count = 0; count < 4; count++) await new Promise((resolve) => setImmediate(resolve));
};

let clock: FakeClock;
let group: QueueGroup;
let older: OlderFollowers;
let follower: Follower;
let hasRoom: boolean;
let sent: Uint8Array[];
let isHeld: boolean;
let users: { mark: number };

beforeEach(() => {
  clock = new FakeClock();
  group = new QueueGroup();
  follower = new Follower();
  hasRoom = true;
  sent = [];
  isHeld = false;
  users = { mark: 7 };
  older = new OlderFollowers({
    ...{ group: group as unknown as Group, clock, users, state: group },
    isHeld: () => isHeld,
    send: (_to, ...parts) => hasRoom && sent.push(Buffer.concat(parts)) > 0,
  });
});

function deliver(payload = follower.take(), from = 'n2', isOld = false): void {
  const reader = new ByteReader(payload);
  reader.u8();
  older.received(from, reader, isOld);
}

/** Delivers all messages in flight in both directions. */
async function exchange(): Promise<void> {
  deliver();
  await answers();
}

async function answers(): Promise<void> {
  await iterations();
  clock.turn();
  for (const payload of sent.splice(0)) follower.receive(payload);
}

describe('commands of followers of release 0.3.0', () => {
  it('are answered in order, each client in its protocol', async () => {
    for (const [stream, protocol] of [
      [2, 2],
      [5, 3],
    ] as const) {
      for (const command of ['GET none', 'SET k v', 'GET k', 'INCR n'])
        follower.ask(stream, command, { protocol });
    }
    await exchange();
    expect(follower.text(2)).toBe('$-1\r\n+OK\r\n$1\r\nv\r\n:1\r\n');
    expect(follower.text(5)).toBe('_\r\n+OK\r\n$1\r\nv\r\n:2\r\n');
    expect(older.isIdle).toBe(true);
  });

  it('run in the database of each client', async () => {
    for (const database of [0, 9]) follower.ask(2 + database, `SET k ${database}`, { database });
    for (const database of [0, 9]) follower.ask(2 + database, 'GET k', { database });
    await exchange();
    expect([follower.text(2), follower.text(11)]).toEqual([
      '+OK\r\n$1\r\n0\r\n',
      '+OK\r\n$1\r\n9\r\n',
    ]);
  });

  it('get no replies after lost ones, which they would mistake for those', async () => {
    follower.ask(2, 'INCR n');
    hasRoom = false;
    await exchange();
    hasRoom = true;
    follower.ask(2, 'INCR n');
    await exchange();
    expect(follower.text()).toBe('');
    follower.session++;
    follower.ask(2, 'GET n');
    await exchange();
    expect(follower.text()).toBe('$1\r\n1\r\n');
  });

  it('are refused if the follower does not know which replies were lost', () => {
    follower.ask(2, 'INCR n');
    deliver();
    older.peerDown('n2');
    follower.ask(2, 'INCR n');
    expect(() => deliver(follower.take(), 'n2', true)).toThrow('whose replies were lost');
    follower.session++;
    follower.ask(2, 'INCR n');
    deliver(follower.take(), 'n2', true);
  });

  it('are refused in their order', async () => {
    follower.ask(2, 'SET k v');
    await exchange();
    for (const refusal of ['no-leader', 'out-of-memory'] as const) {
      group.refusal = refusal;
      follower.ask(2, 'SET k w');
      await exchange();
    }
    expect(follower.text()).toMatch(/^\+OK\r\n-TRYAGAIN leadership.*\r\n-OOM .*\r\n$/);
    expect(group.writes).toBe(1);
  });

  it('wait while leadership is being transferred, at most as long as clients do', async () => {
    isHeld = true;
    follower.ask(2, 'SET k v');
    await exchange();
    follower.ask(2, 'GET k');
    await exchange();
    older.resume();
    expect([follower.text(), group.writes, older.isIdle]).toEqual(['', 0, false]);
    isHeld = false;
    older.resume();
    await answers();
    expect(follower.text()).toBe('+OK\r\n$1\r\nv\r\n');
    isHeld = true;
    group.refusal = 'overloaded';
    follower.ask(2, 'INCR n');
    await exchange();
    clock.pass(limits.waitMsMax - 1);
    older.resume();
    expect(older.isIdle).toBe(false);
    clock.pass(1);
    older.resume();
    await answers();
    expect(follower.text()).toMatch(/^-TRYAGAIN .*\r\n$/);
    expect([group.writes, older.isIdle]).toEqual([1, true]);
  });

  it('are answered in order if more arrives than may wait', async () => {
    isHeld = true;
    group.refusal = 'overloaded';
    follower.ask(2, 'SET k v');
    await exchange();
    const large = 'x'.repeat(limits.heldForwardBytesMax / 2);
    // Those of a disconnected node no longer take up capacity.
    for (let round = 0; round < 2; round++) {
      follower.ask(2, `SET large ${large}`);
      deliver(follower.take(), 'n3');
      older.peerDown('n3');
    }
    expect(follower.text()).toBe('');
    for (let round = 0; round < 2; round++) follower.ask(2, `SET k ${large}`);
    await exchange();
    expect(follower.text()).toMatch(/^(-TRYAGAIN .*\r\n){3}$/);
  });

  it('are refused if they were checked with other users', async () => {
    users.mark = 8;
    follower.ask(2, 'SET k v');
    await exchange();
    expect(follower.text()).toMatch(/^-TRYAGAIN users .*not executed\r\n$/);
    expect(group.writes).toBe(0);
  });

  it('are checked again, and refused if they are damaged', async () => {
    follower.ask(2, 'SET k v EX x');
    await exchange();
    expect(follower.text()).toBe('-ERR value is not an integer or out of range\r\n');
    follower.ask(2, 'SET k v');
    expect(() => deliver(follower.take().subarray(0, -3))).toThrow('bytes are missing');
  });

  it('take effect if the follower is disconnected, and get no reply', async () => {
    follower.ask(2, 'SET k v');
    deliver();
    older.peerDown('n2');
    await answers();
    expect([sent, group.writes, older.isIdle]).toEqual([[], 1, true]);
  });
});

describe('such commands in the group of a node', () => {
  it('get one reply each, also a read that completes a group of reads', () => {
    const propose = () => ({ ok: true, index: 1, term: 1 }) as const;
    const leader = leaderGroup(clock, propose, 'local');
    older = new OlderFollowers({
      ...{ group: leader.group, clock, users, state: leader.state },
      isHeld: () => false,
      send: (_to, ...parts) => sent.push(Buffer.concat(parts)) > 0,
    });
    const streams = Array.from({ length: 20 }, (_, at) => 2 * at);
    for (const stream of streams) follower.ask(stream, 'EXISTS k');
    for (const stream of streams) follower.ask(stream, 'GET k');
    follower.ask(40, 'GET k');
    follower.ask(40, 'SET k v');
    follower.ask(40, 'SET k v PX 0');
    deliver();
    clock.turn();
    for (const payload of sent.splice(0)) follower.receive(payload);
    expect(streams.map((stream) => follower.text(stream))).toEqual(
      streams.map(() => ':0\r\n$-1\r\n'),
    );
    // Nothing overtakes the write, which is not committed.
    expect(follower.text(40)).toBe('$-1\r\n');
  });

  it('wait for the first settings of a new cluster', () => {
    const { olderFollowers, state } = leaderGroup(clock, () => ({
      ok: false,
      reason: 'not-leader',
    }));
    const { machine } = state;
    state.replace(new StateMachine());
    follower.usersMark = 0;
    follower.ask(2, 'INCR n');
    const reader = new ByteReader(follower.take());
    reader.u8();
    olderFollowers.received('n2', reader);
    clock.turn();
    expect(olderFollowers.isIdle).toBe(false);
    state.replace(machine);
    clock.turn();
    expect(olderFollowers.isIdle).toBe(true);
  });
});
