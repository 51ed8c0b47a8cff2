/** Parses and formats slot lists as operators write them, such as `0-999,2000`. */
import {
  HASH_SLOTS,
  type SlotRange,
  type SlotRanges,
  unite,
} from '../../statemachine/api/slots.js';
import { CommandError } from '../command-error.js';

export function parseSlots(text: string): SlotRanges {
  return unite(text.split(',').map(parseRange));
}

function parseRange(text: string): SlotRange {
  const [, from, to = from] = /^(\d+)(?:-(\d+))?$/.exec(text.trim()) ?? [];
  const [first, last] = [Number(from), Number(to)];
  if (first <= last && last < HASH_SLOTS) return [first, last];
  throw new CommandError(`'${text}' is not a slot or a slot range within 0-${HASH_SLOTS - 1}`, 2);
}

export function slotsText(slots: SlotRanges, { rangesMax = slots.length } = {}): string {
  const shown = slots.slice(0, rangesMax).map((range) => [...new Set(range)].join('-'));
  const more = slots.length > rangesMax ? ` and ${slots.length - rangesMax} more` : '';
  return (shown.join(',') || '-') + more;
}

export function eachSlot(slots: SlotRanges): number[] {
  return slots.flatMap(([first, last]) =>
    Array.from({ length: last - first + 1 }, (_, at) => first + at),
  );
}
