/** What a page shows above its details: labeled values, and findings with their remedies. */

/** A null value leaves the figure out. `note` is shown in smaller type after the value. */
export type Stat = readonly [label: string, value: string | null, note?: string, tone?: Tone];

/** The color of a value that is good or bad news. */
export type Tone = 'ok' | 'wait' | 'bad';

export interface FindingRow {
  /** `unknown` means that the console couldn't find out whether there is a problem. */
  readonly level: 'critical' | 'warning' | 'unknown' | 'info';
  readonly cause: string;
  readonly remedy: string;
}

export const findingRow = (
  level: FindingRow['level'],
  cause: string,
  remedy: string,
): FindingRow => ({ level, cause, remedy });
