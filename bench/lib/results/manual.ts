/** Formats measured figures, and writes them between the markers in the pages of the manual. */
import { readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism, cpus } from 'node:os';
import { versionOf } from '../peers/redis.js';

export const root = new URL('../../../../', import.meta.url);
export const benchmarksPage = 'docs/reference/benchmarks.md';

/** The text for each marker, by page. */
export type Parts = Record<string, Record<string, string>>;

export interface Run {
  /** The day, such as 2026-01-31. */
  readonly date: string;
  readonly machine: string;
  readonly versions: string;
}

/** Throws if one of the programs is not installed. */
export function describeRun(programs: readonly string[]): Run {
  const cores = availableParallelism();
  return {
    date: new Date().toISOString().slice(0, 10),
    machine: `${cores} ${cores === 1 ? 'core' : 'cores'} of ${cpus()[0]?.model.trim()}`,
    versions: [`Node.js ${process.versions.node}`, ...programs.map(versionOf)].join(', '),
  };
}

export function measuredOn({ date, machine, versions }: Run): string {
  return `Measured on ${date}: ${machine}; ${versions}.`;
}

export function table(heads: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  return [heads, heads.map((_, at) => (at === 0 ? '---' : '---:')), ...rows].map(line).join('\n');
}

export const digits = (value: number, maximumSignificantDigits: number) =>
  value.toLocaleString('en', { maximumSignificantDigits });

/** Replaces what is between `<!-- headline NAME -->` and `<!-- end -->`, for each name. */
export function withParts(page: string, parts: Readonly<Record<string, string>>): string {
  return Object.entries(parts).reduce((text, [name, part]) => {
    const marker = `<!-- headline ${name} -->`;
    const start = text.indexOf(marker);
    const end = text.indexOf('<!-- end -->', start);
    if (start < 0 || end < 0) throw new Error(`a page lacks ${marker} or its end`);
    return `${text.slice(0, start)}${marker}\n\n${part}\n\n${text.slice(end)}`;
  }, page);
}

export function writeParts(pages: Parts): void {
  for (const [name, parts] of Object.entries(pages)) {
    const file = new URL(name, root);
    writeFileSync(file, withParts(readFileSync(file, 'utf8'), parts));
    console.log(`Wrote ${name}: ${Object.keys(parts).join(', ')}`);
  }
}
