/** The commands that a page of the manual tells its reader to type, for tests that run them. */

import { readFileSync } from 'node:fs';
import { compiled, compiledUrl } from '../harness/processes/shared/compiled.js';

/** Returns the blocks of a language, such as `bash`. */
export function blocksOf(text: string, language: string): string[] {
  return [...text.matchAll(/^( *)```(\w*)\n([\s\S]*?)^\1```$/gm)]
    .filter(([, , own]) => own === language)
    .map(([, , , block]) => block!);
}

/** Points a snippet's imports of tgcache-client at the compiled library that goes into it. */
export function resolveClientImports(code: string): string {
  const library = compiledUrl('src/client/index.js');
  return code.replaceAll("from 'tgcache-client'", `from ${JSON.stringify(library)}`);
}

/** Returns the commands of a block, each on one line. */
export function commandsOf(block: string): string[] {
  const lines = block.replace(/\\\n\s*/g, '').split('\n');
  return lines.map((line) => line.trim()).filter((line) => line !== '');
}

/**
 * Hands out the commands in the `bash` blocks of a page, and knows which ones were not taken. Those
 * in `sh` blocks need only a cluster, and test/system/examples/manual.slow.test.ts runs them.
 */
export class TypedPage {
  readonly untaken: string[];

  constructor(readonly text: string) {
    this.untaken = blocksOf(text, 'bash').flatMap(commandsOf);
  }

  /** Reads a page, given as a path from the root of the project. */
  static read(name: string): TypedPage {
    return new TypedPage(readFileSync(compiled(`../${name}`), 'utf8'));
  }

  /** Returns the first command that contains the text and was not taken yet. */
  take(part: string): string {
    const at = this.untaken.findIndex((command) => command.includes(part));
    if (at < 0) throw new Error(`the page has no further command with '${part}'`);
    return this.untaken.splice(at, 1)[0]!;
  }
}
