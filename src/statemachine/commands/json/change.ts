/**
 * Applies one command's edits to one document, all or nothing. If the command could still be
 * refused after its first edit, it works on a draft: a copy-on-write copy of the document, which is
 * simply dropped on refusal.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import { chargeFor } from '../../keyspace/state/keyspace-state.js';
import { largerThanMemory } from '../../specs/apply-write.js';
import type { ApplyContext } from '../../specs/command-spec.js';
import { handleOf } from '../../values/tree-access.js';
import { Editor } from './editor.js';
import { type Call, jsonCode, type Opened } from './json-call.js';
import { ChangedPaths } from './json-links.js';
import { tooLarge } from './packer.js';
import { Document, type JsonLocation } from './pages.js';
import type { Step } from './reader.js';
import { LimitRefusal, Refusal } from './work.js';

export type WriteCall = Call<ApplyContext>;

/** A value takes at most this many times its packed length in pages. */
const GROWTH_MAX = 3;

export interface ChangeOptions {
  /** The position of the key among the arguments. */
  readonly key: number;
  /** The length of the packed values that are added at each location. */
  readonly addedBytes: number;
  /** True if the command makes a single edit of bounded cost, so it may not need a draft. */
  readonly isSimple: boolean;
}

export class Change {
  readonly editor: Editor;
  /** Set this to delete the key when the change is stored. */
  removesKey = false;
  private readonly document: Document;
  private readonly paths: ChangedPaths | null;
  /** The original tree's root if this change works on a draft, or null otherwise. */
  private readonly originalRoot: number | null = null;
  private readonly chargeBefore: number;
  private readonly deadline: number = 0;

  /** `opened` is null if the key doesn't exist, in which case the document starts as `null`. */
  constructor(
    private readonly call: WriteCall,
    private readonly opened: Opened | null,
    private readonly options: ChangeOptions,
    document = opened?.document ?? call.context.keyspace.collection(Document),
  ) {
    const { keyspace } = call.context;
    const { tree } = document;
    if (opened === null) document.create();
    else this.deadline = keyspace.deadline(opened.record);
    this.document = document;
    this.chargeBefore = tree.charge;
    const fits = this.refusalFor(tree.charge + GROWTH_MAX * options.addedBytes) === null;
    // Without a draft, an edit can't be undone, so the work limit must not interrupt it.
    if (options.isSimple && fits) call.work.stepsMax = Number.POSITIVE_INFINITY;
    else if (opened !== null) {
      this.originalRoot = tree.root;
      const draftRoot = tree.share();
      tree.open(draftRoot);
    }
    const listener = keyspace.listener?.members;
    this.paths = listener === undefined ? null : new ChangedPaths(document, listener);
    const drop = (root: number, charge: number) => keyspace.dropNodes(root, charge);
    this.editor = new Editor(document, call.work, drop, this.paths);
  }

  get level(): number {
    return this.call.context.level;
  }

  /** What the key will count towards maxmemory, or 0 if the document has not grown. */
  get grownCharge(): number {
    const { charge } = this.document.tree;
    if (this.opened !== null && charge <= this.chargeBefore) return 0;
    return chargeFor(this.call.args.length(this.options.key), charge);
  }

  private refusalFor(charge: number): string | null {
    if (charge <= this.chargeBefore) return null;
    if (charge > agreedLimits.jsonBytesMax) return tooLarge;
    const { context, args } = this.call;
    const { maxmemory } = context.keyspace;
    const fits = maxmemory === 0 || chargeFor(args.length(this.options.key), charge) <= maxmemory;
    return fits ? null : largerThanMemory;
  }

  /**
   * Calls `edit` for each location that earlier edits haven't removed. If `edit` throws a Refusal,
   * it must do so before changing anything.
   */
  forEach(
    locations: readonly JsonLocation[],
    edit: (location: JsonLocation, nth: number) => void,
  ): void {
    if (locations.length === 1 && this.originalRoot === null) edit(locations[0]!, 0);
    else this.forEachAt(this.stepsTo(locations), edit);
    if (this.opened === null) this.checkSize();
  }

  stepsTo(locations: readonly JsonLocation[]): Step[][] {
    return locations.map((location) => this.editor.stepsTo(location));
  }

  forEachAt(
    all: readonly (readonly Step[])[],
    edit: (location: JsonLocation, nth: number) => void,
  ): void {
    for (const [nth, steps] of all.entries()) {
      const location = this.editor.find(steps);
      if (location !== null) edit(location, nth);
      this.checkSize();
    }
  }

  private checkSize(): void {
    if (this.originalRoot === null && this.opened !== null) return;
    const refusal = this.refusalFor(this.document.tree.charge);
    if (refusal !== null) throw new LimitRefusal(refusal);
  }

  /** Runs `edit`, and stores the document if that returns true. Returns whether it did. */
  run(event: string, edit: () => boolean): boolean {
    let isChanged: boolean;
    try {
      isChanged = edit();
    } catch (error) {
      // After any other error, such as running out of memory pages, the keyspace rolls back the
      // whole command, so there is nothing to discard.
      if (error instanceof Refusal) this.discard();
      throw error;
    }
    if (isChanged) this.store(event);
    else this.discard();
    return isChanged;
  }

  discard(): void {
    const { keyspace } = this.call.context;
    const { tree } = this.document;
    if (this.opened === null) keyspace.dropNodes(tree.root, tree.charge);
    else if (this.originalRoot !== null)
      this.dropShared(tree.root, tree.charge - this.chargeBefore);
  }

  /** Drops the draft or the original. `ownBytes` estimates the memory that only that tree uses. */
  private dropShared(root: number, ownBytes: number): void {
    this.call.context.keyspace.dropNodes(root, Math.max(0, ownBytes));
  }

  store(event: string): void {
    const { context, args } = this.call;
    const { keyspace, database } = context;
    const { document, originalRoot: stored } = this;
    const { key } = this.options;
    let record = this.opened?.record ?? ABSENT;
    // Another key of JSON.MSET may have evicted this one.
    if (stored !== null)
      record = keyspace.find(args.bytes, args.start(key), args.end(key), database);
    if (record === ABSENT) context.put(args, key, handleOf(document), this.deadline, jsonCode);
    else {
      keyspace.saveTree(record, document);
      if (stored !== null) this.dropShared(stored, 0);
      if (this.removesKey) keyspace.remove(record);
      else this.paths?.report();
    }
    context.notify('d', event, args, key);
  }
}
