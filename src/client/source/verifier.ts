/**
 * Accepts a proof only if it is about this process's database, and that database has the templates
 * that this process asked for. It queries the database when a proof's origin is new, and otherwise
 * once a minute, so an idle fleet adds hardly any load. Every process sees a proof at the same
 * moment, so the checks that a proof causes start after a random delay.
 */
import { elapsedMs } from '../clock.js';
import { pauseInBackground } from '../waiting.js';
import type { Candidate } from './proofs.js';
import type { DatabaseCheck, Finding, Origin } from './source.js';

/**
 * The check is repeated this often, because this process's database address may come to point at
 * another server, while the relay stays connected to the old one.
 */
const recheckMs = 60_000;
/** While proofs are refused, the time between checks doubles within these bounds. */
const retryMs = { min: 500, max: 16_000 };
/** A check is delayed by at most this share of `maxLag`, and by at most this time. */
const delayMax = { share: 0.1, ms: 500 };

/** The first interval is random, so that processes that checked together don't stay in step. */
const firstRecheckMs = () => recheckMs * (0.5 + Math.random() / 2);

const otherDatabase =
  'the relay and this process use different databases: give each database its own prefix or ' +
  'cluster';
const unknownOrigin =
  "the relay doesn't say which database it reads: upgrade the library in every process";
const missingTemplates = (watch: string) =>
  `this process asked for ${watch}, but another call has replaced or removed that watch: ` +
  'call watch again, with the templates of all running releases';

export class Verifier {
  /** Why the last proof was refused, or null. */
  failure: Error | null = null;
  /** What the last successful check found in this process's database. */
  private finding: Finding | null = null;
  /**
   * Describes the last check: the origins that it applies to (see `subjectOf`), how often this
   * process had changed its watches by then (`revision`), and when it finished.
   */
  private checked = { subjects: [] as string[], revision: -1, atMs: 0 };
  private running: Promise<void> | null = null;
  private checkError: Error | null = null;
  private retryAfterMs = retryMs.min;
  private recheckAfterMs = firstRecheckMs();
  /** True if the last proof that was compared with a check's result wasn't accepted. */
  private isRefusing = false;
  /** The next proof to judge. A newer proof replaces it. */
  private waiting: Candidate | null = null;
  private isJudging = false;
  private isClosed = false;

  constructor(
    private readonly check: DatabaseCheck,
    private readonly maxLagMs: number,
    private readonly onVerdict: () => void,
  ) {
    void this.startCheck([]);
  }

  /** True while a proof waits for a check. */
  get isBusy(): boolean {
    return this.isJudging;
  }

  async offer(candidate: Candidate): Promise<void> {
    this.waiting = candidate;
    if (this.isJudging) return;
    this.isJudging = true;
    while (this.waiting !== null && !this.isClosed) {
      this.failure = await this.judge(this.takeWaiting()!, true).then(
        () => null,
        (error: Error) => error,
      );
      this.onVerdict();
    }
    this.isJudging = false;
  }

  close(): void {
    this.isClosed = true;
    this.check.close();
  }

  /**
   * Accepts the proof, or rejects with the reason for refusing it. If the check doesn't cover this
   * proof, it does neither, and a later proof has to decide. `canDelay` is false once the random
   * delay has been taken.
   */
  private async judge(candidate: Candidate, canDelay: boolean): Promise<void> {
    const { origin, accept } = candidate;
    if (origin === null) throw new Error(unknownOrigin);
    const subject = this.subjectOf(origin);
    if (!this.isChecked(subject)) await this.running;
    if (!this.isChecked(subject)) {
      // If this process has called watch, it is the only one that has to check.
      if (canDelay && this.checked.revision === this.check.revision) {
        await this.delay();
        return this.judge(this.takeWaiting() ?? candidate, false);
      }
      this.finding = null;
      this.recheckAfterMs = firstRecheckMs();
      await this.startCheck([subject]);
    } else if (this.isCheckDue) {
      this.retryAfterMs = Math.min(2 * this.retryAfterMs, retryMs.max);
      if (!this.isRefusing) this.recheckAfterMs = recheckMs;
      this.running = this.delay().then(() => this.startCheck([subject]));
    }

    const { finding } = this;
    this.isRefusing = true;
    if (finding === null) throw this.checkError;
    if (origin.database !== finding.database) throw new Error(otherDatabase);
    if (finding.missing !== null) throw new Error(missingTemplates(finding.missing));
    // The check found the templates, but they may still have been missing during this pass. Rows
    // that changed in that time caused no invalidations, so their stale values would stay cached
    // until the next pass clears the prefix.
    if (!origin.hasCleared && subject !== this.subjectOf(finding)) return;
    this.isRefusing = false;
    this.retryAfterMs = retryMs.min;
    accept();
  }

  private takeWaiting(): Candidate | null {
    const { waiting } = this;
    this.waiting = null;
    return waiting;
  }

  /** Waits for a random time, without keeping the process alive. */
  private delay(): Promise<void> {
    return pauseInBackground(Math.random() * Math.min(delayMax.share * this.maxLagMs, delayMax.ms));
  }

  /**
   * Returns the part of an origin that this process has to check, called its subject. The watches
   * only matter if this process has asked for some.
   */
  private subjectOf({ database, watches }: Origin): string {
    return this.check.revision > 0 ? `${database} ${watches}` : database;
  }

  private isChecked(subject: string): boolean {
    const { subjects, revision } = this.checked;
    return subjects.includes(subject) && revision === this.check.revision;
  }

  private get isCheckDue(): boolean {
    const intervalMs = this.isRefusing ? this.retryAfterMs : this.recheckAfterMs;
    return this.running === null && elapsedMs() - this.checked.atMs >= intervalMs;
  }

  /** If a repeated check fails, the earlier finding stays valid. */
  private async startCheck(subjects: string[]): Promise<void> {
    if (this.isClosed) return;
    const { revision } = this.check;
    const keepFinding = (finding: Finding) => {
      this.finding = finding;
      subjects.push(this.subjectOf(finding));
    };
    const keepError = (error: Error) => {
      this.checkError = error;
    };
    this.running = this.check
      .run()
      .then(keepFinding, keepError)
      .then(() => {
        this.checked = { subjects, revision, atMs: elapsedMs() };
        this.running = null;
      });
    await this.running;
  }
}
