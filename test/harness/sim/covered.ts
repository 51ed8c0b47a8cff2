/** Sums up what the runs of many seeds have covered. */
export type Totals = Readonly<Record<string, number>>;

export function noTotals(): Totals {
  return { seeds: 0 };
}

/** Adds the counts of a run. */
export function withReport(totals: Totals, report: object): Totals {
  const counts = Object.entries(report).filter(
    ([name, value]) => name !== 'seed' && typeof value === 'number',
  );
  return sum(totals, { seeds: 1, ...Object.fromEntries(counts) });
}

export function sum(some: Totals, more: Totals): Totals {
  const all: Record<string, number> = { ...some };
  for (const [name, value] of Object.entries(more)) all[name] = (all[name] ?? 0) + value;
  return all;
}

/** Describes the totals in one line. */
export function describe(totals: Totals): string {
  return Object.entries(totals)
    .map(([name, value]) => `${name} ${Math.round(value)}`)
    .join(', ');
}
