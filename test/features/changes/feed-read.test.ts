/**
 * A reader of a feed has the state of the log at each mark, and no state in between that never
 * existed. This holds for any writes, at whichever nodes it continues and from whichever entry.
 */
import { expect, it, vi } from 'vitest';
import {
  type FeedPosition,
  fromBegin,
  parseFeedId,
} from '../../../src/features/changes/feed-id.js';
import { FeedRead } from '../../../src/features/changes/feed-read.js';
import { newestLevel } from '../../../src/levels.js';
import { type Reply, ReplyReader } from '../../../src/resp/reply.js';
import { ReplyBuffer } from '../../../src/resp/reply-buffer.js';
import { typeOfValue } from '../../../src/statemachine/commands/value-types.js';
import type { Keyspace } from '../../../src/statemachine/keyspace/keyspace.js';
import { isTree } from '../../../src/statemachine/keyspace/trees/collection.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { LogMaker } from '../../statemachine/log-maker.js';
import { Draw } from '../../statemachine/write-samples.js';
import { type Entry, entriesIn, isGrowing } from './feed-entry.js';
import { anybody, FeedWorld } from './feed-world.js';

interface Held {
  /** The bytes of a string, or the type of another value. */
  readonly value: string;
  readonly dueMs: number;
}
type Keys = ReadonlyMap<string, Held>;

/** All keys with this prefix are compared. */
const commonPrefix = 'k';
const database = 0;

function keysOf(keyspace: Keyspace): Keys {
  const keys = new Map<string, Held>();
  const text = (bytes: Uint8Array, start: number, length: number) =>
    Buffer.from(bytes.subarray(start, start + length)).toString('latin1');
  for (let slot = 0; slot < keyspace.recordLimit; slot++) {
    if (!keyspace.isLiveIn(slot, database)) continue;
    const buffer = keyspace.keyBuffer(slot);
    const key = text(buffer, keyspace.keyStart(slot), keyspace.keyLength(slot));
    if (!key.startsWith(commonPrefix)) continue;
    const value = isTree(keyspace.typeOf(slot))
      ? typeOfValue(keyspace, slot).name
      : text(buffer, keyspace.valueStart(slot), keyspace.valueLength(slot));
    keys.set(key, { value, dueMs: keyspace.dueMs(slot) });
  }
  return keys;
}

/** The keys after an entry, and the time of the log at that entry. */
interface State {
  readonly keys: Keys;
  readonly nowMs: number;
}

/** One log that is applied at several nodes, each of which may be at another index. */
class Nodes {
  readonly worlds = [new FeedWorld(), new FeedWorld(), new FeedWorld()];
  acknowledged = 0;

  constructor(
    private readonly log: readonly Uint8Array[],
    /** States by index. The first node that applies an entry adds its state. */
    readonly states: State[],
  ) {
    for (const world of this.worlds) {
      world.feed.hold(true);
      world.onCatchUp = () => this.apply(world, this.acknowledged);
    }
  }

  /** Starts a read at each node that waits for keys that nobody writes. */
  async waitForOthers(): Promise<void> {
    for (const { feed } of this.worlds) {
      const wanted = {
        prefix: Buffer.from('other'),
        database,
        delaysFills: false,
        packsFills: false,
        hasValues: false,
        countMax: 1,
      };
      const read = await feed.read(wanted, anybody, null);
      if (typeof read !== 'string') feed.resume(read);
    }
  }

  get isOver(): boolean {
    return this.acknowledged === this.log.length;
  }

  apply(world: FeedWorld, through: number): void {
    const { machine } = world.log;
    while (machine.appliedIndex < through) {
      world.log.replay(this.log[machine.appliedIndex]!);
      const { appliedIndex, keyspace } = machine;
      if (appliedIndex < this.states.length) continue;
      this.states.push({ keys: keysOf(keyspace), nowMs: keyspace.nowMs });
    }
  }

  /** Writes more entries and applies some of them at this node. */
  goOn(draw: Draw, world: FeedWorld): void {
    this.acknowledged = Math.min(this.acknowledged + draw.below(4), this.log.length);
    const { appliedIndex } = world.log.machine;
    this.apply(world, appliedIndex + draw.below(this.acknowledged - appliedIndex + 1));
  }
}

/** Maintains a copy from the entries that it reads, and compares it with the log each time. */
class Copy {
  private held = new Map<string, Held>();
  private isWhole = false;
  private index = 0;

  constructor(
    private readonly nodes: Nodes,
    private readonly prefix: string,
  ) {}

  take(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const index = Number(entry.id.split('-')[0]);
      if (index > this.index) this.compare();
      this.index = index;
      this.apply(entry);
      if (entry.event === 'mark') this.compare();
    }
  }

  private apply({ event, key, value: string, type, ttl, time }: Entry): void {
    if (event === 'mark') this.isWhole = true;
    if (event === 'flushdb' || event === 'flushall') this.held.clear();
    if (key === undefined) return;
    const { nowMs } = this.nodes.states[this.index]!;
    const dueMs = ttl === undefined ? 0 : Number(time ?? nowMs) + Number(ttl);
    const value = string ?? type;
    if (value === undefined) this.held.delete(key);
    else this.held.set(key, { value, dueMs });
  }

  /** Before the first mark, keys may be missing, but each value must have existed. */
  private compare(): void {
    const { keys, nowMs } = this.nodes.states[this.index]!;
    const lives = ({ dueMs }: Held) => dueMs === 0 || dueMs > nowMs;
    const isEqual = (key: string, held: Held) =>
      keys.get(key)?.value === held.value && keys.get(key)?.dueMs === held.dueMs;
    const wrong = [...this.held].filter(([key, held]) => lives(held) && !isEqual(key, held));
    const wanted = [...keys.keys()].filter((key) => key.startsWith(this.prefix));
    const missing = wanted.filter((key) => this.isWhole && !this.held.has(key));
    expect({ wrong, missing }, `at index ${this.index}`).toEqual({ wrong: [], missing: [] });
  }
}

async function readOnce(
  nodes: Nodes,
  world: FeedWorld,
  draw: Draw,
  prefix: string,
  id: string,
): Promise<Entry[]> {
  const countMax = draw.of([1, 2, 5, 1000]);
  const wanted = {
    prefix: Buffer.from(prefix),
    database,
    delaysFills: false,
    packsFills: false,
    hasValues: true,
    countMax,
  };
  const read = await world.feed.read(wanted, anybody, parseFeedId(id, 0) as FeedPosition);
  if (typeof read === 'string') return [];
  if (draw.below(2) === 0) read.endSoon();
  world.feed.resume(read);
  let isOver = false;
  void read.ended.then(() => {
    isOver = true;
  });
  while (!isOver) {
    nodes.goOn(draw, world);
    if (nodes.isOver) read.endSoon();
    world.feed.resume(read);
    world.settleOne();
    await null;
  }
  return (await read.ended) === null ? entriesOf(read) : [];
}

function entriesOf(read: FeedRead): Entry[] {
  const buffer = new ReplyBuffer();
  buffer.array(1);
  buffer.array(2);
  buffer.text('stream');
  read.entries.writeTo(buffer);
  const replies: Reply[] = [];
  new ReplyReader((reply) => replies.push(reply)).take(buffer.take()!);
  return entriesIn(replies[0]);
}

/** Generated commands seldom rename, copy or move a key that exists, so the log ends with some. */
function addMoves({ machine }: LogMaker): void {
  machine.runIn(database, 'flushall');
  for (let round = 0; round < 20; round++) {
    machine.runIn(database, 'set', 'k1:a', `${round}`);
    machine.runIn(database, 'rename', 'k1:a', 'k1:b');
    machine.runIn(database, 'copy', 'k1:b', `k1:${round}`);
    machine.runIn(database, 'move', `k1:${round}`, '1');
  }
}

it('a reader always has a state of the log, and the newest one at each mark', {
  tags: 'release',
}, async () => {
  const maker = new LogMaker(newestLevel(), 20, 10_000);
  maker.make();
  addMoves(maker);
  const log = maker.machine.entries;
  const states: State[] = [{ keys: new Map(), nowMs: 0 }];
  const events = new Set<string | undefined>();
  const runs = [
    [1, commonPrefix],
    [3, 'k1'],
    [2, commonPrefix],
  ] as const;
  for (const [seed, prefix] of runs.slice(0, byTier({ usual: 2, full: 3 }))) {
    const draw = new Draw(seed);
    const nodes = new Nodes(log, states);
    let [copy, id, begun, marks] = [new Copy(nodes, prefix), '0-0', 0, 0];
    while (!nodes.isOver) {
      if (nodes.acknowledged % 10 === 0) await nodes.waitForOthers();
      nodes.goOn(draw, nodes.worlds[0]!);
      const { acknowledged } = nodes;
      const all = await readOnce(nodes, draw.of(nodes.worlds), draw, prefix, id);
      if (all.length === 0) {
        [copy, id] = [new Copy(nodes, prefix), '0-0'];
        begun++;
        continue;
      }
      expect(isGrowing([{ id }, ...all])).toBe(true);
      if (all.at(-1)!.event === 'mark') {
        expect(Number(all.at(-1)!.id.split('-')[0])).toBeGreaterThanOrEqual(acknowledged);
      }
      // Sometimes the remaining entries are lost.
      const taken = draw.below(5) === 0 ? all.slice(0, 1 + draw.below(all.length)) : all;
      copy.take(taken);
      for (const { event } of taken) events.add(event);
      id = taken.at(-1)!.id;
      marks += taken.at(-1)!.event === 'mark' ? 1 : 0;
    }
    expect(marks).toBeGreaterThan(20);
    // SWAPDB
    expect(begun).toBeGreaterThan(0);
  }
  const wanted = 'set del expired evicted expire flushall rename_to copy_to move_from';
  expect(wanted.split(' ').filter((event) => !events.has(event))).toEqual([]);
});

it('the TTL of a current key is the remaining one, however old the newest entry is', async () => {
  const world = new FeedWorld();
  const { log, feed } = world;
  log.run('SET', 'k', 'v', 'PX', '60000');
  log.run('SET', 'late', 'v', 'PX', '5000');
  world.idleMs = 9000;
  const wanted = { database, delaysFills: false, packsFills: false, hasValues: true, countMax: 10 };
  const ttlOf = async (name: string) => {
    const read = await feed.read({ ...wanted, prefix: Buffer.from(name) }, anybody, fromBegin);
    if (typeof read === 'string') throw new Error(read);
    feed.resume(read);
    world.settle();
    expect(await read.ended).toBeNull();
    return entriesOf(read)[0]!.ttl;
  };
  expect(await ttlOf('k')).toBe('51000');
  // Its deadline has passed, but the log does not say so yet. 0 would mean that it has no TTL.
  expect(await ttlOf('late')).toBe('1');
});

it('a change costs only the reads that it concerns', async () => {
  const world = new FeedWorld();
  const readOf = async (prefix: string, from: FeedPosition | null = null) => {
    const wanted = {
      prefix: Buffer.from(prefix),
      database,
      delaysFills: false,
      packsFills: false,
      hasValues: false,
      countMax: 10,
    };
    const read = (await world.feed.read(wanted, anybody, from)) as FeedRead;
    world.feed.resume(read);
    return read;
  };
  const reads = await Promise.all(Array.from({ length: 50 }, (_, at) => readOf(`app${at}:`)));
  const [checks, given] = [
    vi.spyOn(FeedRead.prototype, 'step'),
    vi.spyOn(FeedRead.prototype, 'take'),
  ];
  for (let at = 0; at < 100; at++) world.log.run('SET', `app${at}:key`, 'x');
  world.log.run('SET', 'others', 'x');
  world.settle();
  expect([checks.mock.calls.length, given.mock.calls.length]).toEqual([0, 50]);
  for (const [at, read] of reads.entries()) {
    expect(await read.ended).toBeNull();
    expect(entriesOf(read).map(({ key, event }) => key ?? event)).toEqual([`app${at}:key`, 'mark']);
  }
  // A read that continues need not search the changes to other keys since, however many there are.
  for (let at = 0; at < 100; at++) world.log.run('SET', 'others', 'x');
  const after = { index: world.log.machine.appliedIndex - 90, ordinal: 1, scanCursor: 0 };
  const next = await readOf('app2:', after);
  next.endSoon();
  world.feed.resume(next);
  world.settle();
  expect(await next.ended).toBeNull();
  expect(entriesOf(next).map(({ event }) => event)).toEqual(['mark']);
  expect(checks).not.toHaveBeenCalled();
  vi.restoreAllMocks();
});
