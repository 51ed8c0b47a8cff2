/**
 * Reads third-party histories and RDB files from the directory in `TEST_DATA`. They are not part of
 * this repository, so the tests that read them are the only ones that may be skipped.
 */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { TestContext } from 'vitest';

const directory = process.env.TEST_DATA ?? '';
const instructions = 'See "Third-party data" in test/README.md for the download commands.';

export const hasOutsideData = directory !== '';

export function hasOutsideFile(name: string): boolean {
  return hasOutsideData && existsSync(path.join(directory, name));
}

/** A missing file is an error, so that a mistyped directory can't pass unnoticed. */
export function readOutsideFile(name: string): Buffer {
  if (hasOutsideFile(name)) return readFileSync(path.join(directory, name));
  throw new Error(`TEST_DATA (${directory}) doesn't contain ${name}. ${instructions}`);
}

const notifiedFiles = new Set<string>();

/** Skips the test unless `TEST_DATA` is set. */
export function needsOutsideData({ skip, task }: TestContext): void {
  if (hasOutsideData) return;
  const message = `Set TEST_DATA to run all of ${task.file.name}. ${instructions}`;
  // The default reporter doesn't print the reason for a skip.
  if (!notifiedFiles.has(task.file.name)) process.stdout.write(`${message}\n`);
  notifiedFiles.add(task.file.name);
  skip(message);
}
