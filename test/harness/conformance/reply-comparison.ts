/**
 * Whether two servers gave the same reply: byte for byte, except for what may differ between two
 * correct servers (order of KEYS, a random key, the present) and the exceptions named here.
 */
import { openDump } from '../../../src/statemachine/payloads/dump-format.js';
import { readListpack } from '../../../src/statemachine/payloads/listpack.js';
import type { Command, Reply } from './resp-pipe.js';
import {
  dumpedEntries,
  isLaterRefusal,
  sameStreamReply,
  TrimComparison,
} from './stream-replies.js';

/** A TTL in seconds is rounded, and tgcache's reads go by the time of the latest log entry. */
const clockErrorMs = 2500;

/** The unit of each, in ms. */
const timeReplies: Readonly<Record<string, number>> = {
  ttl: 1000,
  pttl: 1,
  expiretime: 1000,
  pexpiretime: 1,
};

/** Follows the transaction of one connection, so that the elements of EXEC find their commands. */
export class ReplyComparison {
  private queued: Command[] = [];
  /** True once the servers hold different data for a reason that is known. */
  private isOver = false;
  private readonly trims = new TrimComparison();

  /**
   * `spanMs` is the time from sending the first command to receiving the last reply. Each server
   * may have run a command at any point in that span, so their times can differ by that much more.
   */
  constructor(private readonly spanMs = 0) {}

  /** True when `ours` is as good as `theirs`. To be asked for every command, in order. */
  matches(command: Command, theirs: Reply, ours: Reply): boolean {
    if (this.isOver) return true;
    const name = command[0]!.toLowerCase();
    const { queued } = this;
    if (theirs.raw === '+QUEUED\r\n') queued.push(command);
    else if (name === 'multi' && theirs.raw === '+OK\r\n') this.queued = [];
    if (name !== 'exec' || theirs.elements === null || ours.elements === null) {
      return this.matchesOne(command, theirs, ours);
    }
    const own = ours.elements;
    return (
      theirs.elements.length === own.length &&
      theirs.elements.every((element, at) => this.matchesOne(queued[at]!, element, own[at]!))
    );
  }

  /** Compares the reply of a command that may have been part of a transaction. */
  private matchesOne(command: Command, theirs: Reply, ours: Reply): boolean {
    const isSort = command[0]!.toLowerCase() === 'sort';
    this.isOver ||= isSort && isStaleError(command, theirs, ours) && ours.raw[0] === ':';
    this.isOver ||= isLaterRefusal(theirs, ours);
    if (this.isOver) return true;
    const skewMs = clockErrorMs + this.spanMs;
    return this.trims.matches(command, theirs, ours) ?? sameReply(command, theirs, ours, skewMs);
  }
}

function sameReply(command: Command, theirs: Reply, ours: Reply, skewMs: number): boolean {
  if (theirs.raw === ours.raw) return true;
  const name = command[0]!.toLowerCase();
  if (timeReplies[name] !== undefined) return sameTime(name, theirs.raw, ours.raw, skewMs);
  if (unordered.has(name)) return sameSet(theirs, ours);
  if (name === 'dump') return sameDump(theirs.raw, ours.raw);
  if (name[0] === 'x') return sameStreamReply(command, theirs, ours, skewMs);
  if (randomChoices.has(name)) return sameShape(theirs, ours);
  // Redis knows NOVALUES since 7.4.
  if (name === 'hscan' && command.includes('NOVALUES') && theirs.raw === syntaxError) {
    return isScan(ours);
  }
  if (/^[hsz]scan$/.test(name)) return sameScan(theirs, ours);
  if (name === 'sort' || name === 'sort_ro') {
    return isStaleError(command, theirs, ours) || (hasTies(command) && sameLength(theirs, ours));
  }
  if (name === 'incrbyfloat') return refusedBefore(theirs.raw, ours.raw);
  if (hasLaterOption(command)) return ours.raw === syntaxError;
  if (name === 'randomkey') return theirs.raw[0] === '$' && ours.raw[0] === '$';
  if (name === 'scan' && !command.includes('5000')) return isScan(theirs) && isScan(ours);
  return name === 'scan' && sameScan(theirs, ours);
}

/**
 * In Redis, the fields of a hash have no order after it once had a long one. hash-type.slow.test.ts
 * compares the order of others.
 */
const unordered = new Set('keys hgetall hkeys hvals smembers sinter sunion sdiff spop'.split(' '));

/** Returns the elements of a list in a payload of kind 18, or null for another payload. */
function listElements(reply: string): string | null {
  const reader = openDump(Buffer.from(reply.slice(reply.indexOf('\n') + 1, -2), 'latin1'));
  if (reader.kind !== 18) return null;
  const elements: string[] = [];
  for (let left = reader.length(); left > 0; left--) {
    const isElement = reader.length() === 1;
    const string = reader.string()!;
    for (const each of isElement ? [string] : readListpack(string)!) {
      elements.push(Buffer.from(each).toString('latin1'));
    }
  }
  return JSON.stringify(elements);
}

/**
 * Hashes and sets without order are payloads of kinds 4 and 2. The checksum depends on the order.
 * In Redis, SORT changes the encoding of a sorted set from kind 17 to 5, and a list keeps the nodes
 * that RESTORE or removed elements left.
 */
function sameDump(theirs: string, ours: string): boolean {
  if (theirs[0] !== '$' || ours[0] !== '$' || theirs.length < 20 || ours.length < 20) return false;
  const entries = dumpedEntries(theirs);
  if (entries !== null) return entries === dumpedEntries(ours);
  const elements = listElements(theirs);
  if (elements !== null && elements === listElements(ours)) return true;
  const [a, b] = [theirs, ours].map((raw) => raw.slice(raw.indexOf('\n') + 1, -10));
  if (a![0] === '\x05' && b![0] === '\x11') return true;
  const sorted = (payload: string) => [...payload].sort().join('');
  return '\x02\x04'.includes(a![0]!) && sorted(a!) === sorted(b!);
}

/**
 * Members of a set that are not compared, or have the same weight, have no order. Which of them
 * LIMIT chooses is a matter of chance.
 */
function hasTies(command: Command): boolean {
  const words = command.map((word) => word.toLowerCase());
  const isUnordered = words.some((word, at) => words[at - 1] === 'by' && !word.includes('*'));
  return isUnordered || (words.includes('by') && words.includes('alpha'));
}

/**
 * SORT of Redis looks at errno without resetting it. So after a number that was out of range in an
 * earlier command, it refuses any elements. The weights of BY and the elements that STORE writes do
 * not show in the reply.
 */
function isStaleError(command: Command, theirs: Reply, ours: Reply): boolean {
  if (!theirs.raw.startsWith('-ERR One or more scores')) return false;
  const options = new Set(command.slice(2).map((word) => word.toLowerCase()));
  if (['by', 'get', 'store'].some((option) => options.has(option))) return ours.raw[0] !== '-';
  return (
    ours.elements?.every(({ raw }) => isNumberInC(raw.slice(raw.indexOf('\n') + 1, -2))) ?? false
  );
}

/** In C, a zero byte ends a text, and nothing is 0. */
function isNumberInC(text: string): boolean {
  const [number = ''] = text.split('\0', 1);
  return (
    !Number.isNaN(Number(number)) || /^\s*[+-]?(inf|infinity|0x[\da-f.]+(p\d+)?)$/i.test(number)
  );
}

function sameLength(theirs: Reply, ours: Reply): boolean {
  return theirs.elements !== null && theirs.elements.length === ours.elements?.length;
}

const randomChoices = new Set(['hrandfield', 'srandmember', 'zrandmember']);

/** Two random choices have the same number of elements. */
function sameShape(theirs: Reply, ours: Reply): boolean {
  if (theirs.elements === null) return theirs.raw[0] === '$' && ours.raw[0] === '$';
  const [a, b] = [theirs.elements, ours.elements ?? []];
  return a.length === b.length && a.every((each, at) => each.raw[0] === b[at]!.raw[0]);
}

/** A number that is none is refused before it is known what the key holds, and never logged. */
function refusedBefore(theirs: string, ours: string): boolean {
  return theirs.startsWith('-WRONGTYPE ') && ours === '-ERR value is not a valid float\r\n';
}

const syntaxError = '-ERR syntax error\r\n';

/** ZRANK and ZREVRANK have the option WITHSCORE since Redis 7.2. */
function hasLaterOption(command: Command): boolean {
  return /^z(rev)?rank$/i.test(command[0]!) && command.length === 4;
}

function sameTime(name: string, theirs: string, ours: string, skewMs: number): boolean {
  const [a, b] = [theirs, ours].map((raw) => (raw[0] === ':' ? Number(raw.slice(1)) : Number.NaN));
  if (!(a! >= 0 && b! >= 0)) return false;
  const unitMs = timeReplies[name]!;
  // Deadlines after the year 287396 are only right to a second.
  const roundingMs = a! * unitMs > Number.MAX_SAFE_INTEGER ? 2000 : 0;
  return Math.abs(a! - b!) * unitMs <= skewMs + roundingMs;
}

function sameSet(theirs: Reply, ours: Reply): boolean {
  if (theirs.elements === null || ours.elements === null) return false;
  const sorted = (reply: Reply) => reply.elements!.map(({ raw }) => raw).sort();
  return sorted(theirs).join('') === sorted(ours).join('');
}

function isScan(reply: Reply): reply is Reply & { readonly elements: readonly Reply[] } {
  return reply.elements?.length === 2;
}

/** One reply holds all keys, unless the first of several COUNTs is the last one. */
function sameScan(theirs: Reply, ours: Reply): boolean {
  if (!isScan(theirs) || !isScan(ours)) return false;
  const [a, b] = [theirs.elements, ours.elements];
  return a[0]!.raw === b[0]!.raw && sameSet(a[1]!, b[1]!);
}
