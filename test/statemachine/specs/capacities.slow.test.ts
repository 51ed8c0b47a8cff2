/** Writes at the capacities of the state. test/cluster/capacities.test.ts has whole clusters. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { agreedLimits } from '../../../src/agreed-limits.js';
import { newestLevel } from '../../../src/levels.js';
import { UnappliedKeys } from '../../../src/node/operations/unapplied-keys.js';
import type { RaftCore } from '../../../src/raft/raft.js';
import { ReplyBuffer } from '../../../src/resp/reply-buffer.js';
import { nullSink, type StreamedReply } from '../../../src/resp/reply-sink.js';
import {
  dumpedId,
  dumpedNode,
  Kind,
} from '../../../src/statemachine/commands/streams/stream-payload.js';
import { TransactionBuilder } from '../../../src/statemachine/commands/transaction.js';
import { levelSetting } from '../../../src/statemachine/entries/batch-format.js';
import { Int } from '../../../src/statemachine/keyspace/memory/header.js';
import { PAGE_META_WORDS } from '../../../src/statemachine/keyspace/memory/slab.js';
import type { KeyspaceState } from '../../../src/statemachine/keyspace/state/keyspace-state.js';
import { StreamItems } from '../../../src/statemachine/keyspace/trees/stream-items.js';
import { dumpedLength, dumpOf } from '../../../src/statemachine/payloads/dump-format.js';
import { useLimits } from '../../harness/sim/profile.js';
import { hasStreamedReads } from '../../harness/streamed-reads.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { CommandMachine, digestOf, restored } from '../command-machine.js';
import { LogMaker } from '../log-maker.js';
import { argsOf, specOf } from '../words.js';

const refusal = '-OOM command not allowed at the capacity of a node: ';
const noPage = `${refusal}no page of memory is free`;
const newest = [[levelSetting, String(newestLevel())]] as const;
const members = (count: number, from = 0) =>
  Array.from({ length: count }, (_, at) => `${from + at}`.padEnd(200, 'm'));
const blocksOf = ({ machine }: CommandMachine) => machine.keyspace.nodes.blocks;
const bulkIn = (reply: string) => reply.slice(reply.indexOf('\n') + 1, -2);

function use(changes: Readonly<Record<string, number>>): void {
  onTestFinished(useLimits({ scriptCallStepsMax: agreedLimits.scriptCallStepsMax, ...changes }));
}

/** Makes the slab so small that commands cannot open another page. */
function leaveNoPage(machine: CommandMachine): void {
  const slabPagesMax = blocksOf(machine).pages.pageCount + 4;
  use({ slabPagesMax, reservedPages: slabPagesMax, removalPages: 0 });
}

/** Returns true if a follower in this state can tell which keys stay as they are. */
function mayUseLease({ machine }: CommandMachine): boolean {
  const core = { term: 1, lastLogIndex: machine.appliedIndex };
  return new UnappliedKeys().check(core as RaftCore, machine);
}

describe('a write that needs more pages than are left', () => {
  function filled(): CommandMachine {
    const machine = new CommandMachine(newest);
    machine.run('SADD', 'a', ...members(4000));
    machine.run('SADD', 'b', ...members(4000, 4000));
    machine.run('COPY', 'a', 'copy');
    machine.run('RPUSH', 'list', ...members(6000));
    return machine;
  }

  const script = "redis.call('DEL', 'list') pcall(redis.pcall, 'SUNIONSTORE', 'to', 'a', 'a', 'b')";

  it('is refused and changes nothing, whatever made it allocate', { tags: 'release' }, () => {
    const machine = filled();
    const payload = bulkIn(machine.run('DUMP', 'list'));
    machine.runSub('script|load', script);
    leaveNoPage(machine);
    const untouched = restored(machine);
    for (const words of [
      ['SUNIONSTORE', 'to', 'a', 'b'],
      ['ZUNIONSTORE', 'to', '2', 'a', 'b'],
      ['SORT', 'list', 'ALPHA', 'STORE', 'to'],
      ['RESTORE', 'to', '0', payload],
      ['SPOP', 'copy', '3000'],
      ['MSET', 'a', 'short', 'to', 'v'.repeat(100_000)],
      ['EVAL', script, '0'],
    ]) {
      expect(machine.run(...words), words[0]).toMatch(new RegExp(`^${noPage}[^\n]*\n$`));
      untouched.run('DBSIZE');
      expect(digestOf(machine), words[0]).toBe(digestOf(untouched));
    }
    expect(machine.run('DEL', 'a', 'b', 'copy', 'list')).toBe(':4\r\n');
  });

  it('undoes its transaction, and its refusal is repeated by TGCACHE ONCE', () => {
    const machine = filled();
    leaveNoPage(machine);
    const union = ['SUNIONSTORE', 'to', 'a', 'b'];
    const builder = new TransactionBuilder();
    for (const words of [union, ['DEL', 'copy']]) {
      builder.queue(specOf(words[0]!), argsOf(...words), 0);
    }
    expect(machine.exec(builder.build())).toMatch(/^-EXECABORT .* no page of memory is free/);
    const session = machine.openSession();
    expect(machine.once(session, 1, ...union)).toContain(noPage);
    machine.run('DEL', 'a', 'b');
    expect(machine.once(session, 1, ...union)).toContain(noPage);
  });

  it('gets the pages for removals if it removes members', () => {
    const machine = filled();
    const { openPages } = blocksOf(machine);
    use({ slabPagesMax: openPages + 100, reservedPages: 0, removalPages: 100 });
    expect(machine.run('SUNIONSTORE', 'to', 'a', 'b')).toContain(noPage);
    expect(machine.run('SPOP', 'copy', '3000')).toMatch(/^\*3000\r\n/);
    const popped = members(5000).map((member) => `$200\r\n${member}\r\n`);
    expect(machine.run('LPOP', 'list', '5000')).toBe(`*5000\r\n${popped.join('')}`);
  });

  it('waits if it is the expiry of fields in shared nodes, and other keys expire', {
    tags: 'release',
  }, () => {
    const machine = new CommandMachine(newest);
    const fields = members(3000);
    const expiring = fields.filter((_, at) => at % 4 === 0);
    machine.run('HSET', 'hash', ...fields.flatMap((field) => [field, 'v']));
    machine.run('HPEXPIRE', 'hash', '100', 'FIELDS', String(expiring.length), ...expiring);
    for (let copy = 0; copy < 10; copy++) machine.run('COPY', 'hash', `copy${copy}`);
    machine.run('SET', 'short', 'v', 'PX', '200');
    leaveNoPage(machine);
    machine.nowMs += 200;
    for (let entry = 0; entry < 20; entry++) machine.run('DBSIZE');
    const { keyspace } = machine.machine;
    expect([keyspace.stats.expired, keyspace.stats.expiredMembers]).toEqual([1, 0]);
    expect(machine.run('HEXISTS', 'copy0', expiring[0]!)).toBe(':0\r\n');
    expect(mayUseLease(machine)).toBe(false);
    use({ slabPagesMax: 1000 });
    keyspace.listen(null);
    expect(mayUseLease(machine)).toBe(false);
    expect(mayUseLease(restored(machine))).toBe(false);
    machine.nowMs += agreedLimits.expiryRetryMs;
    for (let entry = 0; entry < 20; entry++) machine.run('DBSIZE');
    expect(keyspace.stats.expiredMembers).toBe(11 * expiring.length);
    expect(mayUseLease(machine)).toBe(true);
    expect(mayUseLease(restored(machine))).toBe(true);
    machine.run('SET', 'long', 'v', 'EX', '3600');
    expect(mayUseLease(restored(machine))).toBe(true);
  });
});

describe('a log with every write command', { tags: 'release' }, () => {
  const maker = new LogMaker(newestLevel(), undefined, Number.POSITIVE_INFINITY);
  let replies: readonly string[] | null = null;

  /** Returns the replies, and replaces the machine by a restored one a few times. */
  function replay(first: CommandMachine, restores = true): [string[], CommandMachine] {
    let machine = first;
    const found = maker.machine.entries.map((entry, at) => {
      if (restores && at % 1000 === 700) machine = restored(machine);
      return machine.replay(entry);
    });
    return [found, machine];
  }

  function usualReplies(): readonly string[] {
    if (replies === null) maker.make();
    replies ??= replay(new CommandMachine(), false)[0];
    return replies;
  }

  it('gives the same replies and the same state if each write runs on trial', {
    tags: 'release',
  }, () => {
    const usual = usualReplies();
    use({ slabPagesMax: 100, reservedPages: 0, removalPages: 0 });
    const [found, machine] = replay(new CommandMachine());
    expect(found).toEqual(usual);
    expect(digestOf(machine)).toBe(digestOf(maker.machine));
  });

  it('is refused in part with few pages, equally on a node that was restored', {
    tags: 'release',
  }, () => {
    usualReplies();
    use({ slabPagesMax: 24, reservedPages: 4, removalPages: 4 });
    const [found, machine] = replay(new CommandMachine(), false);
    const [again, other] = replay(new CommandMachine());
    expect(found.filter((reply) => reply.includes(noPage)).length).toBeGreaterThan(50);
    expect(again).toEqual(found);
    expect(digestOf(other)).toBe(digestOf(machine));
  });

  it.each([2 ** 14 - 10, 2 ** 15 - 100].slice(0, byTier({ usual: 1, full: 2 })))(
    'gives the same replies from page %i on, where addresses are negative',
    { tags: 'release' },
    (firstPage) => {
      const usual = usualReplies();
      use({ reservedPages: 0, removalPages: 0 });
      const machine = new CommandMachine();
      const found = maker.machine.entries.map((entry) => {
        if (blocksOf(machine).pages.pageCount === 0) skipPages(machine, firstPage);
        return machine.replay(entry);
      });
      expect(found).toEqual(usual);
      expect(blocksOf(machine).pages.pageCount).toBeGreaterThan(firstPage + 20);
    },
  );
});

/** Makes the first pages of an empty or flushed keyspace taken, although they have no memory. */
function skipPages({ machine }: CommandMachine, count: number): void {
  const { blocks, header } = Reflect.get(machine.keyspace, 'state') as KeyspaceState;
  for (let page = 0; page < count; page++) blocks.pages.addPage(page, 0);
  blocks.pageMeta.reserve(count * PAGE_META_WORDS);
  header.ints[Int.slabPages] = count;
}

it('trees above 16 GiB are shared, streamed, restored and freed like others', {
  tags: 'release',
}, () => {
  const outcomes = [0, 2 ** 15 - 100].map((firstPage) => {
    let machine = new CommandMachine(newest);
    skipPages(machine, firstPage);
    const elements = members(3000).map((element, at) => element.repeat(at % 10 === 0 ? 3 : 1));
    machine.run('RPUSH', 'list', ...elements);
    machine.run('ZADD', 'set', ...elements.flatMap((member, at) => [String(at % 7), member]));
    for (const key of ['list', 'set']) machine.run('COPY', key, `${key}2`);
    machine.run('ZREMRANGEBYSCORE', 'set', '2', '3');
    machine.run('DEL', 'set2');
    machine = restored(machine);
    const finish = streamed(machine, 'LRANGE', 'list', '0', '-1');
    const replies = [machine.run('LTRIM', 'list', '1000', '1999'), machine.run('DUMP', 'set')];
    machine.run('DEL', 'list', 'list2', 'set');
    while (machine.machine.keyspace.workOwed) machine.run('DBSIZE');
    expect(blocksOf(machine).liveBytes).toBe(0);
    expect(blocksOf(machine).pages.pageCount).toBeGreaterThan(firstPage);
    return [...replies, finish()];
  });
  expect(outcomes[0]!.at(-1)!.length).toBeGreaterThan(600_000);
  expect(outcomes[1]).toEqual(outcomes[0]);
});

/** Begins a streamed reply. The result reads it. */
function streamed(machine: CommandMachine, ...words: string[]): () => string {
  let late: StreamedReply | null = null;
  const sink = { ...nullSink, late: (reply: StreamedReply) => (late = reply) };
  machine.applyTo(sink, specOf(words[0]!).opcode, argsOf(...words));
  return () => {
    const buffer = new ReplyBuffer();
    while (!late!.next(buffer));
    return buffer.take()!.toString('latin1');
  };
}

it('a reply that would have to follow too many blocks fails alone', () => {
  use({ unreadBlocksMax: 100 });
  const machine = new CommandMachine(newest);
  machine.run('RPUSH', 'nodes', ...members(3000));
  machine.run('RPUSH', 'items', ...members(1000).map((member) => member.repeat(2)));
  const replies = ['nodes', 'items'].map((key) => streamed(machine, 'LRANGE', key, '0', '-1'));
  expect(machine.run('LPOP', 'nodes')).toBe(`$200\r\n${members(1)[0]}\r\n`);
  expect(machine.run('FLUSHALL')).toBe('+OK\r\n');
  for (const finish of replies) expect(finish).toThrow('too large to be read while values change');
});

it('a streamed intersection keeps the long keys of inner nodes', { tags: 'release' }, () => {
  const machine = new CommandMachine(newest);
  const all = Array.from({ length: 6000 }, (_, at) => String(at).padStart(300, 'm'));
  const few = all.filter((_, at) => at % 20 === 0);
  machine.run('ZADD', 'all', ...all.flatMap((member) => ['0', member]));
  machine.run('ZADD', 'few', ...few.flatMap((member) => ['0', member]));
  const words = ['ZINTER', '2', 'few', 'all'];
  const expected = streamed(machine, ...words)();
  const finish = streamed(machine, ...words);
  machine.run('FLUSHALL');
  expect(expected).toMatch(/^\*300\r\n/);
  expect(finish() === expected).toBe(true);
});

describe('RESTORE of a stream', () => {
  it('needs no undo log while many pages are free', () => {
    const machine = new CommandMachine(newest);
    for (const value of members(500)) machine.run('XADD', 's', '*', 'f', value);
    const payload = bulkIn(machine.run('DUMP', 's'));
    const trial = vi.spyOn(machine.machine.keyspace.savepoints, 'beginUndoable');
    expect(machine.run('RESTORE', 'to', '0', payload)).toBe('+OK\r\n');
    expect(trial).not.toHaveBeenCalled();
  });

  it('is refused if its entries repeat long names in more pages than are left', () => {
    const entries = Array.from({ length: 1000 }, (_, at) => ({
      id: BigInt(at + 1),
      isSame: true,
      strings: [Buffer.from('v')],
    }));
    const node = dumpedNode(1n, [Buffer.alloc(10_000, 'n')], entries);
    const facts = [dumpedLength(1000), ...dumpedId(1000n), dumpedLength(0)];
    const payload = Buffer.from(dumpOf(Kind.first, [dumpedLength(1), ...node, ...facts]));
    // The pages would be enough for any other payload of this length.
    use({ slabPagesMax: 200, reservedPages: 0, removalPages: 0, pageBlocksMax: 1 });
    const machine = new CommandMachine(newest);
    expect(machine.run('RESTORE', 'to', '0', payload.toString('latin1'))).toContain(noPage);
  });
});

it('a group uses the numbers of removed consumers again after the highest one', () => {
  use({ streamNumberMax: 3 });
  const machine = new CommandMachine(newest);
  machine.runSub('xgroup|create', 's', 'g', '$', 'MKSTREAM');
  for (let nth = 1; nth <= 8; nth++) {
    machine.run('XADD', 's', `${nth}-0`, 'f', 'v');
    machine.run('XREADGROUP', 'GROUP', 'g', `c${nth}`, 'STREAMS', 's', '>');
    if (nth > 2)
      expect(machine.runSub('xgroup|delconsumer', 's', 'g', `c${nth - 1}`)).toBe(':1\r\n');
  }
  expect(machine.run('XPENDING', 's', 'g', '-', '+', '10').match(/c\d/g)).toEqual(['c1', 'c8']);
  const { keyspace } = machine.machine;
  const stream = keyspace.collection(StreamItems);
  keyspace.openTree(keyspace.find(Buffer.from('s'), 0, 1), stream);
  const consumers = stream.groups.consumers(stream.groups.find(Buffer.from('g'))!);
  expect(consumers.map(({ number }) => number)).toEqual([1, 2]);
});

it('a result that is too large to be collected is refused', () => {
  const machine = new CommandMachine(newest);
  machine.run('GEOADD', 'places', ...members(20).flatMap((member) => ['1', '1', member]));
  const search = ['places', 'FROMLONLAT', '1', '1', 'BYRADIUS', '1', 'km'];
  // With real limits, the size of such values has the write run on trial.
  use({ collectedBytesMax: 3000, foundPositionsMax: 10, slabPagesMax: 100, reservedPages: 0 });
  use({ removalPages: 0 });
  const tooLarge = `${refusal}a result has at most 3000 bytes\r\n`;
  const tooMany = `${refusal}a search finds at most 10 positions\r\n`;
  expect(machine.run('ZUNION', '1', 'places')).toBe(tooLarge);
  expect(machine.run('ZUNIONSTORE', 'to', '1', 'places')).toBe(tooLarge);
  expect(machine.run('GEOSEARCH', ...search)).toBe(tooMany);
  expect(machine.run('GEOSEARCHSTORE', 'to', ...search)).toBe(tooMany);
  expect([machine.run('DBSIZE'), hasStreamedReads(machine.machine.keyspace)]).toEqual([
    ':1\r\n',
    false,
  ]);
});

it('RESTORE refuses a group with more pending entries than it can collect', () => {
  const machine = new CommandMachine(newest);
  machine.runSub('xgroup|create', 's', 'g', '$', 'MKSTREAM');
  for (const id of ['1-0', '2-0']) machine.run('XADD', 's', id, 'f', 'v');
  machine.run('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 's', '>');
  const payload = bulkIn(machine.run('DUMP', 's'));
  use({ restoredPendingMax: 1 });
  expect(machine.run('RESTORE', 'to', '0', payload)).toBe('-ERR Bad data format\r\n');
});
