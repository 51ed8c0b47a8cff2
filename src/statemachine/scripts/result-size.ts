/**
 * Measures a script's reply before its changes become final, so that it can still be undone. A
 * table may refer to another one many times, so a few steps can build a result whose reply wouldn't
 * fit in memory.
 */
import type { Budget } from '../bytes/budget.js';
import type { Machine } from '../lua/machine.js';
import { Table } from '../lua/table.js';
import type { Value } from '../lua/value.js';
import { depthMax, pairsOf } from './lua-reply.js';

/** Approximate length of a number in a reply, or of what a reply adds to a string. */
const elementBytes = 16;
/** A reply's buffer grows by copying, so each byte is charged twice. */
const replyCopies = 2;
/** The fields with which a Lua table stands for an error, a status or a big number in a reply. */
const textFields = ['err', 'ok', 'big_number'];

/**
 * Charges a reply to the script's budget. What doesn't fit there is borrowed from `spareBytes`,
 * which is memory that is set aside for keys but isn't in use.
 */
class ReplyBudget {
  private spare: number | null = null;

  constructor(
    private readonly budget: Budget,
    private readonly spareBytes: () => number,
  ) {}

  allocate(bytes: number): void {
    const { budget } = this;
    if (bytes <= budget.bytesLeft) return budget.allocate(bytes);
    this.spare ??= this.spareBytes();
    const borrowed = Math.min(this.spare, bytes);
    this.spare -= borrowed;
    budget.allocate(bytes - borrowed);
  }

  work(steps: number): void {
    this.budget.work(steps);
  }
}

/**
 * Returns the memory that the reply needs, minus what it could borrow from `spareBytes`.
 * @throws CapacityError if it doesn't fit.
 */
export function measureResult(value: Value, machine: Machine, spareBytes: () => number): number {
  machine.hold(value);
  const reply = machine.holdAllocations();
  count(value, new ReplyBudget(machine.budget, spareBytes), 0);
  return reply.ownBytes;
}

function count(value: Value, budget: ReplyBudget, depth: number): void {
  budget.allocate(replyCopies * (elementBytes + (typeof value === 'string' ? value.length : 0)));
  if (!(value instanceof Table) || depth >= depthMax) return;
  budget.work(1 + value.list.length);
  if (value.hasPairs) countFields(value, budget, depth + 1);
  const { list } = value;
  for (let at = 0; at < list.length; at++) {
    const element = list[at];
    if (element === undefined) return;
    count(element, budget, depth + 1);
  }
}

function countFields(table: Table, budget: ReplyBudget, depth: number): void {
  for (const name of textFields) {
    const text = table.get(name);
    if (typeof text === 'string') count(text, budget, depth);
  }
  const verbatim = table.get('verbatim_string');
  // Passing the nesting limit as the depth keeps count() from descending if this is a table.
  if (verbatim instanceof Table) count(verbatim.get('string'), budget, depthMax);
  const map = table.get('map');
  const members = map instanceof Table ? map : table.get('set');
  if (!(members instanceof Table)) return;
  budget.work(members.positionCount);
  for (const [key, value] of pairsOf(members)) {
    count(key, budget, depth);
    if (members === map) count(value, budget, depth);
  }
}
