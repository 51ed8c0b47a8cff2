/**
 * Ensures that commands are checked with current users. Rights are checked at the client's node
 * with the users that are applied there. Two nodes could accept commands that only an older version
 * of the users allowed, and check here: a new leader that has not applied everything that earlier
 * leaders acknowledged, and a leader that runs forwarded commands. The first check also keeps a new
 * leader from refusing commands of a level that is already logged.
 */
import { createHash } from 'node:crypto';
import { blockedUsersSetting, userPrefix } from '../../group/group.js';
import { Level } from '../../levels.js';
import type { RaftCore } from '../../raft/raft.js';
import type { LogIndex } from '../../raft/types.js';
import { isSettings } from '../../statemachine/api/entries.js';
import type { StateMachine } from '../../statemachine/state-machine.js';

type Users = Pick<StateMachine, 'clusterSetting' | 'clusterSettings' | 'level'>;
type Core = Pick<RaftCore, 'lastApplied' | 'lastLogIndex' | 'unappliedEntries'>;

export class CurrentUsers {
  /**
   * True if this leader has applied all changes of users that earlier leaders may have
   * acknowledged.
   */
  known = true;
  private machine: Users | null = null;
  /** A hash of each user, by the name of its setting, and the sum of all. */
  private readonly hashes = new Map<string, number>();
  private sum = 0;
  /** The mark for nodes of earlier releases, or null if it must be computed again. */
  private earlierMark: number | null = 0;
  private floor: LogIndex = 0;

  /** Called when this node becomes the leader. */
  leads(core: Core): void {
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
    this.machine = machine;
    if (changed === null) {
      this.hashes.clear();
      this.sum = 0;
      this.earlierMark = null;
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
      this.earlierMark = null;
    }
  }

  /**
   * A number (u32) that is equal on nodes that have applied the same users. Without users it is 0.
   */
  get mark(): number {
    const { machine } = this;
    if (machine === null || machine.level >= Level.summedUserHashes) return this.sum;
    if (this.earlierMark === null) {
      const users = [...machine.clusterSettings(userPrefix)].sort(([a], [b]) => (a < b ? -1 : 1));
      this.earlierMark = users.length === 0 ? 0 : hashOf(users);
    }
    return this.earlierMark;
  }
}

function hashOf(value: unknown): number {
  return createHash('sha256').update(JSON.stringify(value)).digest().readUInt32BE(0);
}
