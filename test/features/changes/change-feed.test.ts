/** The stream of changes contains everything that happened, and is the same at every node. */
import { describe, expect, it } from 'vitest';
import { type Change, positionIn, positionText } from '../../../src/features/changes/change.js';
import { changeLimits } from '../../../src/features/changes/limits.js';
import { newestLevel } from '../../../src/levels.js';
import { TransactionBuilder } from '../../../src/statemachine/commands/transaction.js';
import { typeNamed } from '../../../src/statemachine/commands/value-types.js';
import type { Keyspace } from '../../../src/statemachine/keyspace/keyspace.js';
import { currentLimits, setLimits } from '../../harness/set-limits.js';
import { CommandMachine } from '../../statemachine/command-machine.js';
import { LogMaker } from '../../statemachine/log-maker.js';
import { argsOf, specOf } from '../../statemachine/words.js';
import { FeedWorld } from './feed-world.js';

interface Held {
  readonly type: number;
  readonly bytes: number;
  readonly dueMs: number;
}

/** A copy of the keys, by database and name, that is built only from the changes. */
class Copy {
  private databases = Array.from({ length: 16 }, () => new Map<string, Held>());

  apply(change: Change): void {
    const { event, key, database, otherDatabase, type, valueBytes, ttlMs, timeMs } = change;
    if (event === 'flushall') for (const keys of this.databases) keys.clear();
    else if (event === 'flushdb') this.databases[database]!.clear();
    else if (event === 'swapdb') {
      const { [database]: one, [otherDatabase]: other } = this.databases;
      this.databases[database] = other!;
      this.databases[otherDatabase] = one!;
    } else if (type === null) this.databases[database]!.delete(key!.toString('latin1'));
    else {
      const dueMs = ttlMs === null ? 0 : timeMs + ttlMs;
      const held = { type, bytes: knownBytes(type, valueBytes!), dueMs };
      this.databases[database]!.set(key!.toString('latin1'), held);
    }
  }

  contents(nowMs: number): string[] {
    const lives = ({ dueMs }: Held) => dueMs === 0 || dueMs > nowMs;
    return this.databases
      .flatMap((keys, database) =>
        [...keys]
          .filter(([, held]) => lives(held))
          .map(([key, { type, bytes, dueMs }]) => `${database} ${key} ${type} ${bytes} ${dueMs}`),
      )
      .sort();
  }
}

/** Deliveries and XACK change the size of a stream, and have no event, as in Redis. */
const knownBytes = (type: number, bytes: number) =>
  type === typeNamed('stream')!.code ? 0 : bytes;

function contentsOf(keyspace: Keyspace): string[] {
  const rows: string[] = [];
  for (let slot = 0; slot < keyspace.recordLimit; slot++) {
    if (!keyspace.isLive(slot)) continue;
    const start = keyspace.keyStart(slot);
    const bytes = keyspace.keyBuffer(slot).subarray(start, start + keyspace.keyLength(slot));
    const type = keyspace.typeOf(slot);
    const about = [type, knownBytes(type, keyspace.valueSize(slot)), keyspace.dueMs(slot)];
    const database = keyspace.databaseOf(slot);
    rows.push(`${database} ${Buffer.from(bytes).toString('latin1')} ${about.join(' ')}`);
  }
  return rows.sort();
}

describe('the stream of changes', { tags: 'release' }, () => {
  const maker = new LogMaker(newestLevel(), 7, 1000);
  maker.make();
  const log = maker.machine.entries;

  it('is sufficient to copy the keyspace, including expiration and eviction', {
    tags: 'release',
  }, async () => {
    const world = new FeedWorld();
    const follower = await world.follow();
    const copy = new Copy();
    const events = new Set<string>();
    for (const [at, entry] of log.entries()) {
      world.log.replay(entry);
      world.settle();
      for (const change of follower.changes.splice(0)) {
        events.add(change.event);
        copy.apply(change);
      }
      const { keyspace } = world.log.machine;
      expect(copy.contents(keyspace.nowMs), `after entry ${at + 1}`).toEqual(contentsOf(keyspace));
    }
    expect([...events]).toEqual(
      expect.arrayContaining(['set', 'del', 'expired', 'evicted', 'expire', 'swapdb', 'flushall']),
    );
  });

  it('is the same at two nodes, and continues at the other without gaps', {
    tags: 'release',
  }, async () => {
    const [one, other] = [new FeedWorld(), new FeedWorld()];
    const [whole, first] = [await one.follow(), await other.follow()];
    const half = Math.floor(log.length / 2);
    for (const entry of log) one.log.replay(entry);
    one.settle();
    for (const entry of log.slice(0, half)) other.log.replay(entry);
    other.settle();
    const position = positionIn(other.feed.positionOf(first.reader))!;
    expect(position.index).toBe(half);
    const second = await one.follow({}, position);
    one.settle();
    expect([...first.changes, ...second.changes]).toEqual(whole.changes);
    const middle = whole.changes[100]!;
    const third = await one.follow({}, middle.position);
    one.settle();
    expect(third.changes).toEqual(whole.changes.slice(101));
    expect(positionIn(positionText(middle.position))).toEqual(middle.position);
  });
});

describe('a reader', () => {
  it('receives one change for SET with a TTL, and the state of the key after it', async () => {
    const world = new FeedWorld();
    const { changes } = await world.follow();
    world.log.run('SET', 'a', 'hello', 'EX', '60');
    world.log.run('EXPIRE', 'a', '90');
    world.log.run('RENAME', 'a', 'b');
    world.log.run('DEL', 'b');
    world.log.run('SET', 'c', 'x', 'PXAT', '5');
    world.settle();
    const rows = changes.map(({ event, key, valueBytes, ttlMs }) => [
      event,
      String(key),
      valueBytes,
      ttlMs,
    ]);
    expect(rows).toEqual([
      ['set', 'a', 5, 60_000],
      ['expire', 'a', 5, 90_000],
      ['rename_from', 'a', null, null],
      ['rename_to', 'b', 5, 90_000],
      ['del', 'b', 5, null],
      ['expired', 'c', null, null],
    ]);
    expect(changes.map(({ position }) => positionText(position))).toEqual([
      '1-1',
      '2-1',
      '3-1',
      '3-2',
      '4-1',
      '5-1',
    ]);
  });

  it.each([
    [9, 'nothing was changed', ['a', 'b']],
    [newestLevel(), 'EXECABORT', []],
  ])(
    'receives only what stays of a transaction whose script was ended at level %i',
    async (level, error, keys) => {
      const world = new FeedWorld(new CommandMachine([['level', String(level)]]));
      const follower = await world.follow();
      const builder = new TransactionBuilder();
      const changes = "redis.call('EXPIRE', 'a', 9) redis.call('FLUSHALL')";
      const script = `${changes} while true do redis.call('INCR', 'n') end`;
      const commands = [
        ['SET', 'a', 'hello'],
        ['EVAL', script, '0'],
        ['SET', 'b', 'x'],
      ];
      for (const words of commands) builder.queue(specOf(words[0]!), argsOf(...words));
      const real = currentLimits();
      setLimits({ scriptCallStepsMax: 5000 });
      const reply = world.log.exec(builder.build());
      setLimits(real);
      expect(reply).toContain(error);
      world.log.run('SET', 'later', 'x');
      world.settle();
      expect(follower.changes.map(({ event, key, ttlMs }) => [event, String(key), ttlMs])).toEqual(
        [...keys, 'later'].map((key) => ['set', key, null]),
      );
    },
  );

  it('receives only the keys, databases and kinds of changes that it selects', async () => {
    const world = new FeedWorld();
    const some = await world.follow({ match: Buffer.from('user:*') });
    const gone = await world.follow({ only: 'gone' });
    const second = await world.follow({ database: 2 });
    world.log.run('MSET', 'user:1', 'x', 'job:1', 'x');
    world.log.run('DEL', 'user:1');
    world.log.runIn(2, 'SET', 'job:2', 'x');
    world.log.run('SWAPDB', '2', '3');
    world.log.run('FLUSHALL');
    world.settle();
    const told = (changes: readonly Change[]) => changes.map(({ event, key }) => `${event} ${key}`);
    const whole = ['swapdb null', 'flushall null'];
    expect(told(some.changes)).toEqual(['set user:1', 'del user:1', ...whole]);
    expect(told(gone.changes)).toEqual(['del user:1', ...whole]);
    expect(told(second.changes)).toEqual(['set job:2', ...whole]);
  });

  it('that does not read is ended with a reason', { tags: 'release' }, async () => {
    const world = new FeedWorld();
    const slow = await world.follow();
    slow.isFull = true;
    const newest = await world.follow({ newest: 3 });
    const key = 'k'.repeat(600_000);
    const count = Math.ceil(changeLimits.changesBytesMax / key.length) + 20;
    for (let each = 0; each < count; each++) {
      world.log.run('SET', `${each}${key}`, 'x');
      world.settle();
    }
    expect([slow.ending, slow.changes.length]).toEqual(['too-old', 0]);
    expect(newest.ending).toBeNull();
    expect(newest.changes.length + newest.skipped).toBe(count);
    await expect(world.follow({}, { index: 1, ordinal: 1 })).rejects.toThrow('too-old');
    await expect(world.follow({}, { index: count - 1, ordinal: 1 })).resolves.toBeTruthy();
  });

  it('must start again after a snapshot, and after a key that is too long', async () => {
    const world = new FeedWorld();
    const first = await world.follow();
    world.feed.replaced();
    world.settle();
    expect(first.ending).toBe('too-old');
    const second = await world.follow();
    world.log.run('MSET', 'k'.repeat(changeLimits.changesPieceBytes), 'x', 'next', 'x');
    world.settle();
    expect(second.ending).toBe('too-old');
    const third = await world.follow({}, { index: 1, ordinal: 1 });
    world.settle();
    expect(third.changes.map(({ key }) => String(key))).toEqual(['next']);
  });

  it('with a position of another log is refused', async () => {
    const world = new FeedWorld();
    await expect(world.follow({}, { index: 9, ordinal: 1 })).rejects.toThrow('too-old');
  });
});

it('changes are recorded while they are read, and for some minutes after', async () => {
  const world = new FeedWorld();
  const { keyspace } = world.log.machine;
  expect(keyspace.listener).toBeNull();
  const { reader } = await world.follow();
  expect(world.askedOthers).toBe(1);
  world.nowMs += changeLimits.changesHeldMs * 2;
  world.feed.tick();
  expect(world.askedOthers).toBe(2);
  world.feed.leave(reader);
  world.nowMs += changeLimits.changesHeldMs;
  world.feed.tick();
  expect(keyspace.listener).not.toBeNull();
  world.nowMs += 1;
  world.feed.tick();
  expect(keyspace.listener).toBeNull();
});

it('a leader sends changes at once to nodes where they are read, and many together', () => {
  const world = new FeedWorld();
  world.feed.hold();
  world.log.run('SET', 'a', 'x');
  world.settle();
  expect(world.hurried).toBe(0);
  world.feed.holdForOthers(true);
  for (const key of ['a', 'b', 'c']) world.log.run('SET', key, 'x');
  world.settle();
  expect(world.hurried).toBe(2);
  world.nowMs += 3 * changeLimits.changesAskedAgainMs;
  world.feed.tick();
  world.log.run('SET', 'a', 'x');
  world.settle();
  expect(world.hurried).toBe(2);
});
