/**
 * Applies a shared setting that an operator has edited in the nodes' flags, environment or files.
 * Each node remembers the values that it was last started with, and logs a vote for each one that
 * has changed (edit-votes.ts). A node whose edit has the votes of a majority of the voters applies
 * it as CONFIG SET would. Nothing depends on the leader, which may run an older release.
 */
import type { Group, GroupReport, SettingPairs, SharedSettings } from '../group/group.js';
import type { MemberRow, Membership } from '../group/membership.js';
import type { Notice } from '../group/node-reports.js';
import { changeRefusal } from '../group/refusals.js';
import { isFormed, sharedValue } from '../group/shared-values.js';
import type { Clock, StartValue, StartValuesStore } from '../ports.js';
import { Args } from '../resp/args.js';
import { bytesOfSetting, type SettingsAccess } from '../settings/settings-access.js';
import { comparable } from '../settings/shard-settings.js';
import type { Acl } from './acl/acl.js';
import { hashPassword } from './acl/passwords.js';
import { keyEventsSetting, loggedKeyEvents } from './commands/key-events-setting.js';
import { EditVotes } from './edit-votes.js';
import type { Faults } from './faults.js';
import { isShared, pairsToLog, passwordSetting } from './shared-change.js';

export interface EditedSettingsParts {
  readonly nodeId: string;
  readonly group: Group;
  readonly report: GroupReport;
  readonly membership: Pick<Membership, 'list'>;
  readonly sharedSettings: SharedSettings;
  readonly settings: SettingsAccess;
  readonly startValues: StartValuesStore;
  readonly acl: Acl;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly faults: Pick<Faults, 'guarded'>;
  readonly onWarning: (fields: Record<string, unknown>, text: string) => void;
  readonly onNotice: (fields: object, text: string) => void;
}

/** Why an edit isn't in force yet, as the end of a sentence, and what to do about that. */
interface Obstacle {
  readonly reason: string;
  readonly remedy: string;
}

/** How often a node looks at a pending edit again, or repeats a change that was refused. */
const retryMs = 2000;
/** How long a node that has just joined its leader gives the other voters to connect. */
const connectMs = 5000;

/** Values are compared by their digests. A password's digest is the hash that users have too. */
function digestOf(name: string, value: string): string {
  if (value === '') return '';
  return hashPassword(bytesOfSetting(comparable(name, value)));
}

export class EditedSettings {
  /** The digests of this process's values, for all the settings that an edit can change. */
  private readonly own: ReadonlyMap<string, string>;
  /** The values from the data directory. Null until they have been read. */
  private stored: ReadonlyMap<string, StartValue> | null = null;
  /** The digests of the values that CONFIG REWRITE has put in the file since this start. */
  private readonly rewritten = new Map<string, string>();
  private saved: Promise<void> = Promise.resolve();
  /** True once the log knows about this start's edits, if it had any. */
  private hasReported = false;
  private reportedAtMs = 0;
  /** False while this node has no vote that could need more work. */
  private isWatching = true;
  private isBusy = false;
  private retryAtMs = Number.NEGATIVE_INFINITY;
  /** Why the last change failed, or null if it succeeded. */
  private failure: string | null = null;
  /** Call it regularly. */
  readonly check: () => void;

  constructor(private readonly parts: EditedSettingsParts) {
    const { settings, faults, group } = parts;
    const names = settings.list().filter((name) => isShared(settings, name));
    const editable = names.filter((name) => settings.isMutable(name));
    this.own = new Map(editable.map((name) => [name, digestOf(name, this.configured(name))]));
    this.check = faults.guarded('applying edited settings', () => this.step());
    // Vote as soon as there is a leader, so that a CONFIG SET after the restart finds the vote.
    group.onChange(this.check);
  }

  /** Returns whether an edit of this start may still take effect, so it isn't ignored yet. */
  get isUndecided(): boolean {
    return !this.hasReported || this.isBusy;
  }

  /** Returns the changes that keep earlier edits from overriding a CONFIG SET of this value. */
  override(name: string, value: string): SettingPairs {
    return this.votesOn(name).override(digestOf(name, value));
  }

  /** Call it after CONFIG REWRITE, whose changes to the file aren't an operator's edits. */
  fileRewritten(values: ReadonlyMap<string, string>): void {
    for (const [name, value] of values) {
      if (this.own.has(name)) this.rewritten.set(name, digestOf(name, value));
    }
    if (this.stored !== null && this.rewritten.size > 0) void this.save();
  }

  notices(): Notice[] {
    if (!this.hasReported || !this.isWatching) return [];
    return this.pendingGroups().flatMap((names) => {
      const failure = this.failure === null ? null : failureObstacle(this.failure);
      const due = names.filter((name) => this.hasMajority(name));
      const obstacle = due.length === 0 ? null : (this.obstacleTo(due) ?? failure);
      return names.flatMap((name) => {
        const found = due.includes(name) ? obstacle : minorityObstacle(name);
        if (found === null) return [];
        const cause = `The edited ${name} isn't in force yet, because ${found.reason}.`;
        return { check: 'pending-edit', nodes: [this.parts.nodeId], cause, remedy: found.remedy };
      });
    });
  }

  private async step(): Promise<void> {
    const { sharedSettings, clock } = this.parts;
    if (!this.isWatching || this.isBusy || sharedSettings.settingsKnown === 'loading') return;
    if (clock.monotonicMs() < this.retryAtMs) return;
    this.isBusy = true;
    try {
      if (this.stored === null) await this.load();
      if (!isFormed(sharedSettings) || this.parts.group.leader() === null) return;
      if (!(await this.report())) return;
      for (const names of this.pendingGroups()) await this.apply(names);
      this.isWatching = this.pendingGroups().length > 0 || this.reportPairs().length > 0;
      this.retryAtMs = clock.monotonicMs() + retryMs;
    } finally {
      this.isBusy = false;
    }
  }

  private async load(): Promise<void> {
    const { startValues, onWarning } = this.parts;
    const values = await startValues.read().catch((error: unknown) => {
      onWarning(
        { error: String(error) },
        'could not read the settings of the previous start, so edits since then are ignored',
      );
      return [];
    });
    this.stored = new Map(values.map((value) => [value.name, value]));
    if (values.length === 0) await this.save();
  }

  /** Brings this node's votes up to date. Returns false if that has to be tried again. */
  private async report(): Promise<boolean> {
    const isEdited = [...this.own].some(([name, value]) => this.previous(name) !== value);
    // An ordinary start logs nothing, but it can only tell that from the current settings.
    if (!isEdited && this.parts.sharedSettings.settingsKnown !== 'current') return false;
    const isNeeded = isEdited || this.reportPairs().length > 0;
    if (isNeeded && !(await this.change(() => this.reportPairs()))) return false;
    if (this.hasReported) return true;
    this.hasReported = true;
    this.reportedAtMs = this.parts.clock.monotonicMs();
    // Only save now, so that the next start finds the edit again if this one couldn't log it.
    await this.save();
    return true;
  }

  private reportPairs(): SettingPairs {
    return [...this.own].flatMap(([name, value]) =>
      this.votesOn(name).report(
        this.parts.nodeId,
        this.previous(name),
        this.followsEdits(name) ? value : '',
      ),
    );
  }

  /** Returns the digest of the value that this start is compared with. */
  private previous(name: string): string {
    const value = this.own.get(name)!;
    const stored = this.hasReported ? undefined : this.stored!.get(name);
    return stored === undefined || stored.rewritten === value ? value : stored.digest;
  }

  /** Saves are queued, and a failure only means that the next start reports the same edits. */
  private save(): Promise<void> {
    const values = [...this.own].map(([name, digest]): StartValue => {
      const stored = this.hasReported ? undefined : this.stored!.get(name);
      const rewritten = this.rewritten.get(name) ?? stored?.rewritten ?? null;
      return { name, digest: stored?.digest ?? digest, rewritten };
    });
    const stored = [...this.stored!.values()];
    if (JSON.stringify(values) === JSON.stringify(stored)) return this.saved;
    this.stored = new Map(values.map((value) => [value.name, value]));
    this.saved = this.saved
      .then(() => this.parts.startValues.save(values))
      .catch((error: unknown) =>
        this.parts.onWarning({ error: String(error) }, 'could not save the settings of this start'),
      );
    return this.saved;
  }

  /**
   * Returns this node's pending edits. Those in one group are applied together or not at all,
   * because a lower `maxmemory` may only be safe with the new `keep-prefixes`. The password has its
   * own group, so that it never waits for another setting.
   */
  private pendingGroups(): string[][] {
    const names = [...this.own.keys()].filter((name) => this.isPending(name));
    const groups = [
      names.filter((name) => name === passwordSetting),
      names.filter((name) => name !== passwordSetting),
    ];
    return groups.filter((each) => each.length > 0);
  }

  private isPending(name: string): boolean {
    const value = this.own.get(name)!;
    return this.followsEdits(name) && this.votesOn(name).isPending(this.parts.nodeId, value);
  }

  private hasMajority(name: string): boolean {
    const votes = this.votesOn(name);
    const voters = this.voters();
    const edited = voters.filter(({ id }) => votes.isPending(id, this.own.get(name)!));
    return edited.length > voters.length / 2;
  }

  private voters(): readonly MemberRow[] {
    const members = this.parts.membership.list(true);
    return typeof members === 'string' ? [] : members.filter(({ role }) => role !== 'learner');
  }

  private async apply(names: readonly string[]): Promise<void> {
    const applicable = () => {
      const due = names.filter((name) => this.isPending(name) && this.hasMajority(name));
      return this.obstacleTo(due) === null ? due : [];
    };
    let applied = applicable();
    if (applied.length === 0) return;
    const isStored = await this.change(() => {
      applied = applicable();
      return applied.flatMap((name) => [
        ...pairsToLog(this.parts, name, this.configured(name)),
        ...this.votesOn(name).settle(this.own.get(name)!),
      ]);
    });
    if (!isStored || applied.length === 0) return;
    const described = applied.map((name) =>
      name === passwordSetting ? name : `${name} '${this.configured(name)}'`,
    );
    this.parts.onNotice(
      {},
      `a majority of the voters was restarted with an edit, which has set ${described.join(', ')}`,
    );
  }

  private obstacleTo(names: readonly string[]): Obstacle | null {
    const { report, settings, clock } = this.parts;
    const mistake = names.map((name) => settings.mistakes.get(name)).find(Boolean);
    if (mistake !== undefined) {
      return {
        reason: `a value is invalid (${mistake})`,
        remedy: 'Correct that value, and restart the nodes again.',
      };
    }
    if (!names.includes('maxmemory')) return null;
    // A node only learns how much memory another one has when they connect.
    const isEarly = clock.monotonicMs() < this.reportedAtMs + connectMs;
    if (isEarly && this.voters().some(({ connected }) => !connected)) {
      return {
        reason: "this node doesn't know every voter's memory yet",
        remedy: 'Wait a few seconds.',
      };
    }
    const problem = report.memory.problemWith(this.configured('maxmemory'));
    if (problem === null) return null;
    return {
      reason: `maxmemory can't be raised: ${problem}`,
      remedy: 'Give every voter more memory, or choose a lower maxmemory.',
    };
  }

  /** Logs a change that is computed from the current settings. Returns false if that fails. */
  private async change(make: () => SettingPairs): Promise<boolean> {
    const { acl, group, clock } = this.parts;
    const outcome = await acl.changeAsNode(make);
    this.failure = outcome === null ? null : changeRefusal(outcome, group, new Args());
    if (outcome !== null) this.retryAtMs = clock.monotonicMs() + retryMs;
    return outcome === null;
  }

  private followsEdits(name: string): boolean {
    const { acl, sharedSettings } = this.parts;
    if (name === passwordSetting) return !acl.hasPasswordFromSetUser;
    // Until a client sets this one, each node simply uses its own value.
    return name !== keyEventsSetting || loggedKeyEvents(sharedSettings) !== null;
  }

  private votesOn(name: string): EditVotes {
    const { sharedSettings, report } = this.parts;
    return new EditVotes(sharedSettings, report.clusterId ?? '', name, this.inForce(name));
  }

  /** Returns the digest of the cluster's value, which is empty if there is none. */
  private inForce(name: string): string {
    const { acl, report, sharedSettings } = this.parts;
    if (name === passwordSetting) return acl.defaultUser.passwords.join(' ');
    if (name === keyEventsSetting) return digestOf(name, loggedKeyEvents(sharedSettings) ?? '');
    const isAuto = name === 'maxmemory' && report.memory.isAuto;
    return digestOf(name, isAuto ? 'auto' : (sharedValue(sharedSettings, name) ?? ''));
  }

  private configured(name: string): string {
    return this.parts.settings.configured.get(name) ?? '';
  }
}

function minorityObstacle(name: string): Obstacle {
  return {
    reason: 'a majority of the voters has yet to be restarted with the same value',
    remedy: `Restart the other voters with it. To cancel the edit instead, run CONFIG SET ${name}.`,
  };
}

function failureObstacle(error: string): Obstacle {
  return {
    reason: `the change has failed (${error})`,
    remedy: 'Fix that cause. The nodes try again every few seconds.',
  };
}
