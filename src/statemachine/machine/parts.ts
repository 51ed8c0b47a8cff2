/** Lists the parts of the state other than keys, and holds their states for one state machine. */

import { assert } from '../../errors.js';
import type { Args } from '../../resp/args.js';
import { mix } from '../bytes/fingerprints.js';
import { handedOutPart } from '../parts/handed-out/handed-out-part.js';
import { historyPart } from '../parts/history/history-part.js';
import { indexesPart } from '../parts/indexes/indexes-part.js';
import { linksPart } from '../parts/links/links-part.js';
import { sessionsPart } from '../parts/once/sessions-part.js';
import type { Part, PartHost, PartView } from '../parts/part.js';
import { relaysPart } from '../parts/relays/relays-part.js';
import { shardsPart } from '../parts/shards/shards-part.js';
import { waitedNamesPart } from '../parts/waited-names/waited-names-part.js';
import type { DatabaseWatcher, KnownParts, WriteGuard, WriteSpec } from '../specs/command-spec.js';

/** Snapshots store the parts in this order, so add a new one at the end. */
export const allParts: readonly Part[] = [
  sessionsPart,
  handedOutPart,
  waitedNamesPart,
  linksPart,
  shardsPart,
  indexesPart,
  historyPart,
  relaysPart,
];

/** The names and chunk kinds that identify the parts in a snapshot. */
const marks = allParts.flatMap(({ stored }) => (stored ? [stored.name, stored.chunkKind] : []));
assert(new Set(marks).size === marks.length, 'two parts have the same name or kind of chunks');

/** Returns a part's initial state, which is either empty or restored from a snapshot. */
export type PartSource = (part: Part, host: PartHost) => object;

export class Parts implements KnownParts {
  private readonly states = new Map<Part, object>();
  private readonly byClass = new Map<unknown, object>();
  private readonly fingerprints: (() => number)[] = [];
  private readonly guards: WriteGuard[] = [];
  private readonly watchers: DatabaseWatcher[] = [];

  constructor(host: PartHost, source: PartSource = (part) => part.create(host)) {
    for (const part of allParts) {
      const state = source(part, host);
      this.states.set(part, state);
      this.byClass.set(state.constructor, state);
      const { stored } = part;
      if (stored) this.fingerprints.push(() => stored.fingerprint(state));
      if (part.writeGuard) this.guards.push(part.writeGuard(state));
      if (part.databaseWatcher) this.watchers.push(part.databaseWatcher(state));
    }
    assert(this.byClass.size === allParts.length, 'two parts have states of the same class');
  }

  get<State>(type: new (...args: never[]) => State): State {
    const state = this.byClass.get(type);
    assert(state instanceof type, 'no part has a state of this class');
    return state;
  }

  /** Combines the fingerprints of the parts whose state isn't in the shared settings. */
  get fingerprint(): number {
    let hash = 0;
    for (const fingerprint of this.fingerprints) hash = mix(hash, fingerprint());
    return hash;
  }

  get mayRefuse(): boolean {
    return this.guards.some((guard) => guard.mayRefuse);
  }

  refusal(spec: WriteSpec, args: Args, level: number): string | null {
    const { guards } = this;
    let refusal: string | null = null;
    for (let at = 0; at < guards.length; at++) refusal ??= guards[at]!.refusal(spec, args, level);
    return refusal;
  }

  flushed(database: number | null): void {
    for (const watcher of this.watchers) watcher.flushed(database);
  }

  swapped(one: number, other: number): void {
    for (const watcher of this.watchers) watcher.swapped(one, other);
  }

  beginUndoable(): void {
    for (const watcher of this.watchers) watcher.beginUndoable();
  }

  keepChanges(): void {
    for (const watcher of this.watchers) watcher.keepChanges();
  }

  undoChanges(): void {
    for (const watcher of this.watchers) watcher.undoChanges();
  }

  beginLog(): void {
    for (const [part, state] of this.states) part.beginLog?.(state);
  }

  /** Opens a view of each part that is stored, and returns them by the names of the parts. */
  openViews(): ReadonlyMap<string, PartView> {
    const views = new Map<string, PartView>();
    for (const [{ stored }, state] of this.states) {
      if (stored) views.set(stored.name, stored.openView(state));
    }
    return views;
  }
}

/** Routes a snapshot's chunks and summaries to the parts that they belong to. */
export class PartsRestorer {
  private readonly restorers = new Map(
    allParts.flatMap(({ stored }) => (stored ? [[stored.name, stored.restorer()] as const] : [])),
  );
  private readonly summaries = new Map<string, string>();

  /**
   * A snapshot's header lists the summaries among the shared settings, under their parts' names.
   * Returns false if this pair isn't a summary.
   */
  takeSummary(name: string, value: string): boolean {
    if (!this.restorers.has(name)) return false;
    this.summaries.set(name, value);
    return true;
  }

  /** Returns false if the chunk belongs to no part. */
  takeChunk(chunk: Uint8Array): boolean {
    return [...this.restorers.values()].some((restorer) => restorer.take(chunk));
  }

  /** Returns each part's restored state. Only use it after the last chunk. */
  readonly source: PartSource = (part, host) => {
    if (part.stored === undefined) return part.create(host);
    const { name } = part.stored;
    return this.restorers.get(name)!.finish(this.summaries.get(name) ?? null, host);
  };
}
