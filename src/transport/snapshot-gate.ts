/**
 * Allows only one snapshot per group to be installed at a time. A second snapshot is refused,
 * unless its leader has a newer term. In that case, the older installation is aborted, and the new
 * one starts once it has finished.
 */
import type { GroupId, Term } from '../raft/types.js';

interface Running {
  readonly term: Term;
  readonly abort: (reason: string) => void;
  readonly ended: Promise<void>;
}

export class SnapshotGate {
  readonly #running = new Map<GroupId, Running>();

  /**
   * Runs `install` and returns its result. `abort` must make it end soon.
   *
   * @throws Error if an installation of the same or a newer term is running.
   */
  async run(
    group: GroupId,
    term: Term,
    abort: (reason: string) => void,
    install: () => Promise<void>,
  ): Promise<void> {
    const older = this.#running.get(group);
    if (older !== undefined && older.term >= term) {
      throw new Error(`another snapshot of group ${group} is being received`);
    }
    older?.abort('a newer leader sends a snapshot');
    const installed = older === undefined ? install() : older.ended.then(install);
    const mine = { term, abort, ended: installed.then(nothing, nothing) };
    this.#running.set(group, mine);
    await mine.ended;
    if (this.#running.get(group) === mine) this.#running.delete(group);
    return installed;
  }
}

/**
 * Errors are reported to the caller of run(). The next installation only needs to know that this
 * one has ended.
 */
function nothing(): void {}
