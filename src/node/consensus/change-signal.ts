/**
 * Tells components that are waiting for some condition to check it again. It fires when the role,
 * term, leader, state or capacity for more operations may have changed.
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
