/**
 * What the log remembers about the nodes' flags, environment and files: one record per node, and
 * the *baseline*, which has the last value of each setting that a majority was configured with. An
 * *edit* is a majority's value that differs from the baseline (edited-settings.ts).
 *
 * They are shared settings with their own names, which older releases store and ignore.
 */
import type { SettingPairs, SharedSettings } from '../group/shared-settings.js';
import { comparable } from '../settings/shard-settings.js';

/** Values by the settings' names. Absent and empty values are left out. */
export type Values = Readonly<Record<string, string>>;

interface Stored {
  /** A restored backup has the records of another cluster, whose nodes may have the same IDs. */
  readonly cluster: string;
  readonly values: Values;
}

interface Baseline extends Stored {
  /** The voters at the time, and whether each had a record. */
  readonly voters: readonly (readonly [id: string, hasRecord: boolean])[];
}

export const recordPrefix = 'configured/';
export const baselineSetting = 'configured-baseline';

export function isSameValue(name: string, one = '', other = ''): boolean {
  return comparable(name, one) === comparable(name, other);
}

/** The records at one moment. The methods return the changes to log. */
export class ConfiguredValues {
  private readonly records = new Map<string, Values>();
  private readonly baseline: Baseline | null;

  /** `voters` must be sorted. */
  constructor(
    private readonly shared: Pick<SharedSettings, 'clusterSetting' | 'clusterSettings'>,
    private readonly cluster: string,
    private readonly voters: readonly string[],
  ) {
    for (const [setting, text] of shared.clusterSettings(recordPrefix)) {
      const record: Stored = JSON.parse(text);
      if (record.cluster === cluster)
        this.records.set(setting.slice(recordPrefix.length), record.values);
    }
    const baseline: Baseline | null = JSON.parse(shared.clusterSetting(baselineSetting) ?? 'null');
    this.baseline = baseline?.cluster === cluster ? baseline : null;
  }

  /**
   * Records a node's values, and deletes the records of former members. If the voters have changed,
   * or one has its first record, the majority's values only become the baseline.
   */
  record(node: string, values: Values, members: readonly string[], isFirst: boolean): SettingPairs {
    const { shared, cluster, records } = this;
    records.set(node, values);
    const names = [node, ...members].map((id) => recordPrefix + id);
    const former = shared.clusterSettings(recordPrefix).filter(([name]) => !names.includes(name));
    const pairs: SettingPairs = [
      ...former.map(([name]) => [name, ''] as const),
      [recordPrefix + node, JSON.stringify({ cluster, values })],
      ...(this.hasSameVoters && !isFirst ? [] : this.accept(this.majority)),
    ];
    return pairs.filter(([name, text]) => text !== (shared.clusterSetting(name) ?? ''));
  }

  /** The values that a majority of the voters is configured with. */
  get majority(): Values {
    const all = this.voters.map((id) => this.records.get(id) ?? {});
    const isOfMajority = ([name, value]: [string, string]) =>
      all.filter((each) => isSameValue(name, each[name], value)).length > all.length / 2;
    return Object.fromEntries(all.flatMap((each) => Object.entries(each)).filter(isOfMajority));
  }

  get edits(): Values {
    if (!this.hasSameVoters) return {};
    const isNew = ([name, value]: [string, string]) =>
      !isSameValue(name, this.baseline!.values[name], value);
    return Object.fromEntries(Object.entries(this.majority).filter(isNew));
  }

  /** The baseline's values for the settings that no voter is configured with any more. */
  get removed(): Values {
    const all = this.voters.map((id) => this.records.get(id));
    const isGone = ([name]: [string, string]) => all.every((each) => each && !(name in each));
    return Object.fromEntries(Object.entries(this.baseline?.values ?? {}).filter(isGone));
  }

  /** True once every voter has a record. */
  get isComplete(): boolean {
    return this.voters.every((id) => this.records.has(id));
  }

  /** Takes those of these settings out of the baseline that no voter is configured with. */
  forgetRemoved(names: readonly string[]): SettingPairs {
    const { baseline, removed } = this;
    const gone = names.filter((name) => name in removed);
    if (gone.length === 0) return [];
    const values = Object.entries(baseline!.values).filter(([name]) => !gone.includes(name));
    return [[baselineSetting, JSON.stringify({ ...baseline, values: Object.fromEntries(values) })]];
  }

  /** Makes these values part of the baseline. */
  accept(values: Values): SettingPairs {
    const baseline: Baseline = {
      cluster: this.cluster,
      voters: this.presentVoters,
      values: { ...this.baseline?.values, ...values },
    };
    return [[baselineSetting, JSON.stringify(baseline)]];
  }

  private get presentVoters(): Baseline['voters'] {
    return this.voters.map((id) => [id, this.records.has(id)]);
  }

  private get hasSameVoters(): boolean {
    return JSON.stringify(this.baseline?.voters) === JSON.stringify(this.presentVoters);
  }
}
