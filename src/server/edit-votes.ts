/**
 * The rules for which edits of a shared setting count, and their records in the log. A node that is
 * restarted with an edited value casts a vote for it (edited-settings.ts).
 *
 * The records are shared settings with their own names, which older releases store and ignore. They
 * only contain digests of values, because one of the settings is a password.
 */
import type { SettingPairs, SharedSettings } from '../group/group.js';

interface Vote {
  /** A restored backup contains the votes of another cluster, whose nodes may have the same IDs. */
  readonly cluster: string;
  /** The node's value before its edit. Returning to it only withdraws the vote. */
  readonly from: string;
  readonly to: string;
  /** The value that was in force when the vote was cast, or null if the vote was cancelled. */
  readonly basis: string | null;
}

/** Maximum number of settled values that are remembered per setting. */
const settledMax = 8;

/**
 * Returns the name of the shared setting that lists the settled values, which CONFIG SET has set or
 * whose edits were applied or cancelled. The remaining nodes may be restarted with such a value
 * much later, and mustn't override a CONFIG SET from the meantime. Shards that share a setting
 * share this list too.
 */
export const settledEditsSetting = (name: string): string => `${settledEditsPrefix}${name}`;
export const settledEditsPrefix = 'settled-edits/';

/** One setting's votes at one moment. The methods return the changes to log. */
export class EditVotes {
  private readonly prefix: string;
  private readonly votes = new Map<string, Vote>();
  private readonly settled: readonly string[];

  /** `inForce` is the digest of the cluster's value. */
  constructor(
    private readonly shared: Pick<SharedSettings, 'clusterSetting' | 'clusterSettings'>,
    private readonly cluster: string,
    private readonly name: string,
    private readonly inForce: string,
  ) {
    this.prefix = `edit-vote/${name}/`;
    for (const [setting, text] of shared.clusterSettings(this.prefix)) {
      const vote: Vote = JSON.parse(text);
      if (vote.cluster === cluster) this.votes.set(setting.slice(this.prefix.length), vote);
    }
    this.settled = JSON.parse(shared.clusterSetting(settledEditsSetting(name)) ?? '[]');
  }

  /** Returns whether this node has a vote for the value that still counts. */
  isPending(node: string, value: string): boolean {
    const vote = this.votes.get(node);
    return vote?.to === value && vote.basis === this.inForce && !this.settled.includes(value);
  }

  /**
   * Records that a node runs with `value`, and ran with `previous` before. An empty digest means
   * that it had no value. Once the result is logged, the same call returns no further changes.
   */
  report(node: string, previous: string, value: string): SettingPairs {
    const vote = this.votes.get(node);
    if (vote?.to === value) return this.isOvertaken(vote) ? this.cancel([[node, vote]]) : [];
    if (vote === undefined && previous === value) return [];
    const left = vote?.to ?? previous;
    const from = vote?.from ?? previous;
    // Once a node has left a settled value, coming back to it is a new edit.
    const settled = this.settled.filter((each) => each !== left);
    if (value === '' || value === from) return this.changes(settled, [[node, null]]);
    if (value === this.inForce) return this.changes([...settled, value], [[node, null]]);
    const basis = settled.includes(value) ? null : this.inForce;
    return this.changes(settled, [[node, { cluster: this.cluster, from, to: value, basis }]]);
  }

  /**
   * Returns the changes for a CONFIG SET of this value, which cancels all pending edits. The value
   * is settled too: operators copy it to their files, where it may still be after the next change.
   */
  override(value: string): SettingPairs {
    return this.cancel(this.votes, value === '' ? [] : [value]);
  }

  private cancel(
    votes: Iterable<readonly [string, Vote]>,
    alsoSettled: string[] = [],
  ): SettingPairs {
    const open = [...votes].filter(([, { basis }]) => basis !== null);
    return this.changes(
      [...this.settled, ...open.map(([, { to }]) => to), ...alsoSettled],
      open.map(([node, vote]) => [node, { ...vote, basis: null }]),
    );
  }

  /** Returns the changes that go with applying `value`. They also delete former members' votes. */
  settle(value: string): SettingPairs {
    const votes = this.shared.clusterSettings(this.prefix).map(([name]) => [name, ''] as const);
    return [...votes, [settledEditsSetting(this.name), JSON.stringify([value])]];
  }

  /**
   * Detects a change that didn't cancel the vote, because it came from another shard or from a node
   * of an older release.
   */
  private isOvertaken({ to, basis }: Vote): boolean {
    return basis !== null && (basis !== this.inForce || this.settled.includes(to));
  }

  private changes(
    settled: readonly string[],
    votes: readonly (readonly [node: string, vote: Vote | null])[],
  ): SettingPairs {
    const values = [...new Set(settled)].slice(-settledMax);
    const pairs: SettingPairs = [
      [settledEditsSetting(this.name), values.length === 0 ? '' : JSON.stringify(values)],
      ...votes.map(
        ([node, vote]) => [this.prefix + node, vote ? JSON.stringify(vote) : ''] as const,
      ),
    ];
    return pairs.filter(([name, text]) => text !== (this.shared.clusterSetting(name) ?? ''));
  }
}
