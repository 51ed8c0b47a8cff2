import { expect, test } from 'vitest';
import { ByteRange } from '../../../../../src/statemachine/bytes/byte-ranges.js';
import { Keyspace } from '../../../../../src/statemachine/keyspace/keyspace.js';
import { KeyspaceRestorer } from '../../../../../src/statemachine/keyspace/keyspace-restorer.js';
import { ABSENT } from '../../../../../src/statemachine/keyspace/keyspace-view.js';
import { HANDLE_BYTES } from '../../../../../src/statemachine/keyspace/trees/collection.js';
import { MemberItems } from '../../../../../src/statemachine/keyspace/trees/member-items.js';
import { ascii, find, put, random } from '../../../../statemachine/keyspace/keyspace-helpers.js';

const hashType = 8;

/** Sets one field like HSET, whatever the key holds. */
function setField(keyspace: Keyspace, key: string, field: Uint8Array, value: Uint8Array): void {
  const hash = new MemberItems(keyspace.nodes);
  const name = ascii(key);
  let slot = find(keyspace, key);
  if (slot === ABSENT || keyspace.typeOf(slot) !== hashType) {
    const handle = new Uint8Array(HANDLE_BYTES);
    hash.create();
    hash.save(handle, 0);
    slot = keyspace.put(new ByteRange(name), new ByteRange(handle), 0, 0, hashType);
  }
  keyspace.openTree(slot, hash);
  hash.set(field, 0, field.length, value, 0, value.length);
  keyspace.saveTree(slot, hash);
}

function change(keyspace: Keyspace, below: (most: number) => number, step: number): void {
  if (step % 20 === 0) keyspace.advance(step);
  const key = `key:${below(60)}`;
  const slot = find(keyspace, key);
  const kind = below(100);
  if (kind < 90) {
    const value = new Uint8Array(below(20) === 0 ? 2000 : below(40)).fill(step);
    setField(keyspace, key, ascii(`field:${below(500)}`), value);
  } else if (kind < 93) put(keyspace, key, 'a string in its place');
  else if (slot !== ABSENT && kind < 96) keyspace.remove(slot);
  else if (slot !== ABSENT) keyspace.setDue(slot, step + below(500));
}

function chargeOfAll(keyspace: Keyspace): number {
  let charge = 0;
  for (let slot = 0; slot < keyspace.recordLimit; slot++) {
    // Expired keys that are not removed yet also count.
    if (keyspace.isLive(slot)) charge += keyspace.charge(slot);
  }
  return charge;
}

function snapshot(keyspace: Keyspace): Uint8Array[] {
  const view = keyspace.openView();
  const chunks: Uint8Array[] = [];
  for (let chunk = view.next(); chunk !== null; chunk = view.next()) chunks.push(chunk.slice());
  view.close();
  return chunks;
}

test('trees are charged and freed when they are evicted, expired, overwritten or restored', () => {
  let keyspace = new Keyspace();
  const twin = new Keyspace();
  for (const each of [keyspace, twin]) {
    each.configure({ maxmemory: 100_000, maxkeys: 0, policy: 'allkeys-tlru' });
  }
  const [one, other] = [random(5), random(5)];
  for (let step = 1; step < 30_000; step++) {
    change(keyspace, one, step);
    change(twin, other, step);
    if (step % 10_000 !== 0) continue;
    const restorer = new KeyspaceRestorer();
    for (const chunk of snapshot(keyspace)) restorer.chunk(chunk);
    keyspace = restorer.finish();
    expect(keyspace.stats.evicted).toBeGreaterThan(0);
    keyspace.advance(step + 600);
    twin.advance(step + 600);
    expect(chargeOfAll(keyspace)).toBe(keyspace.usedBytes);
    expect(keyspace.usedBytes).toBeLessThanOrEqual(100_000);
  }
  const [first, second] = [snapshot(keyspace), snapshot(twin)];
  expect(first.length).toBe(second.length);
  for (const [at, chunk] of first.entries()) {
    expect(Buffer.compare(chunk, second[at]!)).toBe(0);
  }
  for (let slot = 0; slot < keyspace.recordLimit; slot++) {
    if (keyspace.isLive(slot)) keyspace.remove(slot);
  }
  while (keyspace.workOwed) keyspace.advance(40_000);
  expect(keyspace.usedBytes).toBe(0);
  const { pages, pageMeta } = keyspace.nodes.blocks;
  let used = 0;
  for (let page = 0; page < pages.pageCount; page++) used += pageMeta.get(page * 8 + 1);
  expect(used).toBe(0);
});
