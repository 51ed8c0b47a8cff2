/** Reports on the relayed prefixes, and removes the deadlines whose pairings have lapsed. */
import { LogWriter } from '../../group/log-writer.js';
import type { Extension } from '../../server/extension.js';
import type { Server } from '../../server/server.js';
import { relayLapseSpec } from '../../statemachine/api/commands.js';
import { hasLapsed } from '../../statemachine/api/keys.js';
import type { HttpFeature } from '../http/http-feature.js';
import { gauge, ofState, type Sample } from '../http/metric.js';
import { checkCommand } from './check-command.js';
import { nameOf, relayFindings, relayNotices, servedDeadlines } from './findings.js';

export const relays: HttpFeature<Extension> = {
  create: ({ server }) => ({
    subcommands: [checkCommand],
    checks: [lapseCheck(server)],
    findings: () => [...relayFindings(server), ...relayNotices(server)],
  }),
  metrics: ({ server }) => [
    gauge(
      'relay_overdue',
      '1 if reads under a relayed prefix miss because its deadline has passed, and otherwise 0.',
      ofState(server, samples(server)),
    ),
  ],
};

function samples(server: Server): Sample[] {
  return servedDeadlines(server).map((each) => [
    Number(each.untilMs <= server.group.clockMs),
    { db: each.database, prefix: nameOf(each) },
  ]);
}

/** If the write is refused or lost, a later check repeats it. */
function lapseCheck(server: Server): () => void {
  let isWriting = false;
  const done = () => {
    isWriting = false;
  };
  return () => {
    const { group, clock } = server;
    if (isWriting || !group.isLeader) return;
    if (!group.keyspace().relayed.all.some((each) => hasLapsed(each, group.clockMs))) return;
    isWriting = true;
    if (!new LogWriter(group, clock).writeAsLeader(relayLapseSpec, [], 0, done)) done();
  };
}
