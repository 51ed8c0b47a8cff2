/** Converts figures and findings into the texts that a user would see. */
import type { FindingRow, Stat } from '../../web/data/summary.js';

export function valuesOf(stats: readonly Stat[]): Record<string, string> {
  const shown = stats.filter(([, value]) => value !== null);
  return Object.fromEntries(
    shown.map(([label, value, note]) => [label, note ? `${value} ${note}` : value!]),
  );
}

export const causesOf = (rows: readonly FindingRow[]) =>
  rows.map(({ level, cause }) => `${level}: ${cause}`);
