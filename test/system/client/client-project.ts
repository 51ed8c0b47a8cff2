/** A temporary project of an application, into which npm installs tgcache-client from its file. */

import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { compiled } from '../../harness/processes/shared/compiled.js';

export class ClientProject {
  readonly dir = mkdtempSync(path.join(tmpdir(), 'tgcache-project-'));

  constructor() {
    writeFileSync(path.join(this.dir, 'package.json'), '{}');
  }

  /** Resolves with the output of a program. */
  async run(program: string, ...words: string[]): Promise<string> {
    const running = promisify(execFile)(program, words, { cwd: this.dir });
    const { stdout } = await running.catch((error) => {
      throw new Error(`${error.message}\n${error.stdout}`);
    });
    return stdout.trim();
  }

  runScript(name: string, source: string): Promise<string> {
    writeFileSync(path.join(this.dir, name), source);
    return this.run(process.execPath, name);
  }

  /** Packs what is built, and resolves with the path of the file. */
  pack(): Promise<string> {
    return this.run(process.execPath, compiled('../cmd/pack-client.mjs'), this.dir);
  }

  /** Packs the full package, as it is built, and resolves with the path of the file. */
  async packProgram(): Promise<string> {
    const words = ['pack', '--ignore-scripts', '--silent', compiled('..')];
    return path.join(this.dir, (await this.run('npm', ...words)).split('\n').at(-1)!);
  }

  async install(...packages: string[]): Promise<void> {
    await this.run('npm', 'install', '--prefer-offline', '--no-audit', '--no-fund', ...packages);
  }

  remove(): void {
    rmSync(this.dir, { recursive: true, force: true });
  }
}
