/** Reports the relayed prefixes whose reads miss, because their deadline has passed. */
import { duration, finding } from '../../group/findings.js';
import type { Finding } from '../../group/node-reports.js';
import type { Extension } from '../../server/extension.js';
import type { Server } from '../../server/server.js';
import { hasRelay, type RelayDeadline } from '../../statemachine/api/keys.js';
import { encodePrefix } from '../../statemachine/api/links.js';
import { SlotUse, slotOfPrefix } from '../../statemachine/api/shards.js';
import type { HttpFeature } from '../http/http-feature.js';
import { gauge, ofState, type Sample } from '../http/metric.js';

export const relays: HttpFeature<Extension> = {
  create: ({ server }) => ({ findings: () => findings(server) }),
  metrics: ({ server }) => [
    gauge(
      'relay_overdue',
      '1 if reads under a relayed prefix miss because its deadline has passed, and otherwise 0.',
      ofState(server, samples(server)),
    ),
  ],
};

/** Leaves out the prefixes that can't have keys in this shard, whose deadlines nobody moves. */
function servedDeadlines({ group }: Server): readonly RelayDeadline[] {
  const { relayed, slots } = group.keyspace();
  return relayed.all.filter(({ prefix }) => {
    if (slots.shard === null) return true;
    const [{ uses }, slot] = [slots.shard, slotOfPrefix(prefix)];
    return slot === null ? uses.includes(SlotUse.served) : uses[slot] === SlotUse.served;
  });
}

const nameOf = ({ prefix }: RelayDeadline) => encodePrefix(Buffer.from(prefix, 'latin1'));

function samples(server: Server): Sample[] {
  return servedDeadlines(server).map((each) => [
    Number(each.untilMs <= server.group.clockMs),
    { db: each.database, prefix: nameOf(each) },
  ]);
}

function findings(server: Server): Finding[] {
  const { group } = server;
  return (group.isLeader ? servedDeadlines(server) : []).flatMap((each) => {
    const { clockMs } = group;
    if (clockMs < each.untilMs) return [];
    const time =
      each.untilMs === 0 ? 'miss' : `have missed for ${duration(clockMs - each.untilMs)}`;
    const reads = `Reads under '${nameOf(each)}' in database ${each.database}`;
    return finding('relay', null, `${reads} ${time}: ${causeOf(each, clockMs)}.`);
  });
}

function causeOf(deadline: RelayDeadline, nowMs: number): string {
  if (!hasRelay(deadline, nowMs)) return 'no relay is running, or it cannot reach the cluster';
  // The text comes from a client, and ends up in terminals and logs.
  const cause = Buffer.from(deadline.cause, 'latin1')
    .toString()
    .replace(/\p{Cc}/gu, ' ');
  return cause.replace(/\.$/, '') || 'the relay has not caught up yet';
}
