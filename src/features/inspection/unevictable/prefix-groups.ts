/**
 * Finds the prefixes that key names have in common. An operator may copy one into `evict-prefixes`,
 * so each is as specific as its keys allow: `superset_data_` rather than `superset_`, which might
 * also cover keys that must stay.
 */
import type { SampledName } from './name-sample.js';

export interface PrefixGroup {
  /** It has one character per byte, and is empty for the names that have no separator. */
  readonly prefix: string;
  readonly names: readonly SampledName[];
  readonly weight: number;
}

const separators = new Set(Buffer.from(':_-./|#'));
/** A separator beyond this many bytes doesn't end a prefix. */
const prefixBytesMax = 200;
/** A longer prefix is common if it has several keys, and this share of the shorter one's weight. */
const commonShareMin = 0.05;
/** A prefix is split if its common longer prefixes have this share of its weight. */
const splitShareMin = 0.8;
/** Such a part is probably an ID or a date, which later keys won't share. */
const variablePart = /\d{3}/;

/**
 * Returns the position after the next part of a name, which is some text and the separator that
 * ends it. Returns `from` if there is no such part.
 */
export function endOfPart(name: Uint8Array, from: number): number {
  const end = Math.min(name.length, prefixBytesMax);
  let at = from;
  while (at < end && separators.has(name[at]!)) at++;
  while (at < end && !separators.has(name[at]!)) at++;
  return at < end ? at + 1 : from;
}

export const weightOf = (all: readonly { readonly weight: number }[]) =>
  all.reduce((sum, { weight }) => sum + weight, 0);

/** Groups names by their next part after `from` bytes. */
function groupByPart(all: readonly SampledName[], from: number): PrefixGroup[] {
  const groups = new Map<string, SampledName[]>();
  for (const each of all) {
    const prefix = each.name.slice(0, endOfPart(Buffer.from(each.name, 'latin1'), from));
    if (!groups.get(prefix)?.push(each)) groups.set(prefix, [each]);
  }
  return [...groups].map(([prefix, names]) => ({ prefix, names, weight: weightOf(names) }));
}

function narrow(group: PrefixGroup): PrefixGroup[] {
  const { length } = group.prefix;
  const longer = groupByPart(group.names, length).filter(({ prefix }) => prefix.length > length);
  const common = longer.filter(
    ({ prefix, names, weight }) =>
      names.length > 1 &&
      weight >= commonShareMin * group.weight &&
      !variablePart.test(prefix.slice(length)),
  );
  return weightOf(common) >= splitShareMin * group.weight ? longer.flatMap(narrow) : [group];
}

/** Returns groups that have no names in common, the heaviest first. */
export function findCommonPrefixes(names: readonly SampledName[]): PrefixGroup[] {
  return groupByPart(names, 0)
    .flatMap(narrow)
    .sort((a, b) => b.weight - a.weight);
}
