/**
 * Runs the changes of users that clients of this node request, one after the other. Each change is
 * based on the result of the previous one. If another node has changed the users first, the change
 * is made again from the new state, so that no change is lost.
 */

import type { SettingOutcome, SettingPairs, SharedSettings } from '../../group/group.js';
import { limits } from '../../limits.js';

const triesMax = 20;
/** The outcome of changeSettings, or an error text of the command itself. */
export type AclOutcome = SettingOutcome | { readonly error: string };

/** Stores the changes of clients in the place of the own log. */
export interface ChangeRoute {
  /** Whether a change that is answered with OK holds in other shards too. */
  readonly reachesOtherShards: boolean;
  /** Is called right after the pairs were computed. After `outdated`, they are computed again. */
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
      const known = await this.sharedSettings.changeSettings([]);
      if (known !== null) return known;
      const pairs = make();
      if ('error' in pairs) return pairs;
      if (route === null && pairs.length === 0) return null;
      const outcome = await (route?.store(pairs) ??
        this.sharedSettings.changeSettings(pairs, true));
      if (outcome !== 'outdated') return outcome;
    }
    return 'outdated';
  }
}
