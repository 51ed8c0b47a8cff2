/** Writes that a follower sends to the leader in batches. Both sides are connected directly. */
import { beforeEach, describe, expect, it } from 'vitest';
import { ByteReader } from '../../../src/codec/byte-cursor.js';
import { encodeForwardBatch } from '../../../src/codec/forwarding.js';
import type { Refusal } from '../../../src/group/group.js';
import { limits } from '../../../src/limits.js';
import type { ReceivedCommands } from '../../../src/node/operations/batch.js';
import { UncertainCounts } from '../../../src/node/operations/lost-operations.js';
import { OperationQueue } from '../../../src/node/operations/operation-queue.js';
import { ReceivedBatches } from '../../../src/node/operations/received-batches.js';
import { SentBatches } from '../../../src/node/operations/sent-batches.js';
import type { Execute } from '../../../src/node/operations/waiting-operations.js';
import type { Entry } from '../../../src/raft/types.js';
import { nullSink } from '../../../src/resp/reply-sink.js';
import { BatchWriter } from '../../../src/statemachine/entries/batch-format.js';
import type { KeyspaceSpec } from '../../../src/statemachine/specs/command-spec.js';
import { StateMachine } from '../../../src/statemachine/state-machine.js';
import { argsOf, specOf } from '../../statemachine/words.js';
import { FakeClock } from '../fake-clock.js';
import { type PlainOrigin, plainOrigin } from '../plain-origin.js';

const timeoutTicks = 5;
const stamp = 1_700_000_000_000;

/** Logs what it receives, one entry for each call of propose(). */
class Leader {
  readonly core = { term: 2 };
  isLeader = true;
  refusal: Refusal | null = null;
  levelRefusal: 'older-member' | null = null;
  readonly raised: string[] = [];
  readonly group = {
    spaceAdmission: { fits: () => true },
    isNewestLevel: true,
    raiseLevel: (spec: KeyspaceSpec) => this.raised.push(spec.name) > 0,
    nodes: () => [],
  };
  readonly users = { mark: 7 };
  readonly awaited: string[] = [];
  readonly answers: Uint8Array[] = [];
  readonly queue = new OperationQueue(new BatchWriter(), () => {});
  readonly received: ReceivedBatches;
  readonly log: Entry[];

  constructor(clock: FakeClock, log: Entry[]) {
    this.log = log;
    const awaitedBy = (peer: string, index: number) => this.awaited.push(`${peer} ${index}`);
    const driver = { act: (run: (core: unknown) => void) => run({ awaitedBy }) };
    const writeReceived = (commands: ReceivedCommands, bytes: Uint8Array) =>
      this.queue.forming.pushReceived(commands, bytes);
    this.received = new ReceivedBatches({
      clock,
      group: this.group as never,
      writes: this.group as never,
      level: { writeRefusal: () => this.levelRefusal },
      state: { machine: new StateMachine() },
      consensus: Object.assign(this, { driver }) as never,
      proposer: { writeReceived, proposeFormingBatch() {} },
      users: this.users,
      isHeld: () => false,
      backlogBytesMax: () => Number.POSITIVE_INFINITY,
      refusal: () => this.refusal,
      send: (_to, payload) => this.answers.push(payload) > 0,
    });
  }

  receive(payload: Uint8Array): void {
    const reader = new ByteReader(payload);
    reader.u8();
    this.received.received('n2', reader);
  }

  propose(): void {
    const data = this.queue.forming.finish(stamp, 0);
    const { term } = this.core;
    const index = this.log.length + 1;
    this.log.push({ index, term, kind: 'command', data, configuration: null });
    this.queue.batchLogged({ index, term }, new Uint8Array(0));
  }
}

class Follower {
  core = { term: 2 };
  leader: string | null = 'n1';
  isLeader = false;
  isConnected = true;
  readonly users = { mark: 7 };
  readonly messages: Uint8Array[] = [];
  readonly machine = new StateMachine();
  readonly state = { machine: this.machine, receivedBytes: null as number | null };
  readonly queue: OperationQueue;
  readonly sent: SentBatches;
  readonly lost = new UncertainCounts();
  idle = 0;

  constructor(
    readonly clock: FakeClock,
    readonly log: Entry[],
  ) {
    const execute: Execute = (ops, at, args) => {
      const origin = ops.originAt(at);
      const spec = ops.specAt(at);
      origin.pending--;
      if (spec === null) origin.reply.raw(args.view(0));
      else if (spec.kind === 'read') spec.read(this.machine.presentContext(0), args, origin.reply);
      origin.answered();
    };
    this.queue = new OperationQueue(new BatchWriter(), execute);
    const propose = (data: Uint8Array) => {
      const [index, { term }] = [log.length + 1, this.core];
      log.push({ index, term, kind: 'command', data, configuration: null });
      return { ok: true, index, term };
    };
    this.sent = new SentBatches({
      backlogBytesMax: () => Number.POSITIVE_INFINITY,
      queue: this.queue,
      consensus: Object.assign(this, { propose, stamp: () => stamp }) as never,
      state: this.state,
      users: this.users,
      clock,
      randomU32: () => 5,
      memory: { giveBack() {} },
      isConnected: () => this.isConnected,
      send: (_to, ...parts) => this.messages.push(Buffer.concat(parts)) > 0,
      mayLog: () => true,
      timeoutTicks,
      signal: { changed: () => this.idle++ },
      lost: this.lost,
    });
  }

  /** Sends these writes as one batch. */
  write(origin: PlainOrigin, ...commands: string[]): void {
    for (const command of commands) {
      const words = command.split(' ');
      const spec = specOf(words[0]!);
      if (spec.kind === 'read') this.queue.pushRead(origin, spec, argsOf(...words));
      else this.queue.forming.pushForwardedWrite(origin, spec, argsOf(...words));
    }
    const payload = this.queue.forming.finish(0, 0);
    this.sent.add(this.queue.batchSent(), payload, this.sent.users);
  }

  /** Applies the rest of the log. */
  apply(): void {
    for (const entry of this.log.slice(this.machine.appliedIndex)) {
      this.sent.search(entry);
      const { index, term, data } = entry;
      if (entry.kind === 'command') this.commands(index, term, data);
      else this.machine.skipEntry(index);
    }
    this.clock.turn();
  }

  private commands(index: number, term: number, data: Uint8Array): void {
    const { machine, queue } = this;
    let left = machine.beginEntry(index, data);
    const next = (origin: PlainOrigin | null) => {
      machine.applyNext(origin?.reply ?? nullSink);
      left--;
    };
    const all = left;
    for (let batch = queue.takeBatch(index, term); batch !== null; ) {
      while (all - left < batch.first) next(null);
      queue.walk(batch, next as never);
      batch = queue.takeBatch(index, term);
    }
    while (left > 0) next(null);
    machine.endEntry();
  }

  refusals(payloads: Uint8Array[], from = 'n1'): void {
    for (const payload of payloads.splice(0)) {
      const reader = new ByteReader(payload);
      reader.u8();
      this.sent.refused(from, reader);
    }
    this.clock.turn();
  }

  ticks(count: number): void {
    for (let tick = 0; tick < count; tick++) this.sent.tick(false);
  }
}

let clock: FakeClock;
let log: Entry[];
let leader: Leader;
let follower: Follower;
let origin: PlainOrigin;
const replies = (of = origin) => of.reply.take()?.toString() ?? '';
const deliver = (to = leader) => {
  for (const payload of follower.messages.splice(0)) to.receive(payload);
};
/** Another node becomes the leader and logs its first entry. */
const elect = (term: number) => {
  leader.isLeader = false;
  const next = new Leader(clock, log);
  next.core.term = term;
  follower.core = { term };
  const data = new Uint8Array(0);
  log.push({ index: log.length + 1, term, kind: 'noop', data, configuration: null });
  follower.sent.leaderChanged();
  return next;
};

beforeEach(() => {
  clock = new FakeClock();
  log = [];
  leader = new Leader(clock, log);
  follower = new Follower(clock, log);
  origin = plainOrigin();
});

describe('batches that a follower sends', () => {
  it('are answered by the follower, each command with its own reply', () => {
    const other = plainOrigin();
    follower.write(origin, 'incr n', 'get n', 'set k v');
    follower.write(other, 'incr n');
    leader.queue.forming.pushWrite(plainOrigin(), specOf('incrby'), argsOf('incrby', 'n', '10'));
    deliver();
    leader.propose();
    expect(leader.awaited).toEqual(['n2 1', 'n2 1']);
    follower.write(other, 'incr n');
    deliver();
    leader.propose();
    follower.apply();
    expect(replies()).toBe(':11\r\n$2\r\n11\r\n+OK\r\n');
    expect(replies(other)).toBe(':12\r\n:13\r\n');
    expect([origin.pending, follower.queue.isEmpty, follower.sent.isEmpty]).toEqual([
      0,
      true,
      true,
    ]);
  });

  it('requirement 30: are sent again if the leader was replaced, and take effect once', () => {
    follower.write(origin, 'incr n');
    follower.write(origin, 'incr n');
    leader.isLeader = false;
    deliver();
    follower.refusals(leader.answers);
    expect(follower.messages).toEqual([]);
    const next = elect(3);
    follower.apply();
    deliver(next);
    next.propose();
    follower.apply();
    expect(replies()).toBe(':1\r\n:2\r\n');
  });

  it('are answered truly by the log if the leader is lost', () => {
    follower.write(origin, 'incr n');
    deliver();
    leader.propose();
    follower.write(origin, 'incr n');
    follower.messages.length = 0;
    follower.sent.peerDown('n1');
    const next = elect(3);
    follower.apply();
    expect(replies()).toBe(':1\r\n');
    deliver(next);
    next.propose();
    follower.apply();
    expect(replies()).toBe(':2\r\n');
  });

  it('wait for a probe after a broken connection to the same leader', () => {
    follower.write(origin, 'incr n');
    const lost = follower.messages.splice(0);
    follower.sent.peerDown('n1');
    follower.write(origin, 'incrby n 5');
    expect(follower.messages).toEqual([]);
    follower.ticks(2);
    expect(follower.messages).toHaveLength(1);
    deliver();
    // The leader reads the old connection late.
    leader.receive(lost[0]!);
    leader.propose();
    follower.apply();
    deliver();
    leader.propose();
    follower.apply();
    expect(replies()).toBe(':1\r\n:6\r\n');
  });

  it('are refused in the order of their connection', () => {
    follower.write(origin, 'incr n');
    deliver();
    leader.refusal = 'overloaded';
    follower.write(origin, 'incr n', 'get n');
    deliver();
    leader.refusal = null;
    follower.refusals(leader.answers);
    follower.write(origin, 'incr n');
    deliver();
    expect(replies()).toBe('');
    leader.propose();
    follower.apply();
    expect(replies()).toMatch(/^:1\r\n-TRYAGAIN [^\r]+\r\n-TRYAGAIN [^\r]+\r\n:2\r\n$/);
    expect(follower.queue.isEmpty).toBe(true);
  });

  it('wait until this node knows the users of the leader', () => {
    leader.users.mark = 8;
    follower.write(origin, 'incr n');
    follower.write(origin, 'incr n');
    deliver();
    follower.refusals(leader.answers);
    follower.write(origin, 'incr n');
    expect([follower.messages, replies()]).toEqual([[], '']);
    follower.ticks(1);
    deliver();
    follower.refusals(leader.answers);
    follower.users.mark = 8;
    follower.ticks(1);
    deliver();
    leader.propose();
    follower.apply();
    expect(replies()).toBe(':1\r\n:2\r\n:3\r\n');
  });

  it('have certainly no effect if this node does not learn of the users in time', () => {
    leader.users.mark = 8;
    follower.write(origin, 'incr n');
    for (let tick = 0; tick <= timeoutTicks; tick++) {
      deliver();
      follower.refusals(leader.answers);
      follower.ticks(1);
    }
    expect(replies()).toMatch(/^-TRYAGAIN /);
    expect([follower.queue.isEmpty, follower.lost.list()]).toEqual([true, []]);
  });

  it('wait for earlier ones that were checked with other users', () => {
    follower.write(origin, 'incr n');
    const earlier = follower.messages.splice(0);
    for (const { users } of [leader, follower]) users.mark = 8;
    follower.write(origin, 'incrby n 10');
    expect(follower.messages).toEqual([]);
    leader.receive(earlier[0]!);
    follower.refusals(leader.answers);
    follower.ticks(1);
    deliver();
    leader.propose();
    follower.apply();
    expect(replies()).toBe(':1\r\n:11\r\n');
  });

  it('never overtake each other when the leader takes only the later one', () => {
    leader.users.mark = 8;
    follower.write(origin, 'set k first');
    deliver();
    leader.users.mark = 7;
    follower.write(origin, 'set k second', 'get k');
    deliver();
    follower.refusals(leader.answers);
    follower.ticks(1);
    expect(follower.messages).toEqual([]);
    leader.propose();
    follower.apply();
    expect(replies()).toMatch(/^-TRYAGAIN [^\r]+\r\n\+OK\r\n\$6\r\nsecond\r\n$/);
  });

  it('are checked again, and only what is no longer allowed is refused', () => {
    const denied = plainOrigin();
    const since: number[] = [];
    denied.deniedSince = (index, { name }, args) => {
      since.push(index);
      return name === 'set' ? `NOPERM ${args.text(1)}` : null;
    };
    leader.users.mark = 8;
    follower.queue.forming.pushForwardedWrite(origin, specOf('incr'), argsOf('incr', 'n'));
    follower.write(denied, 'set k v', 'get n', 'incr n');
    deliver();
    follower.refusals(leader.answers);
    follower.users.mark = 8;
    follower.ticks(1);
    deliver();
    leader.propose();
    follower.apply();
    expect(replies()).toBe(':1\r\n');
    expect(replies(denied)).toBe('-NOPERM k\r\n$1\r\n1\r\n:2\r\n');
    expect([since, denied.pending, follower.queue.isEmpty]).toEqual([[0, 0], 0, true]);
  });

  it('are not sent again for a client that has left and may have repeated its command', () => {
    follower.write(origin, 'incr n');
    leader.isLeader = false;
    deliver();
    Object.assign(origin, { isGone: true });
    follower.refusals(leader.answers);
    elect(3);
    follower.apply();
    expect([follower.messages, replies()]).toEqual([[], expect.stringMatching(/^-TRYAGAIN /)]);
    // Commands that can be sent at once are sent, as their client may wait for the reply.
    follower.write(origin, 'incr n');
    expect(follower.messages).toHaveLength(1);
  });

  it('have an unknown outcome if a snapshot may contain their effects', () => {
    follower.write(origin, 'incr n');
    follower.sent.peerDown('n1');
    follower.write(origin, 'incr n');
    follower.state.machine = new StateMachine(undefined, 9);
    follower.sent.stateReplaced();
    expect(replies()).toMatch(/^-UNCERTAIN [^\r]+\r\n-TRYAGAIN /);
    expect(follower.lost.list()).toEqual([[2, 1]]);
  });

  it('have an unknown outcome if a snapshot comes just before they are applied', () => {
    follower.write(origin, 'incr n');
    deliver();
    leader.propose();
    follower.sent.search(log[0]!);
    follower.sent.stateReplaced();
    expect(replies()).toBe('');
    follower.state.machine = new StateMachine(undefined, 1);
    follower.sent.stateReplaced();
    expect(replies()).toMatch(/^-UNCERTAIN /);
    expect([follower.queue.isEmpty, follower.lost.list()]).toEqual([true, [[2, 1]]]);
  });

  it.each(['a snapshot', 'a snapshot after its entry was found', 'silence'])(
    'are not seen by an earlier read of their client, after %s',
    (cause) => {
      const other = plainOrigin();
      follower.queue.pushRead(other, specOf('get'), argsOf('get', 'n'));
      follower.write(origin, 'get n', 'incr n');
      follower.queue.assignToken(1, 0);
      deliver();
      leader.propose();
      if (cause.endsWith('found')) follower.sent.search(log[0]!);
      if (cause === 'silence') follower.ticks(timeoutTicks + 1);
      else {
        follower.state.machine = new StateMachine(undefined, 1);
        follower.sent.stateReplaced();
      }
      follower.queue.confirmThrough(1);
      expect(replies()).toMatch(/^-TRYAGAIN [^\r]+\r\n-UNCERTAIN [^\r]+\r\n$/);
      expect([replies(other), origin.pending]).toEqual(['$-1\r\n', 0]);
    },
  );

  it('fail if no leader logs them in time; what was not sent has certainly no effect', () => {
    follower.write(origin, 'incr n');
    follower.sent.peerDown('n1');
    follower.leader = null;
    follower.write(origin, 'incr n');
    follower.ticks(timeoutTicks);
    expect(replies()).toBe('');
    follower.ticks(1);
    expect(replies()).toMatch(/^-UNCERTAIN [^\r]+\r\n-TRYAGAIN [^\r]+\r\n$/);
    // It is in the log nevertheless. Its reply must not go to anybody.
    deliver();
    leader.propose();
    follower.apply();
    expect([replies(), origin.pending]).toEqual(['', 0]);
  });

  it('do not wait for a snapshot that takes long', () => {
    follower.state.receivedBytes = 0;
    follower.write(origin, 'incr n');
    for (let tick = 0; tick <= timeoutTicks; tick++) follower.sent.tick(true);
    expect(replies()).toMatch(/^-TRYAGAIN .* it was not executed\r\n$/);
  });

  it('are logged here if this node becomes the leader', () => {
    follower.write(origin, 'incr n');
    follower.messages.length = 0;
    follower.isLeader = true;
    follower.leader = 'n2';
    elect(3);
    follower.apply();
    expect(log).toHaveLength(2);
    follower.apply();
    expect(replies()).toBe(':1\r\n');
  });

  it('are not sent while a snapshot comes that could contain their effects', () => {
    follower.state.receivedBytes = 0;
    follower.write(origin, 'incr n');
    follower.ticks(1);
    expect(follower.messages).toEqual([]);
    follower.state.receivedBytes = null;
    follower.sent.stateReplaced();
    follower.ticks(1);
    deliver();
    leader.propose();
    follower.apply();
    expect(replies()).toBe(':1\r\n');
  });

  it('are announced by the leader if it finds a command that may take long', () => {
    const isAnnounced = (...commands: string[]) => {
      follower.write(origin, ...commands);
      deliver();
      leader.propose();
      return leader.queue.mayTakeLong(log.length, 2);
    };
    expect(isAnnounced('set k v', 'incr n')).toBe(false);
    leader.queue.takeBatch(1, 2);
    expect(isAnnounced('set k v', 'sunionstore a b c', 'incr n')).toBe(true);
    leader.queue.takeBatch(2, 2);
    expect(isAnnounced(`mset${' k v'.repeat(501)}`)).toBe(true);
  });

  it('raise the level of the cluster, unless a member may not know the command', () => {
    leader.group.isNewestLevel = false;
    follower.write(origin, 'hset h f v');
    deliver();
    expect(leader.raised).toEqual(['hset']);
    leader.levelRefusal = 'older-member';
    follower.write(origin, 'hset h f v');
    deliver();
    follower.refusals(leader.answers);
    leader.propose();
    follower.apply();
    expect(replies()).toMatch(/^:1\r\n-ERR 'hset' is for clusters whose nodes all know it/);
  });

  it('are not sent to another leader than the one that can raise the level for them', () => {
    follower.isConnected = false;
    const raisesLevel = true;
    follower.queue.forming.pushForwardedWrite(origin, specOf('incr'), argsOf('incr', 'n'));
    const payload = follower.queue.forming.finish(0, 0);
    follower.sent.add(follower.queue.batchSent(), payload, follower.sent.users, raisesLevel);
    follower.isConnected = true;
    follower.ticks(1);
    expect([follower.messages, replies()]).toEqual([[], expect.stringMatching(/^-TRYAGAIN /)]);
  });

  it('contain long commands, which are not copied for the message', () => {
    const value = 'x'.repeat(limits.takenBytesMin);
    follower.write(origin, `set k ${value}`, 'strlen k');
    deliver();
    leader.propose();
    follower.apply();
    expect(replies()).toBe(`+OK\r\n:${value.length}\r\n`);
    const commands = new Uint8Array(limits.takenBytesMin);
    const head = { sender: 1, message: 1, term: 1, usersMark: 1 };
    expect(encodeForwardBatch(head, commands)[1]).toBe(commands);
  });

  it('are not logged if they are damaged', () => {
    follower.write(origin, 'incr n');
    const [message] = follower.messages.splice(0);
    expect(() => leader.receive(message!.subarray(0, message!.length - 1))).toThrow('damaged');
    expect(leader.queue.forming.hasUnlogged).toBe(false);
  });
});
