/**
 * The table of all commands: those of the keyspace and those that a node answers itself. It is an
 * open-addressed hash table that finds a command directly from the bytes of a request.
 */
import { assert } from '../errors.js';
import type { SessionReadSpec } from '../group/group.js';
import type { Args } from '../resp/args.js';
import type { KeyspaceSpec } from '../statemachine/api/specs.js';
import type { LocalSpec } from './local-spec.js';

const lowerCaseBit = 32;

export type AnySpec = KeyspaceSpec | SessionReadSpec | LocalSpec;

/** Returns the subcommands that COMMAND lists separately, such as `client|list`. */
export function subcommandsOf(spec: AnySpec): readonly AnySpec[] {
  if (spec.kind !== 'local' || spec.subcommands === undefined || spec.oneCommand === true) {
    return [];
  }
  return [...spec.subcommands.values()];
}

export class CommandTable {
  private slots: (AnySpec | null)[] = [null];
  private readonly byName = new Map<string, AnySpec>();

  /**
   * Call this once. The table starts out empty, because it must be passed to the parts of the
   * server before the commands that use those parts can be created.
   */
  fill(specs: readonly AnySpec[]): void {
    assert(this.byName.size === 0, 'the table of commands is filled twice');
    let slots = 64;
    while (slots < specs.length * 4) slots *= 2;
    this.slots = new Array<AnySpec | null>(slots).fill(null);
    for (const spec of specs) this.add(spec);
  }

  /** All commands, ordered by name. */
  get all(): readonly AnySpec[] {
    return [...this.byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Returns the command that argument 0 names, ignoring case. */
  find(args: Args): AnySpec | null {
    const { bytes } = args;
    const { slots } = this;
    const start = args.start(0);
    const end = args.end(0);
    let hash = 0;
    // add() must compute the same hash.
    for (let at = start; at < end; at++)
      hash = (Math.imul(hash, 33) + (bytes[at]! | lowerCaseBit)) | 0;
    const mask = slots.length - 1;
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const spec = slots[slot]!;
      if (spec === null || isNamed(spec.name, bytes, start, end)) return spec;
    }
  }

  /** Returns a command by its name, ignoring case. "client|id" names a subcommand. */
  named(name: string): AnySpec | null {
    const [first, second, third] = name.toLowerCase().split('|');
    const spec = third === undefined ? (this.byName.get(first!) ?? null) : null;
    if (second === undefined || spec === null) return spec;
    return spec.kind === 'local' ? (spec.subcommands?.get(second) ?? null) : null;
  }

  private add(spec: AnySpec): void {
    assert(!this.byName.has(spec.name), `two commands named ${spec.name}`);
    this.byName.set(spec.name, spec);
    let hash = 0;
    for (let at = 0; at < spec.name.length; at++) {
      hash = (Math.imul(hash, 33) + (spec.name.charCodeAt(at) | lowerCaseBit)) | 0;
    }
    const mask = this.slots.length - 1;
    let slot = hash & mask;
    while (this.slots[slot] !== null) slot = (slot + 1) & mask;
    this.slots[slot] = spec;
  }
}

function isNamed(name: string, bytes: Uint8Array, start: number, end: number): boolean {
  if (end - start !== name.length) return false;
  for (let at = 0; at < name.length; at++) {
    const byte = bytes[start + at]!;
    const lower = byte >= 65 && byte <= 90 ? byte + 32 : byte;
    if (lower !== name.charCodeAt(at)) return false;
  }
  return true;
}

/**
 * Checks the number of arguments as Redis does: it includes the command name, and -n means at least
 * n.
 */
export function arityFits(arity: number, count: number): boolean {
  return arity >= 0 ? count === arity : count >= -arity;
}
