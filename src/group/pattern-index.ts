/**
 * Finds the glob patterns that match a name. Patterns are indexed by the literal text before their
 * first wildcard, so a lookup only tries the patterns whose prefix matches the name.
 */
import { globMatches, latin1Bytes } from '../statemachine/api/bytes.js';
import { PrefixIndex } from './prefix-index.js';

export interface PatternMatch<Value> {
  readonly pattern: string;
  readonly value: Value;
}

interface Indexed<Value> extends PatternMatch<Value> {
  value: Value;
  /** Increases with each new pattern. */
  readonly order: number;
  /** Text that every matching name contains. It rules out most names without running the glob. */
  readonly needle: string;
  /** The pattern as bytes, or null until they are needed. */
  bytes: Uint8Array | null;
}

const noMatches: readonly never[] = [];

function prefixOf(pattern: string): string {
  const end = pattern.search(/[*?[\\]/);
  return end < 0 ? pattern : pattern.slice(0, end);
}

/** Returns the longest literal text between the prefix and the first class or escape. */
function needleOf(pattern: string): string {
  const [, ...runs] = pattern.split(/[[\\]/, 1)[0]!.split(/[*?]+/);
  return runs.reduce((longest, run) => (run.length > longest.length ? run : longest), '');
}

/** A map whose keys are patterns. Patterns and names have one character per byte. */
export class PatternIndex<Value> {
  private readonly all = new Map<string, Indexed<Value>>();
  private readonly byPrefix = new PrefixIndex<Set<Indexed<Value>>>();
  private added = 0;

  get size(): number {
    return this.all.size;
  }

  keys(): IterableIterator<string> {
    return this.all.keys();
  }

  has(pattern: string): boolean {
    return this.all.has(pattern);
  }

  get(pattern: string): Value | undefined {
    return this.all.get(pattern)?.value;
  }

  set(pattern: string, value: Value): void {
    const existing = this.all.get(pattern);
    if (existing !== undefined) {
      existing.value = value;
      return;
    }
    const indexed = { pattern, value, order: this.added++, needle: needleOf(pattern), bytes: null };
    const prefix = prefixOf(pattern);
    this.all.set(pattern, indexed);
    this.byPrefix.set(prefix, (this.byPrefix.get(prefix) ?? new Set()).add(indexed));
  }

  delete(pattern: string): void {
    const indexed = this.all.get(pattern);
    if (indexed === undefined) return;
    this.all.delete(pattern);
    const prefix = prefixOf(pattern);
    const candidates = this.byPrefix.get(prefix)!;
    candidates.delete(indexed);
    if (candidates.size === 0) this.byPrefix.delete(prefix);
  }

  /** Returns the patterns that match the name, in the order in which they were added. */
  matching(name: string): readonly PatternMatch<Value>[] {
    if (this.all.size === 0) return noMatches;
    const found: Indexed<Value>[] = [];
    let nameBytes: Uint8Array | null = null;
    this.byPrefix.find(name, (candidates) => {
      for (const candidate of candidates) {
        if (!name.includes(candidate.needle)) continue;
        nameBytes ??= Buffer.from(name, 'latin1');
        candidate.bytes ??= latin1Bytes(candidate.pattern);
        if (globMatches(candidate.bytes, nameBytes)) found.push(candidate);
      }
    });
    return found.length > 1 ? found.sort((one, other) => one.order - other.order) : found;
  }
}
