/**
 * Reads a large set that has deadlines as an input of a merge. Its tree is in hash order too, but
 * among members with the same hash, those with a deadline come last (hash-items.ts). So this cursor
 * copies all live members with the current hash, which is nearly always one, and sorts them.
 */
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import { HASH_BYTES } from '../../keyspace/trees/member-items.js';
import type { SetItems } from '../../keyspace/trees/set-items.js';
import { readHash } from '../../keyspace/trees/small-scan.js';
import {
  Cursor,
  compareMembers,
  END,
  itemsOf,
  Member,
  MemberKey,
  type SortedItems,
} from './member-cursors.js';
import { type Operand, openOperand, TimedMember } from './operands.js';

class TimedKey extends MemberKey {
  deadline = 0;
}

const descending = (one: Member, other: Member) => compareMembers(other, one);

export class TimedCursor extends Cursor {
  private readonly items: SortedItems;
  private readonly timed: TimedMember;
  private readonly found = new Member();
  /** The members with the current hash that are left, with the current one last. */
  private readonly run: TimedKey[] = [];
  /** The first member of each run is copied into this object, to save an allocation. */
  private readonly first = new TimedKey();

  /** `onRead` is told about each member that is read beyond one per step, so it can be charged. */
  constructor(
    keyspace: StreamedView,
    operand: Operand,
    isHeld: boolean,
    private readonly onRead: () => void,
  ) {
    super();
    const set = openOperand(keyspace, operand) as SetItems;
    this.timed = new TimedMember(set);
    this.items = itemsOf(keyspace, set.tree, isHeld);
  }

  get heldBytes(): number {
    return this.items.heldBytes + this.first.bytes.length;
  }

  read(): void {
    if (this.run.length === 0) this.readRun();
    const member = this.run.at(-1);
    this.hash = member?.hash ?? END;
    if (member === undefined) return;
    this.bytes = member.bytes;
    this.start = member.start;
    this.end = member.end;
    this.score = member.deadline;
  }

  private readRun(): void {
    const { items, timed, found, run } = this;
    for (; items.exists(); items.next()) {
      items.read();
      const hash = readHash(items.bytes, items.start);
      // The expiry index follows the members, and its items give a negative hash.
      if (hash < 0 || (run.length > 0 && hash !== found.hash)) break;
      const isLive = timed.read(items.bytes, items.start, items.end);
      if (!isLive || run.length > 0) this.onRead();
      if (!isLive) continue;
      found.hash = hash;
      found.bytes = items.bytes;
      found.start = timed.start;
      found.end = timed.end;
      const member = run.length === 0 ? this.first : new TimedKey();
      member.copy(found);
      member.deadline = timed.deadline;
      run.push(member);
    }
    if (run.length > 1) run.sort(descending);
  }

  next(): void {
    this.run.pop();
    this.read();
  }

  skipTo(key: MemberKey): void {
    if (this.hash < key.hash) {
      this.run.length = 0;
      // Byte 0 of a MemberKey is skipped, and the hash follows it.
      this.items.skipTo(key.bytes, 1, 1 + HASH_BYTES);
      this.read();
    }
    while (this.hash !== END && compareMembers(this, key) < 0) this.next();
  }

  override close(): void {
    this.items.close();
  }
}
