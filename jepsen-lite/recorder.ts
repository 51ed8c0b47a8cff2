/**
 * Records the clients' operations in the checker's history format. Timestamps are in ns on this
 * process's monotonic clock. `call` is taken before the first byte is sent, and `ret` after the
 * reply is parsed.
 */
export interface RecordedOperation {
  readonly id: number;
  readonly p: number;
  readonly k: string;
  readonly f: string;
  readonly a?: unknown;
  readonly call: number;
  readonly ret: number;
  readonly st: 'ok' | 'fail' | 'unknown';
  readonly r?: unknown;
}

export class Recorder {
  readonly operations: RecordedOperation[] = [];
  private nextProcess = 0;

  static now(): number {
    return Math.round(performance.now() * 1e6);
  }

  /** Returns a new process number. A client takes a new one after each unknown outcome. */
  newProcess(): number {
    return this.nextProcess++;
  }

  add(operation: Omit<RecordedOperation, 'id'>): void {
    this.operations.push({ id: this.operations.length, ...operation });
  }

  /** Returns the history, one line per operation. */
  toJsonl(): string {
    return this.operations.map((operation) => `${JSON.stringify(operation)}\n`).join('');
  }
}
