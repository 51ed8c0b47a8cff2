/**
 * XREAD, and the containers of the other commands for streams. XREAD also reads feeds, which each
 * node creates from the changes to keys (server/changes/): `tgcache:changes:PREFIX`, and
 * `tgcache:changed-keys:PREFIX` without values.
 */

import type { ChangeFeed, NoReader } from '../../features/changes/change-feed.js';
import type { Ending } from '../../features/changes/change-reader.js';
import { fromBegin, isLoading, placeOfId } from '../../features/changes/feed-id.js';
import type { FeedRead, FeedWanted } from '../../features/changes/feed-read.js';
import type { FeedReaders } from '../../features/changes/feed-readers.js';
import type { KeyWaits } from '../../features/waiting/key-waits.js';
import type { WaitedKeys } from '../../features/waiting/waited-keys.js';
import type { Group } from '../../group/group.js';
import { olderNodes, refusalText } from '../../group/refusals.js';
import { firstLevel } from '../../levels.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { latin1Bytes } from '../../statemachine/batch-format.js';
import { neededLevel, type SpecBase } from '../../statemachine/command-spec.js';
import {
  feedOf,
  isFeed,
  type ReadOptions,
  readOptionsIn,
} from '../../statemachine/commands/streams/read-options.js';
import { replyNews, startOfRead } from '../../statemachine/commands/streams/stream-reads.js';
import { keyPositions } from '../../statemachine/key-arguments.js';
import { keyspaceSubcommands, specByName } from '../../statemachine/keyspace-commands.js';
import type { Acl } from '../acl/acl.js';
import type { Client } from '../clients/client.js';
import { noLeaderInTime, replyNothing, type Wait, whileWaiting } from '../clients/waiting.js';
import type { CommandTable } from '../command-table.js';
import { internalError } from '../faults.js';
import { container, type LocalSpec, local, type Outcome } from '../local-spec.js';

/**
 * Maximum time that a reader waits for a change. Then it gets the position from which to continue.
 */
const feedWaitMsMax = 15_000;
/** After this time a reader that waits for a leader asks again. */
const retryMs = 50;

/** The parts of the server that these commands use. */
export interface StreamCommandParts {
  readonly clock: Clock;
  readonly table: CommandTable;
  readonly acl: Acl;
  readonly group: Group;
  readonly keyWaits: KeyWaits;
  readonly changes: ChangeFeed;
  readonly feedReaders: FeedReaders;
  readonly waitedKeys: WaitedKeys;
}

const tooOld =
  'TOOOLD the changes after this ID are no longer available: start again with ID 0, which ' +
  'returns the existing keys first';
const refusals: Readonly<Record<NoReader | Ending, string>> = {
  'too-old': tooOld,
  denied: tooOld,
  failed: `ERR ${internalError}`,
  'not-now': 'TRYAGAIN no leader confirmed in time that this node has all changes',
  full: 'TRYAGAIN too many clients read changes at this node',
};
const onlyOneFeed =
  'ERR XREAD of changes reads one stream at a time: read tgcache:changes: and ' +
  'tgcache:changed-keys: apart from each other and from other streams';
const noId = 'ERR Invalid stream ID specified as stream command argument';

interface Asked {
  /** The name as the client sent it. */
  readonly stream: string;
  readonly wanted: FeedWanted;
  /** The ID as the client sent it. */
  readonly id: string;
  /** Maximum time to wait for changes; null to return at once. */
  readonly blockMs: number | null;
}

const subcommandsOf = (name: string) =>
  keyspaceSubcommands.filter(({ container }) => container === name);
const described = { group: 'stream', since: '5.0.0' } as const;

export function streamCommands(parts: StreamCommandParts): LocalSpec[] {
  const xread = specByName('xread')!;
  return [
    local(
      'xread',
      -4,
      {
        ...aboutOf(xread),
        // Nodes answer feeds themselves.
        level: firstLevel,
        // A feed contains only keys that the user may read.
        keys: { ...xread.keys, isFree: isFeed },
        flags: [...xread.flags, 'no_multi'],
        keyspaceSpec: (args, isQueued) =>
          (waits(args) && !isQueued) || keyPositions(xread, args).some((key) => isFeed(args, key))
            ? null
            : xread,
      },
      (client, args, reply) => readOrWait(parts, client, args, reply),
    ),
    container(
      'xgroup',
      { ...described, acl: ['write', 'stream', 'slow'], summary: 'Changes consumer groups.' },
      subcommandsOf('xgroup'),
    ),
    container(
      'xinfo',
      { ...described, acl: ['read', 'stream', 'slow'], summary: 'Describes streams.' },
      subcommandsOf('xinfo'),
    ),
  ];
}

/** What COMMAND and ACL show of a command. */
function aboutOf({ flags, acl, keys, group, since, summary, complexity, syntax }: SpecBase) {
  return { flags, acl, keys, group, since, summary, complexity, syntax };
}

/** Returns true if the client wants to wait for entries. */
function waits(args: Args): boolean {
  for (let at = 1; at < args.count && !args.is(at, 'STREAMS'); at++) {
    if (args.is(at, 'BLOCK')) return true;
  }
  return false;
}

function readOrWait(
  parts: StreamCommandParts,
  client: Client,
  args: Args,
  reply: ReplySink,
): Outcome {
  const options = readOptionsIn(args, false);
  if (typeof options === 'string') return reply.error(options);
  const isOfStreams = keyPositions(specByName('xread')!, args).every((key) => !isFeed(args, key));
  if (isOfStreams) return waitForEntries(parts, client, args.clone(), options);
  return xread(parts, client, args, reply);
}

/** Reads streams at this node, which has everything that was acknowledged before the command. */
async function waitForEntries(
  { group, clock, keyWaits, waitedKeys }: StreamCommandParts,
  client: Client,
  args: Args,
  options: ReadOptions,
): Promise<void> {
  const spec = specByName('xread')!;
  const { database } = client;
  if (group.level < neededLevel(spec, args) && olderNodes(group, spec, args).length > 0) {
    return client.reply.error(refusalText('older-member', group, spec, args));
  }
  const slotOf = (key: number) =>
    group.keyspace().find(args.bytes, args.start(key), args.end(key), database);
  return whileWaiting(client, { clock, ms: options.blockMs ?? 0 }, async (wait) => {
    if (!(await caughtUp({ group, clock }, client, wait))) return;
    const ids = startOfRead(group.keyspace(), slotOf, args, options);
    if (typeof ids === 'string') return client.reply.error(ids);
    const replied = (isOver: boolean): boolean => {
      const { reply } = client;
      const denial = client.denied(spec, args);
      if (denial !== null) reply.error(denial);
      else if (replyNews(group.keyspace(), slotOf, args, options, ids, reply)) return true;
      else if (isOver) replyNothing(client, wait);
      else {
        // Nothing was written, so push messages need not wait for the reply.
        client.replies.end();
        return false;
      }
      return true;
    };
    const repliedLater = (isOver: boolean): boolean => {
      try {
        return client.hadException || replied(isOver);
      } catch (error) {
        client.fail('the command xread', error);
        return true;
      }
    };
    if (replied(false)) return;
    const keys = keyPositions(spec, args).map((key) => args.view(key));
    const endWait = waitedKeys.begin(client, spec, args);
    await new Promise<void>((resolve) => {
      const stop = keyWaits.add(database, keys, ids, () => {
        if (!wait.isOver && repliedLater(false)) end();
      });
      const end = () => {
        stop();
        resolve();
      };
      wait.onEnd(() => {
        if (!wait.hasFailed(client.reply)) repliedLater(true);
        end();
      });
    });
    endWait();
  });
}

/**
 * Resolves to true when the state of this node is current, and to false after a reply. Many
 * libraries stop reading after an error, so the client also waits for a leader.
 */
async function caughtUp(
  { group, clock }: Pick<StreamCommandParts, 'group' | 'clock'>,
  client: Client,
  wait: Wait,
): Promise<boolean> {
  let untilMs = Number.POSITIVE_INFINITY;
  wait.onEnd(() => {
    untilMs = clock.monotonicMs() + (wait.isCutShort ? 0 : limits.endedWaitMsMax);
  });
  while (!(await group.catchUp())) {
    if (client.closed || wait.hasFailed(client.reply)) return false;
    if (clock.monotonicMs() >= untilMs) {
      if (client.hasLeft || client.isEnding) client.finish();
      else client.reply.error(noLeaderInTime);
      return false;
    }
    await new Promise<void>((resolve) => clock.after(retryMs, resolve));
  }
  return true;
}

function xread(parts: StreamCommandParts, client: Client, args: Args, reply: ReplySink): Outcome {
  const asked = askedIn(args, client.database);
  if (typeof asked === 'string') return reply.error(asked);
  if (asked.wanted.hasValues) {
    const refusal = parts.acl.refusalOfOther(client, parts.table.named('get')!);
    if (refusal !== null) return reply.error(refusal);
  }
  return readFeed(parts, client, asked);
}

// Arguments

function askedIn(args: Args, database: number): Asked | string {
  const options = readOptionsIn(args, false);
  if (typeof options === 'string') return options;
  const { keysAt, streams, most: countMax, blockMs } = options;
  if (streams > 1) return onlyOneFeed;
  const [stream, id] = [args.text(keysAt), args.text(keysAt + 1)];
  const [begin, hasValues] = feedOf(stream)!;
  const prefix = latin1Bytes(stream.slice(begin.length));
  return { stream, id, blockMs, wanted: { prefix, database, hasValues, countMax } };
}

// Reply

async function readFeed(parts: StreamCommandParts, client: Client, asked: Asked): Promise<void> {
  const { changes, clock } = parts;
  const { wanted, id, blockMs } = asked;
  client.session.readsFeed = true;
  const untilMs = clock.monotonicMs() + waitMsOf(blockMs);
  const from = id === '$' ? null : placeOfId(id, changes.log);
  if (from === 'too-old') return client.reply.error(tooOld);
  if (from === null && id !== '$') return client.reply.error(noId);
  // A client that neither waits nor reads the existing keys only reads once, and does not count as
  // a near cache.
  const follows = blockMs !== null || (from !== null && isLoading(from));
  const reader = follows ? parts.feedReaders.of(client) : parts.feedReaders.find(client);
  reader?.asks(wanted, from === fromBegin);
  const read = await changes.read(wanted, client.session.user, from);
  if (typeof read === 'string') {
    reader?.answered(null);
    return client.reply.error(refusals[read]);
  }
  const endRead = () => {
    read.endSoon();
    changes.resume(read);
  };
  const waitMs = untilMs - clock.monotonicMs();
  if (waitMs > 0) changes.resume(read);
  else endRead();
  return whileWaiting(client, { clock, ms: Math.max(0, waitMs) }, async (wait) => {
    wait.onEnd(endRead);
    const why = await read.ended;
    reader?.answered(why === null ? read : null);
    if (wait.hasFailed(client.reply)) read.entries.drop();
    else if (why !== null) client.reply.error(refusals[why]);
    else give(client, asked, read);
  });
}

/**
 * Returns the time to wait. BLOCK 0 has no limit in Redis; here the client receives a new ID after
 * the maximum time.
 */
function waitMsOf(blockMs: number | null): number {
  if (blockMs === null) return 0;
  return blockMs === 0 ? feedWaitMsMax : Math.min(blockMs, feedWaitMsMax);
}

function give(client: Client, { stream }: Asked, read: FeedRead): void {
  const { reply } = client;
  if (client.protocol === 3) reply.map(1);
  else {
    reply.array(1);
    reply.array(2);
  }
  reply.text(stream);
  read.entries.writeTo(reply);
}
