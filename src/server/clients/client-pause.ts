/** Implements CLIENT PAUSE: all commands of this node's clients wait, or only those that write. */

import type { GroupReport } from '../../group/group-report.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import type { SpecBase } from '../../statemachine/api/specs.js';
import type { ClientScheduler } from './client-scheduler.js';
import type { Session } from './session.js';

/** Maximum delay of a Node.js timer. */
const timerMsMax = 2 ** 31 - 1;

const publishing: readonly string[] = ['publish', 'spublish'];
const scripts: readonly string[] = ['eval', 'evalsha', 'fcall'];

export class ClientPause {
  /** True from begin() until end(). The pause itself may expire slightly earlier. */
  hasBegun = false;
  private untilMs = 0;
  private all = false;
  private cancel: () => void = () => {};

  constructor(
    private readonly clock: Clock,
    private readonly clientScheduler: ClientScheduler,
    private readonly report: Pick<GroupReport, 'scriptOnlyReads'>,
  ) {}

  get kind(): 'all' | 'write' | null {
    if (!this.isActive) return null;
    return this.all ? 'all' : 'write';
  }

  get leftMs(): number {
    return this.isActive ? Math.ceil(this.untilMs - this.clock.monotonicMs()) : 0;
  }

  /** Starts a pause. It does not shorten or weaken one that is in force. */
  begin(ms: number, all: boolean): void {
    const until = this.clock.monotonicMs() + ms;
    this.all = all || (this.isActive && this.all);
    this.hasBegun = true;
    this.untilMs = Math.max(this.untilMs, until);
    this.wakeAtEnd();
  }

  end(): void {
    this.cancel();
    this.hasBegun = false;
    this.untilMs = 0;
    this.clientScheduler.wakeSoon();
  }

  /** Returns whether the command has to wait. CLIENT UNPAUSE never waits. */
  holds(spec: SpecBase, args: Args, session: Session): boolean {
    if (!this.isActive || spec.name === 'unpause') return false;
    // An EXEC that has begun may contain the CLIENT PAUSE itself, so the pause does not apply to
    // it.
    if (session.execution !== null) return false;
    if (this.all || this.mayReplicate(spec, args)) return true;
    if (spec.name !== 'exec' || session.queued === null) return false;
    return session.queued.some((queued) => this.mayReplicate(queued.spec, queued.args));
  }

  /**
   * As in Redis, returns whether the command writes or has an effect on other nodes. A script
   * counts unless it has the `no-writes` flag.
   */
  private mayReplicate({ flags, name }: SpecBase, args: Args): boolean {
    if (flags.includes('write') || publishing.includes(name)) return true;
    return scripts.includes(name) && !this.report.scriptOnlyReads(name, args.text(1));
  }

  private wakeAtEnd(): void {
    this.cancel();
    this.cancel = this.clock.after(Math.min(this.leftMs, timerMsMax), () => {
      if (this.isActive) this.wakeAtEnd();
      else this.end();
    });
  }

  private get isActive(): boolean {
    return this.untilMs > this.clock.monotonicMs();
  }
}
