/**
 * The error that a checker throws. The table of planted bugs uses its name to show which checker
 * found a bug.
 */
export class SimFailure extends Error {
  constructor(
    readonly checker: string,
    what: string,
    /** More details, which are printed when a single seed is replayed. */
    readonly details = '',
  ) {
    super(`${checker}: ${what}`);
  }
}
