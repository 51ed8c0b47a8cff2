/**
 * Applies a shared setting that an operator has edited in the nodes' flags, environment or files.
 * Each node logs its configured values (configured-values.ts). Any node that then finds an edit
 * applies it as CONFIG SET would, so nothing depends on the leader, which may run an older release.
 */

import { notice } from '../group/findings.js';
import type { Group } from '../group/group.js';
import type { GroupReport } from '../group/group-report.js';
import type { MemberRow, Membership } from '../group/membership.js';
import type { Finding } from '../group/node-reports.js';
import { changeRefusal } from '../group/refusals.js';
import type { SettingPairs, SharedSettings } from '../group/shared-settings.js';
import { isFormed } from '../group/shared-values.js';
import { Level } from '../levels.js';
import type { Clock } from '../ports.js';
import { Args } from '../resp/args.js';
import { mistakeIn } from '../settings/prefix-lists.js';
import { bytesOfSetting, type SettingsAccess } from '../settings/settings-access.js';
import type { Acl } from './acl/acl.js';
import { hashPasswordSlowly } from './acl/passwords.js';
import type { SecurityLog } from './acl/security-log.js';
import {
  baselineSetting,
  ConfiguredValues,
  isSameValue,
  recordPrefix,
  type Values,
} from './configured-values.js';
import type { Faults } from './faults.js';
import { conversionOf, isShared, overlappedByKept, passwordSetting } from './shared-change.js';

export interface EditedSettingsParts {
  readonly nodeId: string;
  readonly group: Group;
  readonly report: GroupReport;
  readonly membership: Pick<Membership, 'list'>;
  readonly sharedSettings: SharedSettings;
  readonly settings: SettingsAccess;
  /** True if 0.15.0 last ran on this data, and may have left this node's record outdated. */
  readonly isJustUpgraded: boolean;
  readonly acl: Acl;
  readonly securityLog: Pick<SecurityLog, 'recordSettings'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly faults: Pick<Faults, 'guarded'>;
  readonly onNotice: (fields: object, text: string) => void;
}

/** Why an edit isn't in force yet, as the end of a sentence, and what to do about that. */
interface Obstacle {
  readonly reason: string;
  readonly remedy: string;
}

/** How often a node looks for edits, or repeats a change that was refused. */
const intervalMs = 2000;
/** How long a node that has just joined its leader gives the other voters to connect. */
const connectMs = 5000;
/** 0.15.0 keeps digests of earlier values under these names, including those of passwords. */
export const oldVotePrefixes = ['settled-edits/', 'edit-vote/'];

export class EditedSettings {
  /** This node's record, and when it first had a leader. Null until then. */
  private own: { readonly values: Values; readonly sinceMs: number } | null = null;
  /** True until this start's record is logged, and any edit in it has had its chance to apply. */
  isUndecided = true;
  private isBusy = false;
  private dueMs = Number.NEGATIVE_INFINITY;
  /** Why the last change failed, or null if it succeeded. */
  private failure: string | null = null;
  /** Call it regularly. */
  readonly check: () => void;

  constructor(private readonly parts: EditedSettingsParts) {
    const { faults, group, sharedSettings } = parts;
    this.check = faults.guarded('applying edited settings', () => this.step());
    group.onChange(this.check);
    sharedSettings.onSettings((changed) => {
      const isRecord = (name: string) => name === baselineSetting || name.startsWith(recordPrefix);
      if (changed === null || [...changed].some(isRecord)) this.dueMs = Number.NEGATIVE_INFINITY;
      this.check();
    });
  }

  /** Returns what CONFIG SET logs as well, so that a removed line is an edit if it returns. */
  forgetRemoved(names: readonly string[]): SettingPairs {
    return this.read().forgetRemoved(names);
  }

  notices(): Finding[] {
    if (this.isUndecided) return [];
    const configured = this.read();
    return [
      ...groupsOf(configured.edits).flatMap((edit) => this.pendingNotices(edit)),
      ...Object.entries(configured.removed).flatMap((each) => this.leftoverNotices(...each)),
    ];
  }

  private async step(): Promise<void> {
    const { sharedSettings, group, clock } = this.parts;
    if (this.isBusy || clock.monotonicMs() < this.dueMs) return;
    const { settingsKnown } = sharedSettings;
    if (settingsKnown === 'loading' || group.leader() === null || !isFormed(sharedSettings)) return;
    this.own ??= { values: this.ownValues(), sinceMs: clock.monotonicMs() };
    // A change catches up first, but only the current settings can show that none is needed.
    if (settingsKnown !== 'current' && this.records().length === 0) return;
    this.isBusy = true;
    this.dueMs = clock.monotonicMs() + intervalMs;
    try {
      if (!(await this.change(() => this.records()))) return;
      for (const nth of [0, 1]) await this.apply(() => groupsOf(this.read().edits)[nth]!);
      await this.change(() => this.passwordOrigin());
      this.isUndecided = false;
    } finally {
      this.isBusy = false;
    }
  }

  private ownValues(): Values {
    const { settings, report } = this.parts;
    const editable = [...settings.configured].filter(
      ([name, value]) => value !== '' && isShared(settings, name) && settings.isMutable(name),
    );
    const recorded = (name: string, value: string) =>
      name === passwordSetting
        ? hashPasswordSlowly(bytesOfSetting(value), report.clusterId!)
        : value;
    return Object.fromEntries(
      editable.sort().map(([name, value]) => [name, recorded(name, value)]),
    );
  }

  private records(): SettingPairs {
    const { nodeId, group, sharedSettings, isJustUpgraded } = this.parts;
    const members = this.members().map(({ id }) => id);
    if (members.length === 0) return [];
    const oldVotes =
      group.level < Level.noEditVotes
        ? []
        : oldVotePrefixes.flatMap((prefix) => sharedSettings.clusterSettings(prefix));
    return [
      ...this.read().record(nodeId, this.own!.values, members, isJustUpgraded && this.isUndecided),
      ...oldVotes.map(([name]) => [name, ''] as const),
    ];
  }

  /** Applies all of an edit in one change, which also moves the baseline, or none of it. */
  private async apply(find: () => Values): Promise<void> {
    let applied: string[] = [];
    const isStored = await this.change(() => {
      const edit = find();
      const values = this.plainValues(edit);
      applied = [];
      if (values === null || this.obstacleTo(edit) !== null) return [];
      const due = values.filter(([name]) => conversionOf(name).followsEdits(this.parts));
      applied = due.map(([name, value]) =>
        name === passwordSetting ? name : `${name} '${value}'`,
      );
      return [
        ...due.flatMap(([name, value]) => conversionOf(name).toLog(this.parts, value)),
        ...this.read().accept(edit),
      ];
    });
    if (!isStored || applied.length === 0) return;
    if (applied.includes(passwordSetting)) {
      const change = { name: passwordSetting, value: this.password };
      this.parts.securityLog.recordSettings(null, null, [change]);
    }
    this.parts.onNotice(
      {},
      `a majority of the voters was restarted with an edit, which has set ${applied.join(', ')}`,
    );
  }

  /** Returns null if there is no edit, or if it has a password that this node doesn't know. */
  private plainValues(edit: Values): SettingPairs | null {
    const hash = edit[passwordSetting];
    if (hash === undefined) return Object.keys(edit).length === 0 ? null : Object.entries(edit);
    return hash === this.own!.values[passwordSetting] ? [[passwordSetting, this.password]] : null;
  }

  /**
   * Keeps track of whether the password came from the configuration. If a restored one did, the
   * backup's may be outdated, so the password of a majority of the new voters replaces it.
   */
  private passwordOrigin(): SettingPairs {
    const { acl } = this.parts;
    const configured = this.read();
    const ofMajority = configured.majority[passwordSetting];
    const isOwn = ofMajority !== undefined && ofMajority === this.own!.values[passwordSetting];
    const password = isOwn ? bytesOfSetting(this.password) : null;
    if (!acl.configuredPassword.isRestored) return acl.configuredPassword.update(password);
    if (password !== null) return acl.settingsForPassword(password);
    return ofMajority === undefined && configured.isComplete ? acl.configuredPassword.forget() : [];
  }

  private get password(): string {
    return this.parts.settings.configured.get(passwordSetting) ?? '';
  }

  private obstacleTo(edit: Values): Obstacle | null {
    const { report, clock } = this.parts;
    for (const [name, value] of Object.entries(edit)) {
      const mistake = mistakeIn(name, value);
      if (mistake === null) continue;
      return {
        reason: `a value is invalid (${name} ${mistake})`,
        remedy: 'Correct that value, and restart the nodes again.',
      };
    }
    const relayed = overlappedByKept(this.parts.group, new Map(Object.entries(edit)));
    if (relayed !== null) {
      return {
        reason: `keep-prefixes overlaps the relayed prefix '${relayed}'`,
        remedy: 'Choose other prefixes, or run relay retire.',
      };
    }
    const { maxmemory } = edit;
    if (maxmemory === undefined) return null;
    // A node only learns how much memory another one has when they connect.
    const isEarly = clock.monotonicMs() < this.own!.sinceMs + connectMs;
    if (isEarly && this.voters().some(({ connected }) => !connected)) {
      return {
        reason: "this node doesn't know every voter's memory yet",
        remedy: 'Wait a few seconds.',
      };
    }
    const problem = report.memory.problemWith(maxmemory);
    if (problem === null) return null;
    return {
      reason: `maxmemory can't be raised: ${problem}`,
      remedy: 'Give every voter more memory, or choose a lower maxmemory.',
    };
  }

  private pendingNotices(edit: Values): Finding[] {
    const obstacle = this.obstacleTo(edit) ?? failureObstacle(this.failure);
    if (obstacle === null) return [];
    return Object.keys(edit).map((name) =>
      notice(
        'pending-edit',
        this.parts.nodeId,
        `The edited ${name} isn't in force yet, because ${obstacle.reason}.`,
        obstacle.remedy,
      ),
    );
  }

  private leftoverNotices(name: string, value: string): Finding[] {
    const { settings, acl } = this.parts;
    const isPassword = name === passwordSetting;
    const usual = settings.defaultValue(name);
    const inForce = conversionOf(name).inForce(this.parts) ?? usual;
    const isLeftOver = isPassword
      ? acl.configuredPassword.isInForce
      : isSameValue(name, inForce, value) && value !== usual;
    if (!isLeftOver) return [];
    const setting = isPassword ? name : `${name} '${value}'`;
    return [
      notice(
        'leftover-setting',
        null,
        `No voter is configured with ${name} any more, but ${setting} is still in force.`,
        `Run CONFIG SET ${name} '${usual}' to reset it, or configure it again to keep it.`,
      ),
    ];
  }

  /** Logs a change that is computed from the current settings. Returns false if that fails. */
  private async change(make: () => SettingPairs): Promise<boolean> {
    if (make().length === 0) return true;
    const { acl, group } = this.parts;
    const outcome = await acl.changeAsNode(make);
    this.failure = outcome === null ? null : changeRefusal(outcome, group, new Args());
    return outcome === null;
  }

  private read(): ConfiguredValues {
    const { sharedSettings, report } = this.parts;
    const voters = this.voters().map(({ id }) => id);
    return new ConfiguredValues(sharedSettings, report.clusterId!, voters.sort());
  }

  private members(): readonly MemberRow[] {
    const members = this.parts.membership.list(true);
    return typeof members === 'string' ? [] : members;
  }

  private voters(): readonly MemberRow[] {
    return this.members().filter(({ role }) => role !== 'learner');
  }
}

/**
 * Splits edits into those that are applied together, because a lower `maxmemory` may only be safe
 * with the new `keep-prefixes`. The password has its own group, so that it never waits for others.
 */
function groupsOf({ [passwordSetting]: password, ...others }: Values): readonly Values[] {
  return [password === undefined ? {} : { [passwordSetting]: password }, others];
}

function failureObstacle(error: string | null): Obstacle | null {
  if (error === null) return null;
  return {
    reason: `the change has failed (${error})`,
    remedy: 'Fix that cause. The nodes try again every few seconds.',
  };
}
