/** Each test file's latest result. It's saved immediately, so that a killed run can resume. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';

interface Result {
  readonly hasPassed: boolean;
  readonly seconds: number;
  /** The version of the code that was tested. */
  readonly code: string;
  /** Whether the file has ever failed on that code. */
  readonly hasFailed: boolean;
}

export class Results {
  private readonly byFile: Record<string, Result>;

  /** `codeOf` returns the current version of the code that a file tests. */
  constructor(
    private readonly store: string,
    private readonly codeOf: (file: string) => string,
  ) {
    this.byFile = existsSync(store) ? JSON.parse(readFileSync(store, 'utf8')) : {};
  }

  /** Whether the file's latest run passed, and tested the current code. */
  hasPassed(file: string): boolean {
    return this.current(file)?.hasPassed === true;
  }

  /** Whether the file has both failed and passed on the current code. */
  wasRetried(file: string): boolean {
    return this.hasPassed(file) && this.byFile[file]!.hasFailed;
  }

  /** How long the file's latest run took, on any code. */
  secondsOf(file: string): number | undefined {
    return this.byFile[file]?.seconds;
  }

  record(file: string, hasPassed: boolean, seconds = this.secondsOf(file) ?? 0): void {
    const hasFailed = !hasPassed || this.current(file)?.hasFailed === true;
    this.byFile[file] = { hasPassed, seconds, code: this.codeOf(file), hasFailed };
    mkdirSync(path.dirname(this.store), { recursive: true });
    writeFileSync(`${this.store}.new`, JSON.stringify(this.byFile));
    renameSync(`${this.store}.new`, this.store);
  }

  private current(file: string): Result | undefined {
    const result = this.byFile[file];
    return result !== undefined && result.code === this.codeOf(file) ? result : undefined;
  }
}
