/**
 * Checks the JSON that clusters send each other. All of it may end up in the log or in shared
 * settings, so nothing is used that has another form. Later releases may add fields.
 */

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

/** What the other cluster asks for, as JSON. */
export interface LinkRequest {
  /** Its name. */
  readonly reader: string;
  /** The name that it has for this cluster. */
  readonly source: string;
  /** The prefixes that both share, and those that it wants now. */
  readonly linked: readonly string[];
  readonly prefixes: readonly string[];
  /** The cluster and the position of its copy; null if it has none. */
  readonly from: { readonly cluster: string; readonly at: string } | null;
  /** The prefixes whose keys it has as of that position, and those that it was copying. */
  readonly has: readonly string[];
  readonly copies: readonly string[];
  /** Whether all keys are sent if the changes after the position are not here any more. */
  readonly copiesAgain: boolean;
  readonly bytesPerSecond: number;
  /** The homes that it knows. */
  readonly homes: Readonly<Record<string, Home>>;
  /**
   * The prefixes whose last home it was, so that it needs only the changes since the move. 0.4.0
   * says that with `isLast` in `homes`. Later releases do not, because a node of 0.4.0 would then
   * leave out the writes that share a log entry with the move. It ignores this field, and sends all
   * keys.
   */
  readonly lastHomeOf?: readonly string[];
  /** True if it understands `refused` in the answer. Releases up to 0.5.0 get an error instead. */
  readonly takesRefused?: boolean;
}

/** What each batch begins with, as JSON. */
export interface BatchHead {
  readonly at: string;
  /** The prefixes of which all keys are being sent. */
  readonly copying: readonly string[];
  /** True for the first batch of such a copy. */
  readonly isFirst: boolean;
  /** Share of the copy that is sent, from 0 to 1. */
  readonly share: number;
  /** Number of log entries here after the position. */
  readonly behind: number;
  /** The homes that the other cluster does not know yet. */
  readonly homes: Readonly<Record<string, SentHome>>;
}

export interface SentHome extends Home {
  /** Only for the new home, and not from 0.4.0. The state machine checks it when it uses it. */
  readonly kept?: ProtectedAtHome;
}

interface WithOrigins {
  /** The origins of the prefixes that have some (nesting.ts). Releases up to 0.6.0 send none. */
  readonly origins?: Readonly<Record<string, readonly Origin[]>>;
}

export const originsIn = ({ origins = {} }: WithOrigins, prefix: string): readonly Origin[] =>
  Object.hasOwn(origins, prefix) ? origins[prefix]! : [];

/** The answer to an open request. */
export interface Opened extends WithOrigins {
  readonly cluster: string;
  readonly isLeader: boolean;
  readonly served: readonly string[];
  /** The homes that have moved away from this cluster. */
  readonly moved: Readonly<Record<string, Home>>;
  /** The homes of all prefixes that are not refused. Releases up to 0.5.0 send only `moved`. */
  readonly homes?: Readonly<Record<string, Home>>;
  /** The prefixes of which neither keys nor homes are sent. */
  readonly refused?: Readonly<Record<string, Reason>>;
  /** True if requests for batches may say how many linked keys were evicted. 0.4.0 refuses that. */
  readonly takesEvicted?: boolean;
}

/** The answer to the question for homes. */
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
/** A position in the changes, and the next slot of a copy. */
const isPlace = matches(/^\d{1,15}(-\d{1,10})?(\/\d{1,15})?$/);
const isCluster = matches(/^[\w.-]{0,64}$/);

function isPosition(found: unknown): boolean {
  if (typeof found !== 'object') return false;
  const from = found as { cluster?: unknown; at?: unknown } | null;
  return from === null || (isCluster(from.cluster) && isPlace(from.at));
}

/** Returns the message, or a text that names the first field that is wrong. */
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
      lastHomeOf: optional(arePrefixes),
      takesRefused: optional(isBoolean),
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
      moved: areHomes,
      takesEvicted: optional(isBoolean),
      homes: optional(areHomes),
      refused: optional(areReasons),
      origins: optional(areOrigins),
    },
    text,
  );

export const batchHeadIn = (text: string): BatchHead | string =>
  read<BatchHead>(
    {
      at: isPlace,
      copying: arePrefixes,
      isFirst: isBoolean,
      share: isNumber,
      behind: isNumber,
      homes: areHomes,
    },
    text,
  );

export const knownHomesIn = (text: string): KnownHomes | string =>
  read<KnownHomes>({ homes: areHomes, origins: optional(areOrigins) }, text);

export const digestIn = (text: string): PrefixDigest | string =>
  read<PrefixDigest>({ keys: isNumber, digest: matches(/^[0-9a-f]+$/) }, text);
