/** Numbers the writes of one session (TGCACHE ONCE), and knows which ones await a reply. */

/** The session and number under which the nodes keep the answer to a write. */
export interface Attempt {
  readonly session: WriteSession;
  readonly number: number;
}

interface Write {
  attempt: Attempt | null;
  readonly isSettled: boolean;
}

export class WriteSession {
  private newest = 0;
  /** The writes up to `newest`, starting with the oldest one that may still await its reply. */
  private readonly writes: Write[] = [];

  constructor(
    private readonly name: string,
    /** True if the cluster never executes one of its writes after one with a higher number. */
    readonly isOrdered: boolean,
  ) {}

  /** Returns the arguments that precede a write. It gets the next number if it has none. */
  prefixFor(write: Write): readonly string[] {
    if (write.attempt === null) {
      write.attempt = { session: this, number: ++this.newest };
      this.writes.push(write);
    }
    return ['TGCACHE', 'ONCE', this.name, this.numberText(write.attempt.number)];
  }

  /**
   * Lets a recovery step stand in for an abandoned write, so that later writes don't let the
   * cluster discard the stored reply before it has been fetched.
   */
  replace(abandoned: Write, step: Write): void {
    const at = this.writes.indexOf(abandoned);
    if (at >= 0) this.writes[at] = step;
  }

  /** Drops the oldest writes if they are over, and returns the lowest number that is left. */
  trim(): number {
    while (this.writes.length > 0 && !this.isAwaited(this.oldest)) this.writes.shift();
    return this.oldest;
  }

  private get oldest(): number {
    return this.newest - this.writes.length + 1;
  }

  /**
   * A plain number tells the cluster that all earlier replies have arrived, so it may discard them.
   * `NUMBER:OLDEST` makes it keep the replies from OLDEST on. An ordered session then also waits
   * for NUMBER - 1, or for PREVIOUS in `NUMBER:OLDEST:PREVIOUS`.
   */
  private numberText(number: number): string {
    const oldest = this.trim();
    if (oldest >= number) return `${number}`;
    let previous = number - 1;
    while (this.isOrdered && !this.isAwaited(previous)) previous--;
    return previous === number - 1 ? `${number}:${oldest}` : `${number}:${oldest}:${previous}`;
  }

  private isAwaited(number: number): boolean {
    const { isSettled, attempt } = this.writes[number - this.oldest]!;
    return !isSettled && attempt?.number === number && attempt.session === this;
  }
}
