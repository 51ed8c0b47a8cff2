/** What comparisons with Redis 8.8 and Valkey 9.1 cannot show: time, snapshots, older members. */
import { describe, expect, it } from 'vitest';
import { newestLevel } from '../../../src/levels.js';
import { dumpOf, footerBytes } from '../../../src/statemachine/payloads/dump-format.js';
import { neededLevel } from '../../../src/statemachine/specs/command-spec.js';
import { newerCommands } from '../../harness/conformance/newer-command-generator.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { CommandMachine, restored } from '../command-machine.js';
import { blocksWithout } from '../used-blocks.js';
import { argsOf, specOf } from '../words.js';
import { Draw } from '../write-samples.js';

const start = (level = newestLevel()) => new CommandMachine([['level', String(level)]]);
/** Runs a line, and returns the reply without lengths and line ends. */
const ask = (machine: CommandMachine, line: string) =>
  machine
    .run(...line.split(' '))
    .replace(/([$*]\d+)?\r\n/g, ' ')
    .replace(/ +/g, ' ')
    .trim();
const dump = (machine: CommandMachine, key: string) =>
  machine.run('DUMP', key).replace(/^\$\d+\r\n|\r\n$/g, '');

it.each([
  ['BITOP ONE d a b', '-ERR syntax error'],
  ['BITCOUNT a 1', '-ERR syntax error'],
  ['ZUNION 1 z AGGREGATE COUNT', '-ERR syntax error'],
  ['ZINTERSTORE d 1 z AGGREGATE COUNT', '-ERR syntax error'],
  ['ZSCAN z 0 NOSCORES', '-ERR syntax error'],
  ['GEOSEARCH z BYPOLYGON 3 0 0 1 0 1 1', '-ERR syntax error'],
  ['GEOSEARCHSTORE d z BYPOLYGON 3 0 0 1 0 1 1', '-ERR syntax error'],
  ['HSETEX h NX FIELDS 1 f v', '-ERR unknown argument: NX'],
  ['HSETEX h FIELDS 1 f v EX 10', "-ERR wrong number of arguments for 'hsetex' command"],
  ['HGETEX h FIELDS 1 f PERSIST', '-ERR The `numfields` parameter must match'],
  ['HEXPIRE h 10 FIELDS 1 f NX', '-ERR The `numfields` parameter must match'],
  ['XADD x IDMPAUTO p * f v', '-ERR Invalid stream ID'],
  ['XREADGROUP GROUP g c CLAIM 5 STREAMS x >', '-ERR syntax error'],
])('%s needs level 6, and gets the error of 0.4.0 below it', (line, error) => {
  const words = line.split(' ');
  expect(neededLevel(specOf(words[0]!), argsOf(...words))).toBe(6);
  const [older, newer] = [5, 6].map((level) => {
    const machine = start(level);
    for (const each of ['SET a text', 'ZADD z 1 m', 'XGROUP CREATE x g 0 MKSTREAM']) {
      const [name, ...rest] = each.split(' ');
      if (name === 'XGROUP') machine.runSub('xgroup|create', ...rest.slice(1));
      else ask(machine, each);
    }
    return machine.run(...words);
  });
  expect(older!.slice(0, error.length)).toBe(error);
  expect(newer![0]).not.toBe('-');
});

it.each([
  'ZUNIONSTORE d 2 AGGREGATE COUNT',
  'ZSCAN z 0 MATCH NOSCORES',
  'HSETEX h FIELDS 2 f v EX 10',
  'XADD x * IDMPAUTO p',
  'XREADGROUP GROUP CLAIM 5 STREAMS x >',
])('%s only has names that look like newer options', (line) => {
  const words = line.split(' ');
  expect(neededLevel(specOf(words[0]!), argsOf(...words))).toBeLessThan(6);
});

it('a script passes -0 as 0 from level 6 on', () => {
  const script = "return redis.pcall('INCRBY', 'n', math.ceil(-0.5))";
  expect(start(5).run('EVAL', script, '0')).toMatch(/^-ERR value is not an integer/);
  expect(start(6).run('EVAL', script, '0')).toBe(':0\r\n');
});

describe('producers', () => {
  const facts = (machine: CommandMachine) =>
    machine.runSub('xinfo|stream', 'x').match(/(?<=tracked\r\n:)\d+/g);

  it('are remembered for their time, also in a snapshot and a payload', () => {
    const first = start();
    const id = ask(first, 'XADD x IDMP p m * f v');
    first.nowMs += 60_000;
    ask(first, 'XADD x IDMP q m * f v');
    const machine = restored(first);
    machine.nowMs = first.nowMs + 39_999;
    machine.run('RESTORE', 'x', '0', dump(machine, 'x'), 'REPLACE');
    expect(ask(machine, 'XADD x IDMP p m * f v')).toBe(id);
    expect(facts(machine)).toEqual(['2', '2']);
    machine.nowMs++;
    expect(facts(machine)).toEqual(['1', '1']);
    expect(ask(machine, 'XADD x IDMP p m * f v')).not.toBe(id);
    expect(ask(machine, 'XLEN x')).toBe(':3');
  });

  it('take no more memory however many come and go', () => {
    const machine = start();
    const usedAfter = (from: number) => {
      for (let nth = from; nth < from + 300; nth++) {
        ask(machine, `XADD x MAXLEN 1 IDMP p${nth} m * f v`);
        machine.nowMs += 1000;
      }
      return machine.machine.keyspace.usedBytes;
    };
    expect(usedAfter(1000)).toBe(usedAfter(2000));
    expect(facts(machine)).toEqual(['99', '99']);
    expect(blocksWithout(machine, ['x'])).toBe(0);
  });

  it('XIDMPRECORD names an entry afterwards', () => {
    const machine = start();
    const [one, other] = [ask(machine, 'XADD x * f v'), ask(machine, 'XADD x * f v')];
    expect(facts(machine)).toBeNull();
    expect(ask(machine, `XIDMPRECORD x p m ${one}`)).toBe('+OK');
    expect(ask(machine, `XIDMPRECORD x p m ${other}`)).toMatch(/^-ERR IID already exists/);
    expect(ask(machine, 'XIDMPRECORD x p n 1-0')).toBe('-ERR No such message in stream');
    expect(ask(machine, 'XADD x IDMP p m * f v')).toBe(one);
  });
});

function withEntries(count: number): CommandMachine {
  const machine = start();
  for (let id = 1; id <= count; id++) ask(machine, `XADD x ${id}-0 f v`);
  machine.runSub('xgroup|create', 'x', 'g', '0');
  return machine;
}

describe('CLAIM', () => {
  it('takes released entries, then those that are idle longest, then new ones', () => {
    const machine = withEntries(6);
    ask(machine, 'XREADGROUP GROUP g al COUNT 5 STREAMS x >');
    machine.nowMs += 10;
    ask(machine, 'XCLAIM x g al 0 1-0');
    machine.nowMs += 10;
    ask(machine, 'XCLAIM x g al 0 2-0');
    ask(machine, 'XNACK x g SILENT IDS 1 5-0');
    ask(machine, 'XDEL x 4-0');
    expect(ask(restored(machine), 'XREADGROUP GROUP g bo CLAIM 10 STREAMS x >')).toBe(
      `x 5-0 f v :${machine.nowMs} :0 3-0 f v :20 :1 1-0 f v :10 :2 6-0 f v :0 :0`,
    );
  });

  it('gets past entries that were trimmed, and leaves nothing of removed consumers', () => {
    const machine = withEntries(500);
    ask(machine, 'XREADGROUP GROUP g al STREAMS x >');
    ask(machine, 'XTRIM x MAXLEN 2');
    const claim = 'XREADGROUP GROUP g bo COUNT 1 CLAIM 0 STREAMS x >';
    expect(ask(machine, claim)).toBe('x 499-0 f v :0 :1');
    machine.runSub('xgroup|delconsumer', 'x', 'g', 'bo');
    ask(machine, 'XTRIM x MAXLEN 0 DELREF');
    expect(ask(machine, claim)).toBe('*-1');
    expect(ask(machine, 'XPENDING x g')).toMatch(/^:498 /);
  });
});

it('damaged payloads with producers and released entries are refused, or give a stream', () => {
  const machine = start();
  for (const words of newerCommands('redis', 0, 0).filter(([name]) => name === 'XADD')) {
    machine.run(...words);
  }
  machine.runSub('xgroup|create', 'x', 'g', '0');
  ask(machine, 'XREADGROUP GROUP g al COUNT 3 STREAMS x >');
  ask(machine, 'XNACK x g FAIL IDS 2 2-0 1-0');
  for (const message of ['a m', 'a n', 'b m']) ask(machine, `XADD x IDMP ${message} * f v`);
  const value = Buffer.from(dump(machine, 'x').slice(1, -footerBytes), 'latin1');
  const draw = new Draw(88);
  const outcomes = new Set<string>();
  for (let round = 0; round < byTier({ quick: 150, usual: 600, full: 50_000 }); round++) {
    const damaged = Buffer.from(value);
    damaged[value.length - 1 - draw.below(220)] = draw.of([0, 1, 2, 0x80, 0xff, draw.below(256)]);
    const payload = Buffer.from(dumpOf(27, [damaged])).toString('latin1');
    const reply = machine.run('RESTORE', 'y', '0', payload, 'REPLACE');
    outcomes.add(reply);
    if (reply !== '+OK\r\n') continue;
    expect(ask(machine, 'XADD y IDMP a m * f v')).toMatch(/^\d|^-ERR The stream has exhausted/);
    ask(machine, 'XREADGROUP GROUP g bo CLAIM 0 STREAMS y >');
    expect(machine.run('RESTORE', 'y', '0', dump(machine, 'y'), 'REPLACE')).toBe('+OK\r\n');
  }
  expect([...outcomes].sort()).toEqual(['+OK\r\n', '-ERR Bad data format\r\n']);
  expect(blocksWithout(machine, ['x', 'y', 'p'])).toBe(0);
});

it('a polygon at the edge of the map finds its members', () => {
  const machine = start();
  ask(machine, 'GEOADD g 0 84.5 north 0 -80 south');
  expect(ask(machine, 'GEOSEARCH g BYPOLYGON 4 -170 85 170 85 90 84 -90 84')).toBe('north');
});
