/**
 * Derives a short number from a cluster's ID to identify its log. The log positions that clients
 * keep include this number, so that a position from another cluster can be detected.
 */

/** Log numbers range from 0 up to, but not including, this value. */
export const logs = 1000;

/** `clusterId` is hexadecimal, or null if the node doesn't belong to a cluster yet. */
export function logNumber(clusterId: string | null): number {
  return clusterId === null ? 0 : Number.parseInt(clusterId.slice(0, 8), 16) % logs;
}
