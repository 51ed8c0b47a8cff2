/** A second cluster runs the commands that `export serve` would send, and gets the same keys. */
import { expect, it } from 'vitest';
import { readBatch, SentStates } from '../../../src/move/export/edit-batch.js';
import { TargetCommands } from '../../../src/move/export/target-commands.js';
import type { TargetName } from '../../../src/move/rdb/targets.js';
import type { Reply } from '../../../src/resp/reply.js';
import { CommandGenerator } from '../../harness/conformance/command-generator.js';
import type { Command } from '../../harness/conformance/resp-pipe.js';
import { expectSameKeys } from '../../harness/conformance/same-keys.js';
import { startCluster, startNode } from '../../harness/scenario/index.js';
import type { TestNode } from '../../harness/scenario/test-node.js';
import { ask, logIn } from '../../harness/scenario/users.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { largeKeys, largeValues, smallChange } from '../../move/large-values.js';
import { random } from '../../statemachine/keyspace/keyspace-helpers.js';

const members = 600;

const asBuffers = (value: unknown): Reply =>
  Array.isArray(value)
    ? value.map(asBuffers)
    : value === null
      ? null
      : Buffer.from(String(value), 'latin1');

class Follower {
  private position = '$';
  private readonly sent = new SentStates();
  readonly commands: TargetCommands;
  /** The keys that were sent as a whole, and the names of all commands. */
  readonly whole: string[] = [];
  readonly names: string[] = [];

  constructor(
    private readonly copy: TestNode,
    target: TargetName = 'redis7.4',
  ) {
    this.commands = new TargetCommands(target, () => {});
  }

  /** Copies one batch, and returns whether that was all. */
  async step(from: TestNode): Promise<boolean> {
    const wanted = this.commands.wanted.flatMap(([database, key]) => [database, String(key)]);
    const reply = await from.command('TGCACHE', 'EDITS', this.position, ...wanted);
    const batch = readBatch(asBuffers(reply));
    this.position = batch.position;
    const all = this.sent.newIn(batch).flatMap((edit) => {
      if (edit.form === 'dump' || edit.form === 'string') this.whole.push(String(edit.key));
      return [['SELECT', String(edit.database)], ...this.commands.commandsFor(edit)];
    });
    const texts = all.map((words) => words.map((word) => Buffer.from(word).toString('latin1')));
    this.names.push(...texts.map(([name]) => name!.toLowerCase()));
    const pipe = await this.copy.pipe();
    const errors = (await pipe.ask(texts)).filter(({ raw }) => raw.startsWith('-'));
    expect(errors.map(({ raw }) => raw)).toEqual([]);
    pipe.close();
    return batch.isComplete && this.commands.wanted.length === 0;
  }

  async catchUp(from: TestNode): Promise<void> {
    while (!(await this.step(from)));
  }
}

async function expectSame(node: TestNode, copy: TestNode): Promise<void> {
  await expectSameKeys(await node.pipe(), await copy.pipe());
  const pending = async (each: TestNode) => {
    const pipe = await each.pipe();
    const [all] = await pipe.ask([['XPENDING', 'stream', 'workers', '-', '+', '100000']]);
    // The third field is the time since the delivery.
    return all!.elements?.map(({ elements }) => [0, 1, 3].map((at) => elements![at]!.raw));
  };
  expect(await pending(copy)).toEqual(await pending(node));
}

const seedsFrom = (first: number) => [first, first + 1].slice(0, byTier({ usual: 1, full: 2 }));

it.each(seedsFrom(1))(
  'sends no large value again for small changes (seed %i)',
  { tags: 'release' },
  async (seed) => {
    const cluster = await startCluster();
    const copy = await startNode();
    const follower = new Follower(copy);
    const pick = random(seed);
    await follower.step(cluster.followers[0]!);
    const pipe = await cluster.leader.pipe();
    await pipe.ask(largeValues(members));
    await follower.catchUp(cluster.leader);
    follower.whole.length = 0;
    for (let round = 0; round < 12; round++) {
      await pipe.ask(Array.from({ length: 100 }, () => smallChange(pick, members)).flat());
      // A position is valid at every node.
      await follower.step(cluster.nodes[pick(3)]!);
    }
    await follower.catchUp(cluster.leader);
    await expectSame(cluster.leader, copy);
    expect(largeKeys.filter((key) => follower.whole.includes(key))).toEqual([]);
  },
);

it.each(seedsFrom(3))(
  'runs each edit once while it lags behind other writes (seed %i)',
  { tags: 'release' },
  async (seed) => {
    const [node, copy] = [await startNode(), await startNode()];
    const follower = new Follower(copy);
    const pick = random(seed);
    const generator = new CommandGenerator(pick);
    const undone = "redis.call('RPUSH', 'list', 'undone') while true do end";
    const replacing = (): Command[] => {
      const key = largeKeys[pick(largeKeys.length)]!;
      const all: Command[][] = [
        [
          ['COPY', key, 'other', 'REPLACE'],
          ['RENAME', 'other', key],
        ],
        [
          ['MOVE', key, '1'],
          ['SELECT', '1'],
          ['MOVE', key, '0'],
          ['SELECT', '0'],
        ],
        [['SUNIONSTORE', 'set', 'set', 'small set']],
        [['HPEXPIRE', 'hash', '100000000', 'FIELDS', '1', `f${pick(members)}`]],
        [['XDEL', 'stream', `1-${members - pick(100)}`]],
        [['SELECT', '1'], ['FLUSHDB'], ['SELECT', '0']],
      ];
      return all[pick(all.length)]!;
    };
    await follower.step(node);
    const [pipe, other] = [await node.pipe(), await node.pipe()];
    await other.ask([['SELECT', '2']]);
    for (let round = 0; round < 4; round++) {
      if (round % 2 === 0) await pipe.ask([['FLUSHALL'], ...largeValues(members)]);
      const next = () => (pick(30) === 0 ? replacing() : smallChange(pick, members));
      await pipe.ask(Array.from({ length: 700 }, next).flat());
      const any = Array.from({ length: 200 }, () => generator.one());
      await other.ask(any.filter(([name]) => !/^(swapdb|flushall|select|wait|b.*)$/i.test(name!)));
      await follower.step(node);
    }
    await pipe.ask([['EVAL', undone, '0']]);
    await follower.catchUp(node);
    await expectSame(node, copy);
  },
);

it.each(
  byTier({ quick: 1 }, [
    ['redis8.8', '', ['xadd', 'xsetid', 'xidmprecord', 'xnack']],
    ['redis7.0', 'released', ['xadd', 'xsetid', 'xclaim']],
  ] as const),
)('sends producers and released entries as %s knows them', async (target, owner, sent) => {
  const [node, copy] = [await startNode(), await startNode()];
  const follower = new Follower(copy, target);
  await follower.step(node);
  await (await node.pipe()).ask(largeValues(members));
  await follower.catchUp(node);
  follower.names.length = 0;
  const id = String(await node.command('XADD', 'stream', 'IDMP', 'p', 'm', '*', 'f', 'v'));
  await node.command('XNACK', 'stream', 'workers', 'FAIL', 'IDS', '1', id, 'FORCE');
  await follower.catchUp(node);
  expect(follower.names.filter((name) => name !== 'select')).toEqual(sent);
  expect(await copy.command('XPENDING', 'stream', 'workers', id, id, '1')).toEqual([
    [id, owner, expect.any(Number), 0],
  ]);
  expect(follower.commands.ledger.count('part')).toBe(target === 'redis8.8' ? 0 : 1);
});

it.each(
  byTier({ quick: 1 }, [
    [/'s' is missing the messages .* IDMP$/, 'XADD s IDMP p m * f v', 'XDEL s 1-0', 'DEL s'],
    [
      /'s' is missing the state .* XNACK/,
      'XNACK s g FAIL IDS 1 1-0 FORCE',
      'XDEL s 1-0',
      'XACK s g 1-0',
    ],
    [
      /'s' is missing its settings/,
      'XCFGSET s IDMP-MAXSIZE 7',
      'XDEL s 1-0',
      'XCFGSET s IDMP-MAXSIZE 100',
    ],
  ]),
)('knows that %s at an older server, until that part is gone', async (line, ...writes) => {
  const [node, copy] = [await startNode(), await startNode()];
  const follower = new Follower(copy, 'valkey9');
  await follower.step(node);
  await node.command('XADD', 's', '1-0', 'f', 'v');
  await node.command('XADD', 's', '2-0', 'f', 'v'.repeat(20_000));
  await node.command('XGROUP', 'CREATE', 's', 'g', '0');
  const reports: string[][] = [];
  for (const write of writes) {
    await (await node.pipe()).ask([write.split(' ')]);
    await follower.catchUp(node);
    follower.commands.checkLeftOut();
    await follower.catchUp(node);
    reports.push(follower.commands.ledger.report());
  }
  const lacking = [expect.stringMatching(line), expect.stringContaining('--for redis8.8')];
  expect(reports).toEqual([lacking, lacking, []]);
});

it.each(
  byTier({ quick: 1 }, [
    ['XTRIM stream MINID 1-50 DELREF'],
    ['XADD stream DELREF MAXLEN 50 * f v'],
    // Among different scores each server removes other members.
    ['ZREMRANGEBYLEX zset - [!'],
  ]),
)('sends what %s has removed', async (write) => {
  const [node, copy] = [await startNode(), await startNode()];
  const follower = new Follower(copy);
  await follower.step(node);
  const pipe = await node.pipe();
  const fill = `for at = 1, 1100 do
    redis.call('XADD', 'stream', '1-' .. at, 'field', string.rep(at, 8))
    if at < 100 then redis.call('ZADD', 'zset', at, string.rep(at, 200)) end
  end`;
  await pipe.ask([
    ['EVAL', fill, '0'],
    ['XGROUP', 'CREATE', 'stream', 'workers', '0'],
    ['XREADGROUP', 'GROUP', 'workers', 'c', 'STREAMS', 'stream', '>'],
    ['ZADD', 'zset', '-1', '!'],
  ]);
  await follower.catchUp(node);
  await pipe.ask([write.split(' ')]);
  await follower.catchUp(node);
  await expectSame(node, copy);
  expect(follower.names).not.toContain('zremrangebylex');
});

it.each([
  ['JSON.CLEAR k $.v[1]', '$["v"][1] 0'],
  ['JSON.MERGE k $.v[1] 2', '$["v"][1] 2'],
  ['JSON.NUMINCRBY k $.v[1] 0.25', '$["v"][1] 256.5'],
  ['JSON.SET k $.one[0] {}', '$["one"] [{}]'],
])('sends the result of %s, as Redis 8.8 would do something else', async (write, expected) => {
  const node = await startNode();
  const document = { v: [0.5, 256.25], one: [1], long: 'x'.repeat(20_000) };
  await node.command('JSON.SET', 'k', '$', JSON.stringify(document));
  const [position] = (await node.command('TGCACHE', 'EDITS', '$')) as [string];
  await node.command(...write.split(' '));
  const { edits } = readBatch(asBuffers(await node.command('TGCACHE', 'EDITS', position)));
  const commands = edits.flatMap(({ value }) => value as Buffer[][]);
  expect(commands.map((words) => words.join(' '))).toEqual([`json.set k ${expected}`]);
});

it('names the database of a key that a server lacks', async () => {
  const [node, copy] = [await startNode(), await startNode()];
  const follower = new Follower(copy, 'redis7.0');
  await follower.step(node);
  await (await node.pipe()).ask([
    ['SELECT', '2'],
    ['JSON.SET', 'k', '$', '1'],
  ]);
  await follower.catchUp(node);
  expect(follower.commands.ledger.report()[0]).toMatch(/'k' needs the module .* \(database 2\)$/);
});

it('knows which keys a server lacks, until it can read them again', {
  tags: 'release',
}, async () => {
  const [node, copy] = [await startNode(), await startNode()];
  const follower = new Follower(copy, 'redis7.0');
  await follower.step(node);
  await (await node.pipe()).ask(largeValues(members));
  await follower.catchUp(node);
  await node.command('HEXPIRE', 'hash', 1000, 'FIELDS', 1, 'f1');
  await follower.catchUp(node);
  expect(follower.commands.ledger.report()[0]).toMatch(/'hash' has expiring fields/);
  await node.command('HSET', 'hash', 'f2', 'changed');
  await follower.catchUp(node);
  expect(await copy.command('EXISTS', 'hash')).toBe(0);
  await node.command('HPERSIST', 'hash', 'FIELDS', 1, 'f1');
  await follower.catchUp(node);
  follower.commands.checkLeftOut();
  await follower.catchUp(node);
  expect(follower.commands.ledger.isEmpty).toBe(true);
  await expectSame(node, copy);
});

it("sends blessings and members' TTLs to Redis 8.12, and reports them for others", async () => {
  const [node, newer, older] = [await startNode(), await startNode(), await startNode()];
  const followers = [new Follower(newer, 'redis8.12'), new Follower(older, 'redis8.8')];
  const { ledger } = followers[1]!.commands;
  const change = async (...commands: Command[]) => {
    await (await node.pipe()).ask(commands);
    for (const follower of followers) await follower.catchUp(node);
    return [
      await newer.command('BLESS', 'SCAN', 0, 'NO-EVICT'),
      await newer.command('SPEXPIRETIME', 'set', 'MEMBERS', 1, 'a'),
    ];
  };
  await change();
  await change(['SADD', 'set', 'a', 'x'.repeat(20_000)], ['SET', 'k', 'v']);
  const blessed = await change(
    ['BLESS', 'SET', 'k', 'NO-EVICT'],
    ['SPEXPIREAT', 'set', String(4e12), 'MEMBERS', '1', 'a'],
  );
  expect(blessed).toEqual([['0', ['k']], [4e12]]);
  expect(ledger.report().join()).toMatch(/'set' has expiring members/);
  expect(ledger.report().join()).toMatch(/'k' is missing the protection that BLESS gave it/);
  const cleared = await change(
    ['BLESS', 'CLEAR', 'k', 'NO-EVICT'],
    ['SREM', 'set', 'a'],
    ['SADD', 'set', 'a'],
  );
  expect(cleared).toEqual([['0', []], [-1]]);
  expect(followers[0]!.whole.filter((key) => key === 'set')).toHaveLength(1);
  followers[1]!.commands.checkLeftOut();
  await change();
  expect(ledger.isEmpty).toBe(true);
});

it('refuses positions that it cannot continue, and users that may not read all', async () => {
  const node = await startNode();
  const [position] = (await node.command('TGCACHE', 'EDITS', '$')) as [string];
  const [log] = position.split(':');
  for (const other of [
    `${log}:1`,
    `${log}:999999`,
    `${Number(log) + 1}:${position.split(':')[1]}`,
  ]) {
    await expect(node.command('TGCACHE', 'EDITS', other)).rejects.toThrow(/^TOOOLD/);
  }
  for (const wrong of [['x'], [position, '0'], [position, '16', 'key']]) {
    await expect(node.command('TGCACHE', 'EDITS', ...wrong)).rejects.toThrow(/syntax/);
  }
  await node.command('SWAPDB', 0, 1);
  await expect(node.command('TGCACHE', 'EDITS', position)).rejects.toThrow(/^TOOOLD/);
  const some = await logIn(node, 'some', '~a*', '+@all');
  expect(String(await ask(some, 'TGCACHE EDITS $'))).toMatch(/NOPERM.*all keys/);
  const none = await logIn(node, 'none', '~*', '+@all', '-dump');
  expect(String(await ask(none, 'TGCACHE EDITS $'))).toMatch(/NOPERM/);
});
