/**
 * Prevents commands from being authorized against outdated users. The client's node checks
 * permissions against the users that it has applied, which can be stale in two cases:
 *
 * A new leader may not have applied everything that earlier leaders acknowledged. So it waits until
 * `known` is true. By then, it has also applied any entry that raised the cluster's level, so it
 * won't refuse a command as too new if the log already allows it.
 *
 * A follower that forwards a command may be behind. The leader detects that by comparing `mark`.
 */
import { createHash } from 'node:crypto';
import { blockedUsersSetting, userPrefix } from '../../group/shared-settings.js';
import type { RaftCore } from '../../raft/raft.js';
import type { LogIndex } from '../../raft/types.js';
import { isSettings } from '../../statemachine/api/entries.js';
import type { StateMachine } from '../../statemachine/state-machine.js';

type Users = Pick<StateMachine, 'clusterSetting' | 'clusterSettings'>;
type Core = Pick<RaftCore, 'lastApplied' | 'lastLogIndex' | 'unappliedEntries'>;

export class CurrentUsers {
  /**
   * True once this leader has applied every user change that earlier leaders may have acknowledged.
   */
  known = true;
  /** Each user's hash, by setting name. `sum` is their total, modulo 2^32. */
  private readonly hashes = new Map<string, number>();
  private sum = 0;
  /** The end of the log when this node was elected. Applying it makes `known` true. */
  private floor: LogIndex = 0;

  /** Called when this node becomes the leader. */
  leads(core: Core): void {
    // If some of the entries are only on disk, we assume that they change users.
    const unapplied = core.unappliedEntries();
    const changes = unapplied?.some(({ kind, data }) => kind === 'command' && isSettings(data));
    this.floor = core.lastLogIndex;
    this.known = changes === false || core.lastApplied >= this.floor;
  }

  /** Returns true if `known` becomes true with this index. */
  appliedThrough(index: LogIndex): boolean {
    if (this.known || index < this.floor) return false;
    this.known = true;
    return true;
  }

  /**
   * Called when settings have changed. `changed` contains their names, and is null if the whole
   * state was replaced.
   */
  check(machine: Users, changed: ReadonlySet<string> | null): void {
    if (changed === null) {
      this.hashes.clear();
      this.sum = 0;
    }
    const names = changed ?? [
      ...machine.clusterSettings(userPrefix).map(([name]) => name),
      blockedUsersSetting,
    ];
    for (const name of names) {
      if (!name.startsWith(userPrefix) && name !== blockedUsersSetting) continue;
      const rules = machine.clusterSetting(name);
      const hash = rules === null ? 0 : hashOf([name, rules]);
      this.sum = (this.sum - (this.hashes.get(name) ?? 0) + hash) >>> 0;
      if (rules === null) this.hashes.delete(name);
      else this.hashes.set(name, hash);
    }
  }

  /** A 32-bit fingerprint of the users that this node has applied, or 0 if there are none. */
  get mark(): number {
    return this.sum;
  }
}

function hashOf(value: unknown): number {
  return createHash('sha256').update(JSON.stringify(value)).digest().readUInt32BE(0);
}
