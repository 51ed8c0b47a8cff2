/** Fields of hashes that expire: replies as in Redis 7.4 and 8, and what happens in the log. */
import { afterEach, describe, expect, it } from 'vitest';
import { newestLevel } from '../../../../src/levels.js';
import { ReplyBuffer } from '../../../../src/resp/reply-buffer.js';
import { Crc64 } from '../../../../src/statemachine/bytes/crc64.js';
import { encodePulse, encodeWallClock } from '../../../../src/statemachine/entries/batch-format.js';
import {
  dumpedLength,
  dumpedString,
  dumpedTime,
  dumpOf,
} from '../../../../src/statemachine/payloads/dump-format.js';
import { listpackOf } from '../../../../src/statemachine/payloads/listpack.js';
import { neededLevel } from '../../../../src/statemachine/specs/command-spec.js';
import { StateMachineRestorer } from '../../../../src/statemachine/state-machine.js';
import { useLimits } from '../../../harness/sim/profile.js';
import { CommandMachine } from '../../command-machine.js';
import { drain, stringsOf } from '../../long-replies.js';
import { argsOf, specOf } from '../../words.js';

const newest = [['level', String(newestLevel())]] as const;
const startMs = 1_700_000_000_000;
const bytesOf = (text: string) => Buffer.from(text, 'latin1');

let restoreLimits = () => {};
afterEach(() => restoreLimits());

class Machine extends CommandMachine {
  readonly events: string[] = [];

  constructor() {
    super(newest);
    this.machine.keyspace.listen({
      event: (kind, name, bytes, start, end) => {
        if (kind === 'n' || kind === 'm') return;
        this.events.push(`${name} ${Buffer.from(bytes.subarray(start, end)).toString('latin1')}`);
      },
      settled: () => {},
    });
  }

  /** Runs a command. Returns the items of the reply, such as "1 nil", or the error. */
  say(text: string): string {
    const reply = this.run(...text.split(' '));
    if (reply[0] === '-') return reply.slice(1, -2);
    return reply
      .replaceAll('$-1\r\n', 'nil\r\n')
      .split('\r\n')
      .filter((line) => line !== '' && line[0] !== '*' && line[0] !== '$')
      .map((line) => line.replace(/^[:+]/, ''))
      .join(' ');
  }

  pass(ms: number): void {
    this.nowMs += ms;
    this.pulse();
  }

  pulse(): void {
    this.replay(encodePulse(this.nowMs, 1));
  }

  takeEvents(): string {
    return this.events.splice(0).join(', ');
  }

  payloadOf(key: string): string {
    const reply = this.run('DUMP', key);
    return reply.slice(reply.indexOf('\r\n') + 2, -2);
  }
}

/** A small hash, and one whose fields are sorted by their hashes. */
const sizes: readonly (readonly [string, number])[] = [
  ['a small hash', 0],
  ['a large hash', 600],
];

function machineWith(others: number): Machine {
  const machine = new Machine();
  const more = Array.from({ length: others }, (_, at) => [`other:${at}`, 'x']).flat();
  machine.run('HSET', 'h', 'a', '1', 'b', '2', 'c', '3', ...more);
  machine.takeEvents();
  return machine;
}

describe.each(sizes)('in %s', (_name, others) => {
  it('HEXPIRE and its family follow their conditions', () => {
    const machine = machineWith(others);
    const steps: readonly (readonly [string, string])[] = [
      ['HTTL h FIELDS 2 a none', '-1 -2'],
      ['HEXPIRE h 100 XX FIELDS 1 a', '0'],
      ['HEXPIRE h 100 GT FIELDS 1 a', '0'],
      ['HEXPIRE h 100 NX FIELDS 3 a b none', '1 1 -2'],
      ['HEXPIRE h 50 NX FIELDS 1 a', '0'],
      ['HEXPIRE h 50 GT FIELDS 1 a', '0'],
      ['HEXPIRE h 100 GT FIELDS 1 a', '0'],
      ['HEXPIRE h 100 LT FIELDS 1 a', '0'],
      ['HEXPIRE h 50 LT FIELDS 2 a c', '1 1'],
      ['HPEXPIRE h 70001 GT FIELDS 1 a', '1'],
      ['HPTTL h FIELDS 3 a b c', '70001 100000 50000'],
      ['HTTL h FIELDS 3 a b c', '71 100 50'],
      [`HPEXPIREAT h ${startMs + 5000} FIELDS 1 a`, '1'],
      ['HPEXPIRETIME h FIELDS 1 a', String(startMs + 5000)],
      ['HEXPIRETIME h FIELDS 1 a', String(startMs / 1000 + 5)],
      ['HEXPIREAT h 1 FIELDS 2 a a', '2 -2'],
      ['HEXPIRE h 0 FIELDS 1 b', '2'],
      ['HPERSIST h FIELDS 3 a c other', '-2 1 -2'],
      ['HPERSIST h FIELDS 1 c', '-1'],
      ['HLEN h', String(1 + others)],
      ['HPEXPIRE none 5 FIELDS 2 a b', '-2 -2'],
      ['HTTL none FIELDS 2 a b', '-2 -2'],
      ['HPERSIST none FIELDS 1 a', '-2'],
      ['EXISTS none', '0'],
    ];
    for (const [command, reply] of steps)
      expect([command, machine.say(command)]).toEqual([command, reply]);
  });

  it('HSETEX, HGETEX and HGETDEL change values and times together', () => {
    const machine = machineWith(others);
    const steps: readonly (readonly [string, string])[] = [
      ['HSETEX h FNX EX 10 FIELDS 2 a 9 d 9', '0'],
      ['HSETEX h FXX EX 10 FIELDS 2 a 9 d 9', '0'],
      ['HSETEX h FXX EX 10 FIELDS 2 a 5 b 6', '1'],
      ['HSETEX h FIELDS 1 b 7 KEEP', 'ERR unknown argument: KEEP'],
      ['HSETEX h KEEPTTL FIELDS 1 a 7', '1'],
      ['HTTL h FIELDS 3 a b c', '10 10 -1'],
      ['HSETEX h FIELDS 1 b 7', '1'],
      ['HMGET h a b', '7 7'],
      ['HTTL h FIELDS 2 a b', '10 -1'],
      ['HINCRBY h a 1', '8'],
      ['HINCRBYFLOAT h a 0.5', '8.5'],
      ['HTTL h FIELDS 1 a', '10'],
      ['HSET h a 1', '0'],
      ['HTTL h FIELDS 1 a', '-1'],
      ['HGETEX h PX 500 FIELDS 3 a none b', '1 nil 7'],
      ['HGETEX h FIELDS 1 a', '1'],
      ['HPTTL h FIELDS 2 a b', '500 500'],
      ['HGETEX h PERSIST FIELDS 2 a c', '1 3'],
      ['HPTTL h FIELDS 2 a b', '-1 500'],
      ['HGETEX h EXAT 1 FIELDS 1 b', '7'],
      ['HGETDEL h FIELDS 3 a b a', '1 nil nil'],
      ['HSETEX h PXAT 1 FIELDS 1 c 3', '1'],
      ['HLEN h', String(others)],
      ['HSETEX new FXX FIELDS 1 a 1', '0'],
      ['HSETEX new EXAT 1 FIELDS 1 a 1', '1'],
      ['HGETDEL new FIELDS 1 a', 'nil'],
      ['EXISTS new', '0'],
    ];
    for (const [command, reply] of steps)
      expect([command, machine.say(command)]).toEqual([command, reply]);
  });

  it('fields expire when the log reaches their time', () => {
    const machine = machineWith(others);
    machine.say('HPEXPIRE h 100 FIELDS 2 a b');
    machine.nowMs += 99;
    expect(machine.say('HMGET h a b c')).toBe('1 2 3');
    machine.nowMs++;
    expect(machine.say('HMGET h a b c')).toBe('nil nil 3');
    expect(machine.say('HLEN h')).toBe(String(1 + others));
    expect(machine.say('HPTTL h FIELDS 2 a c')).toBe('-2 -1');
    expect(machine.machine.keyspace.expiry.nextDueMs()).toBe(0);
  });

  it('expired fields are hidden until they are removed, a few with each entry', () => {
    const machine = machineWith(others);
    const fields = Array.from({ length: 300 }, (_, at) => `f${at}`);
    machine.run('HSET', 'h', ...fields.flatMap((field) => [field, 'v']));
    machine.run('HPEXPIRE', 'h', '5', 'FIELDS', '300', ...fields);
    machine.run('HPEXPIREAT', 'h', String(startMs + 5), 'FIELDS', '1', 'a');
    const live = ['b', 'c', ...Array.from({ length: others }, (_, at) => `other:${at}`)].sort();
    restoreLimits = useLimits({ expirePerEntryMax: 10 });
    machine.pass(5);
    expect(machine.machine.keyspace.expiry.isOwed).toBe(true);
    expect(stringsOf(machine.run('HKEYS', 'h')).sort()).toEqual(live);
    expect(machine.say('HLEN h')).toBe(String(live.length));
    expect(stringsOf(machine.run('HRANDFIELD', 'h', '5000')).sort()).toEqual(live);
    const repeated = stringsOf(machine.run('HRANDFIELD', 'h', '-200'));
    expect(repeated.length).toBe(200);
    for (const field of repeated) expect(live).toContain(field);
    expect(live).toContain(machine.say('HRANDFIELD h'));
    const scanned = stringsOf(machine.run('HSCAN', 'h', '0', 'COUNT', '5000')).slice(2);
    expect(scanned.filter((_, at) => at % 2 === 0).sort()).toEqual(live);
    expect(machine.say('HDEL h f299')).toBe('0');
    expect(machine.say('HSETNX h f298 new')).toBe('1');
    expect(machine.say('HSETEX h FNX EX 9 FIELDS 1 f297 new')).toBe('1');
    expect(machine.say('HGETDEL h FIELDS 3 f298 f297 f296')).toBe('new new nil');
    machine.run('RESTORE', 'restored', '0', machine.payloadOf('h'));
    machine.run('COPY', 'h', 'copy');
    for (const key of ['restored', 'copy']) {
      expect(stringsOf(machine.run('HKEYS', key)).sort()).toEqual(live);
    }
    while (machine.machine.keyspace.workOwed) machine.pulse();
    expect(machine.machine.keyspace.expiry.nextDueMs()).toBe(0);
    expect(stringsOf(machine.run('HKEYS', 'h')).sort()).toEqual(live);
  });
});

it('refuses what Redis refuses, in its words', () => {
  const machine = machineWith(0);
  const missing = 'ERR Mandatory argument FIELDS is missing or not at the right position';
  const mismatch = 'ERR The `numfields` parameter must match the number of arguments';
  const tooLate = (command: string) => `ERR invalid expire time in '${command}' command`;
  const refusals: readonly (readonly [string, string])[] = [
    ['HEXPIRE h -1 FIELDS 1 a', 'ERR invalid expire time, must be >= 0'],
    ['HEXPIRE h x FIELDS 1 a', 'ERR value is not an integer or out of range'],
    [`HEXPIRE h ${Math.floor(2 ** 48 / 1000)} FIELDS 1 a`, tooLate('hexpire')],
    [`HPEXPIREAT h ${2 ** 46} FIELDS 1 a`, tooLate('hpexpireat')],
    [`HPEXPIRE h ${2 ** 46 - startMs} FIELDS 1 a`, tooLate('hpexpire')],
    [`HPEXPIRE h ${2 ** 46 - 1 - startMs} FIELDS 1 a`, '1'],
    ['HEXPIRE h 5 FIELDS 0 a', 'ERR Parameter `numFields` should be greater than 0'],
    ['HEXPIRE h 5 FIELDS 2 a', 'ERR wrong number of arguments'],
    ['HEXPIRE h 5 NX FIELDS 1', 'ERR FIELDS requires at least numfields and one field argument'],
    ['HEXPIRE h 5 YY FIELDS 1 a', 'ERR unknown argument: YY'],
    ['HTTL h FIELDS 0 a', 'ERR Number of fields must be a positive integer'],
    ['HTTL h 1 a b', missing],
    ['HPERSIST h FIELDS 1 a b', mismatch],
    ['HGETDEL h FIELDS x a', 'ERR Number of fields must be a positive integer'],
    ['HGETEX h EX 5 KEEPTTL 1 a', 'ERR unknown argument: KEEPTTL'],
    ['HSETEX h EX 5 KEEPTTL FIELDS 1 a 1', 'ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL'],
    ['HSETEX h FNX FXX FIELDS 1 a 1', 'ERR Only one of FXX or FNX arguments can be specified'],
    ['HSETEX h FNX GT FIELDS 1 a 1', 'ERR unknown argument: GT'],
    ['HSETEX h FIELDS 0 a 1', 'ERR invalid number of fields'],
  ];
  for (const [command, text] of refusals) expect(machine.say(command)).toContain(text);
  machine.say('SET s v');
  expect(machine.say('HTTL s FIELDS 1 a')).toMatch(/^WRONGTYPE/);
  for (const words of [
    'HGETEX s FIELDS 1 a',
    'HGETEX s EX x FIELDS 1 a',
    'HGETDEL s FIELDS 5 a',
    'HEXPIRE s x FIELDS 1 a',
    'HPEXPIREAT s 5 FIELDS 0 a',
    'HPERSIST s NONE 1 a',
    'HTTL s NONE 1 a',
  ]) {
    expect(machine.say(words)).toMatch(/^WRONGTYPE/);
  }
  expect(machine.say('HSETEX s NONE FIELDS 1 a 1')).toMatch(/^ERR unknown argument/);
});

it('reports the events of Redis', () => {
  const machine = machineWith(0);
  const steps: readonly (readonly [string, string])[] = [
    ['HEXPIRE h 10 FIELDS 1 a', 'hexpire h'],
    ['HEXPIRE h 10 NX FIELDS 1 a', ''],
    ['HPERSIST h FIELDS 1 a', 'hpersist h'],
    ['HPERSIST h FIELDS 1 a', ''],
    ['HSETEX h EX 10 FIELDS 1 a 1', 'hset h, hexpire h'],
    ['HGETEX h EX 10 FIELDS 1 a', 'hexpire h'],
    ['HGETEX h PERSIST FIELDS 1 a', 'hpersist h'],
    ['HGETEX h FIELDS 1 a', ''],
    ['HEXPIREAT h 1 FIELDS 1 a', 'hdel h'],
    ['HGETDEL h FIELDS 1 b', 'hdel h'],
    ['HSETEX h EXAT 1 FIELDS 1 c 1', 'hset h, hdel h, del h'],
    ['HSETEX h EXAT 1 FIELDS 1 c 1', 'hset h, hdel h, del h'],
  ];
  for (const [command, events] of steps) {
    machine.say(command);
    expect([command, machine.takeEvents()]).toEqual([command, events]);
  }
  machine.say('HSETEX h PX 5 FIELDS 2 a 1 b 2');
  machine.say('HPEXPIRE h 6 FIELDS 1 b');
  machine.takeEvents();
  machine.pass(5);
  expect(machine.takeEvents()).toBe('hexpired h');
  machine.pass(1);
  expect(machine.takeEvents()).toBe('hexpired h, del h');
  expect(machine.machine.keyspace.stats.expiredMembers).toBeGreaterThan(1);
  expect(machine.say('EXISTS h')).toBe('0');
});

it('names the encodings of Redis', () => {
  const machine = machineWith(0);
  const name = () => machine.runSub('object|encoding', 'h').split('\r\n')[1];
  expect(name()).toBe('listpack');
  machine.say('HEXPIRE h 10 FIELDS 1 a');
  expect(name()).toBe('listpackex');
  machine.say('HPERSIST h FIELDS 1 a');
  expect(name()).toBe('listpackex');
  machine.run('RESTORE', 'h', '0', machine.payloadOf('h'), 'REPLACE');
  expect(machine.say('HEXPIRETIME h FIELDS 3 a b c')).toBe('-1 -1 -1');
  expect(name()).toBe('listpackex');
  machine.say(`HSET h a ${'v'.repeat(65)}`);
  expect(name()).toBe('hashtable');
});

it('absolute times follow the wall clock, and relative ones the log', () => {
  const machine = machineWith(0);
  machine.say('HPEXPIRE h 60000 FIELDS 1 a');
  machine.say(`HPEXPIREAT h ${startMs + 60_000} FIELDS 1 b`);
  machine.say('COPY h copy');
  machine.replay(encodeWallClock(machine.nowMs, 1, 50_000));
  while (machine.machine.keyspace.workOwed) machine.pulse();
  for (const key of ['h', 'copy']) {
    expect(machine.say(`HPTTL ${key} FIELDS 2 a b`)).toBe('60000 10000');
    expect(machine.say(`HPEXPIRETIME ${key} FIELDS 1 b`)).toBe(String(startMs + 60_000));
  }
  expect(machine.machine.keyspace.expiry.nextDueMs()).toBeLessThanOrEqual(startMs + 10_000);
  machine.pass(9999);
  expect(machine.say('HKEYS copy')).toBe('b a c');
  machine.pass(1);
  expect(machine.say('HKEYS copy')).toBe('a c');
  machine.pass(50_000);
  expect(machine.say('HKEYS h')).toBe('c');
});

it('a long reply shows the fields of its time', () => {
  const machine = machineWith(0);
  const fields = Array.from({ length: 5000 }, (_, at) => `f${at}`);
  machine.run(
    'HSETEX',
    'h',
    'PX',
    '5',
    'FIELDS',
    '5000',
    ...fields.flatMap((f) => [f, 'v'.repeat(60)]),
  );
  const reply = new ReplyBuffer(undefined, true);
  machine.applyTo(reply, specOf('hkeys').opcode, argsOf('HKEYS', 'h'));
  machine.nowMs += 5;
  const text = drain(reply, () => machine.pulse());
  expect(stringsOf(text).sort()).toEqual(['a', 'b', 'c', ...fields].sort());
  expect(stringsOf(machine.run('HKEYS', 'h')).sort()).toEqual(['a', 'b', 'c']);
});

it('HGETEX and HGETDEL return long values as they were', () => {
  const machine = machineWith(0);
  const value = 'v'.repeat(2 ** 20);
  machine.run('HSET', 'h', 'a', value, 'b', value);
  const replies = [
    ['HGETEX', 'h', 'PX', '5', 'FIELDS', '2', 'a', 'b'],
    ['HGETDEL', 'h', 'FIELDS', '1', 'a'],
  ].map((words) => {
    const reply = new ReplyBuffer(undefined, true);
    machine.applyTo(reply, specOf(words[0]!).opcode, argsOf(...words));
    return reply;
  });
  machine.pass(5);
  expect(machine.say('HKEYS h')).toBe('c');
  machine.run('HSET', 'h', 'a', 'w'.repeat(2 ** 20));
  const found = replies.map((reply) => stringsOf(drain(reply, () => {})));
  expect(found.map((strings) => strings.map((each) => each === value))).toEqual([
    [true, true],
    [true],
  ]);
});

describe('payloads', () => {
  const number = (value: number) => {
    const bytes = Buffer.alloc(8);
    bytes.writeBigInt64LE(BigInt(value));
    return bytes;
  };
  const [first, second] = [startMs + 5000, startMs + 2 ** 33];
  const texts = ['a', '1', String(first), 'b', '2', String(second), 'c', '3', '0'];
  const packed = dumpedString(listpackOf(texts.map(bytesOf)));
  const fieldsWith = (times: readonly number[]) => [
    dumpedLength(3),
    ...times.flatMap((time, at) => [
      dumpedLength(time),
      ...dumpedString(bytesOf('abc'[at]!)),
      ...dumpedString(bytesOf('123'[at]!)),
    ]),
  ];
  const payloads: readonly (readonly [number, readonly Uint8Array[]])[] = [
    [22, fieldsWith([first, second, 0])],
    [23, packed],
    [24, [number(first), ...fieldsWith([1, second - first + 1, 0])]],
    [25, [number(first), ...packed]],
  ];
  it.each(payloads)('RESTORE reads kind %i', (kind, parts) => {
    const machine = new Machine();
    const payload = Buffer.from(dumpOf(kind, parts)).toString('latin1');
    expect(machine.run('RESTORE', 'h', '0', payload)).toBe('+OK\r\n');
    expect(machine.say('HGETALL h')).toBe('a 1 b 2 c 3');
    expect(machine.say('HPEXPIRETIME h FIELDS 3 a b c')).toBe(`${first} ${second} -1`);
    const damaged = Buffer.from(dumpOf(kind, parts.slice(0, -1))).toString('latin1');
    expect(machine.run('RESTORE', 'damaged', '0', damaged)).toBe('-ERR Bad data format\r\n');
    if (kind === 25) expect(machine.payloadOf('h')).toBe(payload);
    // A long value makes it a hash table in Redis.
    machine.run('HSET', 'h', 'c', '3'.repeat(65));
    const dumped = machine.payloadOf('h');
    expect(dumped.charCodeAt(0)).toBe(24);
    expect(machine.run('RESTORE', 'copy', '0', dumped)).toBe('+OK\r\n');
    expect(machine.say('HPEXPIRETIME copy FIELDS 3 a b c')).toBe(`${first} ${second} -1`);
  });
});

/** Returns a payload of Valkey, with one char per byte. */
function ofValkey(version: number, kind: number, parts: readonly Uint8Array[]): string {
  const bytes = Buffer.from(dumpOf(kind, parts));
  bytes.writeUInt16LE(version, bytes.length - 10);
  bytes.set(new Crc64().add(bytes, 0, bytes.length - 8).sum(), bytes.length - 8);
  return bytes.toString('latin1');
}

describe('payloads of Valkey', () => {
  const fields = [
    ['a', '1', startMs + 5000],
    ['b', 'x'.repeat(70), -1],
  ] as const;
  const parts = [
    dumpedLength(fields.length),
    ...fields.flatMap(([field, value, timeMs]) => [
      ...dumpedString(bytesOf(field)),
      ...dumpedString(bytesOf(value)),
      dumpedTime(timeMs),
    ]),
  ];

  it('RESTORE reads hashes whose fields expire', () => {
    const machine = new Machine();
    expect(machine.run('RESTORE', 'h', '0', ofValkey(80, 22, parts))).toBe('+OK\r\n');
    expect(machine.say('HGETALL h')).toBe(`a 1 b ${'x'.repeat(70)}`);
    expect(machine.say('HPEXPIRETIME h FIELDS 2 a b')).toBe(`${startMs + 5000} -1`);
    const damaged = ofValkey(80, 22, parts.slice(0, -1));
    expect(machine.say(`RESTORE damaged 0 ${damaged}`)).toBe('ERR Bad data format');
  });

  it('RESTORE says that the other types of Valkey are not supported', () => {
    const machine = new Machine();
    // In a payload of Redis, this would be a hash.
    const hash = [dumpedTime(startMs), ...[1, 0, 1, 97, 1, 98].map((byte) => Uint8Array.of(byte))];
    expect(machine.run('RESTORE', 's', '0', ofValkey(17, 24, hash))).toBe('+OK\r\n');
    expect(machine.say(`RESTORE t 0 ${ofValkey(82, 24, hash)}`)).toContain('not supported');
    expect(machine.say('EXISTS s t')).toBe('1');
  });

  it('RESTORE refuses them as before while the cluster works at an earlier level', () => {
    const machine = new CommandMachine([['level', '4']]);
    const payload = ofValkey(80, 22, parts);
    expect(machine.run('RESTORE', 'h', '0', payload)).toBe('-ERR Bad data format\r\n');
    expect(neededLevel(specOf('restore'), argsOf('restore', 'h', '0', payload))).toBe(5);
  });
});

it('a snapshot has the times, and its restored state goes on equally', () => {
  const machine = machineWith(600);
  machine.say('HPEXPIRE h 5 FIELDS 2 a b');
  machine.say('HSETEX small PX 7 FIELDS 1 a 1');
  const restorer = new StateMachineRestorer();
  const view = machine.machine.openSnapshot();
  for (let chunk = view.next(); chunk !== null; chunk = view.next()) restorer.chunk(chunk.slice());
  view.close();
  const twin = new CommandMachine([], restorer.finish());
  for (const each of [machine, twin]) {
    each.nowMs = startMs + 5;
    expect(each.run('HMGET', 'h', 'a', 'b')).toBe('*2\r\n$-1\r\n$-1\r\n');
    each.nowMs = startMs + 7;
    expect(each.run('EXISTS', 'small', 'h')).toBe(':1\r\n');
  }
  expect(twin.state().equals(machine.state())).toBe(true);
});
