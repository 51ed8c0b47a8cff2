/** JSON documents: the replies of Redis 8.8, its payloads, the limits, and memory. */
import { describe, expect, it } from 'vitest';
import { ReplyBuffer } from '../../../../src/resp/reply-buffer.js';
import { dumpOf, footerBytes } from '../../../../src/statemachine/payloads/dump-format.js';
import { moduleDump, moduleField } from '../../../../src/statemachine/payloads/module-values.js';
import { currentLimits, type Limits, setLimits } from '../../../harness/set-limits.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { blocksWithout } from '../../used-blocks.js';
import { argsOf, specOf } from '../../words.js';
import { Draw } from '../../write-samples.js';
import { jsonCases, sampleDocument } from './json-cases.js';
import { decoded, isError, JsonMachine } from './json-machine.js';

const tooManySteps = /^-ERR the command takes too many steps/;
const array = (count: number, make: (at: number) => unknown) =>
  JSON.stringify(Array.from({ length: count }, (_, at) => make(at)));

function holding(text: string, maxmemory = 0): JsonMachine {
  const machine = new JsonMachine(maxmemory);
  expect(machine.ask('JSON.SET', 'k', '$', text)).toBe('+OK');
  return machine;
}

/** Runs a test with lower limits. */
function within(lower: Partial<Limits>, test: () => void) {
  return () => {
    const before = currentLimits();
    setLimits(lower);
    try {
      test();
    } finally {
      setLimits(before);
    }
  };
}

function askInResp3(machine: JsonMachine, session: string | null, ...words: string[]) {
  const reply = new ReplyBuffer();
  reply.protocol = 3;
  const args = argsOf(...words);
  if (session !== null) args.attempt = argsOf(session, '1');
  machine.applyTo(reply, specOf(words[0]!).opcode, args);
  return decoded(reply.take()!.toString('latin1'));
}

describe('replies', () => {
  const machine = new JsonMachine();

  it.each(jsonCases)('%s', (line, expected) => {
    machine.run('JSON.SET', 'k', '$', sampleDocument);
    const replies = line.split('; ').map((command) => {
      const [name, ...words] = command.split(' ');
      return machine.ask(`JSON.${name}`, 'k', ...words);
    });
    expect(replies.at(-1)).toEqual(expected);
  });

  it('differ between the protocols, also when an answer is repeated', () => {
    const machine = holding('{"a":1,"b":0.5,"c":[true]}');
    expect(askInResp3(machine, null, 'JSON.TYPE', 'k', '$.a')).toEqual([['integer']]);
    const expand = ['JSON.GET', 'k', 'FORMAT', 'EXPAND', '$.c'];
    expect(askInResp3(machine, null, ...expand)).toEqual([[['#t']]]);
    expect(machine.ask(...expand)).toMatch(/not supported on RESP2/);
    const [session, add] = [machine.openSession(), ['JSON.NUMINCRBY', 'k', '$.*', '1']];
    expect(decoded(machine.once(session, 1, ...add))).toBe('[2,1.5,null]');
    expect(askInResp3(machine, session, ...add)).toEqual([2, ',1.5', null]);
    const script = "redis.setresp(3) return redis.call('JSON.NUMINCRBY', 'k', '.a', 1)";
    expect(machine.ask('EVAL', script, '0')).toEqual([3]);
  });

  it('differ from those of Redis where that loses order or changes a part', () => {
    const machine = holding('{"a":[1,2,9223372036854775807],"b":0,"c":0,"d":0}');
    expect(machine.ask('JSON.NUMINCRBY', 'k', '$.a[*]', '1')).toBe('-ERR numeric overflow');
    expect(machine.ask('JSON.DEL', 'k', '$.a[2,-1]')).toBe(1);
    machine.run('JSON.DEL', 'k', '$.b');
    expect(machine.ask('JSON.GET', 'k')).toBe('{"a":[1,2],"c":0,"d":0}');
  });

  it('refuse keys of other types, and other commands refuse documents', () => {
    const machine = holding('[1]');
    machine.run('SET', 's', '1');
    for (const line of ['JSON.GET s', 'JSON.SET s $ 1', 'JSON.MSET k $ 2 s $ 1', 'SORT k']) {
      expect(machine.ask(...line.split(' '))).toMatch(/^-WRONGTYPE/);
    }
    expect(machine.ask('JSON.MGET', 's', 'k', '.')).toEqual([null, '[1]']);
    expect(machine.ask('TYPE', 'k')).toBe('+ReJSON-RL');
  });
});

describe('payloads', () => {
  const bytes = (hex: string) => Buffer.from(hex, 'hex').toString('latin1');
  const ofVersion3 = bytes(
    '078145e25238df912c0305c316380d7b2261223a5b312c312e302c2278e01e0002225d7d000e00870d208c' +
      'f0c5ae03',
  );
  /** Redis 8.8 writes CBOR, with arrays of many types of numbers. */
  const ofVersion4 = bytes(
    '078145e25238df912c040540a2a5616ef6617483f5f462c3a9616989002018ff1a000100003b7fffffffffffff' +
      'ff1bfffffffffffffffff93e00fb3fb999999999999afa47c3504061618cd8484201fed84042c801d84d442c' +
      '01ffffd84542409cd84e4870110100ffffffffd8464400286beed84f48000efad5feffffffd84748ffffffff' +
      'ffffffffd85446003e00800004d855444050c347d856489a9999999999b93fda00010000428071616fa0000e' +
      '0001977edb1d9ad051',
  );

  it('of Redis are restored, and dumped in the version that all modules read', () => {
    const machine = new JsonMachine();
    machine.run('RESTORE', 'old', '0', ofVersion3);
    expect(machine.ask('JSON.GET', 'old')).toBe(`{"a":[1,1.0,"${'x'.repeat(40)}"]}`);
    machine.run('RESTORE', 'new', '0', ofVersion4);
    expect(machine.ask('JSON.GET', 'new')).toBe(
      '{"n":null,"t":[true,false,"\xc3\xa9"],"i":[0,-1,255,65536,-9223372036854775808,' +
        '18446744073709551615,1.5,0.1,100000.5],"a":[[1,-2],[200,1],[300,-1],[40000],[70000,-1],' +
        '[4000000000],[-5000000000],[18446744073709551615],[1.5,-0.0,0.00006103515625],' +
        '[100000.5],[0.1],[1.2676506002282294e30]],"o":{}}',
    );
    machine.run('JSON.SET', 'old', '$', '[1]');
    const payload = machine.ask('DUMP', 'old') as string;
    expect(payload.slice(0, -footerBytes)).toBe(`${ofVersion3.slice(0, 11)}\x03[1]\0`);
  });

  it('that exceed a limit, or have another version, are refused with the reason', () => {
    const restore = (version: number, text: string) => {
      const parts = [moduleField.stringHead(text.length), Buffer.from(text)];
      const payload = Buffer.from(moduleDump('ReJSON-RL', version, parts)).toString('latin1');
      return new JsonMachine().ask('RESTORE', 'k', '0', payload);
    };
    expect(restore(3, '['.repeat(128) + ']'.repeat(128))).toMatch(/at most 127 levels/);
    expect(restore(5, '1')).toMatch(/only the documents of RedisJSON 2.0 to 8.x/);
    expect(restore(3, '[1')).toBe('-ERR Bad data format');
  });

  it('that are damaged are refused or give valid JSON, and leave no memory behind', {
    tags: 'release',
  }, () => {
    const [machine, draw] = [new JsonMachine(), new Draw(5)];
    let refused = 0;
    for (let round = 0; round < byTier({ usual: 1500, full: 300_000 }); round++) {
      const whole = Buffer.from(draw.of([ofVersion3, ofVersion4]), 'latin1');
      const value = whole.subarray(1, -footerBytes - (round % 9 === 0 ? draw.below(20) : 0));
      value[draw.below(value.length)] = draw.below(256);
      const payload = Buffer.from(dumpOf(whole[0]!, [value])).toString('latin1');
      const reply = machine.ask('RESTORE', 'k', '0', payload, 'REPLACE');
      if (isError(reply)) refused++;
      else
        expect(machine.ask('JSON.SET', 'k', '$', machine.ask('JSON.GET', 'k') as string)).toBe(
          '+OK',
        );
    }
    expect(refused).toBeGreaterThan(500);
    expect(blocksWithout(machine, ['k'])).toBe(0);
  });
});

describe('limits', () => {
  const nested = (depth: number) => '['.repeat(depth) + ']'.repeat(depth);

  it('of levels hold however a document grows', () => {
    const machine = holding(nested(127));
    const inner = `$${'[0]'.repeat(126)}`;
    expect(machine.ask('JSON.ARRAPPEND', 'k', inner, `"${'x'.repeat(2000)}"`)).toEqual([1]);
    for (const words of [
      ['JSON.SET', 'k', '$', nested(100_000)],
      ['JSON.SET', 'k', inner, '[[]]'],
      ['JSON.MERGE', 'k', inner, '{"a":{}}'],
      ['JSON.ARRINSERT', 'k', inner, '0', '[]'],
    ]) {
      expect(machine.ask(...words)).toMatch(/at most 127 levels/);
    }
    const script = "return #redis.call('JSON.GET', 'k', '$..*')";
    expect(machine.ask('EVAL', script, '0')).toBeGreaterThan(127 * 2000);
  });

  it('of paths are named', () => {
    const machine = holding('["a"]');
    const get = (path: string) => machine.ask('JSON.GET', 'k', path);
    expect(get(`$${'.a'.repeat(200_000)}`)).toMatch(/a path has at most/);
    expect(get(`$[?${'('.repeat(5000)}@]`)).toMatch(/a filter has at most 32 levels/);
    expect(get(`$[?(@=~"${'('.repeat(5000)}")]`)).toMatch(/more than 32 levels/);
    expect(get('$[?(@=~"((a{99}){99}){99}")]')).toMatch(/at most 10000 parts/);
    expect(get('$[?(@=~"\\\\p{Greek}")]')).toMatch(/with \\p are not supported/);
    expect(get('$[?(@ = 1)]')).toBe('-ERR the path is not valid at position 6: expected `)`');
  });

  it(
    'of steps end paths, regular expressions, changes and scripts, and nothing is changed',
    { tags: 'release' },
    within({ jsonReadStepsMax: 50_000, jsonWriteStepsMax: 50_000, scriptCallStepsMax: 1e6 }, () => {
      const text = `{"a":${array(3000, (n) => ({ n }))},"s":["${'a'.repeat(20_000)}"]}`;
      const machine = holding(text);
      expect(machine.ask('JSON.GET', 'k', '$.a[?(@.n==7)]')).toBe('[{"n":7}]');
      expect(machine.ask('JSON.GET', 'k', '$.a[?(@.n==$..x.y||$..n<0)]')).toMatch(tooManySteps);
      expect(machine.ask('JSON.GET', 'k', '$.s[?(@=~"(a*)*(a|aa){9}b")]')).toMatch(tooManySteps);
      expect(machine.ask('JSON.SET', 'k', '$.a[:900].n', '1')).toMatch(tooManySteps);
      expect(machine.ask('JSON.MSET', 'new', '$', '1', 'k', '$.a[:900].n', '1')).toMatch(
        tooManySteps,
      );
      const calls = "for i = 1, 100 do redis.call('JSON.GET', 'k', '$.a[?(@.n==7)]') end";
      expect(machine.ask('EVAL', calls, '0')).toMatch(/script takes too many steps/);
      expect(machine.ask('JSON.GET', 'k') === text).toBe(true);
      expect(blocksWithout(machine, ['k'])).toBe(0);
    }),
  );

  it(
    'of size refuse what grows, and allow what shrinks',
    within({ jsonBytesMax: 50_000 }, () => {
      const machine = holding(array(40, () => 'x'.repeat(1000)));
      const long = `"${'y'.repeat(30_000)}"`;
      for (const words of [
        ['JSON.SET', 'other', '$', `[${long},${long}]`],
        ['JSON.ARRAPPEND', 'k', '$', long],
        ['JSON.STRAPPEND', 'k', '$[*]', `"${'y'.repeat(500)}"`],
      ]) {
        expect(machine.ask(...words)).toMatch(/a document takes at most/);
      }
      expect(machine.ask('JSON.STRLEN', 'k', '[0]')).toBe(1000);
      expect(machine.ask('JSON.SET', 'k', '$', long)).toBe('+OK');
      expect(blocksWithout(machine, ['k'])).toBe(0);
    }),
  );

  it('of memory evict other documents, and refuse one that is larger by itself', () => {
    const text = array(100, () => 'x'.repeat(100));
    const machine = holding(text, 25_000);
    expect(machine.ask('JSON.SET', 'k', '$[*]', `"${'y'.repeat(300)}"`)).toMatch(/^-OOM/);
    expect(machine.ask('JSON.MSET', 'a', '$', text, 'b', '$', text, 'k', '$[0]', '1')).toBe('+OK');
    expect(machine.ask('JSON.ARRLEN', 'k')).toBe(100);
    expect(machine.ask('DBSIZE')).toBe(2);
    expect(machine.machine.keyspace.usedBytes).toBeLessThanOrEqual(25_000);
    expect(blocksWithout(machine, ['k', 'a', 'b'])).toBe(0);
  });

  it('of memory refuse documents that JSON.MSET makes larger together', () => {
    const machine = holding('[1,2,3,4]', 25_000);
    machine.ask('COPY', 'k', 'l');
    const long = `"${'y'.repeat(4000)}"`;
    expect(machine.ask('JSON.MSET', 'k', '$[*]', long, 'l', '$[*]', long)).toMatch(/^-OOM/);
    expect(machine.ask('JSON.MGET', 'k', 'l', '.')).toEqual(['[1,2,3,4]', '[1,2,3,4]']);
    expect(blocksWithout(machine, ['k', 'l'])).toBe(0);
  });

  it(
    'of steps count a patch for each value, also if it adds nothing',
    within({ jsonWriteStepsMax: 30_000 }, () => {
      const machine = holding(array(100, () => 'x'));
      const patch = `{${Array.from({ length: 1000 }, (_, at) => `"k${at}":null`).join()}}`;
      expect(machine.ask('JSON.MERGE', 'k', '$[*]', patch)).toMatch(/too many steps/);
      expect(machine.ask('JSON.MERGE', 'k', '$[0,1]', patch)).toBe('+OK');
      expect(blocksWithout(machine, ['k'])).toBe(0);
    }),
  );

  it(
    'of a script count the JSON that its commands parse',
    within({ scriptCallStepsMax: 50_000 }, () => {
      const script = "for at = 1, 20 do redis.pcall('JSON.SET', 'k', '$', ARGV[1]) end";
      const damaged = `[${'1,'.repeat(20_000)}`;
      expect(holding('1').ask('EVAL', script, '0', damaged)).toMatch(/too many steps/);
    }),
  );

  it(
    'of a script end it before one reply has taken 14 GB',
    { tags: 'release' },
    within({ scriptCallStepsMax: 1e6 }, () => {
      const long = 'x'.repeat(2_000_000);
      const machine = holding(`"${long}"`);
      machine.ask('SET', 'string', long);
      const call = (...words: string[]) =>
        machine.ask('EVAL', 'return #redis.pcall(unpack(ARGV))', '0', ...words);
      expect(call('JSON.MGET', 'k', 'k', '$')).toBe(2);
      expect(call('JSON.MGET', ...Array(7000).fill('k'), '$')).toMatch(/too many steps/);
      expect(call('MGET', ...Array(7000).fill('string'))).toMatch(/too many steps/);
      expect(blocksWithout(machine, ['k', 'string'])).toBe(0);
    }),
  );
});

it(
  'one field takes few steps in a large document',
  { tags: 'release' },
  within({ jsonReadStepsMax: 0, jsonWriteStepsMax: 0 }, () => {
    // Only the steps for each argument remain.
    const named = Object.fromEntries(Array.from({ length: 50_000 }, (_, at) => [`m${at}`, [at]]));
    const machine = holding(`{"named":${JSON.stringify(named)},"all":${array(50_000, Number)}}`);
    const both = ['k', '$.named.m777[0]', '1', 'k', '$.all[40000]', '2'];
    expect(machine.ask('JSON.MSET', ...both)).toBe('+OK');
    expect(machine.ask('JSON.GET', 'k', '$.named.m777')).toBe('[[1]]');
    expect(machine.ask('JSON.GET', 'k', '$.all[39999:40001]')).toBe('[39999,2]');
  }),
);
