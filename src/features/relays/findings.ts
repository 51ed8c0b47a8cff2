/** Explains why a relayed prefix's reads miss, and which mistakes are costing it hits. */
import { duration } from '../../group/duration.js';
import { finding, notice } from '../../group/findings.js';
import type { Finding } from '../../group/node-reports.js';
import type { Server } from '../../server/server.js';
import {
  describeDatabase,
  hasRelay,
  type RelayDeadline,
  type RelayMistake,
} from '../../statemachine/api/keys.js';
import { encodePrefix } from '../../statemachine/api/links.js';
import { SlotUse, slotOfPrefix } from '../../statemachine/api/shards.js';

type Place = Pick<RelayDeadline, 'database' | 'prefix'>;

/** How long a mistake stays reported. This is longer than a typical metrics scrape interval. */
const mistakeMs = 60_000;
/** The same for a refused relay whose prefix has no deadline, and so may be serving stale rows. */
const unpairedMs = 24 * 3_600_000;

const watchRemedy =
  'Check --prefix, and call tgcache.watch for each cached table. If your application calls ' +
  'tgcache_invalidate itself, start the relays with --manual-invalidation.';

const dismissal = ' If no relay belongs here, tgcache-node relay retire dismisses this finding.';

export const nameOf = ({ prefix }: Place) => encodePrefix(Buffer.from(prefix, 'latin1'));
const placeOf = (place: Place) => `'${nameOf(place)}' in database ${place.database}`;
const found = (cause: string, remedy: string) => finding('relay', null, cause, remedy);

/** The text comes from a client, and ends up in terminals and logs. */
function printable(latin1: string): string {
  return Buffer.from(latin1, 'latin1')
    .toString()
    .replace(/\p{Cc}/gu, ' ');
}

/** Leaves out the prefixes that can't have keys in this shard, whose deadlines nobody moves. */
export function servedDeadlines({ group }: Server): readonly RelayDeadline[] {
  const { relayed, slots } = group.keyspace();
  return relayed.all.filter(({ prefix }) => {
    if (slots.shard === null) return true;
    const [{ uses }, slot] = [slots.shard, slotOfPrefix(prefix)];
    return slot === null ? uses.includes(SlotUse.served) : uses[slot] === SlotUse.served;
  });
}

export function relayFindings(server: Server): Finding[] {
  const { group } = server;
  if (!group.isLeader) return [];
  const [deadlines, { clockMs }] = [servedDeadlines(server), group];
  const { mistakes } = group.keyspace().relayed;
  return [
    ...mistakes.all.flatMap((each) => explainMistake(each, deadlines, clockMs) ?? []),
    ...deadlines.flatMap((each) => (clockMs < each.untilMs ? [] : explainMisses(each, clockMs))),
  ];
}

export function relayNotices(server: Server): Finding[] {
  return servedDeadlines(server)
    .filter(({ pairing }) => pairing?.watches === 'unknown')
    .map((each) =>
      notice(
        'unwatched-prefix',
        null,
        `No table is watched for ${placeOf(each)}, so its values may never be invalidated.`,
        watchRemedy,
      ),
    );
}

function explainMisses(deadline: RelayDeadline, nowMs: number): Finding {
  const { untilMs, pairing } = deadline;
  const time = untilMs === 0 ? 'miss' : `have missed for ${duration(nowMs - untilMs)}`;
  const because = (cause: string) => `Reads under ${placeOf(deadline)} ${time}: ${cause}.`;
  if (pairing !== undefined && pairing.rival !== null) {
    const both = printable(`${describeDatabase(pairing)} and ${pairing.rival}`);
    return found(
      because(`relays have come from two databases, ${both}`),
      'Run tgcache-node relay pair with the right DATABASE_URL, and then start its relays.',
    );
  }
  if (!hasRelay(deadline, nowMs))
    return finding('relay', null, because('no relay is running, or it cannot reach the cluster'));
  if (pairing?.watches === 'none') return found(because('no table is watched for it'), watchRemedy);
  const cause = printable(deadline.cause).replace(/\.$/, '') || 'the relay has not caught up yet';
  return finding('relay', null, because(cause));
}

/** Returns null if the mistake is over. */
function explainMistake(
  mistake: RelayMistake,
  deadlines: readonly RelayDeadline[],
  nowMs: number,
): Finding | null {
  const { database, prefix, atMs } = mistake;
  const own = deadlines.find((each) => each.database === database && each.prefix === prefix);
  // A refused relay has exited, so it can't repeat the reason why its prefix has none.
  const isLastRelay =
    mistake.kind === 'refused-relay' && own !== undefined && own.reportedMs <= atMs;
  const isUnpaired = mistake.kind === 'refused-relay' && own === undefined;
  if (nowMs - atMs >= (isUnpaired ? unpairedMs : mistakeMs) && !isLastRelay) return null;
  switch (mistake.kind) {
    case 'refused-relay':
      return found(
        `A relay for ${placeOf(mistake)} was refused: ${printable(mistake.cause)}.`,
        printable(mistake.remedy) + (isUnpaired ? dismissal : ''),
      );
    case 'unguarded-write':
      return found(
        `${mistake.command.toUpperCase()} isn't a guarded fill, so its value under ` +
          `${placeOf(mistake)} wasn't kept.`,
        'Store rows with guarded fills, and give sessions, locks and other values a different ' +
          'prefix.',
      );
    case 'unrelayed-fill':
      return explainFill(
        mistake,
        deadlines.filter((each) => mistake.key.startsWith(each.prefix)),
      );
  }
}

/** `covering` has the deadlines of any database whose prefixes match the fill's key. */
function explainFill(fill: Place, covering: readonly RelayDeadline[]): Finding | null {
  const { database } = fill;
  if (covering.some((each) => each.database === database)) return null;
  const [other] = covering;
  const { prefix } = other ?? fill;
  const where =
    prefix === '' ? `in database ${database}` : `under ${placeOf({ database, prefix })}`;
  const elsewhere =
    other === undefined ? '' : ` That prefix is relayed in database ${other.database}.`;
  return found(
    `Fills ${where} are refused, because no relay invalidates them.${elsewhere}`,
    `Run tgcache-node relay run with --db ${database}, the application's --prefix and this ` +
      "cluster's address. If it is running, read its log.",
  );
}
