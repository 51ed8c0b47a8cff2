/** Compares all of one source's keys with the cluster's, and reports each difference. */

import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { CommandError } from '../../admin/command-error.js';
import { FAR_DUE_MAX_MS } from '../../agreed-limits.js';
import type { Reply } from '../../resp/reply.js';
import type { Word } from '../../resp/words.js';
import { moveLimits } from '../limits.js';
import { keyIn, type LossLedger } from '../losses/loss-ledger.js';
import { lacksKey, showsBlessing } from '../rdb/blessings.js';
import { shownKey } from '../rdb/shown-key.js';
import type { Scope } from '../source/changes.js';
import { isForbidden, type SourceReader } from '../source/source-reader.js';
import { type Ask, type Parts, readerOf, unlessUnknown } from './value-readers.js';

/** The number of keys that are compared concurrently. */
const keysAtOnce = 50;
/** How often a key is compared before it is reported, because a change may still be in flight. */
const triesMax = 5;
const usualPauseMs = 1000;
/**
 * The allowed difference between expiry times. Redis before 7.0 only reports the remaining TTL,
 * which depends on when the reply was sent.
 */
const toleranceMs = 2000;

type Side = Pick<SourceReader, 'ask' | 'names'>;

interface Found {
  readonly type: string;
  /** The Unix time in ms at which the key expires, or a negative number if it doesn't. */
  readonly dueMs: number;
  readonly isBlessed: boolean;
  /** The value's parts, or an error if it can't be read. */
  readonly parts: Parts | Error;
}

export interface ComparisonOptions {
  readonly source: Side & Pick<SourceReader, 'missing'>;
  readonly cluster: Side;
  readonly scope: Scope;
  /** The pattern of --match, or null to compare all keys. */
  readonly match: string | null;
  readonly hasExpireTime: boolean;
  /** Set if the source knows BLESS. Otherwise, the cluster's blessings don't count. */
  readonly hasBless?: boolean;
  readonly ledger: LossLedger;
  /** The delay before keys that differ are compared again. */
  readonly pauseMs?: number;
}

export class Comparison {
  /** The number of compared keys. */
  keys = 0;
  /** For each database, the reason for each key that differs. */
  private readonly differences = new Map<number, Map<string, string>>();

  constructor(private readonly options: ComparisonOptions) {}

  /** Adds all differences to the ledger. */
  async run(): Promise<void> {
    const { pauseMs = usualPauseMs, scope, ledger } = this.options;
    for (const database of scope.databases) await this.compareDatabase(database);
    if (this.count > moveLimits.compareDifferencesMax) {
      const line = 'too many keys differ, so the others were not compared';
      ledger.lose({ kind: 'other', name: 'not compared' }, line);
    }
    for (let tries = 1; tries < triesMax && this.count > 0; tries++) {
      await sleep(pauseMs);
      const again = [...this.differences];
      this.differences.clear();
      for (const [database, reasons] of again) await this.compare(database, [...reasons.keys()]);
    }
    for (const [database, reasons] of this.differences) {
      const inDatabase = database === 0 ? '' : ` in database ${database}`;
      for (const [name, reason] of reasons) {
        const key = shownKey(Buffer.from(name, 'latin1'));
        ledger.lose(keyIn(database, name), `'${key}'${inDatabase} ${reason}`);
      }
    }
  }

  private get count(): number {
    return [...this.differences.values()].reduce((sum, { size }) => sum + size, 0);
  }

  private async compareDatabase(database: number): Promise<void> {
    const { cluster, match, scope, source } = this.options;
    const isWanted = (name: string) => scope.isWanted(Buffer.from(name, 'latin1'));
    for await (const page of source.names(database, match)) {
      if (this.count > moveLimits.compareDifferencesMax) return;
      this.keys += page.length;
      await this.compare(database, page);
    }
    for await (const page of cluster.names(scope.databaseOf(database)!, match)) {
      if (this.count > moveLimits.compareDifferencesMax) return;
      await this.compare(database, await source.missing(database, page.filter(isWanted)));
    }
  }

  private async compare(database: number, names: readonly string[]): Promise<void> {
    const { cluster, scope, source } = this.options;
    const sides = [askerOf(source, database), askerOf(cluster, scope.databaseOf(database)!)];
    const reasons = this.differences.get(database) ?? new Map<string, string>();
    this.differences.set(database, reasons);
    const compareKey = async (name: string) => {
      const key = Buffer.from(name, 'latin1');
      const [theirs, ours] = await Promise.all(sides.map((ask) => this.read(ask, key)));
      const reason = this.differenceOf(theirs!, ours!);
      if (reason !== null) reasons.set(name, reason);
    };
    for (let at = 0; at < names.length; at += keysAtOnce) {
      await Promise.all(names.slice(at, at + keysAtOnce).map(compareKey));
    }
  }

  private differenceOf(theirs: Found, ours: Found): string | null {
    if (theirs.type !== ours.type) {
      if (ours.type === 'none') return `is missing from the cluster: ${aOrAn(theirs.type)}`;
      if (theirs.type === 'none') return 'exists only in the cluster';
      return `is ${aOrAn(ours.type)} in the cluster, and ${aOrAn(theirs.type)} at the source`;
    }
    const failure = [theirs.parts, ours.parts].find((parts) => parts instanceof Error);
    if (failure !== undefined) return `cannot be compared: ${failure.message}`;
    const ourParts = ours.parts as Parts;
    const [reason] = Object.entries(theirs.parts).find(([at, text]) => text !== ourParts[at]) ?? [];
    if (reason !== undefined) return reason;
    if (theirs.isBlessed !== ours.isBlessed) {
      return `is only blessed ${ours.isBlessed ? 'in the cluster' : 'at the source'}`;
    }
    const differenceMs = Math.abs(theirs.dueMs - ours.dueMs);
    const hasSameExpiry = theirs.dueMs < 0 === ours.dueMs < 0;
    const isNear = differenceMs <= (this.options.hasExpireTime ? 0 : toleranceMs);
    return hasSameExpiry && isNear ? null : 'expires at a different time';
  }

  private async read(ask: Ask, key: Buffer): Promise<Found> {
    const { hasExpireTime, hasBless } = this.options;
    const nowMs = hasExpireTime ? 0 : Date.now();
    const head = await Promise.all([
      ask('TYPE', key),
      ask(hasExpireTime ? 'PEXPIRETIME' : 'PTTL', key),
      hasBless
        ? ask('BLESS', 'GET', key).catch((error) => (lacksKey(error) ? null : unlessUnknown(error)))
        : null,
    ]).catch((error: Error) => {
      throw error instanceof CommandError
        ? error
        : new CommandError(`the keys cannot be compared: ${error.message}`);
    });
    const type = String(head[0]);
    // The cluster caps expiry times in the far future, so cap the source's as well.
    const ms = Math.min(Number(head[1]), FAR_DUE_MAX_MS);
    const parts = await readerOf(type)?.(ask, key).catch((error: Error) =>
      // The key's type may have just changed, so an error reply only counts as a difference.
      error instanceof CommandError ? Promise.reject(error) : error,
    );
    const dueMs = ms < 0 ? ms : nowMs + ms;
    // An import stores Redis's Roaring bitmaps as strings.
    const imported = type === 'bitmap' ? 'string' : type;
    const isBlessed = showsBlessing(head[2]);
    return { type: imported, dueMs, isBlessed, parts: parts ?? new Error(`unknown type ${type}`) };
  }
}

const aOrAn = (type: string) => `${/^[aeiou]/.test(type) ? 'an' : 'a'} ${type}`;

/** Returns an `Ask` that pipelines all commands from the same event loop iteration. */
function askerOf(side: Side, database: number): Ask {
  let commands: (readonly Word[])[] = [];
  let replies = Promise.resolve<readonly Reply[]>([]);
  return async (...words) => {
    if (commands.length === 0) {
      replies = setImmediate().then(() => {
        const sent = commands;
        commands = [];
        return side.ask(database, sent);
      });
    }
    const at = commands.push(words) - 1;
    const reply = (await replies)[at]!;
    // A missing permission is an error, and must not be reported as a difference.
    if (isForbidden(reply)) {
      const { message } = reply;
      const rule = words[0] === 'BLESS' ? '+bless|get' : '+@read';
      throw new CommandError(
        `the keys cannot be compared: ${message}. The user also needs ${rule}`,
      );
    }
    return reply instanceof Error ? Promise.reject(reply) : reply;
  };
}
