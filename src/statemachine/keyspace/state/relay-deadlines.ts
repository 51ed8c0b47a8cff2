/**
 * The prefixes whose values a relay invalidates for a database, each with the deadline until which
 * those values may be served. parts/relays/ changes and stores them, and src/relay/README.md
 * explains the rules.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import type { Args } from '../../../resp/args.js';
import { latin1Bytes } from '../../bytes/latin1.js';
import { isLibraryKey } from '../../bytes/library-keys.js';
import { startsWith } from '../../bytes/prefixes.js';
import { RelayMistakes } from './relay-mistakes.js';

/** The PostgreSQL database whose proofs move a deadline. */
export interface Pairing {
  /** The system identifier and the database's oid, which a physical copy has too. */
  readonly id: string;
  /** The database's name, which is only used in messages. */
  readonly name: string;
  readonly addresses: readonly string[];
  /** Identifies the running server that a relay last reached at one of the addresses. */
  readonly server: string;
  /**
   * What invalidates the prefix: a watch (`some`), the application (`manual`) or nothing (`none`).
   * `unknown` is like `none`, for a prefix that was relayed like that before it was paired.
   */
  readonly watches: 'some' | 'manual' | 'none' | 'unknown';
  /** When it lapses. Null unless it is *tentative*: automatic, and without a proof so far. */
  readonly lapsesAtMs: number | null;
  /** Until this time, another database can contest the pairing. */
  readonly newUntilMs: number;
  /** Describes the database that has contested it, or is null. */
  readonly rival: string | null;
}

/** All times are log times, and all texts have one character per byte. */
export interface RelayDeadline {
  readonly database: number;
  readonly prefix: string;
  /** Reads miss from this time on. It is 0 while there is no valid proof at all. */
  readonly untilMs: number;
  /** Passes that began before this time don't count. If it is null, the next report sets it. */
  readonly passesFromMs: number | null;
  /** When a relay last reported, or 0. */
  readonly reportedMs: number;
  /** Why that relay had no proof. Empty if it had one. */
  readonly cause: string;
  /** Absent until a relay has identified its database, which needs `Level.pairedRelays`. */
  readonly pairing?: Pairing;
}

export function isTentative({ pairing }: Pick<RelayDeadline, 'pairing'>): boolean {
  return pairing !== undefined && pairing.lapsesAtMs !== null;
}

export function hasLapsed({ pairing }: RelayDeadline, nowMs: number): boolean {
  return (pairing?.lapsesAtMs ?? Number.POSITIVE_INFINITY) <= nowMs;
}

/** Describes a database for operators. */
export function describeDatabase({
  id,
  name,
  addresses,
}: Pick<Pairing, 'id' | 'name' | 'addresses'>): string {
  return `'${name}' (ID ${id}) at ${addresses.join(' or ')}`;
}

/** Returns true if a relay has reported recently. */
export function hasRelay({ reportedMs }: RelayDeadline, nowMs: number): boolean {
  return reportedMs > 0 && nowMs - reportedMs < agreedLimits.relayRunningMs;
}

export class RelayDeadlines {
  all: readonly RelayDeadline[] = [];
  readonly mistakes = new RelayMistakes();
  /** The earliest deadline. Until then, this comparison is all that a read costs. */
  private firstMs = Number.POSITIVE_INFINITY;
  /** The bytes of each prefix in `all`. */
  private prefixes: readonly Uint8Array[] = [];

  use(all: readonly RelayDeadline[]): void {
    this.all = all;
    this.prefixes = all.map(({ prefix }) => latin1Bytes(prefix));
    this.firstMs = Math.min(...all.map(({ untilMs }) => untilMs));
  }

  find(database: number, prefix: string): RelayDeadline | undefined {
    return this.all.find((each) => each.database === database && each.prefix === prefix);
  }

  /** Returns the deadline that covers the key in argument `index`. Library keys have none. */
  covering(args: Args, index: number, database: number): RelayDeadline | undefined {
    const { all, prefixes } = this;
    for (let at = 0; at < all.length; at++) {
      if (all[at]!.database !== database) continue;
      if (startsWith(args.bytes, args.start(index), args.end(index), prefixes[at]!))
        return isLibraryKey(args, index) ? undefined : all[at];
    }
    return undefined;
  }

  /** Returns true if, at this log time, a read of the key in argument `index` must miss. */
  hides(args: Args, index: number, database: number, nowMs: number): boolean {
    if (nowMs < this.firstMs) return false;
    const untilMs = this.untilMsOf(args.bytes, args.start(index), args.end(index), database);
    return untilMs <= nowMs && !isLibraryKey(args, index);
  }

  /** Returns the deadline that applies to a key, or Infinity if there is none. */
  untilMsOf(bytes: Uint8Array, start: number, end: number, database: number): number {
    const { all, prefixes } = this;
    let untilMs = Number.POSITIVE_INFINITY;
    for (let at = 0; at < all.length; at++) {
      if (all[at]!.database === database && startsWith(bytes, start, end, prefixes[at]!))
        untilMs = Math.min(untilMs, all[at]!.untilMs);
    }
    return untilMs;
  }

  /** Returns the first deadline after this log time, or Infinity. */
  nextAfter(nowMs: number): number {
    if (nowMs < this.firstMs) return this.firstMs;
    let nextMs = Number.POSITIVE_INFINITY;
    for (const { untilMs } of this.all) if (untilMs > nowMs) nextMs = Math.min(nextMs, untilMs);
    return nextMs;
  }
}
