/**
 * Recorded histories, and files that other programs have saved. They are not part of this
 * repository, so the tests that read them are the only ones that may be skipped.
 */
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { TestContext } from 'vitest';

const pathOf = (name: string) =>
  fileURLToPath(new URL(`../../../../shared/data/${name}`, import.meta.url));

export const readShared = (name: string): Buffer => readFileSync(pathOf(name));

/** Returns the rows of a table with tabs between its cells, or none if it is not there. */
export function sharedTable(name: string): string[][] {
  if (!existsSync(pathOf(name))) return [];
  const lines = readShared(name).toString().trim().split('\n');
  return lines.map((line) => line.split('\t'));
}

/** Skips a test, with a message, if this file is not there. */
export function needsShared({ skip }: TestContext, name: string): void {
  skip(!existsSync(pathOf(name)), `${pathOf(name)} is not there`);
}
