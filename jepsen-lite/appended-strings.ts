/**
 * Prunes the search for keys whose strings grow with APPEND. If a string that was read can be split
 * into a starting value and known suffixes in only one way, the split reveals the order of the
 * appends. For example, reading ",v1,v2" shows that ",v2" was appended to ",v1".
 */
import { byAddition, type Traces, tie } from './appended-lists.js';
import { absent, none, type StateId, type StateTable } from './states.js';
import type { Prefix, Step } from './steps.js';

/** The pieces from which a key's strings can be built. */
interface Parts {
  /** The values that a string can start from: the initial value, and those set by other steps. */
  readonly beginnings: readonly string[];
  /** Maps each suffix to the step that appends it, or to null if several steps do. */
  readonly suffixes: ReadonlyMap<string, Step | null>;
  /** The distinct lengths of the suffixes. */
  readonly lengths: readonly number[];
  /**
   * The state that the empty text stands for: `absent` if the key is ever missing, because APPEND
   * treats a missing key as empty, and otherwise the empty string.
   */
  readonly empty: StateId;
}

/**
 * Returns null if nothing is appended, or if the pieces can't be determined because a suffix is
 * empty or an increment has an unknown result.
 */
function partsOf(states: StateTable, prefix: Prefix): Parts | null {
  const steps = [...prefix.known, ...prefix.unknown];
  const suffixes = byAddition(steps, 'sappend');
  const counted = steps.some(({ operation: { action }, known }) => action.f === 'incr' && !known);
  if (suffixes.size === 0 || suffixes.has('') || counted) return null;
  const made = new Set([prefix.init, ...steps.map(({ makes }) => makes)]);
  made.delete(none);
  const empty = made.has(absent) ? absent : states.ofString('');
  const beginnings = [...made].map((id) => (id === absent ? '' : states.stringOf(id)));
  return {
    beginnings: beginnings.filter((value) => value !== null),
    suffixes,
    lengths: [...new Set([...suffixes.keys()].map((suffix) => suffix.length))],
    empty,
  };
}

function sharedLength(a: string, b: string): number {
  let at = 0;
  while (at < a.length && a[at] === b[at]) at++;
  return at;
}

/**
 * Solves the word break problem by dynamic programming. `ways[n]` is the number of ways to build
 * the first n characters of `text` from a beginning followed by suffixes.
 */
class Assembly {
  private text = '';
  private ways: number[] = [];

  constructor(private readonly parts: Parts) {}

  /**
   * Returns the number of ways to build `text`, where 2 or more only means that there are several.
   * The counts for the prefix that it shares with the previous text are reused.
   */
  countWays(text: string): number {
    const kept = this.ways.length === 0 ? -1 : sharedLength(this.text, text);
    const ways = this.ways.slice(0, kept + 1);
    while (ways.length <= text.length) ways.push(0);
    for (const beginning of this.parts.beginnings) {
      if (beginning.length > kept && text.startsWith(beginning)) ways[beginning.length]!++;
    }
    for (let end = kept + 1; end <= text.length; end++) {
      for (const length of this.parts.lengths) {
        const before = ways[end - length] ?? 0;
        if (before > 0 && this.parts.suffixes.has(text.slice(end - length, end))) {
          ways[end] = Math.min(2, ways[end]! + before);
        }
      }
    }
    [this.text, this.ways] = [text, ways];
    return ways[text.length]!;
  }

  /**
   * Returns the suffix that was appended last to build the first `end` characters of the text, or
   * null if these characters are a beginning.
   */
  lastSuffix(end: number): string | null {
    const fits = (length: number) =>
      (this.ways[end - length] ?? 0) > 0 &&
      this.parts.suffixes.has(this.text.slice(end - length, end));
    const found = this.parts.lengths.find(fits);
    return found === undefined ? null : this.text.slice(end - found, end);
  }
}

/**
 * For every observed string that can be built in only one way, records the value that the key had
 * before and after each of its appends. The search then needn't try them in any other order.
 */
export function traceStrings(states: StateTable, prefix: Prefix, traces: Traces): void {
  const parts = partsOf(states, prefix);
  if (parts === null) return;
  const assembly = new Assembly(parts);
  const idOf = (text: string) => (text === '' ? parts.empty : states.ofString(text));
  // States are numbers. Those above `absent` are actual values, which also rules out `none`.
  const needed = new Set(prefix.known.map(({ need }) => need).filter((need) => need > absent));
  // The texts are sorted, so that each shares as much as possible with the previous one.
  const texts = [...needed].map((id) => states.stringOf(id)).filter((text) => text !== null);
  for (const text of texts.sort()) {
    const ways = assembly.countWays(text);
    // `possible` is false if no order can explain the results. `exact` collects the states whose
    // origin is known, and tie() fixes the states before and after an append.
    if (ways === 0) traces.possible = false;
    if (ways !== 1) continue;
    for (let end = text.length; ; ) {
      const after = idOf(text.slice(0, end));
      const suffix = assembly.lastSuffix(end);
      if (suffix === null) traces.exact.add(after);
      if (suffix === null || (traces.exact.has(after) && end < text.length)) break;
      end -= suffix.length;
      const step = parts.suffixes.get(suffix);
      if (step) tie(step, idOf(text.slice(0, end)), after, traces);
    }
  }
}
