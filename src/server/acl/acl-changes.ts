/**
 * Serializes the user changes that this node's clients request, so that each one builds on the
 * previous result. It uses optimistic concurrency: if another node changed the users first, the
 * change is recomputed from the new state, so that no update is lost.
 */

import type { SettingOutcome, SettingPairs, SharedSettings } from '../../group/shared-settings.js';
import { ifUnchanged } from '../../group/shared-settings.js';
import { limits } from '../../limits.js';

const triesMax = 20;
/**
 * The result of a change: null if it was applied, a word for why it wasn't or may not have been, or
 * an error text of the command itself.
 */
export type AclOutcome = SettingOutcome | { readonly error: string };

/** An alternative way to store clients' changes, instead of writing them to this cluster's log. */
export interface ChangeRoute {
  /** Whether an acknowledged change also applies to the other shards. */
  readonly reachesOtherShards: boolean;
  /** Called right after the pairs are computed. If it returns `outdated`, they are recomputed. */
  store(pairs: SettingPairs): Promise<AclOutcome>;
}

/** Returns true if the change may take effect although it was not acknowledged. */
export function isUncertain(outcome: AclOutcome): boolean {
  if (outcome === null || typeof outcome === 'string') return outcome === 'unknown';
  return outcome.error.startsWith('UNCERTAIN ');
}

type Make = () => SettingPairs | { readonly error: string };

export class AclChanges {
  private last: Promise<unknown> = Promise.resolve();
  private waiting = 0;

  constructor(private readonly sharedSettings: Pick<SharedSettings, 'changeSettings'>) {}

  /**
   * Calls `make` when this node has applied everything that was logged. `make` may be called
   * several times.
   */
  run(make: Make, route: ChangeRoute | null = null): Promise<AclOutcome> {
    if (this.waiting >= limits.aclChangesMax) return Promise.resolve('overloaded');
    this.waiting++;
    const result = this.last.then(() => this.applyChange(make, route));
    const end = () => {
      this.waiting--;
    };
    // The caller receives the error; the next change runs in any case.
    this.last = result.then(end, end);
    return result;
  }

  private async applyChange(make: Make, route: ChangeRoute | null): Promise<AclOutcome> {
    for (let tries = 0; tries < triesMax; tries++) {
      const catchUpFailure = await this.sharedSettings.changeSettings([]);
      if (catchUpFailure !== null) return catchUpFailure;
      const pairs = make();
      if ('error' in pairs) return pairs;
      if (route === null && pairs.length === 0) return null;
      const outcome = await (route?.store(pairs) ??
        this.sharedSettings.changeSettings(pairs, ifUnchanged));
      if (outcome !== 'outdated') return outcome;
    }
    return 'outdated';
  }
}
