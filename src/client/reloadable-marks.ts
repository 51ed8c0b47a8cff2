/**
 * Finds out whether a shard supports SET's RELOADABLE option, which needs level 15. It probes with
 * the read TGCACHE UNCHANGED. Probing with a write would have a side effect: a newly upgraded
 * cluster raises its level when it first logs a new feature, and from then on its nodes can't be
 * downgraded.
 */
import { elapsedMs } from './clock.js';
import type { CommandSender } from './command-sender.js';
import { isPermissionDenied, isTooNew } from './connect/outcome.js';
import { slotOf } from './shards/hash-slots.js';

/**
 * How long a refusal is cached, by its cause. Denials are kept longer, as each adds to the ACL log.
 */
const askAgainMs = { tooOld: 5000, denied: 600_000 };

interface Known {
  readonly answer: Promise<boolean>;
  untilMs: number;
}

export class ReloadableMarks {
  private readonly byShard = new Map<string | undefined, Known>();

  constructor(private readonly sender: CommandSender) {}

  /** Resolves to whether this key's shard supports the option. */
  isAvailableFor(fullKey: string): Promise<boolean> {
    const { directory } = this.sender;
    const shard = directory.isSharded ? directory.ownerOf(slotOf(fullKey)) : undefined;
    const before = this.byShard.get(shard);
    if (before !== undefined && elapsedMs() < before.untilMs) return before.answer;
    const answer = this.sender.read(['TGCACHE', 'UNCHANGED', fullKey, '0', 'RELOADABLE']).then(
      () => true,
      (error: unknown) => {
        probe.untilMs = 0;
        if (!isPermissionDenied(error) && !isTooNew(error)) throw error;
        probe.untilMs =
          elapsedMs() + (isPermissionDenied(error) ? askAgainMs.denied : askAgainMs.tooOld);
        return false;
      },
    );
    const probe: Known = { answer, untilMs: Number.POSITIVE_INFINITY };
    this.byShard.set(shard, probe);
    return answer;
  }

  /** Call it when a command that relied on a probe fails. The user or cluster may have changed. */
  failed(error: unknown): void {
    if (isPermissionDenied(error) || isTooNew(error)) this.byShard.clear();
  }
}
