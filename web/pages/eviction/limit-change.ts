/** What the memory limit dialog changes, and what effect that will have. */
import type {
  Eviction,
  UnevictableKeys,
} from '../../../src/features/inspection/shapes/eviction.js';
import { plural, size } from '../../data/format.js';

export const prefixSettings = ['evict-prefixes', 'keep-prefixes'] as const;
export type PrefixSetting = (typeof prefixSettings)[number];
export type PrefixLists = Readonly<Record<PrefixSetting, string>>;

export const listsOf = ({ evictPrefixes, kept }: Eviction): PrefixLists => ({
  'evict-prefixes': evictPrefixes,
  'keep-prefixes': kept.prefixes,
});

const wordsOf = (list: string) => list.split(/[\s,]+/).filter((word) => word !== '');

/**
 * Applies the prefixes that the user has added to and removed from the `opened` lists to the
 * `current` ones, which someone else may have changed. Returns the settings that have to be set.
 */
export function changedLists(
  opened: PrefixLists,
  typed: PrefixLists,
  current: PrefixLists,
): [name: PrefixSetting, value: string][] {
  return prefixSettings.flatMap((name) => {
    const [before, after] = [wordsOf(opened[name]), wordsOf(typed[name])];
    const staying = wordsOf(current[name]).filter(
      (word) => after.includes(word) || !before.includes(word),
    );
    const added = after.filter((word) => !before.includes(word));
    const value = [...new Set([...staying, ...added])].join(' ');
    return value === current[name] ? [] : [[name, value]];
  });
}

/** What can't be evicted under the prefixes in the dialog. */
export type Staying = UnevictableKeys | 'counting' | 'unknown';

/** Describes what this limit means for the keys. */
export function effectOf({ usedBytes, keys }: Eviction, bytes: number | null, staying: Staying) {
  if (bytes === null)
    return 'For example, 512 MiB or 4 GiB. Enter auto to use what fits, or 0 for no limit.';
  if (bytes === 0)
    return 'Without a limit, no keys are evicted, and writes are rejected when memory runs out.';
  const usage = `Current usage is ${size(usedBytes)}`;
  if (bytes >= usedBytes) return `${usage}.`;
  if (staying === 'counting') return `${usage}. Counting the keys that will be evicted…`;
  if (staying === 'unknown') return `${usage}, so keys will be evicted or writes rejected.`;
  const share = Math.min(1, (usedBytes - bytes) / Math.max(1, usedBytes - staying.bytes));
  const evicted = Math.ceil(share * (keys - staying.keys));
  const isTooSmall = staying.bytes >= bytes || evicted <= 0;
  const effects = [
    ...(evicted > 0 ? [`about ${plural(evicted, 'key')} will be evicted immediately`] : []),
    ...(isTooSmall ? ['writes will be rejected'] : []),
  ];
  return `${usage}, so ${effects.join(', and ')}.`;
}
