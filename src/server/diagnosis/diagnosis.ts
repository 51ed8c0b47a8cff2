/**
 * Collects this node's current findings, without using the disk or other nodes. A problem that
 * persists is logged once, and again when it is resolved.
 */

import { finding, isNotice, reportOf } from '../../group/findings.js';
import type { Finding, NoticeReport } from '../../group/node-reports.js';
import type { Client } from '../clients/client.js';
import type { EditedSettings } from '../edited-settings.js';
import type { Extensions } from '../extensions.js';
import { type CheckedParts, runChecks } from './checks.js';
import { findFailedLogins } from './failed-logins.js';
import { findNotices, findSmallDisk, type NoticeParts } from './notices.js';
import { withRefusals } from './refused-peers.js';

interface DiagnosisParts extends CheckedParts, Omit<NoticeParts, 'group'> {
  readonly editedSettings: Pick<EditedSettings, 'notices' | 'isUndecided'>;
  readonly extensions: Pick<Extensions, 'all'>;
  readonly onWarning: (fields: Record<string, unknown>, text: string) => void;
  readonly onNotice: (fields: Record<string, unknown>, text: string) => void;
}

const intervalMs = 1000;
/** A finding is logged after this time, so that an election or a restart causes no warning. */
const lastingMs = 10_000;
/** These checks have their own delay built in, so their findings are logged immediately. */
const loggedAtOnce: readonly string[] = ['hung-disk', 'slow-disk', 'pauses', 'stalled'];
/**
 * How long rejected writes or connections stay reported. This is longer than a typical metrics
 * scrape interval.
 */
const refusalMs = 60_000;

/** Remembers when a counter has last risen. */
class Rise {
  private count = 0;
  private atMs = Number.NEGATIVE_INFINITY;

  isRecent(count: number, nowMs: number): boolean {
    if (count > this.count) this.atMs = nowMs;
    this.count = count;
    return nowMs - this.atMs < refusalMs;
  }
}

interface OpenFinding {
  readonly sinceMs: number;
  /** True if this node found it as the leader, and it concerns the cluster or another node. */
  readonly needsLeader: boolean;
  /** Its latest form, whose cause may include a duration. Null until it has been logged. */
  logged: Finding | null;
}

export class Diagnosis {
  private readonly refusedWrites = new Rise();
  private readonly rejectedClients = new Rise();
  private readonly clientsOverMemory = new Rise();
  private readonly open = new Map<string, OpenFinding>();
  private hasCheckedSettings = false;
  private isDiskSmall = false;
  private dueMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly parts: DiagnosisParts) {}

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
      ...this.refusals(),
      ...findNotices(this.parts),
      ...editedSettings.notices(),
      ...findFailedLogins(nodeId, acl.log, clock.wallMs()),
      ...extensions.all.flatMap((extension) => extension.findings?.(viewer) ?? []),
    ];
  }

  /**
   * Warns about configured settings that the cluster's shared values override. It only does so once
   * after startup, because a later CONFIG SET is deliberate, and is logged separately.
   */
  private logIgnoredSettings(): void {
    const { sharedSettings, editedSettings, onWarning } = this.parts;
    if (this.hasCheckedSettings || sharedSettings.settingsKnown !== 'current') return;
    if (editedSettings.isUndecided) return;
    this.hasCheckedSettings = true;
    const ignored = findNotices(this.parts).filter(({ check }) => check === 'ignored-setting');
    for (const { check, cause, remedy } of [...ignored, ...editedSettings.notices()])
      onWarning({ check }, `${cause} ${remedy}`);
  }

  /** Warns each time that the disk becomes too small, which a change of `maxmemory` can cause. */
  private logSmallDisk(): void {
    const notice = findSmallDisk(this.parts);
    if (notice !== null && !this.isDiskSmall) {
      this.parts.onWarning({ check: notice.check }, `${notice.cause} ${notice.remedy}`);
    }
    this.isDiskSmall = notice !== null;
  }

  private *refusals(): Iterable<Finding> {
    const { nodeId, stats, clock } = this.parts;
    const nowMs = clock.monotonicMs();
    if (this.refusedWrites.isRecent(stats.refusedWrites, nowMs)) {
      yield finding(
        'refused-writes',
        nodeId,
        `${nodeId} rejected writes in the last minute because it ran out of memory.`,
      );
    }
    const hasRejected = this.rejectedClients.isRecent(stats.rejectedConnections, nowMs);
    if (this.clientsOverMemory.isRecent(stats.clientsOverMemory, nowMs)) {
      yield finding(
        'rejected-clients',
        nodeId,
        `${nodeId} rejected or closed connections in the last minute, because its memory-limit ` +
          'has no space for more.',
        'Give the node more memory, lower maxmemory, or use fewer connections.',
      );
    } else if (hasRejected) {
      yield finding(
        'rejected-clients',
        nodeId,
        `${nodeId} rejected connections in the last minute.`,
      );
    }
  }

  /** Called periodically. */
  log(): void {
    const { clock, onWarning, onNotice, report, group, nodeId } = this.parts;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.dueMs || report.clusterId === null || report.loadingInfo() !== null) return;
    this.dueMs = nowMs + intervalMs;
    this.logIgnoredSettings();
    this.logSmallDisk();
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
