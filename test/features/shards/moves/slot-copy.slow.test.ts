/** Keys that are copied while they change arrive as they are, and go on behaving the same. */
import { hash } from 'node:crypto';
import { afterEach, expect, it } from 'vitest';
import { SlotCopy } from '../../../../src/features/shards/moves/slot-copy.js';
import { newestLevel } from '../../../../src/levels.js';
import { specByName } from '../../../../src/statemachine/api/commands.js';
import { slotTable } from '../../../../src/statemachine/api/shards.js';
import { storeMovedKeys } from '../../../../src/statemachine/parts/shards/store-moved-keys.js';
import { currentLimits, setLimits } from '../../../harness/set-limits.js';
import { tinyPages } from '../../../harness/sim/tiny-pages.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { largeKeys, largeValues, smallChange } from '../../../move/large-values.js';
import { CommandMachine } from '../../../statemachine/command-machine.js';
import { random } from '../../../statemachine/keyspace/keyspace-helpers.js';

const limitsBefore = currentLimits();
afterEach(() => setLimits(limitsBefore));

type Words = readonly string[];
const keys = [...largeKeys, 'doc', 'filter', 'long', 'fields'];

function run(machine: CommandMachine, [name, ...words]: Words, database = 0): string {
  if (specByName(name!.toLowerCase())) return machine.runIn(database, name!, ...words);
  return machine.runSub(`${name}|${words[0]}`, ...words.slice(1));
}

class Pair {
  readonly source = new CommandMachine([['level', String(newestLevel())]]);
  readonly target = new CommandMachine([['level', String(newestLevel())]]);
  sentBytes = 0;
  private copy!: SlotCopy;

  constructor(private readonly shiftMs = 0) {
    this.target.nowMs += shiftMs;
    this.target.machine.keyspace.expiry.correctWall(-shiftMs);
  }

  begin(): void {
    const { keyspace } = this.source.machine;
    const listeners = {
      add: (each: SlotCopy) => keyspace.listen(each),
      remove: () => keyspace.listen(null),
    };
    this.copy = new SlotCopy(keyspace, listeners, slotTable([[0, 16_383]]), this.shiftMs);
  }

  pass(ms: number): void {
    for (const machine of [this.source, this.target]) {
      machine.nowMs += ms;
      machine.run('DEL', 'nothing');
    }
  }

  step(): void {
    this.copy.fill();
    this.store();
  }

  catchUp(): void {
    while (!this.copy.isEqual) this.step();
  }

  finish(): void {
    this.pass(0);
    this.catchUp();
    this.copy.seal();
    this.store();
    this.copy.close();
  }

  private store(): void {
    const records = this.copy.batch.take();
    this.sentBytes += records.length;
    if (!storeMovedKeys(this.target.machine.keyspace, records)) throw new Error('a key is missing');
  }
}

function contentOf(machine: CommandMachine): Record<string, string> {
  const { keyspace } = machine.machine;
  const found: Record<string, string> = {};
  for (let record = 0; record < keyspace.recordLimit; record++) {
    if (!keyspace.isLive(record)) continue;
    const name = keyspace
      .keyBuffer(record)
      .subarray(keyspace.keyStart(record), keyspace.valueStart(record));
    const [key, database] = [Buffer.from(name).toString('latin1'), keyspace.databaseOf(record)];
    const replies = ['PEXPIRETIME', 'DUMP'].map((read) => machine.runIn(database, read, key));
    const digest = hash('md5', replies.join());
    const protection = [
      keyspace.protections.reasonOf(record),
      keyspace.protections.isBlessed(record),
    ];
    found[`${database} ${key}`] = `${keyspace.charge(record)} ${protection} ${digest}`;
  }
  return found;
}

function otherValues(members: number): Words[] {
  const all = Array.from({ length: members }, (_, at) => String(at));
  return [
    [
      'JSON.SET',
      'doc',
      '$',
      JSON.stringify({ list: all.map((at) => ({ at, text: at.repeat(20) })) }),
    ],
    ['BF.RESERVE', 'filter', '0.001', String(20 * members)],
    ['HSET', 'long', ...all.flatMap((at) => [at, at.padEnd(400, '.')])],
  ];
}

function otherChange(pick: (bound: number) => number, members: number): Words {
  const [at, ms] = [String(pick(members)), String(1 + pick(3000))];
  const all = [
    ['JSON.SET', 'doc', `$.list[${at}].text`, JSON.stringify(ms.repeat(pick(100)))],
    ['BF.ADD', 'filter', at],
    ['HSET', 'long', at, ms.padEnd(400, '-')],
    ['HPEXPIRE', 'hash', ms, 'FIELDS', '1', `f${at}`],
    ['HPEXPIREAT', 'long', String(1_700_000_001_000 + pick(9000)), 'FIELDS', '1', at],
    ['HSETEX', 'fields', 'PX', ms, 'FIELDS', '1', at, at],
    ['SADDEX', pick(2) === 0 ? 'set' : 'members', 'PX', ms, 'MEMBERS', '1', at],
    ['XNACK', 'stream', 'workers', 'FAIL', 'IDS', '1', `1-${pick(20)}`],
    ['XDEL', 'stream', `1-${at}`],
    ['SET', `key${pick(30)}`, at, 'PX', ms],
  ];
  return all[pick(all.length)]!;
}

function largeChange(pick: (bound: number) => number, members: number): Words[] {
  const key = keys[pick(keys.length)]!;
  const undone = "redis.call('LPOP', 'list', 50) redis.call('DEL', 'long') while true do end";
  const all = [
    [['COPY', key, 'other', 'REPLACE']],
    [
      ['COPY', key, 'other', 'REPLACE'],
      ['RENAME', 'other', key],
    ],
    [
      ['COPY', key, 'moved', 'REPLACE'],
      ['MOVE', 'moved', String(1 + pick(3))],
    ],
    [['LTRIM', 'list', String(pick(members / 2)), '-1']],
    [['ZREMRANGEBYRANK', 'zset', '10', String(pick(members))]],
    [['SET', 'text', 'x'.repeat(pick(9000))]],
    [['PEXPIRE', 'other', '30']],
    [['DEL', 'other']],
    [['BLESS', 'SET', key, 'NO-EVICT']],
    [['BLESS', 'CLEAR', key, 'NO-EVICT']],
    [['EVAL', undone, '0']],
  ];
  return all[pick(all.length)]!;
}

function change(pick: (bound: number) => number, members: number): Words[] {
  if (pick(3) === 0) return [otherChange(pick, members)];
  return smallChange(pick, members).filter((words) => words.length > 1);
}

const seeds = Array.from(
  { length: byTier({ quick: 2, usual: 12, full: 300 }) },
  (_, seed) => seed + 1,
);

it.each(seeds)('the copy equals the source after any writes (seed %i)', (seed) => {
  const [pick, members] = [random(seed), 300];
  setLimits(seed % 2 === 0 ? tinyPages : {}, {
    wholeValueBytesMax: [100, 8000, 1e6][seed % 3]!,
    changingTreeBytesMin: 100,
    moveBatchBytes: 1000 + pick(20_000),
    stringPieceBytes: 500,
    scriptStepsMax: 20_000,
    changedLeavesMax: seed % 5 === 0 ? 3 : 4096,
  });
  const pair = new Pair([0, 3_600_000, -86_400_000, 7][seed % 4]);
  const { source, target } = pair;
  for (const words of [...largeValues(members), ...otherValues(members)]) run(source, words);
  pair.begin();
  for (let round = 0; round < 80; round++) {
    for (let count = pick(20); count > 0; count--) {
      for (const words of (pick(20) === 0 ? largeChange : change)(pick, members))
        run(source, words);
    }
    pair.pass(pick(40));
    pair.step();
  }
  pair.finish();
  expect(contentOf(target)).toEqual(contentOf(source));

  // Equal items would not be enough if the nodes above them led to the wrong leaves.
  for (let round = 0; round < 400; round++) {
    pair.pass(5);
    for (const words of change(pick, members).filter(([name]) => name !== 'SPOP')) {
      expect(run(target, words), String(words)).toBe(run(source, words));
    }
  }
  expect(contentOf(target)).toEqual(contentOf(source));
});

it('a small change of a large value sends little, whatever its type is', () => {
  const [pick, members] = [random(1), byTier({ quick: 1000, usual: 5000 })];
  setLimits({ wholeValueBytesMax: 8000, stringPieceBytes: 1000 });
  const pair = new Pair();
  for (const words of [...largeValues(members), ...otherValues(members)]) run(pair.source, words);
  pair.begin();
  pair.catchUp();
  for (let round = 0; round < 300; round++) {
    const commands = change(pick, members);
    for (const words of commands) run(pair.source, words);
    pair.sentBytes = 0;
    pair.catchUp();
    expect(pair.sentBytes, String(commands)).toBeLessThan(12_000);
  }
});
