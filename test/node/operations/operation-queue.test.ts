import { describe, expect, it } from 'vitest';
import type { Origin } from '../../../src/group/origin.js';
import { nodeLimits } from '../../../src/node/limits.js';
import { GroupCommit } from '../../../src/node/operations/group-commit.js';
import { OperationQueue } from '../../../src/node/operations/operation-queue.js';
import type { Execute } from '../../../src/node/operations/waiting-operations.js';
import type { Args } from '../../../src/resp/args.js';
import { nullSink, type ReplySink } from '../../../src/resp/reply-sink.js';
import { RequestParser } from '../../../src/resp/request-parser.js';
import { BatchWriter } from '../../../src/statemachine/entries/batch-format.js';
import type { KeyspaceSpec } from '../../../src/statemachine/specs/command-spec.js';
import { argsOf } from '../../statemachine/words.js';

/** Only the members that the queue uses. */
const write = { kind: 'write', name: 'set', opcode: 1, flags: [] } as unknown as KeyspaceSpec;
const keys = { first: 1, last: 1, step: 1 };
const read = { kind: 'read', name: 'get', opcode: 2, keys } as unknown as KeyspaceSpec;

const refusal = Buffer.from('refused');
const lost = {
  unlogged: Buffer.from('unlogged'),
  unknown: Buffer.from('unknown'),
  read: Buffer.from('read lost'),
};

interface Position {
  readonly index: number;
  readonly term: number;
}

/** Records all events in order. */
class World {
  readonly events: string[] = [];
  /** Groups of keys that were prefetched together. */
  readonly announced: string[][] = [];
  readonly queue: OperationQueue;
  readonly groupCommit: GroupCommit;
  /** Work for the next iteration. */
  private later: (() => void) | null = null;
  private nextIndex = 10;

  constructor() {
    const execute: Execute = (ops, at, args) => {
      const origin = ops.originAt(at);
      origin.pending--;
      const what = ops.specAt(at) === null ? 'reply' : 'read';
      this.events.push(`${(origin as TestOrigin).name} ${what} ${args.text(args.count - 1)}`);
      origin.answered();
    };
    const announce = (keys: Args) => {
      this.announced.push(Array.from({ length: keys.count }, (_, at) => keys.text(at)));
    };
    this.queue = new OperationQueue(new BatchWriter(), execute, announce, (run) => {
      this.later = run;
    });
    this.groupCommit = new GroupCommit(this.queue);
  }

  /** Runs the work for the next iteration. Returns false if there was none. */
  nextTurn(): boolean {
    const run = this.later;
    this.later = null;
    run?.();
    return run !== null;
  }

  propose(): Position {
    const position = { index: this.nextIndex++, term: 3 };
    this.queue.forming.finish(0, 0);
    this.queue.batchLogged(position, refusal);
    return position;
  }

  /** The log refuses the batch. */
  refuse(): void {
    this.queue.forming.finish(0, 0);
    this.queue.batchLogged(null, refusal);
  }

  commit(position: Position): void {
    const batch = this.queue.takeBatch(position.index, position.term);
    expect(batch).not.toBeNull();
    let at = 0;
    this.queue.walk(batch!, () => this.events.push(`apply ${position.index}.${at++}`));
  }
}

class TestOrigin implements Origin {
  readonly reply: ReplySink;
  pending = 0;
  lastWrite = 0;
  readonly database = 0;
  seenIndex = 0;
  readonly tracker = null;
  readonly protocol = 2;
  readonly stale = false;
  answers = 0;
  constructor(
    readonly name: string,
    heard: string[] = [],
  ) {
    const raw = (bytes: Uint8Array) => void heard.push(`${name} hears ${Buffer.from(bytes)}`);
    this.reply = { ...nullSink, raw };
  }
  answered(): void {
    this.answers++;
  }
}

describe('OperationQueue', () => {
  describe('executes no more reads in an event loop iteration than it may', () => {
    const count = 2 * nodeLimits.readsPerIterationMax + 5;
    const names = Array.from({ length: count }, (_, at) => `a read ${at}`);
    const pushAll = ({ queue }: World, origin: Origin) => {
      for (let at = 0; at < count; at++) queue.pushRead(origin, read, argsOf('get', String(at)));
      queue.assignToken(1);
    };

    it('when their round is confirmed', () => {
      const world = new World();
      const [a, b] = [new TestOrigin('a'), new TestOrigin('b')];
      pushAll(world, a);
      world.queue.pushRead(b, read, argsOf('get', 'last'));
      world.queue.assignToken(2);
      world.queue.confirmThrough(2);
      expect(world.events).toHaveLength(nodeLimits.readsPerIterationMax);
      expect(world.nextTurn()).toBe(true);
      expect(world.events).toHaveLength(2 * nodeLimits.readsPerIterationMax);
      expect(world.nextTurn()).toBe(true);
      expect(world.events).toEqual([...names, 'b read last']);
      expect(world.nextTurn()).toBe(false);
      expect(world.queue.isEmpty).toBe(true);
    });

    it('when a write behind them is to be applied', () => {
      const world = new World();
      const a = new TestOrigin('a');
      pushAll(world, a);
      world.queue.forming.pushWrite(a, write, argsOf('set', 'k', 'v'));
      const { index, term } = world.propose();
      const ready = [1, 2, 3].map(() => world.queue.runBefore(index, term));
      expect(ready).toEqual([false, false, true]);
      expect(world.events).toEqual(names);
      world.commit({ index, term });
      expect(world.events.at(-1)).toBe(`apply ${index}.0`);
      expect(a.pending).toBe(0);
    });
  });

  describe('gathers commands', () => {
    /** Proposes one batch after another while the queue wants to. */
    function fill(world: World, batchesMax: number): Position[] {
      const positions: Position[] = [];
      while (positions.length < batchesMax) {
        world.queue.forming.pushWrite(new TestOrigin('a'), write, argsOf('set', 'k', 'v'));
        if (!world.groupCommit.wantsToEndBatch) break;
        positions.push(world.propose());
      }
      return positions;
    }

    it('while enough batches are on their way to the disks', () => {
      const world = new World();
      expect(world.groupCommit.wantsToEndBatch).toBe(false);
      const positions = fill(world, 100);
      expect(positions).toHaveLength(nodeLimits.batchesInFlightMax);
      world.groupCommit.committedThrough(positions[0]!.index);
      expect(world.groupCommit.wantsToEndBatch).toBe(true);
    });

    it('until they are as many as those of each batch on its way', () => {
      const world = new World();
      const push = () =>
        world.queue.forming.pushWrite(new TestOrigin('a'), write, argsOf('set', 'k', 'v'));
      const proposeOf = (commands: number) => {
        for (let at = 0; at < commands; at++) push();
        return world.propose();
      };
      const positions = [proposeOf(3), proposeOf(1)];
      const wanted: boolean[] = [];
      for (let commands = 1; commands <= 3; commands++) {
        push();
        wanted.push(world.groupCommit.wantsToEndBatch);
      }
      expect(wanted).toEqual([false, false, true]);
      world.propose();
      push();
      world.groupCommit.committedThrough(positions[1]!.index);
      expect(world.groupCommit.wantsToEndBatch).toBe(false);
      world.groupCommit.committedThrough(positions[1]!.index + 1);
      expect(world.groupCommit.wantsToEndBatch).toBe(true);
    });

    it('while enough batches wait to be applied', () => {
      const world = new World();
      const positions: Position[] = [];
      for (let more = fill(world, 1); more.length > 0; more = fill(world, 1)) {
        positions.push(...more);
        world.groupCommit.committedThrough(positions.at(-1)!.index);
      }
      expect(positions).toHaveLength(nodeLimits.batchesUnappliedMax);
      world.commit(positions[0]!);
      expect(world.groupCommit.wantsToEndBatch).toBe(true);
    });

    it('and no longer when all that was on its way has failed', () => {
      const world = new World();
      fill(world, 100);
      world.queue.failWrites(lost, { onWait: () => {} });
      expect(fill(world, 100)).toHaveLength(nodeLimits.batchesInFlightMax);
    });
  });

  it('requirement 36: runs a read between the writes of its pipeline, inside the entry', () => {
    const world = new World();
    const a = new TestOrigin('a');
    world.queue.forming.pushWrite(a, write, argsOf('SET', 'k', '1'));
    world.queue.pushRead(a, read, argsOf('GET', 'k'));
    world.queue.forming.pushWrite(a, write, argsOf('SET', 'k', '2'));
    world.commit(world.propose());
    expect(world.events).toEqual(['apply 10.0', 'a read k', 'apply 10.1']);
    expect(a.pending).toBe(0);
    expect(a.answers).toBe(3);
  });

  it('keeps a reply that waits for no round behind an earlier read of its connection', () => {
    const world = new World();
    const a = new TestOrigin('a');
    world.queue.pushRead(a, read, argsOf('GET', 'k'));
    expect(world.queue.assignToken(1)).toBe(true);
    world.queue.pushReply(a, Buffer.from('+PONG'));
    expect(world.queue.assignToken(2)).toBe(false);
    world.queue.releaseLocalReads(2);
    expect(world.events).toEqual([]);
    world.queue.releaseLocalReads(1);
    expect(world.events).toEqual(['a read k', 'a reply +PONG']);
  });

  it('gives a reply that needs a round when it is confirmed, with others of its turn', () => {
    const world = new World();
    const [a, b] = [new TestOrigin('a'), new TestOrigin('b')];
    for (const origin of [a, b]) world.queue.pushReply(origin, Buffer.from('+OK'), 'after-round');
    expect(world.queue.assignToken(1)).toBe(true);
    expect(world.events).toEqual([]);
    world.queue.confirmThrough(1);
    expect(world.events).toEqual(['a reply +OK', 'b reply +OK']);
  });

  it('announces keys before their reads run, turn after turn in the same memory', () => {
    const world = new World();
    const a = new TestOrigin('a');
    for (let token = 1; token <= 5; token++) {
      world.announced.length = 0;
      world.events.length = 0;
      world.queue.pushReply(a, Buffer.from('+PONG'));
      const keys = Array.from({ length: 12 * token }, (_, at) => `${token}.${at}`);
      for (const key of keys) world.queue.pushRead(a, read, argsOf('GET', key));
      world.queue.assignToken(token);
      world.queue.releaseLocalReads(token);
      expect(world.announced.flat()).toEqual(keys);
      expect(Math.max(...world.announced.map((together) => together.length))).toBeLessThan(17);
      expect(world.events).toEqual(['a reply +PONG', ...keys.map((key) => `a read ${key}`)]);
    }
    expect(world.queue.isEmpty).toBe(true);
  });

  it('confirms with a round all reads before it, and none behind it', () => {
    const world = new World();
    const a = new TestOrigin('a');
    for (const [at, key] of ['first', 'second', 'third'].entries()) {
      world.queue.pushRead(a, read, argsOf('GET', key));
      if (at < 2) world.queue.assignToken(at + 1, at + 5);
    }
    expect(world.queue.oldestAskedTick).toBe(5);
    world.queue.confirmThrough(2);
    expect(world.events).toEqual(['a read first', 'a read second']);
    expect(world.queue.oldestAskedTick).toBeNull();
  });

  it('gives up, in order, the reads that wait since before a moment', () => {
    const world = new World();
    const a = new TestOrigin('a');
    for (const tick of [1, 2, 3]) {
      world.queue.pushRead(a, read, argsOf('GET', `at ${tick}`));
      world.queue.assignToken(tick, tick);
    }
    world.queue.failReads(3, ({ pending }) => world.events.push(`failed, ${pending}`));
    world.queue.confirmThrough(3);
    expect(world.events).toEqual(['failed, 3', 'failed, 3', 'a read at 3']);
  });

  it('gives up reads before and after a failed batch in the order of their connection', () => {
    const { queue, events } = new World();
    const [a, b] = [new TestOrigin('a'), new TestOrigin('b')];
    const send = (origin: Origin) => {
      queue.forming.pushForwardedWrite(origin, write, argsOf('SET', 'x', '1'));
      queue.forming.finish(0, 0);
      return queue.batchSent();
    };
    const ask = (key: string) => {
      queue.pushRead(a, read, argsOf('GET', key));
      queue.assignToken(1, 1);
    };
    const batches = [send(b)];
    ask('before');
    batches.push(send(a));
    ask('after');
    const giveUp = () => queue.failReads(2, ({ pending }) => events.push(`failed, ${pending}`));
    giveUp();
    expect(events).toEqual([]);
    const failure = { write: Buffer.from('lost'), read: lost.read, isLeaderLost: true };
    for (const batch of batches) queue.batchFailed(batch, failure);
    expect(events).toEqual(['b reply lost']);
    giveUp();
    expect(events.slice(1)).toEqual(['failed, 3', 'a reply lost', 'failed, 2']);
    expect(queue.isEmpty).toBe(true);
  });

  it('runs reads before the batch that was proposed after them, confirmed or not', () => {
    const world = new World();
    const a = new TestOrigin('a');
    world.queue.pushRead(a, read, argsOf('GET', 'x'));
    world.queue.forming.pushWrite(a, write, argsOf('SET', 'x', '1'));
    world.queue.assignToken(1);
    world.commit(world.propose());
    expect(world.events).toEqual(['a read x', 'apply 10.0']);
  });

  it('requirement 36: a confirmed read waits for an earlier write of its connection', () => {
    const world = new World();
    const a = new TestOrigin('a');
    const b = new TestOrigin('b');
    world.queue.forming.pushWrite(a, write, argsOf('SET', 'x', '1'));
    const position = world.propose();
    world.queue.pushRead(a, read, argsOf('GET', 'x'));
    world.queue.pushRead(b, read, argsOf('GET', 'y'));
    world.queue.assignToken(7);
    world.queue.releaseLocalReads(7);
    expect(world.events).toEqual(['b read y']);
    world.commit(position);
    expect(world.events).toEqual(['b read y', 'apply 10.0', 'a read x']);
    expect(world.queue.waiting.count).toBe(0);
  });

  it('requirement 37: what needs a round is decided when a read arrives', () => {
    const world = new World();
    const [a, b] = [new TestOrigin('a'), new TestOrigin('b')];
    world.queue.pushRead(a, read, argsOf('GET', 'x'), true);
    expect(world.queue.assignToken(1)).toBe(false);
    world.queue.pushRead(a, read, argsOf('GET', 'x'), true);
    world.queue.pushRead(b, read, argsOf('GET', 'y'));
    expect(world.queue.assignToken(2)).toBe(true);
  });

  it('keeps reads behind a batch that was closed in the middle of a turn', () => {
    const world = new World();
    const a = new TestOrigin('a');
    world.queue.pushRead(a, read, argsOf('GET', '1'));
    world.queue.forming.pushWrite(a, write, argsOf('SET', 'x', '1'));
    const first = world.propose();
    world.queue.pushRead(a, read, argsOf('GET', '2'));
    world.queue.forming.pushWrite(a, write, argsOf('SET', 'x', '2'));
    const second = world.propose();
    world.queue.assignToken(1);
    world.commit(first);
    world.commit(second);
    expect(world.events).toEqual(['a read 1', 'apply 10.0', 'a read 2', 'apply 11.0']);
  });

  it('requirement 29: an entry of another term at the index is not the batch', () => {
    const world = new World();
    const a = new TestOrigin('a');
    world.queue.forming.pushWrite(a, write, argsOf('SET', 'x', '1'));
    const position = world.propose();
    expect(world.queue.takeBatch(position.index, position.term + 1)).toBeNull();
  });

  it('requirement 36: gives deferred replies in their place', () => {
    const world = new World();
    const a = new TestOrigin('a');
    world.queue.forming.pushWrite(a, write, argsOf('SET', 'x', '1'));
    world.queue.pushReply(a, Buffer.from('+PONG'));
    world.queue.forming.pushWrite(a, write, argsOf('SET', 'x', '2'));
    world.commit(world.propose());
    expect(world.events).toEqual(['apply 10.0', 'a reply +PONG', 'apply 10.1']);
  });

  it('requirement 28: tells unknown outcomes from those that were never logged', () => {
    const world = new World();
    const a = new TestOrigin('a', world.events);
    const b = new TestOrigin('b', world.events);
    world.queue.forming.pushWrite(a, write, argsOf('SET', 'x', '1'));
    world.propose();
    world.queue.pushReply(a, Buffer.from('+PONG'));
    world.queue.pushRead(b, read, argsOf('GET', 'x'));
    world.queue.forming.pushWrite(b, write, argsOf('SET', 'x', '2'));
    world.queue.pushRead(b, read, argsOf('GET', 'y'));
    const waits: string[] = [];
    world.queue.failWrites(lost, { onWait: (origin) => waits.push((origin as TestOrigin).name) });
    // The next leader confirms the reads; what stands behind them is heard in its place.
    expect(world.events).toEqual(['a hears unknown']);
    expect(new Set(waits)).toEqual(new Set(['a', 'b']));
    world.queue.assignToken(1);
    world.queue.confirmThrough(1);
    expect(world.events.slice(1)).toEqual([
      'a reply +PONG',
      'b read x',
      'b reply unlogged',
      'b read y',
    ]);
    expect([a.pending, b.pending, world.queue.isEmpty]).toEqual([0, 0, true]);
    world.queue.forming.pushWrite(a, write, argsOf('SET', 'x', '3'));
    world.commit(world.propose());
    expect(world.events.at(-1)).toBe('apply 11.0');
  });

  it('gives up a read that could see a later write of its connection', () => {
    const world = new World();
    const a = new TestOrigin('a', world.events);
    world.queue.pushRead(a, read, argsOf('GET', 'w'));
    world.queue.forming.pushWrite(a, write, argsOf('SET', 'x', '1'));
    world.queue.pushRead(a, read, argsOf('GET', 'x'));
    world.queue.forming.pushWrite(a, write, argsOf('SET', 'x', '2'));
    world.queue.pushRead(a, read, argsOf('GET', 'y'));
    world.propose();
    world.queue.failWrites(lost, { onWait: () => {} });
    expect(world.events).toEqual(
      ['read lost', 'unknown', 'read lost', 'unknown'].map((text) => `a hears ${text}`),
    );
    world.queue.assignToken(1);
    world.queue.confirmThrough(1);
    expect(world.events.at(-1)).toBe('a read y');
    expect([a.pending, world.queue.isEmpty]).toEqual([0, true]);
  });

  it('what a refused batch answers waits for no refused batch before it', () => {
    const world = new World();
    const a = new TestOrigin('a');
    for (const value of ['1', '2']) {
      world.queue.forming.pushWrite(a, write, argsOf('SET', 'k', value));
      world.refuse();
      world.queue.assignToken(Number(value));
      world.queue.releaseLocalReads(Number(value));
    }
    world.queue.forming.pushWrite(a, write, argsOf('SET', 'k', '3'));
    world.commit(world.propose());
    expect(world.events).toEqual(['a reply refused', 'a reply refused', 'apply 10.0']);
    expect(world.queue.isEmpty).toBe(true);
  });

  it('a batch that is refused answers its writes in their places, and its reads later', () => {
    const world = new World();
    const a = new TestOrigin('a');
    const b = new TestOrigin('b');
    world.queue.forming.pushWrite(a, write, argsOf('SET', 'x', '0'));
    const before = world.propose();
    world.queue.pushRead(b, read, argsOf('GET', 'first'));
    world.queue.forming.pushWrite(a, write, argsOf('SET', 'x', '1'));
    world.queue.pushRead(a, read, argsOf('GET', 'x'));
    world.queue.pushReply(a, Buffer.from('+PONG'));
    world.queue.forming.pushWrite(b, write, argsOf('SET', 'y', '1'));
    world.refuse();
    expect(world.events).toEqual([]);
    expect([a.pending, b.pending]).toEqual([4, 2]);
    world.queue.assignToken(1);
    world.queue.releaseLocalReads(1);
    expect(world.events).toEqual(['b read first']);
    world.queue.forming.pushWrite(a, write, argsOf('SET', 'x', '2'));
    const after = world.propose();
    world.commit(before);
    world.commit(after);
    expect(world.events.slice(1)).toEqual([
      'apply 10.0',
      'a reply refused',
      'a read x',
      'a reply +PONG',
      'b reply refused',
      'apply 11.0',
    ]);
    expect([a.pending, b.pending]).toEqual([0, 0]);
    expect([world.queue.waiting.count, world.queue.waiting.bytes]).toEqual([0, 0]);
  });

  it('counts what waits in and out alike, however it came over the wire', () => {
    const world = new World();
    const parser = new RequestParser();
    parser.feed(Buffer.from('*2\r\n$3\r\nGET\r\n$1\r\nx\r\n'));
    expect(parser.next()).toBe(true);
    world.queue.pushRead(new TestOrigin('a'), read, parser.args);
    expect([world.queue.waiting.count, world.queue.waiting.bytes]).toEqual([1, 4]);
    world.queue.assignToken(1);
    world.queue.releaseLocalReads(1);
    expect([world.queue.waiting.count, world.queue.waiting.bytes]).toEqual([0, 0]);
  });
});
