/** Compares all keys of a source with those of the cluster, and names each difference. */

import { setTimeout as sleep } from 'node:timers/promises';
import { CommandError } from '../../admin/command-error.js';
import { FAR_DUE_MAX_MS } from '../../limits.js';
import type { Reply } from '../../resp/reply.js';
import { typeNamed, typeOfDump } from '../../statemachine/commands/value-types.js';
import { membersOfDump } from '../json/collection-json.js';
import { shownKey } from '../rdb/shown-key.js';
import type { Scope } from '../source/changes.js';
import type { SourceReader } from '../source/source-reader.js';

/** Values are read together up to this number. */
const keysAtOnce = 50;
/** Keys that differ are compared again, because a change may just be on its way. */
const triesMax = 5;
const pauseMs = 1000;
/** Above this number the remaining keys are not compared. */
const differencesMax = 100_000;
/** Redis before 7.0 only says how much time is left, which differs by the time of the answers. */
const toleranceMs = 2000;

const commandFor: Readonly<Record<string, (key: Buffer) => readonly (string | Buffer)[]>> = {
  string: (key) => ['GET', key],
  list: (key) => ['LRANGE', key, '0', '-1'],
  set: (key) => ['SMEMBERS', key],
  hash: (key) => ['HGETALL', key],
  zset: (key) => ['ZRANGE', key, '0', '-1', 'WITHSCORES'],
  stream: (key) => ['XRANGE', key, '-', '+'],
};

/** Other types of the cluster are read with DUMP. Those that it lacks differ anyway. */
function commandOf(type: string, key: Buffer): readonly (string | Buffer)[] {
  return commandFor[type]?.(key) ?? [typeNamed(type) === null ? 'TYPE' : 'DUMP', key];
}

interface Found {
  readonly type: string;
  readonly dueMs: number;
  readonly value: string;
}

export interface ComparisonOptions {
  readonly source: SourceReader;
  readonly cluster: SourceReader;
  readonly scope: Scope;
  readonly match: string | null;
  /** Whether the source knows PEXPIRETIME. */
  readonly hasExpireTime: boolean;
}

export class Comparison {
  /** The number of compared keys. */
  keys = 0;
  /** The reason for each key that differs, by its database and name. */
  readonly differences = new Map<string, string>();

  constructor(private readonly options: ComparisonOptions) {}

  async run(): Promise<void> {
    for (const database of this.options.scope.databases) await this.compareDatabase(database);
    for (let tries = 1; tries < triesMax && this.differences.size > 0; tries++) {
      await sleep(pauseMs);
      const again = [...this.differences.keys()].map((id) => splitId(id));
      this.differences.clear();
      for (const [database, name] of again) await this.compare(database, [name]);
    }
  }

  /** Returns a line for each difference. */
  get lines(): string[] {
    return [...this.differences].map(([id, reason]) => {
      const [database, name] = splitId(id);
      const place = database === 0 ? '' : ` in database ${database}`;
      return `'${shownKey(Buffer.from(name, 'latin1'))}'${place} ${reason}`;
    });
  }

  private async compareDatabase(database: number): Promise<void> {
    const { cluster, match, scope, source } = this.options;
    const isWanted = (name: string) => scope.isWanted(Buffer.from(name, 'latin1'));
    for await (const page of source.names(database, match)) {
      this.keys += page.length;
      await this.compare(database, page);
      if (this.differences.size > differencesMax) return;
    }
    for await (const page of cluster.names(scope.databaseOf(database)!, match)) {
      await this.compare(database, await source.missing(database, page.filter(isWanted)));
      if (this.differences.size > differencesMax) return;
    }
  }

  private async compare(database: number, names: readonly string[]): Promise<void> {
    const { cluster, scope, source } = this.options;
    for (let at = 0; at < names.length; at += keysAtOnce) {
      const some = names.slice(at, at + keysAtOnce);
      const [theirs, own] = await Promise.all([
        this.read(source, database, some),
        this.read(cluster, scope.databaseOf(database)!, some),
      ]);
      for (const [nth, name] of some.entries()) {
        const reason = this.differenceOf(theirs[nth]!, own[nth]!);
        if (reason !== null) this.differences.set(`${database} ${name}`, reason);
      }
    }
  }

  private differenceOf(theirs: Found, own: Found): string | null {
    if (theirs.type !== own.type) {
      if (own.type === 'none') return `is missing in the cluster: a ${theirs.type}`;
      if (theirs.type === 'none') return 'exists only in the cluster';
      return `is a ${own.type} in the cluster, and a ${theirs.type} at the source`;
    }
    if (theirs.value !== own.value) return 'has another value';
    const differenceMs = Math.abs(theirs.dueMs - own.dueMs);
    const hasSameExpiry = theirs.dueMs < 0 === own.dueMs < 0;
    const isNear = differenceMs <= (this.options.hasExpireTime ? 0 : toleranceMs);
    return hasSameExpiry && isNear ? null : 'expires at another time';
  }

  private async read(
    side: SourceReader,
    database: number,
    names: readonly string[],
  ): Promise<Found[]> {
    const keys = names.map((name) => Buffer.from(name, 'latin1'));
    const time = this.options.hasExpireTime ? 'PEXPIRETIME' : 'PTTL';
    const nowMs = this.options.hasExpireTime ? 0 : Date.now();
    const heads = await side.ask(
      database,
      keys.flatMap((key) => [
        ['TYPE', key],
        [time, key],
      ]),
    );
    checkRights(heads);
    const types = keys.map((_, at) => String(heads[2 * at]));
    const values = await side.ask(
      database,
      keys.map((key, at) => commandOf(types[at]!, key)),
    );
    checkRights(values);
    return types.map((type, at) => {
      // The cluster stores the latest times of Redis as this maximum.
      const ms = Math.min(Number(String(heads[2 * at + 1])), FAR_DUE_MAX_MS);
      return { type, dueMs: ms < 0 ? ms : nowMs + ms, value: textOf(type, values[at]!) };
    });
  }
}

/** A value that this user may not read is not different. */
function checkRights(replies: readonly Reply[]): void {
  const refused = replies.find(
    (each) => each instanceof Error && each.message.startsWith('NOPERM '),
  );
  if (refused === undefined) return;
  const { message } = refused as Error;
  throw new CommandError(`the keys cannot be compared: ${message}. The user also needs +@read`);
}

function splitId(id: string): [database: number, name: string] {
  const at = id.indexOf(' ');
  return [Number(id.slice(0, at)), id.slice(at + 1)];
}

/** Returns a text that is equal for equal values, whatever the order of their members. */
function textOf(type: string, value: Reply): string {
  const isDump = commandFor[type] === undefined && Buffer.isBuffer(value);
  if (isDump && typeOfDump(value)?.name === type) return JSON.stringify(membersOfDump(value, 0));
  if (!Array.isArray(value)) return plain(value) as string;
  const members = (value as readonly Reply[]).map(plain);
  if (type === 'set') return JSON.stringify(members.sort());
  if (type !== 'hash' && type !== 'zset') return JSON.stringify(members);
  const pairs = members.flatMap((member, at) => {
    const second = members[at + 1];
    return at % 2 === 1 ? [] : [JSON.stringify([member, type === 'zset' ? score(second) : second])];
  });
  return JSON.stringify(pairs.sort());
}

/** Servers write the same number in different ways. */
const score = (text: unknown) => String(Number(String(text).replace('inf', 'Infinity')) + 0);

function plain(reply: Reply): unknown {
  if (Array.isArray(reply)) return (reply as readonly Reply[]).map(plain);
  return Buffer.isBuffer(reply) ? reply.toString('latin1') : String(reply);
}
