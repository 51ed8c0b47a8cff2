/**
 * Implements XREAD for the two virtual streams that expose key changes: `tgcache:changes:PREFIX`,
 * which includes values, and `tgcache:changed-keys:PREFIX`, which doesn't. Only the second accepts
 * `DELAYFILLS [PACKED]`. With DELAYFILLS, fills and evictions don't wake a blocked reader, and are
 * delivered later. PACKED combines each run of them into one stream entry.
 */

import type { Group } from '../../group/group.js';
import { feedRefusalCause, noAuth } from '../../group/refusals.js';
import { newestLevel } from '../../levels.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type { Acl } from '../../server/acl/acl.js';
import { whileWaiting } from '../../server/clients/blocked.js';
import type { Client } from '../../server/clients/client.js';
import type { CommandTable } from '../../server/command-table.js';
import type { CommandVariant } from '../../server/extension.js';
import { internalError } from '../../server/faults.js';
import type { Outcome } from '../../server/local-spec.js';
import { latin1Bytes } from '../../statemachine/api/bytes.js';
import { specByName } from '../../statemachine/api/commands.js';
import { keyPositions } from '../../statemachine/api/specs.js';
import { feedOf, isFeed, readOptionsIn } from '../../statemachine/api/typed-reads.js';
import type { ChangeFeed, NoReader } from './change-feed.js';
import type { Ending } from './change-reader.js';
import { fromBegin, isLoading, parseFeedId } from './feed-id.js';
import type { FeedRead, FeedWanted } from './feed-read.js';
import type { FeedReaders } from './feed-readers.js';

/**
 * Maximum time that a reader waits for a change. Then it gets the position from which to continue.
 */
const feedWaitMsMax = 15_000;

interface XreadParts {
  readonly group: Pick<Group, 'status'>;
  readonly clock: Clock;
  readonly table: CommandTable;
  readonly acl: Acl;
  readonly feed: ChangeFeed;
  readonly feedReaders: FeedReaders;
}

const tooOld =
  'TOOOLD the changes after this ID are no longer available: start again with ID 0, which ' +
  'returns the existing keys first';
/** The errors for a read that can't start or continue. */
const refusals: Readonly<Record<Exclude<NoReader, 'not-now'> | Ending, string>> = {
  'too-old': tooOld,
  denied: tooOld,
  failed: `ERR ${internalError}`,
  full: 'TRYAGAIN too many clients read changes at this node',
};
const onlyOneFeed =
  'ERR XREAD of changes reads one stream at a time: read tgcache:changes: and ' +
  'tgcache:changed-keys: apart from each other and from other streams';
const onlyChangedKeys = 'ERR DELAYFILLS works only with the stream tgcache:changed-keys:PREFIX';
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

export function feedXread(parts: XreadParts): CommandVariant {
  const spec = specByName('xread')!;
  return {
    of: spec.name,
    applies: (args) => keyPositions(spec, args).some((key) => isFeed(args, key)),
    // A feed contains only keys that the user may read, so its own name is exempt from ACL checks.
    isFreeKey: isFeed,
    run: (client, args, reply) => xread(parts, client, args, reply),
  };
}

function xread(parts: XreadParts, client: Client, args: Args, reply: ReplySink): Outcome {
  const asked = askedIn(args, client.database);
  if (typeof asked === 'string') return reply.error(asked);
  if (asked.wanted.hasValues) {
    // A feed with values also requires permission to run GET.
    const refusal = parts.acl.refusalOfOther(client, parts.table.named('get')!);
    if (refusal !== null) return reply.error(refusal);
  }
  return readFeed(parts, client, asked);
}

// Arguments

function askedIn(args: Args, database: number): Asked | string {
  const delaysFills = args.is(1, 'DELAYFILLS');
  const packsFills = delaysFills && args.is(2, 'PACKED');
  const firstAt = 1 + Number(delaysFills) + Number(packsFills);
  const options = readOptionsIn(args, 'xread', newestLevel(), firstAt);
  if (typeof options === 'string') return options;
  const { keysAt, keyCount, most: countMax, blockMs } = options;
  if (keyCount > 1) return onlyOneFeed;
  if (Number.isFinite(options.bytesMax)) return 'ERR change streams do not support MAXSIZE';
  const [stream, id] = [args.text(keysAt), args.text(keysAt + 1)];
  const [begin, hasValues] = feedOf(stream) ?? ['', true];
  if (delaysFills && hasValues) return onlyChangedKeys;
  const prefix = latin1Bytes(stream.slice(begin.length));
  return {
    stream,
    id,
    blockMs,
    wanted: { prefix, database, hasValues, countMax, delaysFills, packsFills },
  };
}

// Reply

async function readFeed(parts: XreadParts, client: Client, asked: Asked): Promise<void> {
  const { feed, clock } = parts;
  const { wanted, id, blockMs } = asked;
  const untilMs = clock.monotonicMs() + waitMsOf(blockMs);
  const from = id === '$' ? null : parseFeedId(id, feed.log);
  if (from === 'too-old') return client.reply.error(tooOld);
  if (from === null && id !== '$') return client.reply.error(noId);
  // A client that neither waits nor reads the existing keys only reads once, and does not count as
  // a near cache.
  const follows = blockMs !== null || (from !== null && isLoading(from));
  const reader = follows ? parts.feedReaders.of(client) : parts.feedReaders.find(client);
  reader?.asks(wanted, from === fromBegin);
  const read = await feed.read(wanted, client.session.user, from);
  if (typeof read === 'string') {
    reader?.answered(null);
    if (read !== 'not-now') return client.reply.error(refusals[read]);
    return client.reply.error(`TRYAGAIN ${feedRefusalCause(parts.group.status)}`);
  }
  const endRead = () => {
    read.endSoon();
    feed.resume(read);
  };
  const waitMs = untilMs - clock.monotonicMs();
  if (waitMs > 0) feed.resume(read);
  else endRead();
  return whileWaiting(client, { clock, ms: Math.max(0, waitMs) }, async (wait) => {
    wait.onEnd(endRead);
    const why = await read.ended;
    reader?.answered(why === null ? read : null);
    if (wait.hasFailed(client.reply)) read.entries.drop();
    else if (why !== null) client.reply.error(refusals[why]);
    else if (client.isAuthenticated) give(client, asked, read);
    else {
      // The login was provisional, and has ended while this node caught up.
      read.entries.drop();
      client.reply.error(noAuth);
    }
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
