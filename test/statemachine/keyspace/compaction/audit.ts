/** Compares what the keyspace says about its memory with what its keys refer to. */
import { expect } from 'vitest';
import type { Keyspace } from '../../../../src/statemachine/keyspace/keyspace.js';
import { Int, Num } from '../../../../src/statemachine/keyspace/memory/header.js';
import { PAGE_SHIFT, PageMeta } from '../../../../src/statemachine/keyspace/memory/slab.js';
import { PAGE_RECORDS } from '../../../../src/statemachine/keyspace/records/record-pages.js';
import { Field } from '../../../../src/statemachine/keyspace/records/record-table.js';
import type { KeyspaceState } from '../../../../src/statemachine/keyspace/state/keyspace-state.js';
import { isTree, rootIn } from '../../../../src/statemachine/keyspace/trees/collection.js';
import { LONG_HEAD_BYTES } from '../../../../src/statemachine/keyspace/trees/nodes.js';

export const stateOf = (keyspace: Keyspace) =>
  (keyspace as unknown as { readonly state: KeyspaceState }).state;

/** Call it only when no work is owed. */
export function audit(keyspace: Keyspace): void {
  const state = stateOf(keyspace);
  auditBlocks(state);
  auditRecords(state);
}

/** Returns for each block how many references to it were found, and how many it knows of. */
function findBlocks(state: KeyspaceState): Map<number, { found: number; counted: number }> {
  const { records, nodes, blocks, header } = state;
  const all = new Map<number, { found: number; counted: number }>();
  const isFirst = (address: number, counted: number) => {
    const found = (all.get(address)?.found ?? 0) + 1;
    all.set(address, { found, counted });
    return found === 1;
  };
  const visit = (node: number) => {
    if (!isFirst(node, nodes.references(node))) return;
    for (let index = 0; index < nodes.count(node); index++) {
      if (nodes.level(node) > 0) visit(nodes.child(node, index));
      if (!nodes.isLong(node, index)) continue;
      const { address, length } = nodes.longItem(node, index);
      if (!blocks.isLarge(LONG_HEAD_BYTES + length))
        isFirst(address, nodes.longReferences(address));
    }
  };
  for (let slot = 0; slot < header.ints[Int.recordLimit]!; slot++) {
    if (!records.isHeld(slot)) continue;
    if (!records.isLarge(slot)) isFirst(records.get(slot, Field.address), 1);
    const { bytes, start } = state.valueAt(slot);
    if (isTree(records.typeOf(slot))) visit(rootIn(bytes, start));
  }
  return all;
}

function auditBlocks(state: KeyspaceState): void {
  const { blocks, header } = state;
  const found = [...findBlocks(state)];
  expect(found.filter(([, each]) => each.found !== each.counted)).toEqual([]);
  const pages = Array.from({ length: header.ints[Int.slabPages]! }, (_, page) => page);
  const used = pages.map(() => 0);
  for (const [address] of found) used[address >>> PAGE_SHIFT]!++;
  expect(pages.map((page) => blocks.meta(page, PageMeta.used))).toEqual(used);
  expect(pages.filter((page) => blocks.isEvacuated(page))).toEqual([]);
  const before = header.nums.slice();
  blocks.recount();
  expect(header.nums).toEqual(before);
}

/** Each free slot of a plain page is in the list once, and no other slot is. */
function auditRecords({ records, header }: KeyspaceState): void {
  const recordLimit = header.ints[Int.recordLimit]!;
  const listed: number[] = [];
  let slot = header.ints[Int.freeRecord]! - 1;
  for (; slot >= 0 && listed.length <= recordLimit; slot = records.get(slot, Field.next) - 1) {
    listed.push(slot);
  }
  const free: number[] = [];
  let omitted = recordLimit;
  for (slot = 0; slot < recordLimit; slot++) {
    const page = Math.floor(slot / PAGE_RECORDS);
    if (slot % PAGE_RECORDS === 0) omitted -= records.recordCount(page);
    if (!records.isPacked(page) && !records.isHeld(slot) && !records.isTimer(slot)) free.push(slot);
  }
  expect(listed.sort((a, b) => a - b).join()).toBe(free.join());
  expect(header.nums[Num.omittedRecords]).toBe(omitted);
}
