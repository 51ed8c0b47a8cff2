/** The intended differences from the previous release. README.md explains how to add one. */

export interface ReviewedChange {
  /** Why the new behavior is right. */
  readonly reason: string;
  /** Each pattern matches lines of the form `SITUATION, MOMENT: PROGRAM returns OLD => NEW`. */
  readonly differences: readonly RegExp[];
}

/** Empty this list after each release. */
export const reviewedChanges: readonly ReviewedChange[] = [
  {
    reason: 'A long outage used to lose invalidations. They are now retried, and so UNCERTAIN.',
    differences: [
      /^full outage.*\.delete(Many)? stores .* => nothing$/,
      /^full outage.*\.(delete|deleteMany|invalidateTags) returns 'TIMEOUT' => 'UNCERTAIN'$/,
    ],
  },
  {
    reason:
      'guardFills implies retryInvalidations, so a failed set no longer leaves the old value.',
    differences: [/^full outage, \w+: Keyv.set(Many)? stores .*"value":"1".* => nothing$/],
  },
  {
    reason: 'A store for sessions reads from the cluster, so that it sees every logout.',
    differences: [
      /^full outage.* StrictKeyv.(get|has|hasMany) returns .*('1'|true).* => 'TIMEOUT'$/,
      /^closed client.* StrictKeyv.(get|has|hasMany) returns .*('1'|true).* => 'CLOSED'$/,
      /^(full outage|closed client).* Keyv6.get returns '1' => undefined$/,
      /^(full outage|closed client).* Keyv6.has(Many)? returns .*true.* => .*false/,
    ],
  },
  {
    reason: 'clear() no longer probes before its fence, so the reply that it loses is to a write.',
    differences: [/^full outage, early: NearCache.clear returns 'TIMEOUT' => 'UNCERTAIN'$/],
  },
  {
    reason: 'failFast implies guardFills, so a deleted row is no longer stored.',
    differences: [/Keyv.set after a deletion with failFast stores .*"value":"old".* => nothing$/],
  },
  {
    reason: 'These configurations returned stale or foreign values, or deleted unrelated keys.',
    differences: [
      /NearCache.get with an unhandled keyPrefix returns undefined => 'TypeError'$/,
      /NearCache.clear without a prefix returns undefined => 'TypeError'$/,
      /Keyv.get without options returns undefined => 'TypeError'$/,
    ],
  },
  {
    reason: 'Moving a recovered job back could run it twice, so it stays in its destination.',
    differences: [/^network outage, early: worker.blMove returns 1 => 0$/],
  },
];

/** Returns the differences that no reviewed change explains. */
export function withoutReviewed(lines: readonly string[]): string[] {
  const patterns = reviewedChanges.flatMap(({ differences }) => differences);
  return lines.filter((line) => !patterns.some((each) => each.test(line)));
}
