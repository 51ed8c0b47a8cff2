/** Describes the commands with which workers take jobs, and how each of them can be undone. */
import { timeoutIndexIn } from './block-time.js';
import type { CommandArguments } from './connection.js';

export interface JobCommand {
  /**
   * A write to the same key that changes nothing, and whose reply never looks like a job. After a
   * pop has timed out, this is sent under the pop's `TGCACHE ONCE` number. That returns the pop's
   * stored reply if it ran, and otherwise stops it from running later.
   */
  readonly noOp: CommandArguments;
  /**
   * Builds the command that puts a reply's jobs back, unless that is impossible:
   * - `deliver`: stream entries are handed to the next call instead.
   * - `leave`: a moved job stays in its destination. The job that is there now may look the same,
   *   but belong to another worker, because a monitor has requeued it in the meantime.
   */
  readonly undo: ((reply: never) => CommandArguments) | 'deliver' | 'leave';
}

export interface GroupRead {
  readonly group: CommandArguments[number];
  readonly consumer: CommandArguments[number];
  /** Whether the entries stay pending until they are acknowledged, which is false with NOACK. */
  readonly leavesPending: boolean;
  /** `isNew` is true for the ID `>`. Other IDs reread the consumer's pending entries. */
  readonly streams: readonly { readonly key: CommandArguments[number]; readonly isNew: boolean }[];
}

/**
 * Decodes a reply without loss: bulk strings (`$`, 36) as Buffers, and doubles (`,`, 44) as
 * strings.
 */
export const exactReading = { typeMapping: { 36: Buffer, 44: String } };

type Scored = readonly [member: Buffer, score: Buffer | string];

const isWord = (arg: unknown, word: string) => String(arg).toLowerCase() === word;
const toBytes = (arg: unknown) => (Buffer.isBuffer(arg) ? arg : Buffer.from(String(arg)));
const isSame = (a: unknown, b: unknown) => toBytes(a).equals(toBytes(b));
const pushTo = (side: unknown) => (isWord(side, 'left') ? 'LPUSH' : 'RPUSH');

/** Returns null if the command isn't one with which a worker waits for new jobs. */
export function parseJobCommand(name: string, args: CommandArguments): JobCommand | null {
  // BLMPOP and BZMPOP take a timeout and a key count before their keys.
  const key = args[name.endsWith('mpop') ? 3 : 1]!;
  const noOp = [name.startsWith('bz') ? 'ZPOPMIN' : 'LPOP', key, '0'];
  switch (name) {
    case 'blpop':
      return { noOp, undo: (keyAndJob: Buffer[]) => ['LPUSH', ...keyAndJob] };
    case 'brpop':
      return { noOp, undo: (keyAndJob: Buffer[]) => ['RPUSH', ...keyAndJob] };
    case 'blmpop': {
      const push = pushTo(args[3 + Number(String(args[2]))]);
      return { noOp, undo: ([from, jobs]: [Buffer, Buffer[]]) => [push, from, ...jobs.reverse()] };
    }
    case 'bzpopmin':
    case 'bzpopmax':
      return { noOp, undo: ([from, ...job]: [Buffer, ...Scored]) => addBack(from, [job]) };
    case 'bzmpop':
      return { noOp, undo: ([from, jobs]: [Buffer, Scored[]]) => addBack(from, jobs) };
    case 'blmove':
    case 'blmovem':
    case 'bzmove':
    case 'brpoplpush':
      return { noOp, undo: 'leave' };
    case 'xreadgroup': {
      const { group, streams } = parseGroupRead(args)!;
      if (!streams.some(({ isNew }) => isNew)) return null;
      return { noOp: ['XACK', streams[0]!.key, group, '0-0'], undo: 'deliver' };
    }
    default:
      return null;
  }
}

/** Returns null if the command isn't XREADGROUP. */
export function parseGroupRead(args: CommandArguments): GroupRead | null {
  if (!isWord(args[0], 'xreadgroup')) return null;
  const groupAt = args.findIndex((arg) => isWord(arg, 'group'));
  const streamsAt = args.findIndex((arg, at) => at > groupAt + 2 && isWord(arg, 'streams'));
  const keys = args.slice(streamsAt + 1);
  const ids = keys.splice(keys.length / 2);
  const options = [...args.slice(1, groupAt), ...args.slice(groupAt + 3, streamsAt)];
  return {
    group: args[groupAt + 1]!,
    consumer: args[groupAt + 2]!,
    leavesPending: !options.some((arg) => isWord(arg, 'noack')),
    streams: keys.map((key, at) => ({ key, isNew: isWord(ids[at], '>') })),
  };
}

/** A member that was added again in the meantime keeps its newer score. */
function addBack(key: Buffer, jobs: readonly Scored[]): CommandArguments {
  return ['ZADD', key, 'NX', ...jobs.flatMap(([member, score]) => [score, member])];
}

/** Tells a job command's reply from a timeout, and from the reply to its `noOp`. */
export function hasJobs(reply: unknown): boolean {
  return Array.isArray(reply) ? reply.length > 0 : reply !== null && reply !== 0;
}

/** Returns a string that is equal for commands that differ only in their timeout. */
export function signatureOf(name: string, args: CommandArguments): string {
  const timeoutAt = timeoutIndexIn(name, args);
  const others = args.filter((_, at) => at > 0 && at !== timeoutAt);
  return [name, ...others.map((arg) => toBytes(arg).toString('base64'))].join(' ');
}

/** Returns true if a command fetches the pending entries that an earlier XREADGROUP has left. */
export function rereadsPending(args: CommandArguments, earlier: CommandArguments): boolean {
  const [read, first] = [parseGroupRead(args), parseGroupRead(earlier)];
  if (read === null || !first?.leavesPending || read.streams.some(({ isNew }) => isNew)) {
    return false;
  }
  return (
    isSame(read.group, first.group) &&
    isSame(read.consumer, first.consumer) &&
    read.streams.some(({ key }) => isSame(key, first.streams[0]!.key))
  );
}
