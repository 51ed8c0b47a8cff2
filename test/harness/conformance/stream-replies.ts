/**
 * Compares replies about streams with those of Redis 7.0, except for times, for what later versions
 * of Redis do in another way, and for the order in which errors are found.
 */

import { typeOfDump } from '../../../src/statemachine/commands/value-types.js';
import { openDump } from '../../../src/statemachine/payloads/dump-format.js';
import type { Command, Reply } from './resp-pipe.js';

const isError = ({ raw }: Reply) => raw[0] === '-';

/** Idle times may differ by up to `skewMs`. */
export function sameStreamReply(
  command: Command,
  theirs: Reply,
  ours: Reply,
  skewMs: number,
): boolean {
  if (theirs.raw === ours.raw) return true;
  // Arguments are checked before the key is looked up.
  if (isError(ours)) return isError(theirs) || /^-ERR (Invalid|syntax|value)/.test(ours.raw);
  const name = command[0]!.toLowerCase();
  if (name === 'xpending') return sameItems(theirs, ours, (a, b) => samePending(a, b, skewMs));
  if (name === 'xgroup') return theirs.raw === ':1\r\n' && /^createconsumer$/i.test(command[1]!);
  if (name === 'xdelex') return sameItems(theirs, ours, sameDeletion(':-1\r\n'));
  if (name === 'xackdel' && command.includes('ACKED')) {
    return sameItems(theirs, ours, sameDeletion(':1\r\n'));
  }
  if (name !== 'xinfo') return false;
  if (/^full$/i.test(command[3] ?? '')) return comparableFull(theirs) === comparableFull(ours);
  const same = /^consumers$/i.test(command[1]!) ? sameConsumers : sameInfo;
  return same(theirs, ours, skewMs);
}

export function isCoarseTrim(command: Command): boolean {
  return /^x(add|trim)$/i.test(command[0]!) && command.includes('~');
}

/**
 * Compares the numbers of entries that a trim with `~` and the exact one after it have removed.
 * Only their sum is defined.
 */
export class TrimComparison {
  /** How many more entries Redis has removed with `~`; null after XADD, which does not say it. */
  private ahead: number | null = 0;

  /** Returns null if the replies are to be compared as usual. Call it for every command. */
  matches(command: Command, theirs: Reply, ours: Reply): boolean | null {
    const { ahead } = this;
    const isCounted = /^xtrim$/i.test(command[0]!) && theirs.raw[0] === ':' && ours.raw[0] === ':';
    const more = isCounted ? Number(theirs.raw.slice(1)) - Number(ours.raw.slice(1)) : null;
    const isCoarse = isCoarseTrim(command);
    this.ahead = isCoarse ? more : 0;
    if (more === null) return null;
    return isCoarse || ahead === null || ahead + more === 0;
  }
}

/** Since Redis 7.2, XSETID refuses more IDs. Afterwards the streams are different. */
export function isLaterRefusal(theirs: Reply, ours: Reply): boolean {
  return theirs.raw === '+OK\r\n' && ours.raw.includes('smaller than current max_deleted');
}

/** Since Redis 7.2, a consumer also exists if it has got nothing yet. */
function sameConsumers(theirs: Reply, ours: Reply, skewMs: number): boolean {
  if (theirs.elements === null || ours.elements === null) return false;
  const idle = '\r\npending\r\n:0\r\n';
  const names = new Set(theirs.elements.map((each) => each.elements![1]!.raw));
  const known = ours.elements.filter((each) => names.has(each.elements![1]!.raw));
  const others = ours.elements.filter((each) => !known.includes(each));
  const isSame = theirs.elements.every((each, at) => sameInfo(each, known[at]!, skewMs));
  return isSame && others.every(({ raw }) => raw.includes(idle));
}

function sameItems(
  theirs: Reply,
  ours: Reply,
  same: (theirs: Reply, ours: Reply) => boolean,
): boolean {
  const [a, b] = [theirs.elements, ours.elements];
  return a !== null && a.length === b?.length && a.every((each, at) => same(each, b[at]!));
}

/**
 * With ACKED, Redis says that IDs which a group has not reached are still referenced, even if they
 * do not exist. `absent` is the reply here for such an ID. Later reads show if an entry is missing.
 */
function sameDeletion(absent: string): (theirs: Reply, ours: Reply) => boolean {
  return (theirs, ours) =>
    theirs.raw === ours.raw || (theirs.raw === ':2\r\n' && ours.raw === absent);
}

/** ID, consumer, time since the delivery, and number of deliveries. */
function samePending(theirs: Reply, ours: Reply, skewMs: number): boolean {
  if (theirs.raw === ours.raw) return true;
  const [a, b] = [theirs.elements, ours.elements];
  if (a?.length !== 4 || b?.length !== 4) return false;
  return a.every(({ raw }, at) =>
    at === 2 ? isNear(raw, b[at]!.raw, skewMs) : raw === b[at]!.raw,
  );
}

const isNear = (theirs: string, ours: string, skewMs: number) =>
  Math.abs(Number(theirs.slice(1)) - Number(ours.slice(1))) <= skewMs;

/** The fields that depend on the release or on how streams are stored. */
const notCompared =
  /^\$\d+\r\n(radix-tree-\w+|consumers|entries-read|lag|inactive|(idmp|[ip]ids)-\w+)\r\n$/;

function sameInfo(theirs: Reply, ours: Reply, skewMs: number): boolean {
  if (theirs.elements === null || ours.elements === null) return false;
  const isMap = theirs.elements[0]?.elements === null;
  if (!isMap) return sameItems(theirs, ours, (a, b) => sameInfo(a, b, skewMs));
  const [a, b] = [theirs, ours].map(fieldsOf);
  return a!.every(([name, value], at) => {
    const [ownName, ownValue] = b![at] ?? [];
    if (name !== ownName) return false;
    return value === ownValue || (name.includes('idle') && isNear(value, ownValue!, skewMs));
  });
}

const notComparedInFull =
  /\$\d+\r\n((radix-tree|idmp|[ip]ids)-\w+|entries-read|lag|nacked-count)\r\n(:-?|\$-)\d+\r\n/g;

/** XINFO STREAM FULL without times, and without what depends on the release or on storage. */
function comparableFull({ raw }: Reply): string {
  const known = raw.replace(/:1\d{12}\r\n/g, ':time\r\n').replace(notComparedInFull, '');
  // In Redis 8.8, each group has one more field.
  return known.replace(/^\*\d+/, '').replace(/\*16(?=\r\n\$4\r\nname\r\n)/g, '*14');
}

function fieldsOf({ elements }: Reply): (readonly [string, string])[] {
  const fields: (readonly [string, string])[] = [];
  for (let at = 0; at < elements!.length; at += 2) {
    const name = elements![at]!.raw;
    if (!notCompared.test(name)) fields.push([name, elements![at + 1]!.raw]);
  }
  return fields;
}

/** Returns the entries in a reply to DUMP, or null if it contains no stream. */
export function dumpedEntries(reply: string): string | null {
  const payload = Buffer.from(reply.slice(reply.indexOf('\n') + 1, -2), 'latin1');
  const type = typeOfDump(payload);
  if (type?.name !== 'stream') return null;
  const textOf = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1');
  return JSON.stringify(type.json!.members(openDump(payload), textOf, 0));
}
