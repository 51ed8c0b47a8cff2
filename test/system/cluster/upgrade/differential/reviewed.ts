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
    reason: "A client's first pop opens a session of its own, so an outage finds it still unsent.",
    differences: [/^(network|full) outage, early: client.blPop returns 'UNCERTAIN' => 'TIMEOUT'$/],
  },
  {
    reason: 'A read deletes an invalidated value, which would otherwise take up space for good.',
    differences: [/: NearCache.invalidateTags stores near:KEY = '"old" with tags' => nothing$/],
  },
];

/** Returns the differences that no reviewed change explains. */
export function withoutReviewed(lines: readonly string[]): string[] {
  const patterns = reviewedChanges.flatMap(({ differences }) => differences);
  return lines.filter((line) => !patterns.some((each) => each.test(line)));
}
