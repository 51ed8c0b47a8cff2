/**
 * A short number for the log of a cluster. Positions that clients keep contain it, so that those of
 * another cluster are recognized.
 */

/** Number of different numbers. */
export const logs = 1000;

export function logNumber(clusterId: string | null): number {
  return clusterId === null ? 0 : Number.parseInt(clusterId.slice(0, 8), 16) % logs;
}
