/** Parses replies to an XREAD of changes into entries with named fields. */
export interface Entry {
  readonly id: string;
  readonly event?: string;
  readonly key?: string;
  readonly value?: string;
  readonly type?: string;
  readonly ttl?: string;
  readonly time?: string;
}

type Text = string | Buffer;
const textOf = (part: Text) => (typeof part === 'string' ? part : part.toString('latin1'));

export function entriesIn(answer: unknown): Entry[] {
  const [[, entries]] = answer as [[Text, [Text, Text[]][]]];
  return entries.map(([id, fields]) => {
    const named: Record<string, string> = { id: textOf(id) };
    for (let at = 0; at < fields.length; at += 2) {
      named[textOf(fields[at]!)] = textOf(fields[at + 1]!);
    }
    return named as unknown as Entry;
  });
}

/** Checks that each ID is greater than the previous one. */
export function isGrowing(entries: readonly Entry[]): boolean {
  const ids = entries.map(({ id }) => id.split('-').map(BigInt) as [bigint, bigint]);
  return ids.every(([index, second], at) => {
    const [before, secondBefore] = ids[at - 1] ?? [-1n, 0n];
    return index > before || (index === before && second > secondBefore);
  });
}
