/** The commands that set and delete values of any kind: JSON.SET, MSET, MERGE and DEL. */
import { agreedLimits } from '../../../agreed-limits.js';
import { largerThanMemory } from '../../specs/apply-write.js';
import { syntaxError } from '../../specs/spec-helpers.js';
import { Change, type WriteCall } from './change.js';
import type { Editor } from './editor.js';
import { type Answer, type Opened, ok } from './json-call.js';
import { contentOf, depthOf, endOf, Tag } from './packed.js';
import { Packer, tooDeep } from './packer.js';
import { Document, type JsonLocation, locationOf } from './pages.js';
import type { Path } from './path-syntax.js';
import type { Step } from './reader.js';
import { outermost } from './targets.js';
import { LimitRefusal, Refusal } from './work.js';

const notAtRoot = 'ERR new objects must be created at the root';
/** A patch up to this length counts as a single edit of bounded cost, so it needs no draft. */
const SIMPLE_PATCH_BYTES = 4096;
const PATCH_BYTES_PER_STEP = 8;

export function checkDepth(levels: number): void {
  if (levels > agreedLimits.jsonDepthMax) throw new Refusal(tooDeep);
}

const deepest = (locations: readonly JsonLocation[]) =>
  locations.reduce((depthMax, { depth }) => Math.max(depthMax, depth), 0);

/** The values to replace or, if `name` is set, the object that gets a new member. */
interface Setting {
  readonly locations: readonly JsonLocation[];
  readonly name: Uint8Array | null;
}

const nothing: Setting = { locations: [], name: null };

/** Finds where a path sets `value`. `only` is the condition NX or XX, or null. */
function settingFor(opened: Opened, path: Path, value: Uint8Array, only: string | null): Setting {
  if (only === 'NX' && path.isRoot) return nothing;
  const locations = only === 'NX' ? [] : opened.select(path);
  const found =
    locations.length > 0 || only === 'XX' ? { locations, name: null } : addition(opened, path);
  const around = deepest(found.locations) + Number(found.name !== null);
  if (around > 0) checkDepth(around + depthOf(value, 0));
  return found;
}

/**
 * Finds where to add a missing value. The path must identify exactly one value, and that must be a
 * member of an existing object.
 */
function addition(opened: Opened, path: Path): Setting {
  const { segments } = path;
  const isStatic = segments.every((segment) =>
    segment.is === 'names'
      ? segment.names.length === 1
      : segment.is === 'indexes' && segment.indexes.length === 1,
  );
  if (!isStatic) throw new Refusal('ERR wrong static path');
  const last = segments.at(-1)!;
  if (last.is !== 'names') {
    if (opened.select(path).length === 0) throw new Refusal('ERR array index out of range');
    return nothing;
  }
  const [name] = last.names as [Uint8Array];
  const [object] = opened.select({ segments: segments.slice(0, -1) });
  const isNew = object?.kind === 'object' && opened.reader.child(object, name) === null;
  return isNew ? { locations: [object], name } : nothing;
}

function setAll(change: Change, { locations, name }: Setting, value: Uint8Array): true {
  const { editor } = change;
  if (name !== null) change.forEach(locations, (object) => editor.addMember(object, name, value));
  else forEachOutermost(change, locations, (location) => editor.replace(location, value));
  return true;
}

function forEachOutermost(
  change: Change,
  locations: readonly JsonLocation[],
  edit: (location: JsonLocation) => void,
) {
  if (locations.length === 1) return change.forEach(locations, edit);
  const targets = outermost(change.editor, locations, change.level).map(({ steps }) => steps);
  change.forEachAt(targets, edit);
}

function create(call: WriteCall, path: Path, value: Uint8Array, event: string): Answer {
  if (!path.isRoot) throw new Refusal(notAtRoot);
  const change = new Change(call, null, { key: 1, addedBytes: value.length, isSimple: true });
  change.run(event, () => setAll(change, { locations: [change.editor.root()], name: null }, value));
  return ok;
}

/** Checks the options after the value, and returns NX, XX or null. */
function conditionIn(call: WriteCall, name: 'json.set' | 'json.merge'): string | null {
  const { args } = call;
  let only: string | null = null;
  for (let at = 4; at < args.count; at++) {
    const option = args.text(at, 8).toUpperCase();
    const isOfSet = name === 'json.set';
    if (isOfSet && only === null && (option === 'NX' || option === 'XX')) only = option;
    else if (option !== 'FORMAT' && !(isOfSet && option === 'FPHA')) throw new Refusal(syntaxError);
    else if (++at === args.count) throw call.wrongArity(name);
    else if (option === 'FORMAT') {
      if (!/^(JSON|STRING)$/.test(args.text(at, 8))) throw new Refusal('ERR wrong format');
      // FPHA selects a float type for storing arrays of numbers. We keep their full precision.
    } else if (!/^(BF16|FP16|FP32|FP64)$/i.test(args.text(at, 8))) {
      throw new Refusal('ERR invalid FPHA type');
    }
  }
  return only;
}

export const openForWrite = (call: WriteCall) => call.open(call.context.peek(call.args, 1));

export function set(call: WriteCall): Answer {
  const [path, only] = [call.path(2), conditionIn(call, 'json.set')];
  const [opened, value] = [openForWrite(call), call.value(3)];
  if (opened === null) return only === 'XX' ? null : create(call, path, value, 'json.set');
  const setting = settingFor(opened, path, value, only);
  const { locations, name } = setting;
  if (locations.length === 0) return null;
  const addedBytes = value.length + (name?.length ?? 0);
  const change = new Change(call, opened, { key: 1, addedBytes, isSimple: locations.length === 1 });
  change.run('json.set', () => setAll(change, setting, value));
  return ok;
}

/** One key, path and value of JSON.MSET. Paths are resolved before any document changes. */
interface Triple {
  readonly key: number;
  readonly targets: readonly (readonly Step[])[];
  readonly name: Uint8Array | null;
  readonly value: Uint8Array;
}

function tripleAt(call: WriteCall, key: number): Triple {
  const opened = call.open(call.context.peek(call.args, key));
  if (key + 2 >= call.args.count) throw call.wrongArity('json.mset');
  const path = call.path(key + 1);
  if (opened === null && !path.isRoot) throw new Refusal(notAtRoot);
  const value = call.value(key + 2);
  if (opened === null) return { key, targets: [[]], name: null, value };
  const { locations, name } = settingFor(opened, path, value, null);
  const targets = outermost(opened.reader, locations, call.context.level).map(({ steps }) => steps);
  return { key, targets, name, value };
}

function draftOf(call: WriteCall, key: number): Change {
  const { context, args } = call;
  const document = new Document(context.keyspace.nodes);
  const opened = call.open(context.peek(args, key), document);
  return new Change(call, opened, { key, addedBytes: 0, isSimple: false }, document);
}

export function multipleSet(call: WriteCall): Answer {
  const { args } = call;
  const triples: Triple[] = [];
  for (let key = 1; key < args.count; key += 3) triples.push(tripleAt(call, key));
  const drafts = new Map<string, Change>();
  const changed = new Set<Change>();
  try {
    for (const { key, targets, name, value } of triples) {
      const change = drafts.get(args.text(key)) ?? draftOf(call, key);
      const { editor } = change;
      drafts.set(args.text(key), change);
      change.forEachAt(targets, (location) => {
        if (name === null) editor.replace(location, value);
        else if (location.kind !== 'object') return;
        else {
          const member = editor.child(location, name);
          if (member === null) editor.addMember(location, name, value);
          else editor.replace(member, value);
        }
        changed.add(change);
      });
    }
    const { maxmemory } = call.context.keyspace;
    const charge = [...changed].reduce((sum, change) => sum + change.grownCharge, 0);
    if (maxmemory > 0 && charge > maxmemory) throw new LimitRefusal(largerThanMemory);
  } catch (error) {
    if (error instanceof Refusal) for (const change of drafts.values()) change.discard();
    throw error;
  }
  for (const change of drafts.values()) {
    if (changed.has(change)) change.store('json.mset');
    else change.discard();
  }
  return ok;
}

/** Packs a value, recursively dropping the object members that are null. */
function addWithoutNulls(packer: Packer, bytes: Uint8Array, at: number): void {
  const end = endOf(bytes, at);
  if (bytes[at] !== Tag.object) return packer.out.add(bytes, at, end);
  const opened = packer.open();
  let count = 0;
  for (let name = contentOf(bytes, at); name < end; name = endOf(bytes, endOf(bytes, name))) {
    const value = endOf(bytes, name);
    if (bytes[value] === Tag.null) continue;
    packer.out.add(bytes, name, value);
    addWithoutNulls(packer, bytes, value);
    count++;
  }
  packer.close(opened, Tag.object, count);
}

function withoutNulls({ work }: Editor, { bytes, at, end }: JsonLocation): Uint8Array {
  work.add((end - at) / PATCH_BYTES_PER_STEP);
  const packer = new Packer();
  addWithoutNulls(packer, bytes, at);
  return packer.out.view();
}

/** Applies a JSON merge patch (RFC 7396) to `target`, which `steps` leads to. */
function mergeInto(
  editor: Editor,
  steps: readonly Step[],
  target: JsonLocation,
  patch: JsonLocation,
): void {
  if (patch.kind !== 'object' || target.kind !== 'object') {
    return editor.replace(target, withoutNulls(editor, patch));
  }
  let object: JsonLocation | null = target;
  editor.forEach(patch, (change) => {
    object ??= editor.find(steps)!;
    const name = editor.name(change);
    const member = editor.child(object, name);
    if (change.tag === Tag.null) {
      if (member !== null) editor.remove(member);
    } else if (member === null) editor.addMember(object, name, withoutNulls(editor, change));
    else mergeInto(editor, [...steps, name], member, change);
    object = null;
  });
}

export function merge(call: WriteCall): Answer {
  const path = call.path(2);
  conditionIn(call, 'json.merge');
  const [opened, value] = [openForWrite(call), call.value(3)];
  if (opened === null) return create(call, path, value, 'json.merge');
  const setting = settingFor(opened, path, value, null);
  const { locations, name } = setting;
  if (locations.length === 0) return null;
  const isSimple = locations.length === 1 && value.length <= SIMPLE_PATCH_BYTES;
  const addedBytes = value.length + (name?.length ?? 0);
  const change = new Change(call, opened, { key: 1, addedBytes, isSimple });
  change.run('json.merge', () => {
    if (name !== null) return setAll(change, setting, value);
    const all = change.stepsTo(locations);
    change.forEach(locations, (location, nth) =>
      mergeInto(change.editor, all[nth]!, location, locationOf(value)),
    );
    return true;
  });
  return ok;
}

/** As in Redis, removing the root's last entry deletes the key. */
export function remove(call: WriteCall): Answer {
  const { context, args } = call;
  const [path, opened] = [call.path(2), openForWrite(call)];
  if (opened === null) return 0;
  if (path.isRoot) {
    context.keyspace.remove(opened.record);
    context.notify('d', 'json.del', args, 1);
    return 1;
  }
  const locations = opened.select(path);
  if (locations.length === 0) return 0;
  const change = new Change(call, opened, {
    key: 1,
    addedBytes: 0,
    isSimple: locations.length === 1,
  });
  let removed = 0;
  change.run('json.del', () => {
    forEachOutermost(change, locations, (location) => {
      removed += change.editor.remove(location);
    });
    change.removesKey = change.editor.root().count === 0;
    return true;
  });
  return removed;
}
