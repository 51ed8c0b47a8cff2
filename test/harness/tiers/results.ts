/** The newest result of each test file. It is saved at once, so that a killed run can resume. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';

export interface Result {
  readonly hasPassed: boolean;
  readonly seconds: number;
  /** Identifies the code that was tested. */
  readonly code: string;
}

export class Results {
  readonly byFile: Record<string, Result>;

  constructor(private readonly store: string) {
    this.byFile = existsSync(store) ? JSON.parse(readFileSync(store, 'utf8')) : {};
  }

  /** Returns the files that have failed, or have not run. */
  unpassed(files: readonly string[]): string[] {
    return files.filter((file) => this.byFile[file]?.hasPassed !== true);
  }

  /** Lets these files run again when a run is resumed. Their durations stay. */
  reset(files: readonly string[]): void {
    for (const file of files.filter((each) => each in this.byFile)) {
      this.byFile[file] = { ...this.byFile[file]!, hasPassed: false };
    }
    this.save();
  }

  record(file: string, result: Result): void {
    this.byFile[file] = result;
    this.save();
  }

  private save(): void {
    mkdirSync(path.dirname(this.store), { recursive: true });
    writeFileSync(`${this.store}.new`, JSON.stringify(this.byFile));
    renameSync(`${this.store}.new`, this.store);
  }
}
