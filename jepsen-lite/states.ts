/**
 * Interns a key's possible values (its states) as small integers, so that the search can compare,
 * store and count them quickly. Lists form a trie: each is stored as a shorter list plus one
 * element, so appending takes constant time.
 */
export type StateId = number;

/** The state of a missing key. An empty list is the same. */
export const absent: StateId = 0;
/** Used instead of a state if the operation is not possible or the state is unknown. */
export const none: StateId = -1;

/** A list that is not empty: the list before its last element, and that element. */
interface ListNode {
  readonly before: StateId;
  readonly element: string;
  readonly length: number;
}

/** Approximate memory in bytes of a state in addition to its characters. */
const stateBytes = 150;

export class StateTable {
  private readonly values: (string | ListNode | null)[] = [null];
  private readonly strings = new Map<string, StateId>();
  /** The trie's edges: maps a list and an element to the list with that element appended. */
  private readonly longer = new Map<StateId, Map<string, StateId>>();
  /** Approximate memory in bytes. */
  bytes = 0;

  get size(): number {
    return this.values.length;
  }

  ofString(value: string | null): StateId {
    if (value === null) return absent;
    const known = this.strings.get(value);
    if (known !== undefined) return known;
    const id = this.insert(value, value.length);
    this.strings.set(value, id);
    return id;
  }

  ofList(elements: readonly string[]): StateId {
    return elements.reduce((list, element) => this.append(list, element), absent);
  }

  /** `list` must be absent or a list. */
  append(list: StateId, element: string): StateId {
    let known = this.longer.get(list);
    if (known === undefined) {
      known = new Map();
      this.longer.set(list, known);
    }
    const id = known.get(element);
    if (id !== undefined) return id;
    const node = { before: list, element, length: this.lengthOf(list) + 1 };
    const added = this.insert(node, element.length);
    known.set(element, added);
    return added;
  }

  /** Returns the string, or null for a list and for a missing key. */
  stringOf(id: StateId): string | null {
    const value = this.values[id]!;
    return typeof value === 'string' ? value : null;
  }

  /** Returns the list, or null for a string and for a missing key. */
  listOf(id: StateId): ListNode | null {
    const value = this.values[id]!;
    return typeof value === 'string' ? null : value;
  }

  lengthOf(list: StateId): number {
    return this.listOf(list)?.length ?? 0;
  }

  private insert(value: string | ListNode, characters: number): StateId {
    this.bytes += stateBytes + 2 * characters;
    return this.values.push(value) - 1;
  }
}
