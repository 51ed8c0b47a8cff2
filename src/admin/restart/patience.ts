/**
 * Decides when to stop waiting for nodes. A large node may load for a long time, so only a lack of
 * progress is a reason to give up.
 */
import type { Member } from './survey.js';

export const stillMsMax = 120_000;
/** A node that has gone down this often keeps crashing, so its loading no longer counts. */
const fallsMax = 3;

export class Patience {
  private movedAtMs = performance.now();
  private readonly seen = new Map<string, Member & { readonly falls: number }>();

  get isExhausted(): boolean {
    return performance.now() - this.movedAtMs > stillMsMax;
  }

  renew(): void {
    this.movedAtMs = performance.now();
  }

  /** Renews the patience if one of these members is getting closer to being ready. */
  watch(members: readonly Member[]): void {
    for (const member of members) {
      const { id, state, position } = member;
      const before = this.seen.get(id) ?? { ...member, falls: 0 };
      const falls = before.falls + Number(state === 'down' && before.state !== 'down');
      this.seen.set(id, { ...member, falls });
      const isMoving = state === 'loading' || (state === 'behind' && position !== before.position);
      if (isMoving && falls < fallsMax) this.renew();
    }
  }
}
