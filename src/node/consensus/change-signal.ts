/**
 * Tells components that are waiting for some condition to check it again. For example, it fires
 * when the node's Raft role, term or leader may have changed, when its data has been loaded or
 * replaced by a snapshot, and when its full queue of commands has room again.
 */
export class ChangeSignal {
  private readonly watchers: (() => void)[] = [];

  watch(run: () => void): void {
    this.watchers.push(run);
  }

  changed(): void {
    for (const run of this.watchers) run();
  }
}
