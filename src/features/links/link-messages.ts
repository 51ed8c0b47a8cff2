/**
 * The JSON messages that linked clusters exchange, and their validation. Any field may end up in
 * the log or in the shared settings, so a malformed message is rejected. Unknown fields are
 * allowed, because later releases may add some.
 */

import { oldestPeer } from '../../levels.js';
import {
  type Home,
  isHome,
  isName,
  isPrefixText,
  jsonIn,
  type ProtectedAtHome,
} from '../../statemachine/api/links.js';
import { linkLimits } from './limits.js';
import { type Origin, type Reason, reasons } from './lines.js';
import type { PrefixDigest } from './prefix-digest.js';

/** What a reader sends with `TGCACHE LINK-READ OPEN`, before it requests batches with NEXT. */
export interface LinkRequest {
  /** The reader's name. */
  readonly reader: string;
  /** The reader's name for the source. */
  readonly source: string;
  /** All of the link's prefixes, and the subset whose keys the reader wants now. */
  readonly linked: readonly string[];
  readonly prefixes: readonly string[];
  /**
   * The source's cluster ID and the position that the reader has reached, or null if it has none.
   */
  readonly from: { readonly cluster: string; readonly at: string } | null;
  /**
   * The prefixes that are complete as of that position, and those whose full copy was interrupted.
   */
  readonly has: readonly string[];
  readonly copies: readonly string[];
  /** If true, the source sends all keys when it no longer has the changes after the position. */
  readonly copiesAgain: boolean;
  /** The rate limit for the source's batches, or 0 for no limit. */
  readonly bytesPerSecond: number;
  /** The homes according to the reader. */
  readonly homes: Readonly<Record<string, Home>>;
  /**
   * The prefixes whose previous home was the reader, so that it only needs the changes since the
   * move.
   */
  readonly lastHomeOf: readonly string[];
  /** Always true. It tells supported releases from older ones (see oldReleaseError()). */
  readonly takesRefused: true;
}

/** The JSON header of each batch. `at` is the position that the batch brings the reader to. */
export interface BatchHead {
  readonly at: string;
  /** The prefixes for which a full copy is in progress. */
  readonly copying: readonly string[];
  /** True for the first batch of a full copy. */
  readonly isFirst: boolean;
  /** The fraction of the full copy that has been sent, from 0 to 1. */
  readonly share: number;
  /** The number of entries in the source's log after the position. */
  readonly behind: number;
  /** The homes that the reader doesn't know yet. */
  readonly homes: Readonly<Record<string, SentHome>>;
}

export interface SentHome extends Home {
  /**
   * The key names and prefixes that the old home never evicts, so that the new home can protect
   * them too. It is only sent to the new home. It isn't validated in this file, but by the
   * state machine when it applies the batch.
   */
  readonly kept?: ProtectedAtHome;
}

interface WithOrigins {
  /** The origins of the prefixes that have some (nesting.ts). */
  readonly origins: Readonly<Record<string, readonly Origin[]>>;
}

export const originsIn = ({ origins }: WithOrigins, prefix: string): readonly Origin[] =>
  Object.hasOwn(origins, prefix) ? origins[prefix]! : [];

/** The source's answer to OPEN. `served` lists the prefixes whose keys it will send. */
export interface Opened extends WithOrigins {
  readonly cluster: string;
  readonly isLeader: boolean;
  readonly served: readonly string[];
  /** The homes of all prefixes that are not refused. */
  readonly homes: Readonly<Record<string, Home>>;
  /** The prefixes for which neither keys nor homes are sent, with the reasons. */
  readonly refused: Readonly<Record<string, Reason>>;
}

/** The answer to `TGCACHE LINK-READ HOMES`. */
export interface KnownHomes extends WithOrigins {
  readonly homes: Readonly<Record<string, Home>>;
}

type Check = (found: unknown) => boolean;

const isBoolean: Check = (found) => typeof found === 'boolean';
const isNumber: Check = (found) => typeof found === 'number';
const matches =
  (pattern: RegExp): Check =>
  (found) =>
    typeof found === 'string' && pattern.test(found);

const arePrefixes: Check = (found) =>
  Array.isArray(found) && found.length <= linkLimits.linkPrefixesMax && found.every(isPrefixText);
const optional =
  (check: Check): Check =>
  (found) =>
    found === undefined || check(found);
/**
 * Checks an object whose keys are prefixes. Null is replaced with an object that fails the check.
 */
const byPrefix =
  (check: Check): Check =>
  (found) =>
    typeof found === 'object' &&
    Object.entries(found ?? { '': null }).every(([key, each]) => isPrefixText(key) && check(each));
const areHomes = byPrefix((home) => isHome(home) && optional(isName)(home.line));
const areReasons = byPrefix((reason) => reasons.includes(reason as Reason));
const areOrigins = byPrefix(
  (all) =>
    Array.isArray(all) &&
    all.length <= linkLimits.linkPrefixesMax &&
    all.every((each) => isName(each?.home) && arePrefixes([each.prefix, each.keys])),
);
/**
 * Matches a position such as `42`, `42-3` or `42-3/1000`. The parts are a log index, the number of
 * a change within that entry, and the next record of a full copy.
 */
const isPositionText = matches(/^\d{1,15}(-\d{1,10})?(\/\d{1,15})?$/);
const isCluster = matches(/^[\w.-]{0,64}$/);

function isPosition(found: unknown): boolean {
  if (typeof found !== 'object') return false;
  const from = found as { cluster?: unknown; at?: unknown } | null;
  return from === null || (isCluster(from.cluster) && isPositionText(from.at));
}

/**
 * Parses and validates a message. If it is invalid, returns a description of the first bad field.
 */
function read<Message extends object>(
  fields: Readonly<Record<keyof Message, Check>>,
  text: string,
): Message | string {
  const found = jsonIn(text) as Message | null;
  if (found === null) return 'it is not a JSON object';
  const names = Object.keys(fields) as (keyof Message & string)[];
  const wrong = names.find((name) => !fields[name](found[name]));
  return wrong === undefined ? found : `the field '${wrong}'`;
}

/**
 * Returns an error if the first message of a connection lacks `field`, which every supported
 * release sends, and otherwise null. The messages have no version to go by.
 */
export function oldReleaseError(text: string, field: 'takesRefused' | 'origins'): string | null {
  const found = jsonIn(text);
  if (found === null || Object.hasOwn(found, field)) return null;
  const cluster = field === 'origins' ? 'the source' : 'the copying cluster';
  return `${cluster} runs a release that is too old: upgrade it to ${oldestPeer.release} or later`;
}

export function requestIn(text: string): LinkRequest | string {
  const request = read<LinkRequest>(
    {
      reader: isName,
      source: isName,
      linked: arePrefixes,
      prefixes: arePrefixes,
      from: isPosition,
      has: arePrefixes,
      copies: arePrefixes,
      copiesAgain: isBoolean,
      bytesPerSecond: (found) => isNumber(found) && (found as number) >= 0,
      homes: areHomes,
      lastHomeOf: arePrefixes,
      takesRefused: (found) => found === true,
    },
    text,
  );
  if (typeof request === 'string') return request;
  const isLinked = request.prefixes.every((prefix) => request.linked.includes(prefix));
  return isLinked ? request : "the field 'prefixes', as 'linked' does not have all of them";
}

export const openedIn = (text: string): Opened | string =>
  read<Opened>(
    {
      cluster: isCluster,
      isLeader: isBoolean,
      served: arePrefixes,
      homes: areHomes,
      refused: areReasons,
      origins: areOrigins,
    },
    text,
  );

export const batchHeadIn = (text: string): BatchHead | string =>
  read<BatchHead>(
    {
      at: isPositionText,
      copying: arePrefixes,
      isFirst: isBoolean,
      share: isNumber,
      behind: isNumber,
      homes: areHomes,
    },
    text,
  );

export const knownHomesIn = (text: string): KnownHomes | string =>
  read<KnownHomes>({ homes: areHomes, origins: areOrigins }, text);

export const digestIn = (text: string): PrefixDigest | string =>
  read<PrefixDigest>({ keys: isNumber, digest: matches(/^[0-9a-f]+$/) }, text);
