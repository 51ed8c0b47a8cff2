/**
 * Sends keyspace notifications (Redis: notify.c). Each node notifies its own clients when it
 * applies commands. Messages are sent when the reply of the command is complete, at the latest at
 * the end of the event loop iteration, so that none ends up inside a reply.
 */

import type { Clock } from '../../ports.js';
import type { EventClass, KeyListener } from '../../statemachine/api/keys.js';
import { serverLimits } from '../limits.js';
import type { LiveSettings } from '../live-settings.js';
import type { KeyListeners } from './key-listeners.js';
import type { PeerMessages } from './peer-messages.js';
import type { PubSub } from './pubsub.js';

export interface KeyEventsParts {
  readonly peerMessages: Pick<PeerMessages, 'deliverAfterQueued'>;
  readonly pubsub: PubSub;
  readonly clock: Pick<Clock, 'endOfIteration'>;
  readonly live: Pick<LiveSettings, 'keyEvents'>;
  readonly listeners: KeyListeners;
}

interface KeyEvent {
  readonly name: string;
  /** Latin1 text. */
  readonly key: string;
  readonly database: number;
  /** Set for events that go to the hash field channels, such as `__subkeyspace@0__:key`. */
  readonly fields?: readonly string[];
}

/**
 * The classes that "A" includes: all except "m" (key miss), "n" (new key), "o" (overwritten) and
 * "c" (type changed).
 */
const classesOfA = 'g$lshzxetd';
/**
 * Redis sends the `overwritten` event after these events. For other commands, it comes before the
 * command's own event, such as `set`.
 */
const beforeOverwritten: ReadonlySet<string> = new Set([
  'rename_from',
  'rename_to',
  'copy_to',
  'restore',
]);

function textOf(bytes: Uint8Array, start = 0, end = bytes.length): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString('latin1');
}

const withLength = (text: string) => `${text.length}:${text}`;

/** Approximate memory that a waiting field takes in addition to its name. */
const fieldOverheadBytes = 64;

export class KeyEvents implements KeyListener {
  private waiting: KeyEvent[] = [];
  /**
   * Events about an overwritten key. They wait for the command's own event, to get the order right.
   */
  private held: KeyEvent[] = [];
  /** How much of `serverLimits.eventFieldBytesMax` the current command's events have used. */
  private fieldBytes = 0;
  /** Number of waiting events before each savepoint. */
  private readonly undoableFrom: number[] = [];
  private scheduled = false;
  private readonly flushNow = () => {
    this.scheduled = false;
    this.settled();
  };
  /** These two are separate listeners, so that the keyspace only does the extra work if enabled. */
  private readonly ofOverwrites: KeyListener = {
    overwritten: (key, database, isOtherType) => this.holdOverwrite(key, database, isOtherType),
    settled: () => this.settled(),
  };
  private readonly ofFields: KeyListener = {
    fieldEvent: (kind, name, key, database, fields) => {
      if (this.isChosen(kind)) this.addFields(name, key, database, fields);
    },
    settled: () => this.settled(),
  };

  constructor(private readonly parts: KeyEventsParts) {}

  /**
   * Installs or removes the listeners. Notifications need both an event class and a channel type in
   * `notify-keyspace-events`. The channel types are K and E for keys, and S, T, I and V for hash
   * fields and set members. All other letters are event classes.
   */
  follow(): void {
    const { live, listeners } = this.parts;
    const flags = live.keyEvents;
    const wantsKeys = /[KE]/.test(flags) && /[^KESTIV]/.test(flags);
    const wantsFields = /[STIV]/.test(flags) && /[Ahs]/.test(flags);
    listeners.use(this, wantsKeys || wantsFields);
    listeners.use(this.ofOverwrites, wantsKeys && /[oc]/.test(flags));
    listeners.use(this.ofFields, wantsFields);
  }

  event(
    kind: EventClass,
    name: string,
    bytes: Uint8Array,
    start: number,
    end: number,
    database: number,
  ): void {
    if (this.held.length > 0 && !beforeOverwritten.has(name)) this.release();
    if (this.isChosen(kind) && this.parts.pubsub.hasListeners) {
      this.add({ name, key: textOf(bytes, start, end), database });
    }
    if (name !== 'rename_from') this.release();
  }

  private isChosen(kind: EventClass): boolean {
    const flags = this.parts.live.keyEvents;
    return flags.includes(kind) || (flags.includes('A') && classesOfA.includes(kind));
  }

  private holdOverwrite(bytes: Uint8Array, database: number, isOtherType: boolean): void {
    const { live, pubsub } = this.parts;
    if (!pubsub.hasListeners) return;
    const key = textOf(bytes);
    if (live.keyEvents.includes('o')) this.held.push({ name: 'overwritten', key, database });
    if (isOtherType && live.keyEvents.includes('c')) {
      this.held.push({ name: 'type_changed', key, database });
    }
  }

  private release(): void {
    if (this.held.length === 0) return;
    for (const event of this.held) this.add(event);
    this.held = [];
  }

  private addFields(
    name: string,
    key: Uint8Array,
    database: number,
    fields: readonly Uint8Array[],
  ): void {
    if (!this.parts.pubsub.hasListeners) return;
    const each = key.length + fieldOverheadBytes;
    const bytes = fields.reduce((sum, field) => sum + each + field.length, 0);
    if (this.fieldBytes + bytes > serverLimits.eventFieldBytesMax) return;
    this.fieldBytes += bytes;
    this.add({ name, key: textOf(key), database, fields: fields.map((field) => textOf(field)) });
  }

  private add(event: KeyEvent): void {
    this.waiting.push(event);
    if (this.scheduled) return;
    this.scheduled = true;
    this.parts.clock.endOfIteration(this.flushNow);
  }

  undoable(depth: number): void {
    this.release();
    this.undoableFrom[depth] = this.waiting.length;
  }

  undone(depth: number): void {
    this.held = [];
    this.waiting.length = this.undoableFrom[depth]!;
  }

  settled(): void {
    this.release();
    this.fieldBytes = 0;
    if (this.waiting.length === 0) return;
    const events = this.waiting;
    this.waiting = [];
    for (const event of events) {
      if (event.fields === undefined) this.giveKey(event);
      else this.giveFields(event, event.fields);
    }
  }

  /** Publishes an event on the keyspace (K) and keyevent (E) channels, if they are enabled. */
  private giveKey({ name, key, database }: KeyEvent): void {
    const flags = this.parts.live.keyEvents;
    if (flags.includes('K')) this.give(`__keyspace@${database}__:${key}`, name);
    if (flags.includes('E')) this.give(`__keyevent@${database}__:${name}`, key);
  }

  /** Publishes an event on the enabled hash field channels, which have the flags S, T, I and V. */
  private giveFields({ name, key, database }: KeyEvent, fields: readonly string[]): void {
    const flags = this.parts.live.keyEvents;
    const at = `@${database}__:`;
    const list = fields.map(withLength).join();
    if (flags.includes('S')) this.give(`__subkeyspace${at}${key}`, `${name}|${list}`);
    if (flags.includes('T')) this.give(`__subkeyevent${at}${name}`, `${withLength(key)}|${list}`);
    // A line break in the key would make the name of the channel ambiguous.
    if (flags.includes('I') && !key.includes('\n')) {
      for (const field of fields) this.give(`__subkeyspaceitem${at}${key}\n${field}`, name);
    }
    if (flags.includes('V')) this.give(`__subkeyspaceevent${at}${name}|${key}`, list);
  }

  private give(channel: string, payload: string): void {
    this.parts.peerMessages.deliverAfterQueued({
      kind: 'channel',
      channel,
      payload: Buffer.from(payload, 'latin1'),
    });
  }
}
