/**
 * Turns the changes to a large document into commands, so that links and replicating servers don't
 * have to receive the whole document. Each change is recorded as a sign followed by a path:
 *
 * - `=$["a"][2]`: the value was set.
 * - `-$["a"][2]`: the member was removed or, in an array, this and all later elements changed.
 *
 * The commands carry the value at the time they are sent. If it is gone by then, a later change
 * reports that.
 */
import { limits } from '../../../limits.js';
import { latin1Bytes, latin1Text } from '../../bytes/latin1.js';
import type { MemberListener } from '../../keyspace/records/key-listener.js';
import type { MemberCommands, Words } from '../../values/value-type.js';
import type { EditListener } from './editor.js';
import { compact } from './json-text.js';
import { Tag } from './packed.js';
import { Document, type JsonLocation, PAGE_BYTES } from './pages.js';
import { Path, WrongPath } from './path-syntax.js';
import { Reader, type Step } from './reader.js';
import { textOf } from './text-reply.js';
import { Work } from './work.js';

const elementsPerPageMax = 64;

/** A longer path is not recorded. */
const PATH_BYTES_MAX = 4096;
/** If the changed values exceed this many pages, the whole document is streamed instead. */
const PAGES_MAX = limits.linkBatchBytesMax / PAGE_BYTES;

/**
 * Returns true if every server parses this name the same way in a path. If not, the enclosing
 * object is sent instead.
 */
function isPlain(step: Step): boolean {
  if (typeof step === 'number') return true;
  // The pattern rejects an empty name, a leading space, quotes, backslashes and bytes below 32.
  return step.length <= PATH_BYTES_MAX && /^(?! )[ !#-&(-[\]-\xff]+$/.test(latin1Text(step));
}

function pathOf(steps: readonly Step[]): string {
  const parts = steps.map((step) => (typeof step === 'number' ? step : `"${latin1Text(step)}"`));
  return `$${parts.map((part) => `[${part}]`).join('')}`;
}

/** Collects a command's changed paths, and only reports them once the change is stored. */
export class ChangedPaths implements EditListener {
  /** Null if the whole document has to be sent. */
  private names: string[] | null = [];
  /**
   * A separate reader with its own `Work`, so that finding paths isn't charged to the command. Only
   * some nodes have a listener, and a command must cost the same on all of them.
   */
  private readonly reader: Reader;

  constructor(
    document: Document,
    private readonly listener: MemberListener,
  ) {
    this.reader = new Reader(document, new Work());
  }

  editing(sign: '=' | '-', location: JsonLocation, step?: Step): void {
    if (this.names === null) return;
    const steps = [...this.reader.stepsTo(location), ...(step === undefined ? [] : [step])];
    const cut = steps.findIndex((each) => !isPlain(each));
    const path = pathOf(cut < 0 ? steps : steps.slice(0, cut));
    const isMany = this.names.length >= limits.linkMembersMax || path.length > PATH_BYTES_MAX;
    if (isMany || path === '$') this.names = null;
    else this.names.push((cut < 0 ? sign : '=') + path);
  }

  report(): void {
    if (this.names === null) return this.listener.manyChanged();
    for (const name of this.names) this.listener.changed(latin1Bytes(name), 0, name.length);
  }
}

/**
 * Parses a recorded change. Returns null if it isn't a sign and a path. That happens if it was
 * recorded while the key had another type, in which case it is a name such as a hash field's.
 */
function stepsIn(name: string): Step[] | null {
  if (!/^[=-]\$\[/.test(name)) return null;
  try {
    return new Path(name.slice(1)).segments.map((segment) => {
      if (segment.is === 'names') return segment.names[0]!;
      if (segment.is === 'indexes') return segment.indexes[0]!;
      throw new WrongPath();
    });
  } catch (error) {
    if (error instanceof WrongPath) return null;
    throw error;
  }
}

class ChangeCommands {
  readonly commands: Words[] = [];
  private pagesLeft = PAGES_MAX;

  constructor(
    private readonly reader: Reader,
    /** See MemberCommands.commandsFor(). */
    private readonly sent: Set<string>,
  ) {}

  get isTooLong(): boolean {
    return this.pagesLeft < 0;
  }

  /** Returns a value as JSON without whitespace, and subtracts its size from `pagesLeft`. */
  private text(location: JsonLocation): Uint8Array | string {
    const bytes = location.tag === Tag.stringStub ? location.count : location.end - location.at;
    this.pagesLeft -= location.weight + bytes / PAGE_BYTES;
    return this.isTooLong ? '' : textOf(this.reader, location, compact);
  }

  private set(steps: readonly Step[]): void {
    const location = this.reader.find(steps);
    if (location === null) return;
    // Redis 8.8 crashes if the only number of an array is replaced by another kind of value.
    if (location.index === 0 && location.parent!.count === 1) return this.set(steps.slice(0, -1));
    this.commands.push(['json.set', latin1Bytes(pathOf(steps)), this.text(location)]);
  }

  add(sign: string, steps: readonly Step[]): void {
    if (sign === '=') return this.set(steps);
    const [outer, last] = [steps.slice(0, -1), steps.at(-1)!];
    const container = this.reader.find(outer);
    if (container?.kind !== (typeof last === 'number' ? 'array' : 'object')) return;
    if (typeof last === 'number' && last > 0) return this.setFrom(container, outer, last);
    // Send the whole container if an array has changed from index 0 on, or if a removed member has
    // been added again, because that member now has a different position in its object.
    if (last === 0 || this.reader.child(container, last) !== null) return this.set(outer);
    // Unlike JSON.DEL, JSON.MERGE doesn't delete the key when it removes the last member.
    const patch = `{"${latin1Text(last as Uint8Array)}":null}`;
    this.commands.push(['json.merge', latin1Bytes(pathOf(outer)), latin1Bytes(patch)]);
  }

  private setFrom(array: JsonLocation, steps: readonly Step[], from: number): void {
    const path = pathOf(steps);
    const values: (Uint8Array | string)[] = [];
    let element: JsonLocation | null = null;
    for (let index = from; index < array.count && !this.isTooLong; index++) {
      element = element ? this.reader.nextElement(element) : this.reader.element(array, index);
      values.push(this.text(element));
      // Each element also has a fixed overhead, which limits the number of tiny ones.
      this.pagesLeft -= 1 / elementsPerPageMax;
      this.sent.add(`-${path}[${index}]`);
    }
    this.commands.push(['json.arrtrim', latin1Bytes(path), '0', String(from - 1)]);
    if (values.length > 0) this.commands.push(['json.arrappend', latin1Bytes(path), ...values]);
  }
}

export const memberCommands: MemberCommands = {
  names: ['json.set', 'json.merge', 'json.arrtrim', 'json.arrappend'],
  commandsFor(keyspace, record, members, sent) {
    const document = keyspace.collection(Document);
    keyspace.openTree(record, document);
    const changes = new ChangeCommands(new Reader(document, new Work()), sent);
    for (const name of members.map(latin1Text)) {
      const steps = stepsIn(name);
      if (steps !== null) changes.add(name[0]!, steps);
      if (steps === null || changes.isTooLong) return null;
    }
    return changes.commands;
  },
};
