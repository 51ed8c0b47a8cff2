/** The differences between releases that are intended. README.md explains how to add one. */

export interface ReviewedChange {
  /** The release that made the change, and a quotation from its changelog entry. */
  readonly release: string;
  readonly changelog: string;
  /** Each pattern matches lines of the form `SITUATION, MOMENT: PROGRAM returns OLD => NEW`. */
  readonly differences: readonly RegExp[];
}

export const reviewedChanges: readonly ReviewedChange[] = [
  {
    release: '0.10.0',
    changelog: 'If no node responds, the command fails five seconds after its timeout',
    differences: [
      /outage.*client.(blPop|xRead with BLOCK) returns (null|'Error') => '(UNCERTAIN|TIMEOUT)'/,
    ],
  },
  {
    release: '0.10.0',
    changelog: '`xRead` and `xReadGroup` without `BLOCK` use the normal command timeout',
    differences: [
      /client.xRead returns 'Error' => null/,
      /^full outage, \w+: client.xRead returns .* => 'TIMEOUT'/,
    ],
  },
  {
    release: '0.10.0',
    changelog: 'and `caughtUp()`',
    differences: [/NearCache.caughtUp returns 'TypeError' =>/],
  },
  {
    release: '0.10.0',
    changelog: '`keyvStore` lost deletions after `disconnect`',
    differences: [
      /^shutdown.*Keyv6?.delete(Many)? returns (false|\[ false \]|'CLOSED') => (\[ )?true/,
      /^shutdown.*Keyv6?.(delete|deleteMany|clear) stores .* => nothing/,
    ],
  },
  {
    release: '0.10.0',
    changelog: 'A connection that was silently dropped, for example by a NAT, stalled commands',
    // Nearly every call failed in 0.9.0. The later releases are still compared call by call.
    differences: [/^forgotten connections/],
  },
  {
    release: '0.11.0',
    changelog: 'Jobs could be lost when an outage outlasted a blocking pop',
    differences: [/worker.\w+ returns 0 => 1$/],
  },
  {
    release: '0.11.0',
    changelog: 'Large replies and commands were cut off on a slow link',
    differences: [/^slow link.* of a large value returns '(UNCERTAIN|TIMEOUT)' => '(OK|x+)'/],
  },
  {
    release: '0.11.0',
    changelog: '`keyvStore` reported existing keys as missing during an election',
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
    changelog: 'ignored `throwOnErrors`',
    differences: [/StrictKeyv.has(Many)? returns (false|\[ false \]) => '(TIMEOUT|CLOSED)'/],
  },
  {
    release: '0.11.0',
    changelog: 'Calling `set` during or after `disconnect` deleted the key',
    differences: [
      /^shutdown.*Keyv6?.set(Many)? stores nothing => .*"value":"1"/,
      /Keyv.disconnect stores nothing => .*"value":"1"/,
    ],
  },
  {
    release: '0.11.0',
    changelog: 'Two Keyv 6 instances on one store shared their keys',
    differences: [/Keyv6.namespace (a and none|none and a) .* => ('TypeError'|nothing)$/],
  },
  {
    release: '0.12.0',
    changelog: 'Job recovery delivered a stream entry again',
    differences: [/worker.xAutoClaim returns 2 => 1$/],
  },
  {
    release: '0.12.0',
    changelog: 'A large write hid a dead connection',
    differences: [
      /^forgotten.*set of a large value (returns 'UNCERTAIN' => 'OK'|stores KEY = '1' => KEY = 'x)/,
    ],
  },
  {
    release: '0.12.0',
    changelog: "the store's `has` and `hasMany` methods could be missing",
    differences: [/Keyv.store.has in a bundle returns false => true$/],
  },
  {
    release: '0.12.0',
    changelog: '`hasMany` then reads its keys in batches again',
    differences: [/Keyv.hasMany in batches returns false => true$/],
  },
  {
    release: '0.13.0',
    changelog: 'An upload that stalled for a few seconds started again',
    differences: [
      /^stalled upload, early.*set of a large value returns 'UNCERTAIN' => 'OK'/,
      /^stalled upload, early.*set of a large value stores KEY = '1' => KEY = 'x/,
    ],
  },
  {
    release: '0.13.0',
    changelog: "`has` ignored `throwOnErrors` if the Keyv instance's prototype had been replaced",
    differences: [/MixedStrictKeyv.has returns false => '(TIMEOUT|CLOSED)'$/],
  },
  {
    release: '0.13.0',
    changelog: "A new store's prototype listed no methods",
    differences: [/Keyv.store lists its methods returns false => true$/],
  },
  {
    release: '0.13.0',
    changelog: "A cache's database check could move a program to another session",
    differences: [/^PostgreSQL: an advisory lock is released false => true$/],
  },
  {
    release: '0.13.0',
    changelog: 'The check could leak the connections of a pool whose `connect` was wrapped',
    differences: [/^PostgreSQL: a wrapped connect leaks nothing false => true$/],
  },
  {
    release: '0.13.0',
    changelog: 'A cache never got a proof if `postgres()` was given a thin wrapper',
    differences: [/^PostgreSQL: a thin wrapper gets a proof false => true$/],
  },
  {
    release: '0.13.0',
    changelog: 'to `PUBLIC` again after an administrator had revoked',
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
