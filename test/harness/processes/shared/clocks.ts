import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { compiledUrl } from './compiled.js';

/** Sets the wall clock of each node through a file that skewed-clock.ts reads. */
export class Clocks {
  constructor(private readonly dir: string) {}

  /** Returns the environment variables that the node must be started with. */
  env(id: string): Record<string, string> {
    const preload = compiledUrl('test/harness/processes/shared/skewed-clock.js');
    return { NODE_OPTIONS: `--import ${preload}`, SKEW_FILE: this.file(id) };
  }

  private file(id: string): string {
    return path.join(this.dir, `${id}.skew`);
  }

  set(id: string, skewMs: number): void {
    writeFileSync(this.file(id), String(skewMs));
  }
}
