/** Generates what a server holds: things that tgcache takes, and those that it cannot take. */
import { createHash } from 'node:crypto';
import type { Command } from '../../harness/conformance/resp-pipe.js';
import type { Version } from './servers.js';

type Below = (max: number) => number;
const words = (...lines: readonly string[]): Command[] => lines.map((line) => line.split(' '));
/** No key or field expires during a test. */
const farMs = 4_000_000_000_000;

function library(name: string, result: number, first = ''): Command {
  const code = `redis.register_function('${name}', function() return ${result} end)`;
  return ['FUNCTION', 'LOAD', 'REPLACE', `#!lua name=${name}\n${first}${code}`];
}

/** A server refuses some of these commands, for example if it is too old. That changes nothing. */
export class Changes {
  private lastId = 0;

  constructor(
    private readonly below: Below,
    /** The number of databases that are used. */
    private readonly databases: number,
  ) {}

  /** Returns each kind of addition once, in each database. */
  everyKind(): Command[] {
    const all = Array.from({ length: this.databases }, (_, database) => [
      ...words(`SELECT ${database}`),
      ...[...this.additions(0), ...this.withoutEvents(0)].flat(),
    ]);
    return [...all.flat(), ...words('SELECT 0')];
  }

  /** Returns this number of changes of any kind. `keepsFirst` spares database 0 the flushes. */
  any(count: number, { keepsFirst = false } = {}): Command[] {
    return this.some(count, (n) => [
      ...this.additions(n),
      ...this.withoutEvents(n),
      ...this.removals(n, keepsFirst),
    ]);
  }

  /** Returns changes that no keyspace event reports. */
  quiet(count: number): Command[] {
    return this.some(count, (n) => this.withoutEvents(n));
  }

  private some(count: number, kindsFor: (n: number) => Command[][]): Command[] {
    const all = Array.from({ length: count }, () => {
      const kinds = kindsFor(this.below(3));
      return [
        ...words(`SELECT ${this.below(this.databases)}`),
        ...kinds[this.below(kinds.length)]!,
      ];
    });
    return [...all.flat(), ...words('SELECT 0')];
  }

  /** `n` chooses among the few names of each kind. The values of 0 are too large to send again. */
  private additions(n: number): Command[][] {
    const value = this.below(1000);
    const due = farMs + value;
    const text = n === 0 ? 'x'.repeat(17_000) : 'x';
    const many = Array.from({ length: 200 }, (_, at) => `${at} m${value + at}`).join(' ');
    const entries = [0, 1, 2, 3].map(
      () => `XADD stream${n} ${++this.lastId}-1 job ${value}${text}`,
    );
    return [
      words(`SET string${n} ${text}`),
      words(`APPEND string${n} ${value}`),
      words(`SET expiring${n} ${value} PXAT ${due}`),
      [['SET', `\xff\0 ${n}`, `\xfe\r\n${value}`]],
      words(`PFADD counter${n} ${value}`),
      words(`RPUSH list${n} ${value} ${text}`, `PEXPIREAT list${n} ${due}`),
      words(`SADD numbers${n} ${value}`, `SADD set${n} ${many}`),
      words(`ZADD sorted${n} ${value / 8} m${value}${text}`, `ZADD long${n} ${many}`),
      words(`HSET hash${n} f${value} 1`, `HSET wide${n} ${many}`),
      words(
        `HSET fields${n} stays ${text} f${value} 2`,
        `HPEXPIREAT fields${n} ${due} FIELDS 1 f${value}`,
      ),
      words(...entries, `XGROUP CREATE stream${n} workers 0`),
      words(`XSETID stream${n} ${++this.lastId}-5`),
    ];
  }

  private withoutEvents(n: number): Command[][] {
    const value = this.below(1000);
    const consumer = `c${this.below(2)}`;
    const read = `XREADGROUP GROUP workers ${consumer} COUNT 2 STREAMS stream${n} >`;
    const ids = Array.from({ length: this.lastId }, (_, at) => `${at + 1}-1`);
    const someIds = ids.filter(() => this.below(3) === 0).join(' ');
    return [
      // A consumer that is created by a read or claim without entries reaches no replica.
      words(`XGROUP CREATECONSUMER stream${n} workers ${consumer}`, read),
      words(`XACK stream${n} workers 0-1 ${someIds}`.trim()),
      words(
        `XGROUP CREATECONSUMER stream${n} workers heir`,
        `XAUTOCLAIM stream${n} workers heir 0 0 COUNT 1`,
      ),
      [library(`library${n}`, value)],
      words(`ACL SETUSER user${n} reset on >secret${value} ~app${value}:* +get`),
    ];
  }

  private removals(n: number, keepsFirst: boolean): Command[][] {
    const other = this.below(this.databases);
    const least = keepsFirst ? 1 : 0;
    const isRare = least < this.databases && this.below(3) === 0;
    const anyDatabase = () => least + this.below(this.databases - least);
    return [
      words(`DEL string${n}`, `UNLINK wide${n}`),
      words(`PERSIST expiring${n}`, `LPOP list${n}`),
      words(`HPERSIST fields${n} FIELDS 1 f${this.below(1000)}`, `HDEL fields${n} stays`),
      words(`XTRIM stream${n} MAXLEN 6`),
      words(`MOVE hash${n} ${other}`),
      words(`FUNCTION DELETE library${n}`),
      words(`ACL DELUSER user${n}`),
      isRare ? words(`SELECT ${anyDatabase()}`, 'FLUSHDB') : [],
      isRare ? words(`SWAPDB ${anyDatabase()} ${anyDatabase()}`) : [],
    ];
  }
}

/** Something that tgcache cannot take. */
export interface Obstacle {
  /** Its name in an inventory. */
  readonly name: string;
  /** What a command says about it. */
  readonly line: RegExp;
  readonly add: readonly Command[];
  /** What the cluster has before the move. */
  readonly inCluster?: readonly Command[];
  /** Deletes it, or changes it so that tgcache takes it. */
  readonly mend: readonly Command[];
}

/** The setting of the cluster that refuses the long value below. */
export const shortArguments = 'proto-max-bulk-len=1mb';
/** Servers pack other long values. */
const longValue = createHash('shake256', { outputLength: 1_100_000 }).digest().toString('latin1');

function key(name: string, add: Command, mend: string): Obstacle {
  return { name: `key 0 ${name}`, line: new RegExp(`'${name}' `), add: [add], mend: words(mend) };
}

const special = (rules: string) => words(`ACL SETUSER special reset on ~* +get ${rules}`);
const user = { name: 'user special', line: /the user special /, mend: special('>own') };
const limitedUser: Obstacle = { ...user, add: special('>own db=1') };
const otherPassword: Obstacle = { ...user, add: special('>secret'), inCluster: special('>own') };

/** Returns what a server of this version can hold, and tgcache cannot. */
export function obstaclesOf(version: Version): Obstacle[] {
  const number = { 'Redis 7.0': '7.0', 'Redis 8.8': '8.8', 'Valkey 9.1': '7.2' }[version];
  const choosy = `if redis.REDIS_VERSION:sub(1, 3) ~= '${number}' then refuse() end\n`;
  const own = {
    'Redis 7.0': [otherPassword],
    'Redis 8.8': [
      key('array', ['ARSET', 'array', '0', 'x'], 'SET array mended'),
      key('vectors', 'VADD vectors VALUES 2 1 2 a'.split(' '), 'DEL vectors'),
      otherPassword,
    ],
    'Valkey 9.1': [limitedUser],
  }[version];
  return [
    key('huge', ['SET', 'huge', longValue], 'SET huge short'),
    {
      name: 'library choosy',
      line: /library/,
      add: [library('choosy', 1, choosy)],
      mend: [library('choosy', 1)],
    },
    ...own,
  ];
}

/** A key in a database that tgcache lacks. */
export const highDatabase: Obstacle = {
  name: 'key 20 high',
  line: /database 20/,
  add: words('SELECT 20', 'SET high 1', 'SELECT 0'),
  mend: words('SELECT 20', 'MOVE high 0', 'SELECT 0'),
};
