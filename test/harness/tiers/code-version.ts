/**
 * Identifies the code that a test's result depends on, by hashing the working tree. The
 * documentation only counts for tests that may read it, so that correcting a sentence doesn't cost
 * a whole release check.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';

const isDocument = (file: string) => file.startsWith('docs/') || file.endsWith('.md');
/** A path of a document in a string, as opposed to one in a comment. */
const documentPath = /^(?!\s*(\/\/|\/?\*)).*(\.md\b|['"`/]docs['"`/])/m;
const relativeImport = /(?:from |import\(?\s*)'(\.[^']+)'/g;

export class CodeVersion {
  private readonly withoutDocs: string;
  private readonly withDocs: string;

  constructor(private readonly root: string) {
    const list = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
    const names = execFileSync('git', list, { cwd: root, encoding: 'utf8', maxBuffer: 1 << 26 });
    const files = names.split('\0').sort();
    this.withoutDocs = this.hash(files.filter((file) => !isDocument(file)));
    this.withDocs = this.withoutDocs + this.hash(files.filter(isDocument));
  }

  of(testFile: string): string {
    return this.mayReadDocs(testFile) ? this.withDocs : this.withoutDocs;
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

  /** Searches the test and its helpers. The product itself never reads the manual. */
  private mayReadDocs(testFile: string): boolean {
    const files = new Set([testFile]);
    for (const file of files) {
      const source = readFileSync(path.join(this.root, file), 'utf8');
      if (documentPath.test(source)) return true;
      for (const [, specifier] of source.matchAll(relativeImport)) {
        const target = path.posix
          .join(path.posix.dirname(file), specifier!)
          .replace(/\.js$/, '.ts');
        const isProduct = /^(src|cmd|web)\//.test(target);
        if (!isProduct && existsSync(path.join(this.root, target))) files.add(target);
      }
    }
    return false;
  }
}
