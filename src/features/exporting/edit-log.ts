/**
 * Records all key changes while `tgcache-node export serve` is reading them from any node. For a
 * small value, only the key's name is recorded. For a large value, we record commands that make the
 * same change, so the cost doesn't depend on the value's size. All nodes record the same changes,
 * so a position is valid on any of them.
 */
import type { Group } from '../../group/group.js';
import type { PeerRpc } from '../../group/peer-rpc.js';
import { smallValueBytesMax } from '../../move/repeatable-commands.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import { encodeCommands } from '../../resp/words.js';
import type { KeyListeners } from '../../server/pushes/key-listeners.js';
import {
  ABSENT,
  type CommandName,
  type DatabaseEvent,
  type EventClass,
  type KeyListener,
  type MemberListener,
} from '../../statemachine/api/keys.js';
import type { Position } from '../changes/change.js';
import { ChangeRing, type Cursor, type Mark, type RecordedChange } from '../changes/change-ring.js';
import { changeLimits } from '../changes/limits.js';
import { type AppliedWrite, editCommands, type KeyEdit } from './edit-commands.js';
import { exportLimits } from './limits.js';

export interface EditLogParts {
  readonly group: Pick<Group, 'appliedIndex' | 'keyspace'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly peerRpc: PeerRpc;
  readonly listeners: KeyListeners;
}

/**
 * A command first reports the members that it changes, and then the key's event. These events can
 * come in between and be about a different key, such as one that has just expired. So they must not
 * consume the reported members (`named`).
 */
const ofAnyKey: ReadonlySet<string> = new Set([
  'new',
  'del',
  'expired',
  'evicted',
  'persist',
  'hexpired',
  'sexpired',
]);
/** Events that create or remove a key, after which its whole state is sent. */
const replacing: ReadonlySet<string> = new Set(['new', 'del', 'expired', 'evicted']);

export class EditLog implements KeyListener {
  /** Null while nothing is recorded. */
  private ring: ChangeRing | null = null;
  /** The monotonic time at which recording stops, unless hold() extends it. */
  private heldUntilMs = 0;
  private askedOthersAtMs = Number.NEGATIVE_INFINITY;
  /** The large values that the current command has changed, by record, and its log index. */
  private readonly edits = new Map<number, KeyEdit>();
  private index = 0;
  /** The members reported as changed since the last event, or null if there are too many. */
  private named: Uint8Array[] | null = [];
  /** The end of the ring at each savepoint, so that a rollback can drop the later changes. */
  private readonly undoableFrom: Mark[] = [];
  private readonly record: RecordedChange = {
    event: '',
    timeMs: 0,
    database: 0,
    otherDatabase: 0,
    type: null,
    ttlMs: null,
    version: 0,
    value: null,
    valueStart: 0,
    valueBytes: null,
  };

  constructor(private readonly parts: EditLogParts) {}

  /** Begins to record. That ends unless this is called again regularly. */
  hold(): void {
    const { clock, listeners } = this.parts;
    this.heldUntilMs = clock.monotonicMs() + changeLimits.changesHeldMs;
    if (this.ring !== null) return;
    const options = { pieceBytes: exportLimits.editsPieceBytes, from: this.now };
    this.ring = new ChangeRing(options, exportLimits.editsBytesMax);
    listeners.add(this);
  }

  /**
   * Makes all nodes record. It only waits for their replies on the first call, or after such a long
   * gap that they may soon stop recording or already have.
   */
  async holdEverywhere(): Promise<void> {
    const { clock, peerRpc } = this.parts;
    this.hold();
    const sinceMs = clock.monotonicMs() - this.askedOthersAtMs;
    if (sinceMs < changeLimits.changesAskedAgainMs) return;
    this.askedOthersAtMs = clock.monotonicMs();
    const asked = peerRpc.callAll('hold-edits', null);
    if (sinceMs > changeLimits.changesHeldMs / 2) await asked;
  }

  /** Called periodically. */
  tick(): void {
    if (this.ring === null || this.parts.clock.monotonicMs() <= this.heldUntilMs) return;
    this.parts.listeners.remove(this);
    this.ring = null;
  }

  /** The position after everything that is applied here. */
  get now(): Position {
    return { index: this.parts.group.appliedIndex, ordinal: Number.POSITIVE_INFINITY };
  }

  /**
   * Returns a cursor over the changes after a position, or null if the ring doesn't have them. A
   * change's event is `whole` if the key's entire state must be sent, `edit` if its value holds
   * commands to replay, or a database event such as `flushdb`.
   */
  after(position: Position): Cursor | null {
    return this.ring?.behind(position) ?? null;
  }

  // KeyListener

  readonly members: MemberListener = {
    changed: (bytes, start, end) => {
      this.named?.push(new Uint8Array(bytes.subarray(start, end)));
      if ((this.named?.length ?? 0) > exportLimits.editMembersMax) this.named = null;
    },
    manyChanged: () => {
      this.named = null;
    },
  };

  event(
    kind: EventClass,
    name: string,
    bytes: Uint8Array,
    start: number,
    end: number,
    database: number,
  ): void {
    if (kind !== 'm') this.note(name, bytes, start, end, database);
  }

  regrouped(bytes: Uint8Array, start: number, end: number, database: number): void {
    if (this.named?.length !== 0) this.note(null, bytes, start, end, database);
  }

  private note(
    event: string | null,
    bytes: Uint8Array,
    start: number,
    end: number,
    database: number,
  ): void {
    const { group } = this.parts;
    const keyspace = group.keyspace();
    this.index = group.appliedIndex + 1;
    const named = event !== null && ofAnyKey.has(event) ? [] : this.takeNamed();
    const isReplaced = event !== null && replacing.has(event);
    const record = isReplaced ? ABSENT : keyspace.find(bytes, start, end, database);
    if (record === ABSENT || keyspace.valueSize(record) <= smallValueBytesMax) {
      return this.add('whole', database, bytes.subarray(start, end));
    }
    const key = Buffer.from(bytes.subarray(start, end));
    let edit = this.edits.get(record);
    if (edit === undefined || !edit.key.equals(key) || edit.database !== database) {
      edit = { database, key, events: new Set(), members: [] };
      this.edits.set(record, edit);
    }
    if (event !== null) edit.events.add(event);
    edit.members = named === null ? null : (edit.members?.concat(named) ?? null);
  }

  private takeNamed(): Uint8Array[] | null {
    const { named } = this;
    if (named?.length !== 0) this.named = [];
    return named;
  }

  /**
   * We only read the changed values after the command, because the keyspace opens values through
   * reusable objects, which the command was still using while it ran.
   */
  applied(spec: CommandName, args: Args): void {
    this.finishEdits({ spec, args });
  }

  settled(): void {
    this.finishEdits(null);
    if (this.undoableFrom.length > 0) this.undoableFrom.length = 0;
  }

  private finishEdits(write: AppliedWrite | null): void {
    this.takeNamed();
    if (this.edits.size === 0) return;
    const keyspace = this.parts.group.keyspace();
    for (const edit of this.edits.values()) {
      const { database, key } = edit;
      const record = keyspace.find(key, 0, key.length, database);
      const commands = record === ABSENT ? null : editCommands(keyspace, record, edit, write);
      if (commands?.length === 0) continue;
      const words = commands?.flat() ?? [];
      const bytes = words.reduce((sum, { length }) => sum + length + wordBytes, key.length);
      if (commands === null || bytes > exportLimits.editsPieceBytes / 2)
        this.add('whole', database, key);
      else {
        const head = Buffer.from(`*${commands.length}\r\n`);
        this.add('edit', database, key, Buffer.concat([head, encodeCommands(commands)]));
      }
    }
    this.edits.clear();
  }

  databases(event: DatabaseEvent, database: number): void {
    this.index = this.parts.group.appliedIndex + 1;
    this.add(event, database, null);
  }

  undoable(depth: number): void {
    this.undoableFrom[depth] = this.ring!.mark();
  }

  undone(depth: number): void {
    this.ring!.dropAfter(this.undoableFrom[depth]!);
    this.edits.clear();
    this.takeNamed();
  }

  replaced(): void {
    this.ring!.restart(this.now);
  }

  /** Readers may have received wrong values, so they must start over. */
  distrusted(): void {
    this.replaced();
  }

  private add(event: string, database: number, key: Uint8Array | null, value?: Buffer): void {
    const { record } = this;
    record.event = event;
    record.database = database;
    record.value = value ?? null;
    record.valueBytes = value?.length ?? null;
    this.ring!.add(this.index, record, key, 0, key?.length ?? 0);
  }
}

/** Maximum length of what RESP adds to an argument of an edit. */
const wordBytes = 16;
