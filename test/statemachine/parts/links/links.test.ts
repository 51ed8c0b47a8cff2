/** The settings of links, the homes of prefixes, and the keys that a link writes. */
import { describe, expect, it } from 'vitest';
import { agreedLimits } from '../../../../src/agreed-limits.js';
import { newestLevel } from '../../../../src/levels.js';
import { decodePrefix, encodePrefix } from '../../../../src/statemachine/bytes/prefixes.js';
import { TransactionBuilder } from '../../../../src/statemachine/commands/transaction.js';
import { execSpec } from '../../../../src/statemachine/machine/logged-commands.js';
import { Form, formText } from '../../../../src/statemachine/parts/links/copied-keys.js';
import type { Home } from '../../../../src/statemachine/parts/links/homes.js';
import {
  type LinkPosition,
  linkApplySpec,
  linkSetSpec,
  type NextPosition,
} from '../../../../src/statemachine/parts/links/link-commands.js';
import { packWords } from '../../../../src/statemachine/parts/links/packed-words.js';
import { jsonText } from '../../../../src/statemachine/parts/links/stored-texts.js';
import { StateMachineRestorer } from '../../../../src/statemachine/state-machine.js';
import { CommandMachine } from '../../command-machine.js';
import { argsOf, specOf } from '../../words.js';

const notHome = "NOTHOME keys that begin with 'user:' are written in the cluster 'eu'";

class Linked extends CommandMachine {
  constructor(level = newestLevel()) {
    super([['level', String(level)]]);
  }

  set(...words: string[]): string {
    return this.runSpec(linkSetSpec.opcode, ...words);
  }

  apply(
    next: Partial<NextPosition>,
    keys: readonly (readonly [form: string, key: string, value: string])[],
    homes: Readonly<Record<string, Home>> = {},
    batch = this.position?.batch ?? 0,
  ): string {
    const whole = { at: 'c 1', prefixes: ['user:'], copies: 'keep', ...next };
    const words = ['eu', String(batch), jsonText(whole), jsonText(homes)];
    return this.runSpec(linkApplySpec.opcode, ...words, ...keys.flat());
  }

  get position(): LinkPosition | null {
    const text = this.machine.clusterSetting('link-position:eu');
    return text === null ? null : JSON.parse(text);
  }

  private runSpec(opcode: number, ...words: string[]): string {
    const replies: string[] = [];
    const sink = new Proxy(
      {},
      {
        get:
          (_, name) =>
          (...values: unknown[]) => {
            replies.push([String(name), ...values].join(' '));
          },
      },
    );
    this.applyTo(sink as never, opcode, argsOf('', ...words));
    return replies.join('|');
  }
}

const eu: Home = { home: 'eu', epoch: 1, via: ['eu'] };

/** A cluster called `us` whose prefix `user:` is written in `eu`. */
function reader(level?: number): Linked {
  const machine = new Linked(level);
  expect(machine.set('link-name', '', 'us')).toBe('ok');
  machine.apply({}, [], { 'user:': eu });
  return machine;
}

const put = (key: string, value: string, dueMs = 0, form: string = Form.string) =>
  [formText(form, 0, dueMs), key, value] as const;

describe('the settings of links', () => {
  it('change only if they still have the known values', () => {
    const machine = new Linked();
    const { settingsVersion } = machine.machine;
    expect(machine.set('link:a', '', 'one', 'link:b', '', 'two')).toBe('ok');
    expect(machine.machine.settingsVersion).toBeGreaterThan(settingsVersion);
    expect(machine.set('link:a', 'one', 'new', 'link:b', 'other', 'new')).toMatch(/^error CHANGED/);
    expect(machine.machine.clusterSettings('link:')).toEqual([
      ['link:a', 'one'],
      ['link:b', 'two'],
    ]);
    expect(machine.set('link:a', 'one', '')).toBe('ok');
    expect(machine.machine.clusterSetting('link:a')).toBeNull();
  });

  it('include positions, which are removed whatever they are by now', () => {
    const machine = reader();
    expect(machine.position?.batch).toBe(1);
    expect(machine.set('link-position:eu', 'older', '')).toBe('ok');
    expect(machine.position).toBeNull();
  });

  it('contain prefixes of any bytes as text', () => {
    const prefix = Uint8Array.from({ length: 256 }, (_, byte) => byte);
    expect(encodePrefix(prefix)).toMatch(/^[!-<>-~]+$/);
    expect(decodePrefix(encodePrefix(prefix))).toEqual(prefix);
    expect(encodePrefix(Buffer.from('user:a-b/'))).toBe('user:a-b/');
  });
});

describe('a new home', () => {
  const us: Home = { home: 'us', epoch: 2, via: [] };

  it.each([
    [5, 1],
    [6, 0],
  ])('in a batch whose keys are lacking: at level %i, %i is accepted', (level, homes) => {
    const machine = reader(level);
    machine.apply({}, [put('user:large', '', 0, Form.members)], { 'user:': us });
    expect(machine.machine.homes.here).toHaveLength(homes);
  });

  it.each([
    [5, [], null],
    [6, ['user:a b'], 'user:bull:'],
  ])('keeps at level %i only what is under its prefix: %j and %s', (level, names, prefixes) => {
    const machine = reader(level);
    const kept = { names: ['user:a%20b', 'other', 7], prefixes: ['user:bull:', 'u', 'user: \n'] };
    machine.apply({}, [], { 'user:': { ...us, kept } as Home });
    expect(machine.machine.keyspace.names.allWaitedFor).toEqual(names);
    expect(machine.machine.clusterSetting('keep-prefixes')).toBe(prefixes);
  });

  it('keeps its whole prefix if the setting cannot hold the parts', () => {
    const machine = reader();
    const prefixes = Array.from(
      { length: agreedLimits.keepPrefixesMax + 1 },
      (_, nth) => `user:${nth}:`,
    );
    machine.apply({}, [], { 'user:': { ...us, kept: { prefixes } } as Home });
    expect(machine.machine.clusterSetting('keep-prefixes')).toBe('user:');
  });
});

describe('texts in the log that nobody can read', () => {
  const restored = ({ machine }: Linked) => {
    const restorer = new StateMachineRestorer();
    const view = machine.openSnapshot();
    for (let chunk = view.next(); chunk !== null; chunk = view.next()) restorer.chunk(chunk);
    view.close();
    return new CommandMachine([], restorer.finish());
  };

  it('have no effect as settings', () => {
    const machine = reader();
    expect(machine.set('link:a\nb', '', 'x')).toMatch(/^error ERR/);
    expect(machine.set('link:a', '', 'x\ny')).toMatch(/^error ERR/);
    expect(machine.set('link-home:a:', '', '{"home":"', 'link-home:b:', '', 'null')).toBe('ok');
    expect(machine.set('link:eu', '', 'no JSON')).toBe('ok');
    expect(machine.run('SET', 'a:1', 'x')).toBe('+OK\r\n');
    expect(restored(machine).run('SET', 'user:1', 'x')).toContain(notHome);
  });

  it('have no effect in a batch', () => {
    const machine = reader();
    const homes = { 'user:': null, 'a\n': eu, 'b:': { ...eu, home: '\u0122' } };
    machine.apply({ at: 'c \u0122' }, [['s 99 0', 'user:1', 'a']], homes as never);
    expect(machine.position!.at).toBe('c \u0122');
    expect(machine.machine.clusterSettings('link-home:').map(([name]) => name)).toEqual([
      'link-home:user:',
    ]);
    expect(restored(machine).run('SET', 'user:1', 'x')).toContain(notHome);
    const words = ['rename', 'other'].map((text) => Buffer.from(text));
    const packed = Buffer.from(packWords([words])).toString('latin1');
    const source = new Linked();
    source.run('SADD', 's', 'a');
    const [, payload] = /^\$\d+\r\n(.*)\r\n$/s.exec(source.run('DUMP', 's'))!;
    machine.apply({}, [put('user:s', payload!, 0, Form.dump)]);
    expect(machine.apply({}, [put('user:s', packed, 0, Form.members)])).toBe('array 1|integer 0');
    expect(machine.run('EXISTS', 'other')).toBe(':0\r\n');
  });
});

describe('a key whose home is another cluster', () => {
  it('is refused in each command that writes it, and can be read', () => {
    const machine = reader();
    machine.apply({}, [put('user:1', 'a')]);
    for (const words of [
      ['SET', 'user:1', 'b'],
      ['MSET', 'other', 'b', 'user:1', 'b'],
      ['DEL', 'other', 'user:1'],
      ['EXPIRE', 'user:1', '100'],
      ['RENAME', 'user:1', 'other'],
      ['COPY', 'other', 'user:2'],
      ['SORT', 'other', 'STORE', 'user:2'],
      ['HSET', 'user:2', 'f', 'v'],
      ['FLUSHALL'],
      ['FLUSHDB'],
      ['SWAPDB', '0', '1'],
    ]) {
      expect(machine.run(...words), words.join(' ')).toContain(`-${notHome}`);
    }
    expect(machine.run('GET', 'user:1')).toBe('$1\r\na\r\n');
    expect(machine.run('EXISTS', 'other', 'user:2')).toBe(':0\r\n');
    expect(machine.run('COPY', 'user:1', 'mine')).toBe(':1\r\n');
    expect(machine.run('SET', 'us', 'x')).toBe('+OK\r\n');
  });

  it('is refused in transactions as a whole, and in scripts at the command', () => {
    const machine = reader();
    const transaction = new TransactionBuilder();
    transaction.queue(specOf('set'), argsOf('SET', 'mine', '1'));
    transaction.queue(specOf('set'), argsOf('SET', 'user:1', '1'));
    expect(machine.exec(transaction.build())).toContain(`-EXECABORT`);
    expect(machine.run('EXISTS', 'mine')).toBe(':0\r\n');
    const script = "return redis.pcall('SET', KEYS[1], '1')";
    expect(machine.run('EVAL', script, '1', 'user:1')).toContain(notHome);
    expect(machine.run('EVAL', "return redis.call('GET', KEYS[1])", '1', 'user:1')).toBe('$-1\r\n');
    expect(execSpec.name).toBe('exec');
  });

  it('can be written when this cluster has become the home, also after a restart', () => {
    const machine = reader();
    machine.apply({}, [], { 'user:': { home: 'us', epoch: 2, via: ['eu'] } });
    expect(machine.run('SET', 'user:1', 'b')).toBe('+OK\r\n');
    // What the last home has sent before arrives late.
    machine.apply({}, [put('user:1', 'old')], { 'user:': eu });
    const restorer = new StateMachineRestorer();
    const view = machine.machine.openSnapshot();
    for (let chunk = view.next(); chunk !== null; chunk = view.next()) restorer.chunk(chunk);
    view.close();
    const restored = new CommandMachine([], restorer.finish());
    expect(restored.run('GET', 'user:1')).toBe('$1\r\nb\r\n');
    expect(restored.run('SET', 'user:1', 'c')).toBe('+OK\r\n');
  });
});

describe('a batch of a link', () => {
  it('is applied once, with the position that it leads to', () => {
    const machine = reader();
    expect(machine.apply({ at: 'c 7' }, [put('user:1', 'a')])).toBe('array 0');
    expect(machine.position).toMatchObject({ batch: 2, at: 'c 7', copy: null });
    expect(machine.apply({ at: 'c 6' }, [put('user:1', 'b')], {}, 1)).toMatch(/^error OTHERBATCH/);
    expect(machine.run('GET', 'user:1')).toBe('$1\r\na\r\n');
  });

  it('writes values of all types, when they expire, and deletions', () => {
    const source = new Linked();
    source.run('HSET', 'h', 'f', 'v');
    source.run('ZADD', 'z', '1.5', 'm');
    source.run('RPUSH', 'l', 'a', 'b');
    const machine = reader();
    const dumps = ['h', 'z', 'l'].map((key) => {
      const [, payload] = /^\$\d+\r\n(.*)\r\n$/s.exec(source.run('DUMP', key))!;
      return put(`user:${key}`, payload!, 0, Form.dump);
    });
    const dueMs = machine.nowMs + 5000;
    machine.apply({}, [...dumps, put('user:s', 'x', dueMs), put('user:old', 'x')]);
    expect(machine.run('HGET', 'user:h', 'f')).toBe('$1\r\nv\r\n');
    expect(machine.run('ZSCORE', 'user:z', 'm')).toBe('$3\r\n1.5\r\n');
    expect(machine.run('LRANGE', 'user:l', '0', '-1')).toBe('*2\r\n$1\r\na\r\n$1\r\nb\r\n');
    expect(machine.run('PEXPIRETIME', 'user:s')).toBe(`:${dueMs}\r\n`);
    machine.apply({}, [put('user:old', '', 0, Form.gone), put('user:h', 'late', 1000)]);
    expect(machine.run('EXISTS', 'user:old', 'user:h')).toBe(':0\r\n');
  });

  it('changes members of a large value, and asks for the whole one if it is not there', () => {
    const machine = reader();
    const source = new Linked();
    source.run('HSET', 'h', 'a', '1', 'b', '2');
    const [, payload] = /^\$\d+\r\n(.*)\r\n$/s.exec(source.run('DUMP', 'h'))!;
    machine.apply({}, [put('user:h', payload!, 0, Form.dump)]);
    const words = (...texts: string[]) => texts.map((text) => Buffer.from(text));
    const commands = packWords([words('hset', 'c', '3'), words('hdel', 'a')]);
    const packed = Buffer.from(commands).toString('latin1');
    const dueMs = machine.nowMs + 9000;
    const keys = ['user:none', 'user:h'].map((key) => put(key, packed, dueMs, Form.members));
    expect(machine.apply({}, keys)).toBe('array 1|integer 0');
    expect(machine.run('HGETALL', 'user:h')).toBe(
      '*4\r\n$1\r\nb\r\n$1\r\n2\r\n$1\r\nc\r\n$1\r\n3\r\n',
    );
    expect(machine.run('PEXPIRETIME', 'user:h')).toBe(`:${dueMs}\r\n`);
  });

  it('remembers since when all keys are copied, until that has ended', () => {
    const machine = reader();
    machine.apply({}, [put('user:old', 'x')]);
    machine.apply({ copies: ['user:'], prefixes: [] }, [put('user:new', 'x')]);
    const { since } = machine.position!.copy!;
    const { keyspace } = machine.machine;
    const isOld = (key: string) => {
      const bytes = Buffer.from(key);
      return keyspace.versions.isUnchanged(keyspace.find(bytes, 0, bytes.length), since);
    };
    expect([isOld('user:old'), isOld('user:new')]).toEqual([true, false]);
    machine.apply({}, []);
    expect(machine.position!.copy).toEqual({ prefixes: ['user:'], since });
    machine.apply({ copies: null }, []);
    expect(machine.position!.copy).toBeNull();
    machine.apply({ copies: ['a:', 'user:'], prefixes: [] }, []);
    machine.apply({ dropped: ['a:'] }, []);
    expect(machine.position!.copy).toMatchObject({ prefixes: ['user:'] });
    machine.apply({ dropped: ['user:'] }, []);
    expect(machine.position!.copy).toBeNull();
  });

  it('keeps the position before it if a key must still be sent as a whole', () => {
    const machine = reader();
    machine.apply({ at: 'c 5' }, []);
    machine.apply({ at: 'c 6' }, [put('user:none', '', 0, Form.members)]);
    expect(machine.position!.at).toBe('c 5');
    machine.apply({ at: 'c 7', copies: ['user:'] }, [put('user:none', '', 0, Form.members)]);
    expect(machine.position!.at).toBe('');
  });

  it('tells those who copy from here of a deleted key that was evicted here', () => {
    const machine = reader();
    const lacked: string[] = [];
    machine.machine.keyspace.listen({
      lacked: (bytes, start, end) =>
        lacked.push(Buffer.from(bytes.subarray(start, end)).toString()),
      settled: () => {},
    });
    machine.apply({}, [put('user:evicted', '', 0, Form.gone)]);
    expect(lacked).toEqual(['user:evicted']);
  });
});

describe('the version of the links', () => {
  const granted = { 'user:': { home: 'us', epoch: 2, via: [], line: 'one' } };

  it.each([
    [6, 'array 0'],
    [7, 'error CHANGED another node has changed the links'],
  ])('decides from level 7 on whether a late batch is written: level %d', (level, reply) => {
    const linked = reader(level);
    linked.set('link-version', '', '2');
    expect(linked.apply({ version: '1' }, [put('user:1', 'late')], granted)).toBe(reply);
    expect(linked.machine.homes.here).toHaveLength(level === 6 ? 1 : 0);
  });

  it.each([
    [6, '2', undefined],
    [7, '3', 'one'],
  ])(
    'grows from level 7 on when the home moves here with its line: level %d',
    (level, version, line) => {
      const linked = reader(level);
      linked.set('link-version', '', '2');
      linked.apply({ version: '2' }, [], granted);
      expect(linked.machine.clusterSetting('link-version')).toBe(version);
      expect(linked.machine.homes.here[0]!.line).toBe(line);
    },
  );
});
