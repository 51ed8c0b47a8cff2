/**
 * Collects this node's current findings, without using the disk or other nodes. A problem that
 * persists is logged once, and again when it is resolved.
 */

import { isNotice, reportOf } from '../../group/findings.js';
import type { Finding, NoticeReport } from '../../group/node-reports.js';
import type { Client } from '../clients/client.js';
import type { Extensions } from '../extensions.js';
import { type CheckedParts, runChecks } from './checks.js';
import { findFailedLogins } from './failed-logins.js';
import { NoticeLog, type NoticeLogParts } from './notice-log.js';
import { findNotices } from './notices.js';
import { RecentRefusals } from './recent-refusals.js';
import { withRefusals } from './refused-peers.js';

interface DiagnosisParts extends CheckedParts, Omit<NoticeLogParts, 'group'> {
  readonly extensions: Pick<Extensions, 'all'>;
  readonly onNotice: (fields: Record<string, unknown>, text: string) => void;
}

const intervalMs = 1000;
/** A finding is logged after this time, so that an election or a restart causes no warning. */
const lastingMs = 10_000;
/** These checks have their own delay built in, so their findings are logged immediately. */
const loggedAtOnce: readonly string[] = ['hung-disk', 'slow-disk', 'pauses', 'stalled'];

interface OpenFinding {
  readonly sinceMs: number;
  /** True if this node found it as the leader, and it concerns the cluster or another node. */
  readonly needsLeader: boolean;
  /** Its latest form, whose cause may include a duration. Null until it has been logged. */
  logged: Finding | null;
}

export class Diagnosis {
  private readonly refusals: RecentRefusals;
  private readonly noticeLog: NoticeLog;
  private readonly open = new Map<string, OpenFinding>();
  private dueMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly parts: DiagnosisParts) {
    this.refusals = new RecentRefusals(parts);
    this.noticeLog = new NoticeLog(parts);
  }

  /** With `viewer`, the problems and notices may name keys that this client is allowed to see. */
  problems(viewer?: Client): readonly Finding[] {
    return this.findings(viewer).filter((each) => !isNotice(each));
  }

  notices(viewer?: Client): readonly NoticeReport[] {
    return this.findings(viewer).filter(isNotice).map(reportOf);
  }

  private findings(viewer?: Client): Finding[] {
    const { nodeId, acl, clock, editedSettings, extensions } = this.parts;
    return [
      ...withRefusals(this.parts, runChecks(this.parts)),
      ...this.refusals.findings(),
      ...findNotices(this.parts),
      ...editedSettings.notices(),
      ...findFailedLogins(nodeId, acl.log, clock.wallMs()),
      ...extensions.all.flatMap((extension) => extension.findings?.(viewer) ?? []),
    ];
  }

  /** Called periodically. */
  log(): void {
    const { clock, onWarning, onNotice, report, group, nodeId } = this.parts;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.dueMs || report.clusterId === null || report.loadingInfo() !== null) return;
    this.dueMs = nowMs + intervalMs;
    this.noticeLog.update();
    const present = new Map(this.problems().map((each) => [`${each.check} ${each.node}`, each]));
    for (const [key, { logged, needsLeader }] of this.open) {
      if (present.has(key)) continue;
      this.open.delete(key);
      const outcome =
        needsLeader && !group.isLeader ? 'no longer checked after stepping down' : 'resolved';
      if (logged !== null) onNotice(fieldsOf(logged), `${outcome}: ${logged.cause}`);
    }
    for (const [key, each] of present) {
      const needsLeader = group.isLeader && each.node !== nodeId;
      const state = this.open.get(key) ?? { sinceMs: nowMs, needsLeader, logged: null };
      this.open.set(key, state);
      const isDue = nowMs - state.sinceMs >= lastingMs || loggedAtOnce.includes(each.check);
      if (!isDue) continue;
      if (state.logged === null) onWarning(fieldsOf(each), `${each.cause} ${each.remedy}`);
      state.logged = each;
    }
  }
}

const fieldsOf = ({ check, node }: Finding) => ({ check, about: node });
