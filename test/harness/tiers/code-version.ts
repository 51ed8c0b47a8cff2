/**
 * Identifies the code that a test's result depends on, by hashing the working tree. The
 * documentation only counts for tests that may read it, so that correcting a sentence doesn't cost
 * a whole release check. Variables that choose cases count too, so that a run of one seed doesn't
 * pass for a run of all.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { testContains } from './test-sources.js';

const isDocument = (file: string) => file.startsWith('docs/') || file.endsWith('.md');
/** A path of a document in a string, as opposed to one in a comment. */
const documentPath = /^(?!\s*(\/\/|\/?\*)).*(\.md\b|['"`/]docs['"`/])/m;
const caseVariable = /^(SEEDS|DIFFERENTIAL_\w+|IO_PROCESSES)$/;

const chosenCases = (env: NodeJS.ProcessEnv) =>
  Object.keys(env)
    .filter((name) => caseVariable.test(name))
    .sort()
    .map((name) => ` ${name}=${env[name]}`)
    .join('');

export class CodeVersion {
  private readonly withoutDocs: string;
  private readonly withDocs: string;

  constructor(
    private readonly root: string,
    env: NodeJS.ProcessEnv = process.env,
  ) {
    const list = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
    const names = execFileSync('git', list, { cwd: root, encoding: 'utf8', maxBuffer: 1 << 26 });
    const files = names.split('\0').sort();
    this.withoutDocs = this.hash(files.filter((file) => !isDocument(file))) + chosenCases(env);
    this.withDocs = this.withoutDocs + this.hash(files.filter(isDocument));
  }

  of(testFile: string): string {
    const mayReadDocs = testContains(this.root, testFile, documentPath);
    return mayReadDocs ? this.withDocs : this.withoutDocs;
  }

  private hash(files: readonly string[]): string {
    const hash = createHash('sha1');
    for (const file of files) {
      const stats = statSync(path.join(this.root, file), { throwIfNoEntry: false });
      if (!stats?.isFile()) continue;
      hash.update(`${file}\0${stats.size}\0${stats.mode & 0o100}\0`);
      hash.update(readFileSync(path.join(this.root, file)));
    }
    return hash.digest('hex');
  }
}
