/**
 * Implements TGCACHE VERIFY, which asks the leader to check that all nodes hold the same data. The
 * check itself is in node/verify. This file also reports its results in INFO, metrics and findings.
 */
import { duration } from '../../group/duration.js';
import { finding } from '../../group/findings.js';
import type { Finding } from '../../group/node-reports.js';
import {
  type CheckRequest,
  openDisputeOf,
  overallResult,
  parseVerification,
  repairsMax,
  staysOut,
  type Verification,
  verificationSetting,
} from '../../group/verification.js';
import { writeValue } from '../../resp/reply-fields.js';
import type { Client } from '../../server/clients/client.js';
import type { Extension, InfoFields } from '../../server/extension.js';
import { local } from '../../server/local-spec.js';
import type { Server } from '../../server/server.js';
import type { HttpFeature } from '../http/http-feature.js';
import { gauge, secondsOf } from '../http/metric.js';

const pollMs = 200;
/** The command fails if no leader has answered for this time. */
const leaderlessMsMax = 30_000;
/** How long a divergence or a damaged file is still reported after it has been repaired. */
const reportedMs = 3_600_000;

const notCleared = 'ERR nothing was cleared: all nodes must have equal data';

const described = {
  acl: ['admin', 'slow', 'dangerous'],
  flags: ['admin', 'noscript', 'no_multi'],
  outlastsWrongData: true,
  syntax: '[CLEAR]',
  summary: "Compares all nodes' data, and returns each node's ID, result and details.",
} as const;

export const verify: HttpFeature<Extension> = {
  create: ({ server }) => ({
    subcommands: [
      local('verify', -2, described, (client, args, reply) => {
        const clears = args.count === 3 && args.is(2, 'CLEAR');
        if (args.count > 2 && !clears) return reply.error('ERR syntax error. Try TGCACHE HELP.');
        return runCheck(server, client, clears);
      }),
    ],
    info: [{ section: 'Persistence', fields: () => info(server) }],
    findings: () => [...findings(server), ...disputeFindings(server), ...fileFindings(server)],
  }),
  metrics: ({ server }) => {
    const last = lastCheck(server);
    const unchecked = last?.nodes.filter(({ result }) => result === 'not checked').length ?? null;
    return [
      gauge(
        'verify_age_seconds',
        'Time since the last consistency check.',
        secondsOf(last && ageMsOf(server, last)),
      ),
      gauge('verify_unchecked_nodes', 'Nodes that the last consistency check skipped.', unchecked),
    ];
  },
};

function lastCheck({ sharedSettings, report }: Server): Verification | null {
  return parseVerification(sharedSettings.clusterSetting(verificationSetting), report.clusterId);
}

function ageMsOf({ clock }: Server, { atMs }: Verification): number {
  return Math.max(0, clock.wallMs() - atMs);
}

/** Polls the leader until a check has finished. `clears` also clears a dispute that has ended. */
async function runCheck(
  { peerRpc, clock }: Server,
  client: Client,
  clears: boolean,
): Promise<void> {
  let request: CheckRequest = { after: null, isUrgent: true, clears };
  let answeredMs = clock.monotonicMs();
  while (!client.closed && clock.monotonicMs() - answeredMs < leaderlessMsMax) {
    const answer = await peerRpc.callLeader('check-request', request);
    if (answer?.result) {
      const { result, after } = answer;
      if (clears && (result.clearedIndex ?? 0) <= after) return client.reply.error(notCleared);
      return writeValue(client.reply, rowsOf(result, after));
    }
    if (answer !== undefined) {
      request = { ...request, after: answer.after };
      answeredMs = clock.monotonicMs();
    }
    await new Promise<void>((resolve) => clock.after(pollMs, resolve));
  }
  client.reply.error('ERR no leader answers, so the result of the check is not known');
}

/**
 * Returns the reply's rows. Only a repair of data that differed after log index `after` is shown.
 */
function rowsOf({ nodes, overwritten }: Verification, after: number): string[][] {
  return nodes.map((node) => {
    const { id, isOut, differedIndex, result, detail } = node;
    if (staysOut(node)) return [id, 'different', `it stays out after ${repairsMax} repairs`];
    if (isOut) return [id, 'different', 'it serves no clients until it is repaired'];
    if (differedIndex > after) return [id, 'different', 'it was repaired'];
    if (result !== 'equal' || overwritten === undefined) return [id, result, detail];
    return [id, 'disputed', `equal since the data of ${overwritten.join(', ')} was replaced`];
  });
}

function info(server: Server): InfoFields {
  const last = lastCheck(server);
  return [
    ['verify_result', last === null ? 'not checked' : overallResult(last)],
    ['verify_age_seconds', last === null ? -1 : Math.floor(ageMsOf(server, last) / 1000)],
  ];
}

/**
 * Reports nodes whose data diverged. The leader covers all nodes, and the others only themselves.
 */
function findings(server: Server): Finding[] {
  const { group, nodeId, clock } = server;
  const all = lastCheck(server)?.nodes ?? [];
  const members = new Set(all.length === 0 ? [] : group.nodes().map(({ id }) => id));
  const nodes = all.filter(({ id }) => (group.isLeader ? members.has(id) : id === nodeId));
  return nodes.flatMap((node) => {
    const { id, isOut, differedAtMs } = node;
    const ageMs = Math.max(0, clock.wallMs() - differedAtMs);
    const again =
      `${id}'s data has diverged again after ${repairsMax} repairs, ` +
      'so it stays out of service.';
    if (staysOut(node)) return finding('unrepaired-data', id, again);
    if (!isOut && ageMs > reportedMs) return [];
    const cause = isOut
      ? `${id}'s data differs from the majority's. It will serve clients again once it is ` +
        'repaired.'
      : `${id}'s data diverged ${duration(ageMs)} ago and has been repaired.`;
    return finding('wrong-data', id, cause);
  });
}

/**
 * Reports a dispute: the nodes' data differs, and no majority agrees on one version. A node that
 * only copied its data from another node's snapshot doesn't count toward that majority. The leader
 * reports the dispute itself, and each node reports any copies of its own disputed data that it
 * saved on disk before a snapshot replaced that data.
 */
function* disputeFindings(server: Server): Iterable<Finding> {
  const { group, report, nodeId } = server;
  const last = group.isLeader ? lastCheck(server) : null;
  if (last?.nodes.some((node) => openDisputeOf(last, node) > 0)) {
    const cause =
      "The nodes' data has diverged, and no independent majority agrees on which copy is correct.";
    yield finding('disputed-data', null, cause);
  } else if (last?.overwritten !== undefined) {
    const cause =
      `The nodes agree again only because the data on ${last.overwritten.join(', ')} was ` +
      'replaced, so all of them may have wrong values.';
    const remedy = 'Once you trust the data, run cluster verify --clear.';
    yield finding('disputed-data', null, cause, remedy);
  }
  // We add 1, because --before takes the first entry to leave out.
  const moments = report.snapshotInfo().disputedIndexes.map((index) => index + 1);
  if (moments.length === 0) return;
  const cause = `${nodeId} has kept a copy of its disputed data from before it was replaced.`;
  const remedy =
    `To read it, stop the node and run backup extract --before ${moments.join(' or ')}. To ` +
    'delete it, run cluster verify --clear.';
  yield finding('disputed-data', nodeId, cause, remedy);
}

function fileFindings({ report, nodeId, clock }: Server): Finding[] {
  const damage = report.damage();
  if (damage === null || (damage.isRepaired && clock.wallMs() - damage.atMs > reportedMs))
    return [];
  const state = damage.isRepaired
    ? 'was damaged and has been repaired'
    : "is damaged, so the node couldn't restart";
  return [finding('damaged-file', nodeId, `A file on ${nodeId} ${state}.`)];
}
