/** A transaction runs whole, or a limit stops it and nothing has changed. */
import { describe, expect, it, vi } from 'vitest';
import { newestLevel } from '../../../../src/levels.js';
import { ReplyBuffer } from '../../../../src/resp/reply-buffer.js';
import { nullSink } from '../../../../src/resp/reply-sink.js';
import { commandOfAll } from '../../../../src/resp/words.js';
import { execOpcode } from '../../../../src/statemachine/api/commands.js';
import { boundedCommands } from '../../../../src/statemachine/commands/exec/bounded-tail.js';
import { encodeSettings } from '../../../../src/statemachine/entries/batch-format.js';
import { noHost } from '../../../../src/statemachine/scripts/host.js';
import type { ReadSpec } from '../../../../src/statemachine/specs/command-spec.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine, restored } from '../../command-machine.js';
import { specOf } from '../../words.js';
import { Draw } from '../../write-samples.js';
import {
  type Command,
  drawCommands,
  drawLimits,
  limitsOf,
  transactionOf,
} from './random-transactions.js';

type Settings = Readonly<Record<string, string>>;

const noMemory = /^-EXECABORT .* OOM .* command-memory-limit allows/;
const noWork = /^-EXECABORT .* command-work-limit allows/;
const times = <T>(count: number, make: (nth: number) => T) =>
  Array.from({ length: count }, (_, nth) => make(nth));

function started(settings: Settings = {}, level = newestLevel()): CommandMachine {
  return new CommandMachine(
    Object.entries({ 'maxmemory-policy': 'allkeys-tlru', level: String(level), ...settings }),
  );
}

function limit(node: CommandMachine, limits: ReturnType<typeof limitsOf>): CommandMachine {
  node.replay(encodeSettings(node.nowMs, 0, limits));
  return node;
}

/** Returns the list to which the messages and final events of the node are added. */
function messagesOf({ machine }: CommandMachine): string[] {
  const [messages, events, marks]: [string[], string[], number[]] = [[], [], []];
  machine.scripts.host = { ...noHost, published: ({ payload }) => messages.push(payload) };
  machine.keyspace.listen({
    event: (_kind, name, bytes, start, end) => events.push(`${name} ${bytes.subarray(start, end)}`),
    undoable: (depth) => marks.splice(depth, 1, events.length),
    undone: (depth) => events.splice(marks[depth]!),
    settled: () => messages.push(events.splice(0).join()),
  });
  return messages;
}

/** Runs a transaction for a client that takes streamed replies. */
function execStreamed(node: CommandMachine, commands: readonly Command[]): string {
  const output = new ReplyBuffer(undefined, true);
  node.applyTo(output, execOpcode, transactionOf(commands));
  return drained(output);
}

function drained(output: ReplyBuffer, all = new ReplyBuffer()): string {
  for (;;) {
    for (const part of output.takeParts()) all.raw(part);
    const late = output.nextLate;
    if (late === null) return all.take()!.toString('latin1');
    while (!late.next(all));
    late.close();
    output.endLate();
  }
}

const kinds: readonly Settings[] = [
  { 'memory-capacity': '900000', 'memory-headroom': '90000000', maxmemory: '5000000' },
  {},
  { maxkeys: '60' },
  { maxmemory: '300000', 'keep-prefixes': 'set' },
];

it.each(times(byTier({ quick: 1, usual: 4, full: 40 }), (nth) => nth + 1))(
  'random transactions under low limits run as without limits, or have no effect: seed %i',
  (seed) => {
    const draw = new Draw(seed);
    const settings = kinds[(seed - 1) % kinds.length];
    const [leader, unlimited] = [started(settings), started(settings)];
    const [messages, expected] = [messagesOf(leader), messagesOf(unlimited)];
    let follower = restored(leader);
    const rounds = byTier({ quick: 40, usual: 250 });
    let refused = 0;
    for (let round = 0; round < rounds; round++) {
      const nowMs = leader.nowMs + draw.below(100);
      const nodes = [leader, follower, unlimited];
      for (const node of nodes) node.nowMs = nowMs;
      const [commands, limits] = [drawCommands(draw, nowMs), drawLimits(draw)];
      for (const node of nodes) limit(node, node === unlimited ? limitsOf(0, 0) : limits);
      const title = `round ${round}: ${limits} ${commands.map((each) => each.slice(0, 2))}`;
      const view = draw.below(5) === 0 ? leader.machine.openSnapshot() : null;

      const reply = execStreamed(leader, commands);
      follower.applyTo(nullSink, execOpcode, transactionOf(commands));
      const isRefused = reply.startsWith('-EXECABORT');
      const wanted = unlimited.exec(transactionOf(isRefused ? [] : commands));

      view?.close();
      if (isRefused) refused++;
      else expect(reply === wanted, `${title} ${reply.slice(0, 200)}`).toBe(true);
      expect(reply, title).not.toMatch(/\n-OOM/);
      expect(messages.splice(0), title).toEqual(expected.splice(0));
      expect(leader.state().equals(follower.state()), title).toBe(true);
      for (const node of nodes) {
        limit(node, limitsOf(0, 0));
        // A low limit also lets fewer scripts be stored.
        if (!isRefused) node.runSub('script|flush');
        node.runSub('script|load', 'return 1');
      }
      expect(leader.state().equals(unlimited.state()), title).toBe(true);
      if (draw.below(20) > 0) continue;
      follower = restored(follower);
      follower.entries.push(...leader.entries);
    }
    expect(refused / rounds).toBeGreaterThan(0.1);
    expect(refused / rounds).toBeLessThan(0.7);
  },
);

describe('a transaction', () => {
  const rollUp = [
    ['BITOP', 'OR', 'total', 'a', 'b'],
    ['DEL', 'a', 'b'],
  ];
  const withBitmaps = (level?: number) => {
    const node = started({}, level);
    for (const key of 'ab') node.run('SETRANGE', key, '99999', key);
    return node;
  };

  it('keeps its sources if the result does not fit, which counts once', () => {
    const node = limit(withBitmaps(), limitsOf(0, 99_000));
    expect(node.exec(transactionOf(rollUp))).toMatch(noMemory);
    expect(limit(node, limitsOf(0, 101_000)).exec(transactionOf(rollUp))).toBe(
      '*2\r\n:100000\r\n:2\r\n',
    );
  });

  it('is applied in part at level 9, as in its release', () => {
    const node = limit(withBitmaps(9), limitsOf(0, 101_000));
    expect(node.exec(transactionOf(rollUp))).toMatch(/^\*2\r\n-OOM .*\r\n:2\r\n$/);
  });

  it('is rolled back if a script catches a limit after one of its writes', () => {
    const node = started({ maxmemory: '1000000' });
    const commands = [
      ['SET', 'a', '1'],
      ['EVAL', "redis.pcall('setrange', 'a', 2e6, 'x')", '0'],
    ];
    expect(node.exec(transactionOf(commands))).toMatch(/^-EXECABORT .* larger by itself/);
    expect(node.run('EXISTS', 'a')).toBe(':0\r\n');
  });

  it('leaves the errors of Redis with their commands, even if a script has caught one', () => {
    const caught = "redis.pcall('sadd', 'a', 'x') return redis.call('lpush', 'a', 1)";
    const commands = [
      ['SET', 'a', '1'],
      ['SUNION', 'a'],
      ['EVAL', caught, '0'],
      ['INCR', 'a'],
    ];
    expect(started({ maxmemory: '1000000' }).exec(transactionOf(commands))).toMatch(
      /^\*4\r\n\+OK\r\n(-WRONGTYPE.*\r\n){2}:2\r\n$/,
    );
  });

  it.each([
    ['SETRANGE', 'b', '2000000', 'x'],
    ['RPUSH', 'list', 'x'.repeat(600_000)],
    ['EVAL', "redis.call('setrange', 'b', 2e6, 'x')", '0'],
    ['EVAL', "local function f() return 1 + f() end redis.call('set', 'b', 1) f()", '0'],
    ['SRANDMEMBER', 'b', '-100001'],
    ['BF.RESERVE', 'b', '0.0001', '1000000000'],
    ['JSON.GET', 'b', '$'.padEnd(300_000, '.a')],
  ])('is undone at the other limits that Redis does not have: %s', (...command) => {
    const node = started({ maxmemory: '1000000' });
    node.run('RPUSH', 'list', 'x'.repeat(600_000));
    expect(node.exec(transactionOf([['SET', 'a', '1'], command, ['DEL', 'list']]))).toMatch(
      /^-EXECABORT/,
    );
    expect(node.run('KEYS', '*')).toBe('*1\r\n$4\r\nlist\r\n');
  });

  it.each([
    ['SET', 'RENAME a #'],
    ['RPUSH', 'RENAME a b', 'RPUSH b #'],
    ['RPUSH', 'RPOPLPUSH a b', 'RPUSH b #'],
  ])('does not let a moved value outgrow maxmemory: %s, %s', (store, ...lines) => {
    const node = started({ maxmemory: '100000' });
    node.run(store, 'a', 'x'.repeat(70_000));
    const grow = (bytes: number) =>
      node.exec(
        transactionOf(lines.map((line) => line.replace('#', 'x'.repeat(bytes)).split(' '))),
      );
    expect(grow(31_000)).toMatch(/^-EXECABORT .* larger by itself/);
    expect(node.run('EXISTS', 'a')).toBe(':1\r\n');
    expect(grow(29_000)).not.toContain('-');
    expect(node.run('DBSIZE')).toBe(':1\r\n');
  });

  it('counts the work that was done', () => {
    const node = started();
    for (const key of 'ab') node.run('SADD', key, ...times(6000, String));
    const counts = (most: string) =>
      transactionOf(times(120, () => ['SINTERCARD', '2', 'a', 'b', 'LIMIT', most]));
    expect(limit(node, limitsOf(50_000, 0)).exec(counts('1'))).toBe(
      `*120\r\n${':1\r\n'.repeat(120)}`,
    );
    expect(node.exec(counts('0'))).toMatch(noWork);
  });

  it('needs memory for undo only before a command that a limit may stop', () => {
    const node = started({
      maxmemory: '9000000',
      'memory-capacity': '200000',
      'memory-headroom': '90000000',
    });
    const writes = (prefix: string) => times(3000, (nth) => ['SET', prefix + nth, 'v']);
    limit(node, limitsOf(1000, 20_000)).exec(transactionOf(writes('a')));
    const bounded = [...writes('b'), ['GET', 'b1'], ['LTRIM', 'l', '0', '9'], ['RENAME', 'x', 'y']];
    expect(node.exec(transactionOf([['SUNION', 's'], ...bounded]))).toMatch(/^\*3004/);
    expect(node.exec(transactionOf([...writes('c'), ['SUNION', 's']]))).toMatch(noMemory);
  });

  it('counts the copies of values that it reads and then changes', () => {
    const node = limit(withBitmaps(), limitsOf(0, 1_000_000));
    const turns = (key: string) =>
      times(20, () => [
        ['GET', 'a'],
        ['APPEND', key, 'x'],
      ]).flat();
    expect(execStreamed(node, turns('b'))).toMatch(/^\*40/);
    expect(execStreamed(node, turns('a'))).toMatch(noMemory);
  });

  it('streams ranges whose elements are far longer than the average', () => {
    const node = started();
    node.run('RPUSH', 'list', ...times(100, (nth) => String(nth).padEnd(10_000)));
    node.run('RPUSH', 'list', ...times(1000, String));
    const commands = [...times(3, () => ['LRANGE', 'list', '0', '99']), ['LPOP', 'list', '100']];
    const expected = restored(node).exec(transactionOf(commands));
    const output = new ReplyBuffer(undefined, true);
    output.allowedBytes = () => 100_000;
    node.applyTo(output, execOpcode, transactionOf(commands));
    expect(output.byteLength).toBeLessThan(expected.length / 3);
    expect(drained(output) === expected).toBe(true);
  });

  it.each([['FLUSHALL'], ['HSET', 'h', 'f', 'new']])(
    'copies an element once, however often it has read it before %s',
    (...change) => {
      const node = started();
      const value = 'v'.repeat(20_000);
      node.run('HSET', 'h', 'f', value);
      const commands = [...times(50, () => ['HGET', 'h', 'f']), change];
      const output = new ReplyBuffer(undefined, true);
      node.applyTo(output, execOpcode, transactionOf(commands));
      const all = new ReplyBuffer();
      const bulk = vi.spyOn(all, 'bulk');
      expect(drained(output, all).split(value)).toHaveLength(51);
      expect(new Set(bulk.mock.calls.map(([bytes]) => bytes.buffer)).size).toBe(1);
    },
  );

  it('knows only real commands as bounded', () => {
    expect([...boundedCommands.keys()].map((name) => specOf(name).name)).toEqual([
      ...boundedCommands.keys(),
    ]);
  });
});

it('a write whose reply is too large is refused and changes nothing', () => {
  const node = started();
  const fields = times(100, String);
  node.run('HSET', 'h', ...fields.flatMap((field) => [field, 'v'.repeat(1000)]));
  const take = (bytes: number) =>
    limit(node, limitsOf(0, bytes)).run('HGETDEL', 'h', 'FIELDS', '100', ...fields);
  expect(take(100_000)).toMatch(/^-OOM the command needs more memory/);
  expect(take(102_000)).toBe(`*100\r\n${`$1000\r\n${'v'.repeat(1000)}\r\n`.repeat(100)}`);
});

it('the cost of a merge grows with its input, also in the number of keys', {
  tags: 'release',
}, () => {
  const node = started();
  const run = (words: string[]) => node.runArgs(specOf(words[0]!).opcode, commandOfAll(words));
  const [tiny, large] = [times(18_000, (nth) => `tiny${nth}`), times(200, (nth) => `large${nth}`)];
  for (const key of tiny) node.run('SADD', key, key);
  for (const key of large) node.run('SADD', key, ...times(600, (nth) => `${key}:${nth}`));
  const keys = [...tiny, ...large, ...times(100_000, (nth) => `absent${nth}`)];
  limit(node, limitsOf(60 * 138_000, 16_000_000));
  expect(run(['SUNIONSTORE', 'all', ...keys])).toBe(':138000\r\n');
  expect(run(['SUNION', ...keys])).toMatch(/^\*138000/);
  expect(run(['ZUNIONSTORE', 'ranked', String(keys.length), ...keys])).toBe(':138000\r\n');
  expect(run(['SDIFF', 'all', ...keys.slice(1)])).toBe('*1\r\n$5\r\ntiny0\r\n');
  expect(run(['SINTER', 'all', ...tiny, ...large])).toBe('*0\r\n');
  limit(node, limitsOf(138_000, 0));
  expect(run(['SUNIONSTORE', 'all', ...large])).toMatch(/command-work-limit/);
  expect(node.run('SCARD', 'all')).toBe(':138000\r\n');
});

it('the examples of the manual fit a node of 512 MiB', { tags: 'release' }, () => {
  const node = limit(started(), limitsOf(150_000_000, 55 * 2 ** 20));
  // Longer values are streamed, and count less.
  node.run('SET', 'k', 'v'.repeat(600));
  const values = node.runArgs(
    specOf('mget').opcode,
    commandOfAll(['MGET', ...times(80_000, () => 'k')]),
  );
  expect(values.slice(0, 20)).toMatch(/^\*80000\r\n\$600/);
  const writes = times(100_000, (nth) => ['SET', `k${nth}`, '1']);
  const replies = node.exec(transactionOf([['EVAL', 'return 1', '0'], ...writes]));
  expect(replies.slice(0, 20)).toMatch(/^\*100001\r\n/);
});

it.each([
  [1, 20_000],
  [4, 5000],
])('%i MGETs of %i keys copy few values for a client without memory', (commands, keys) => {
  const node = limit(started(), limitsOf(0, 55 * 2 ** 20));
  node.run('SET', 'k', 'v'.repeat(2700));
  const output = new ReplyBuffer(undefined, true);
  output.allowedBytes = () => 100_000;
  const args = commandOfAll(['MGET', ...times(keys, () => 'k')]);
  const context = node.machine.readContext(node.nowMs, () => 0, true, 0);
  times(commands, () => (specOf('mget') as ReadSpec).read(context, args, output));
  expect(output.heldBytes).toBeLessThan(600 * commands * keys);
  expect(drained(output).length).toBeGreaterThan(2700 * commands * keys);
});
