/** The differences between releases that are intended. README.md explains how to add one. */

export interface ReviewedChange {
  /** The release that made the change. */
  readonly release: string;
  /** Why the new behavior is right. */
  readonly reason: string;
  /** Each pattern matches lines of the form `SITUATION, MOMENT: PROGRAM returns OLD => NEW`. */
  readonly differences: readonly RegExp[];
}

export const reviewedChanges: readonly ReviewedChange[] = [
  {
    release: '0.10.0',
    reason: 'If no node responds, a blocking command fails five seconds after its timeout.',
    differences: [
      /outage.*client.(blPop|xRead with BLOCK) returns (null|'Error') => '(UNCERTAIN|TIMEOUT)'/,
    ],
  },
  {
    release: '0.10.0',
    reason: 'Reads of a stream without BLOCK now use the normal command timeout.',
    differences: [
      /client.xRead returns 'Error' => null/,
      /^full outage, \w+: client.xRead returns .* => 'TIMEOUT'/,
    ],
  },
  {
    release: '0.10.0',
    reason: 'The method caughtUp() is new.',
    differences: [/NearCache.caughtUp returns 'TypeError' =>/],
  },
  {
    release: '0.10.0',
    reason: 'The Keyv store used to lose deletions after disconnect().',
    differences: [
      /^shutdown.*Keyv6?.delete(Many)? returns (false|\[ false \]|'CLOSED') => (\[ )?true/,
      /^shutdown.*Keyv6?.(delete|deleteMany|clear) stores .* => nothing/,
    ],
  },
  {
    release: '0.10.0',
    reason: 'A connection that was silently dropped used to stall commands for ten seconds.',
    // Nearly every call failed in 0.9.0. The later releases are still compared call by call.
    differences: [/^forgotten connections/],
  },
  {
    release: '0.11.0',
    reason: 'A job used to be lost if an outage outlasted the timeout of a blocking pop.',
    differences: [/worker.\w+ returns 0 => 1$/],
  },
  {
    release: '0.11.0',
    reason: 'Large replies and commands used to be cut off on a slow link.',
    differences: [/^slow link.* of a large value returns '(UNCERTAIN|TIMEOUT)' => '(OK|x+)'/],
  },
  {
    release: '0.11.0',
    reason: 'The Keyv store used to report existing keys as missing during an election.',
    differences: [
      /Keyv6?.get(Many)? returns (undefined|\[ undefined, undefined \]|'UNREACHABLE') => (\[ )?'1'/,
      /Keyv6?.has(Many)? returns (false|\[ false \]|'UNREACHABLE') => (\[ )?true/,
      /Keyv6?.set after a miss returns (false|'UNCERTAIN') => true/,
      /^full outage.*Keyv6?.(get|has)(Many)? returns 'UNREACHABLE' => 'TIMEOUT'/,
      /^full outage.*Keyv6?.set after a miss returns 'UNCERTAIN' => 'TIMEOUT'/,
    ],
  },
  {
    release: '0.11.0',
    reason: 'Under Keyv 5, has() and hasMany() used to ignore throwOnErrors.',
    differences: [/StrictKeyv.has(Many)? returns (false|\[ false \]) => '(TIMEOUT|CLOSED)'/],
  },
  {
    release: '0.11.0',
    reason: 'Calling set() during or after disconnect() used to delete the key.',
    differences: [
      /^shutdown.*Keyv6?.set(Many)? stores nothing => .*"value":"1"/,
      /Keyv.disconnect stores nothing => .*"value":"1"/,
    ],
  },
  {
    release: '0.11.0',
    reason: 'Two Keyv 6 instances on one store used to share their keys.',
    differences: [/Keyv6.namespace (a and none|none and a) .* => ('TypeError'|nothing)$/],
  },
  {
    release: '0.12.0',
    reason: 'Job recovery used to deliver a stream entry again after it had been claimed.',
    differences: [/worker.xAutoClaim returns 2 => 1$/],
  },
  {
    release: '0.12.0',
    reason: 'A large write used to hide a dead connection until the command timed out.',
    differences: [
      /^forgotten.*set of a large value (returns 'UNCERTAIN' => 'OK'|stores KEY = '1' => KEY = 'x)/,
    ],
  },
  {
    release: '0.12.0',
    reason: "The store's has() and hasMany() could be missing in a bundle with Keyv 5.",
    differences: [/Keyv.store.has in a bundle returns false => true$/],
  },
  {
    release: '0.12.0',
    reason: 'With throwOnErrors, hasMany() reads its keys in batches again.',
    differences: [/Keyv.hasMany in batches returns false => true$/],
  },
  {
    release: '0.13.0',
    reason: 'A stalled upload used to start again even if that made it time out.',
    differences: [
      /^stalled upload, early.*set of a large value returns 'UNCERTAIN' => 'OK'/,
      /^stalled upload, early.*set of a large value stores KEY = '1' => KEY = 'x/,
    ],
  },
  {
    release: '0.13.0',
    reason: "If a Keyv instance's prototype was replaced, has() used to ignore throwOnErrors.",
    differences: [/MixedStrictKeyv.has returns false => '(TIMEOUT|CLOSED)'$/],
  },
  {
    release: '0.13.0',
    reason: "A new store's prototype used to list no methods until Keyv had attached it.",
    differences: [/Keyv.store lists its methods returns false => true$/],
  },
  {
    release: '0.13.0',
    reason: "A cache's database check could move a program to another session.",
    differences: [/^PostgreSQL: an advisory lock is released false => true$/],
  },
  {
    release: '0.13.0',
    reason: 'The database check could leak the connections of a pool with a wrapped connect().',
    differences: [/^PostgreSQL: a wrapped connect leaks nothing false => true$/],
  },
  {
    release: '0.13.0',
    reason: 'A cache never got a proof if postgres() was given a thin wrapper around a pool.',
    differences: [/^PostgreSQL: a thin wrapper gets a proof false => true$/],
  },
  {
    release: '0.13.0',
    reason: 'install() used to grant the functions to PUBLIC again after that had been revoked.',
    differences: [/^PostgreSQL: a revoked grant stays revoked false => true$/],
  },
];

export const isAfter = (one: string, other: string) => one.localeCompare(other, 'en-u-kn') > 0;

/** Returns the differences that no change after `older`, up to `newer`, explains. */
export function withoutReviewed(lines: readonly string[], older: string, newer: string): string[] {
  const patterns = reviewedChanges
    .filter(({ release }) => isAfter(release, older) && !isAfter(release, newer))
    .flatMap(({ differences }) => differences);
  return lines.filter((line) => !patterns.some((each) => each.test(line)));
}
