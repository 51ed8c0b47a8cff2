/** The common way for commands to open, change and store values that are trees. */
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { ABSENT, type MutableTrees } from '../keyspace/keyspace-view.js';
import type { EventClass } from '../keyspace/records/key-listener.js';
import { type Collection, HANDLE_BYTES } from '../keyspace/trees/collection.js';
import { largerThanMemory } from '../specs/apply-write.js';
import type { ApplyContext, ReadContext } from '../specs/command-spec.js';
import { ofType, removeKey, removeOrInvalidate } from '../specs/key-access.js';

/** Holds a new tree's handle until the keyspace has copied it. */
const handle = new Uint8Array(HANDLE_BYTES);

/** Returns the handle of an open tree, valid until the next call. */
export function handleOf(collection: Collection): Uint8Array {
  collection.save(handle, 0);
  return handle;
}

/**
 * Creates a tree and returns its handle. Returns null if `fill` returns false, or if the tree is
 * empty and its type doesn't allow empty values.
 */
export function newTree<Opened extends Collection>(
  keyspace: MutableTrees,
  collection: Opened,
  fill: (created: Opened) => boolean,
): Uint8Array | null {
  collection.create();
  const isWhole = fill(collection);
  const value = handleOf(collection);
  if (isWhole && !collection.isRemoved) return value;
  keyspace.dropTree(value);
  return null;
}

/**
 * Opens the tree in argument `key` for reading through `collection`, and counts a use of the key.
 * Returns null if the key doesn't exist. If it has another type, sends an error reply and returns
 * undefined.
 */
export function openTree<Opened extends Collection>(
  context: ReadContext,
  args: Args,
  reply: ReplySink,
  code: number,
  collection: Opened,
  key = 1,
): Opened | null | undefined {
  const record = ofType(code, context, context.find(args, key), reply);
  if (record === null) return undefined;
  if (record === ABSENT) return null;
  context.keyspace.openTree(record, collection);
  return collection;
}

export interface TreeKind {
  /** The code of the type. */
  readonly code: number;
  /** The class of the keyspace notifications, such as `h` for hashes. */
  readonly event: EventClass;
  /**
   * True to refuse the change if the value alone would exceed `maxmemory`. It is false for commands
   * that must work when memory is full, such as those that remove members.
   */
  readonly grows: boolean;
  /** Set if an empty value stays for now, because the command changes it once more. */
  readonly keepsEmpty?: true;
  /** Called after each event that changeTree() reports for the change. */
  readonly afterEvent?: (name: string) => void;
}

/**
 * Opens the tree in argument `key` with `collection` and changes it. If there is no such key, the
 * tree is created, and stored unless it stays empty. `change` returns the names of the events to
 * report, or null if nothing has changed. A tree without members is removed, unless its type has
 * empty values.
 */
export function changeTree<Opened extends Collection>(
  context: ApplyContext,
  args: Args,
  reply: ReplySink,
  { code, event, grows, keepsEmpty, afterEvent }: TreeKind,
  collection: Opened,
  change: (opened: Opened) => string | readonly string[] | null,
  key = 1,
): void {
  const { keyspace } = context;
  const record = ofType(code, context, context.peek(args, key), reply);
  if (record === null) return;
  if (grows && !fitsMemory(context, record, args.byteLength))
    return reply.error(context.keyspace.budget.noteLimit(largerThanMemory));
  if (record === ABSENT) collection.create();
  else keyspace.openTree(record, collection);
  collection.listener = keyspace.listener?.members ?? null;
  let names: ReturnType<typeof change>;
  try {
    names = change(collection);
  } finally {
    // Reset this even if a capacity error interrupts the write, because the object is reused.
    collection.listener = null;
  }
  if (record !== ABSENT) {
    if (names === null) return;
    keyspace.saveTree(record, collection);
  } else if (collection.isRemoved || (names === null && collection.count === 0)) {
    keyspace.dropTree(handleOf(collection));
  } else context.put(args, key, handleOf(collection), 0, code);
  for (const name of typeof names === 'string' ? [names] : (names ?? [])) {
    context.notify(event, name, args, key);
    afterEvent?.(name);
  }
  if (record !== ABSENT && collection.isRemoved && !keepsEmpty)
    removeKey(context, args, key, record);
}

/**
 * Stores a new tree in argument `key`, or removes that key if the tree is empty, and replies with
 * the number of members. `name` is the event to report (SINTERSTORE, SORT ... STORE).
 */
export function storeTree(
  context: ApplyContext,
  args: Args,
  reply: ReplySink,
  key: number,
  collection: Collection,
  { code, event }: TreeKind,
  name: string,
): void {
  const { keyspace } = context;
  const { count, tree } = collection;
  const value = handleOf(collection);
  const isTooLarge = keyspace.maxmemory > 0 && tree.charge > keyspace.maxmemory;
  if (isTooLarge || count === 0) keyspace.dropTree(value);
  if (isTooLarge) return reply.error(context.keyspace.budget.noteLimit(largerThanMemory));
  reply.integer(count);
  if (count > 0) {
    context.put(args, key, value, 0, code);
    return context.notify(event, name, args, key);
  }
  removeOrInvalidate(context, args, key, context.peek(args, key));
}

/**
 * Returns false if growing by `more` bytes would make this value alone exceed `maxmemory`. The
 * check is skipped while popped elements are put back, and if the transaction's memory has already
 * been checked. A script that has written may also add to a value that can't be evicted, such as
 * the queue that fills the cache.
 */
export function fitsMemory(context: ApplyContext, record: number, more: number): boolean {
  const { keyspace, returnsElements, isAdmitted } = context;
  const { maxmemory } = keyspace;
  return (
    returnsElements ||
    isAdmitted ||
    maxmemory === 0 ||
    more + (record === ABSENT ? 0 : keyspace.charge(record)) <= maxmemory ||
    (context.isFinishingScript && record !== ABSENT && !keyspace.eviction.mayEvict(record))
  );
}
