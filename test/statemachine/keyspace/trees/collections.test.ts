import fc from 'fast-check';
import { expect, it, test } from 'vitest';
import { ByteRange } from '../../../../src/statemachine/bytes/byte-ranges.js';
import { Keyspace } from '../../../../src/statemachine/keyspace/keyspace.js';
import { KeyspaceRestorer } from '../../../../src/statemachine/keyspace/keyspace-restorer.js';
import { OpenViews } from '../../../../src/statemachine/keyspace/memory/paged-region.js';
import { hashBytes } from '../../../../src/statemachine/keyspace/records/key-hash.js';
import { newKeyspaceState } from '../../../../src/statemachine/keyspace/state/keyspace-state.js';
import { HANDLE_BYTES } from '../../../../src/statemachine/keyspace/trees/collection.js';
import { HeldTree } from '../../../../src/statemachine/keyspace/trees/held-tree.js';
import { MemberItems } from '../../../../src/statemachine/keyspace/trees/member-items.js';
import { Nodes } from '../../../../src/statemachine/keyspace/trees/nodes.js';
import { SortedSetItems } from '../../../../src/statemachine/keyspace/trees/sorted-set-items.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const bytesOf = (text: string) => Buffer.from(text, 'latin1');

/** Returns pairs of texts with the same hash. */
function sharingHash(): string[] {
  const seen = new Map<number, string>();
  const found: string[] = [];
  for (let number = 0; found.length < 40; number++) {
    const text = `m${number}`;
    const hash = hashBytes(bytesOf(text), 0, text.length) & 0x7fffffff;
    const other = seen.get(hash);
    if (other === undefined) seen.set(hash, text);
    else found.push(text, other);
  }
  return found;
}

const shared = sharingHash();
const name = fc.oneof(
  fc.constantFrom(...shared),
  fc.nat(2000).map((number) => `field:${number}`),
  fc.nat(20).map((number) => 'long'.repeat(number) + number),
  fc.constant(''),
);
const sizes = fc.constantFrom(128, 256, 2048);

function newNodes(bytesMax: number): Nodes {
  return new Nodes(newKeyspaceState(new OpenViews()).blocks, bytesMax);
}

function found({ bytes, start, end }: Pick<Nodes, 'bytes' | 'start' | 'end'>): string {
  return Buffer.from(bytes.subarray(start, end)).toString('latin1');
}

test('a hash is a map', () => {
  const step = fc.tuple(fc.nat(9), name, fc.oneof(fc.string({ maxLength: 30 }), fc.constant('v')));
  fc.assert(
    fc.property(fc.array(step, { maxLength: 600 }), sizes, fc.nat(6), (steps, size, share) => {
      const nodes = newNodes(size);
      const hash = new MemberItems(nodes);
      hash.create();
      const model = new Map<string, string>();
      const handle = new Uint8Array(20);
      for (const [chance, field, text] of steps) {
        const value = Buffer.from(text).toString('latin1');
        const key = bytesOf(field);
        if (chance < share) {
          expect(hash.delete(key, 0, key.length)).toBe(model.delete(field));
        } else {
          const isNew = hash.set(key, 0, key.length, bytesOf(value), 0, value.length);
          expect(isNew).toBe(!model.has(field));
          model.set(field, value);
        }
        hash.save(handle, 3);
        hash.open(handle, 3);
      }
      expect(hash.count).toBe(model.size);
      let charge = 0;
      for (const [field, value] of model) {
        const key = bytesOf(field);
        expect(hash.find(key, 0, key.length)).toBe(true);
        hash.readValue();
        expect(found(nodes)).toBe(value);
        charge += key.length + value.length;
      }
      expect(hash.tree.charge).toBeGreaterThanOrEqual(charge);
      const fields: string[] = [];
      for (let index = 0; index < hash.count; index++) {
        hash.at(index);
        hash.readField();
        fields.push(found(nodes));
      }
      expect(fields.sort()).toEqual([...model.keys()].sort());
    }),
    { seed: 1, numRuns: byTier({ quick: 10, usual: 50, full: 1000 }) },
  );
});

test('a scan visits once what is there all the time', () => {
  const change = fc.tuple(fc.boolean(), fc.nat(300));
  fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 300 }),
      fc.array(fc.array(change, { maxLength: 20 }), { minLength: 1, maxLength: 30 }),
      fc.integer({ min: 1, max: 30 }),
      // With long nodes, the hash is small during the first pages.
      fc.constantFrom([128, false], [128, true], [2048, true]),
      (size, rounds, count, [nodeBytes, isPaged]) => {
        const nodes = newNodes(nodeBytes as number);
        const hash = new MemberItems(nodes);
        hash.create();
        const set = (field: string) => hash.set(bytesOf(field), 0, field.length, bytesOf(''), 0, 0);
        const stays = [...shared, ...Array.from({ length: size }, (_, each) => `stays:${each}`)];
        for (const field of stays) set(field);
        const seen: string[] = [];
        const visit = () => {
          hash.readField();
          seen.push(found(nodes));
          return false;
        };
        let cursor = 0;
        let round = 0;
        do {
          cursor = hash.scan(cursor, count, visit, isPaged as boolean, true);
          for (const [comes, number] of rounds[round++ % rounds.length]!) {
            const field = `other:${number}`;
            if (comes) set(field);
            else hash.delete(bytesOf(field), 0, field.length);
          }
        } while (cursor !== 0);
        expect(seen.filter((field) => !field.startsWith('other')).sort()).toEqual(stays.sort());
      },
    ),
    { seed: 2, numRuns: byTier({ quick: 10, usual: 50, full: 1000 }) },
  );
});

test('values that need a buffer of their own, shared and while a snapshot is open', () => {
  const state = newKeyspaceState(new OpenViews());
  const keyspace = new Keyspace(state);
  const hash = new MemberItems(state.nodes);
  hash.create();
  const lengths = [200, 300, 5000, 262_140, 262_145, 600_000];
  const set = (field: number, fill: number) => {
    const name = bytesOf(`f${field}`);
    const value = new Uint8Array(lengths[field]!).fill(fill);
    hash.set(name, 0, name.length, value, 0, value.length);
  };
  const holds = (field: number, fill: number) => {
    const name = bytesOf(`f${field}`);
    expect(hash.find(name, 0, name.length)).toBe(true);
    hash.readValue();
    const value = state.nodes.bytes.subarray(state.nodes.start, state.nodes.end);
    expect(value.length).toBe(lengths[field]!);
    expect(value.every((byte) => byte === fill)).toBe(true);
  };
  for (const field of lengths.keys()) set(field, 1);
  const copy = hash.tree.share();
  const view = keyspace.openView();
  for (const field of lengths.keys()) set(field, 2);
  for (const field of lengths.keys()) holds(field, 2);
  while (!hash.tree.dismantle(1));
  hash.tree.open(copy);
  for (const field of lengths.keys()) holds(field, 1);
  while (!hash.tree.dismantle(1));
  view.close();
  expect(state.blocks.own.bytes.every((bytes) => bytes.length === 0)).toBe(true);
});

test('a small hash keeps the order in which fields came', () => {
  const hash = new MemberItems(newNodes(2048));
  hash.create();
  for (const field of ['z', 'a', 'm']) hash.set(bytesOf(field), 0, 1, bytesOf('1'), 0, 1);
  hash.set(bytesOf('z'), 0, 1, bytesOf('another'), 0, 7);
  const fields = [0, 1, 2].map((index) => {
    hash.at(index);
    hash.readField();
    return found(hash.tree.nodes);
  });
  expect(fields).toEqual(['z', 'a', 'm']);
});

test('a sorted set sorts by score, then member', () => {
  const score = fc.oneof(
    fc.integer({ min: -3, max: 3 }),
    fc.double({ noNaN: true }),
    fc.constantFrom(Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, -0, 0, 5e-324),
  );
  fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.nat(9), name, score), { maxLength: 600 }),
      sizes,
      fc.nat(6),
      (steps, size, share) => {
        const nodes = newNodes(size);
        const set = new SortedSetItems(nodes);
        set.create();
        const model = new Map<string, number>();
        const handle = new Uint8Array(20);
        for (const [chance, member, score] of steps) {
          const key = bytesOf(member);
          if (chance < share) {
            expect(set.delete(key, 0, key.length)).toBe(model.delete(member));
          } else {
            expect(set.add(score, key, 0, key.length)).toBe(!model.has(member));
            // -0 is stored as 0.
            model.set(member, score + 0);
          }
          set.save(handle, 3);
          set.open(handle, 3);
        }
        expect(set.count).toBe(model.size);
        const sorted = [...model].sort(
          ([one, oneScore], [other, otherScore]) =>
            (oneScore < otherScore ? -1 : oneScore > otherScore ? 1 : 0) ||
            Buffer.compare(bytesOf(one), bytesOf(other)),
        );
        for (const [rank, [member, score]] of sorted.entries()) {
          const key = bytesOf(member);
          expect(set.score(key, 0, key.length)).toBe(score);
          expect(set.find(key, 0, key.length)).toBe(true);
          expect(set.rank()).toBe(rank);
          expect(set.at(rank)).toBe(true);
          expect(set.readScore()).toBe(score);
          set.readMember();
          expect(found(nodes)).toBe(member);
          const below = (orSame: boolean) =>
            sorted.filter(([, each]) => each < score || (orSame && each === score)).length;
          expect(set.countBelow(score, false)).toBe(below(false));
          expect(set.countBelow(score, true)).toBe(below(true));
        }
      },
    ),
    { seed: 3, numRuns: byTier({ quick: 10, usual: 50, full: 1000 }) },
  );
});

it('many members: trees of several levels, and a copy that stays as it was', {
  tags: 'release',
}, () => {
  const nodes = newNodes(2048);
  const set = new SortedSetItems(nodes);
  set.create();
  const model = new Map<string, number>();
  const copy = new SortedSetItems(nodes);
  const handle = new Uint8Array(HANDLE_BYTES);
  let kept = new Map<string, number>();
  let seed = 7;
  const random = (below: number) => {
    seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0;
    return Math.floor((seed / 2 ** 32) * below);
  };
  for (let step = 0; step < 60_000; step++) {
    if (step === 30_000) {
      set.save(handle, 0);
      copy.open(handle, 0);
      copy.tree.share();
      kept = new Map(model);
    }
    const member = `member:${random(20_000)}`;
    const key = bytesOf(member);
    if (random(3) === 0) expect(set.delete(key, 0, key.length)).toBe(model.delete(member));
    else {
      const score = random(1000);
      expect(set.add(score, key, 0, key.length)).toBe(!model.has(member));
      model.set(member, score);
    }
  }
  for (const [each, expected] of [
    [set, model],
    [copy, kept],
  ] as const) {
    expect(each.count).toBe(expected.size);
    expect(each.tree.size).toBe(2 * expected.size);
    for (const [member, score] of expected) {
      expect(each.score(bytesOf(member), 0, member.length)).toBe(score);
    }
  }
});

test('a held tree is read as it was, whatever changes meanwhile, also through copies', () => {
  const field = fc.nat(400).map((number) => `field:${number}`);
  const text = fc.oneof(fc.string({ maxLength: 30 }), fc.constantFrom('long'.repeat(300)));
  const change = fc.record({
    field,
    value: text,
    kind: fc.constantFrom('set', 'set', 'delete', 'other', 'copy', 'detach'),
  });
  fc.assert(
    fc.property(
      fc.array(fc.tuple(field, text), { minLength: 1, maxLength: 400 }),
      fc.array(change, { maxLength: 400 }),
      fc.nat(20),
      fc.tuple(fc.nat(400), fc.nat(400), fc.boolean()),
      (fields, changes, pace, [skipped, wanted, isReversed]) => {
        const nodes = newNodes(128);
        let [hash, other] = [new MemberItems(nodes), new MemberItems(nodes)];
        hash.create();
        other.create();
        for (const [name, value] of fields) {
          const bytes = Buffer.from(value);
          hash.set(bytesOf(name), 0, name.length, bytes, 0, bytes.length);
        }
        const all = Array.from({ length: hash.count }, (_, at) => {
          hash.tree.seekAt(at);
          hash.tree.read();
          return found(nodes);
        });
        const first = skipped % all.length;
        const expected = isReversed ? all.slice(0, first + 1).reverse() : all.slice(first);
        // Half of the readers read all items.
        if (wanted < 200) expected.splice(wanted);
        hash.tree.seekAt(first);
        const held = new HeldTree(hash.tree, expected.length, isReversed, () => {});
        nodes.keeper = held;
        const items: string[] = [];
        const readOne = () => {
          if (!held.exists()) return false;
          held.read();
          items.push(found(held));
          held.next();
          return true;
        };
        for (const [at, { field, value, kind }] of changes.entries()) {
          const bytes = Buffer.from(value);
          const name = bytesOf(field);
          if (kind === 'delete') hash.delete(name, 0, name.length);
          else if (kind === 'set') hash.set(name, 0, name.length, bytes, 0, bytes.length);
          else if (kind === 'other') [hash, other] = [other, hash];
          else if (kind === 'detach' && at % 50 === 0) held.detach();
          else if (kind === 'copy' && at % 10 === 0) {
            const handle = new Uint8Array(HANDLE_BYTES);
            hash.tree.share();
            hash.save(handle, 0);
            while (!other.tree.dismantle(5));
            other.open(handle, 0);
          }
          if (at % (pace + 1) === pace) readOne();
        }
        while (!hash.tree.dismantle(5));
        while (!other.tree.dismantle(5));
        while (readOne());
        expect(items).toEqual(expected);
        expect(held.heldBytes).toBe(0);
      },
    ),
    { seed: 5, numRuns: byTier({ quick: 10, usual: 50, full: 1000 }) },
  );
});

it('a snapshot holds trees, byte for byte', { tags: 'release' }, () => {
  const state = newKeyspaceState(new OpenViews());
  const keyspace = new Keyspace(state);
  const nodes = new Nodes(state.blocks);
  const hash = new MemberItems(nodes);
  const set = (items: MemberItems, number: number, text: string) =>
    items.set(bytesOf(`f${number}`), 0, `f${number}`.length, bytesOf(text), 0, text.length);
  hash.create();
  for (let number = 0; number < 5000; number++) set(hash, number, 'before');
  const key = bytesOf('key');
  const handle = new Uint8Array(HANDLE_BYTES);
  hash.save(handle, 0);
  keyspace.put(new ByteRange(key), new ByteRange(handle), 0, 0, 1);
  const view = keyspace.openView();
  const restorer = new KeyspaceRestorer();
  for (let chunk = view.next(); chunk !== null; chunk = view.next()) {
    restorer.chunk(chunk.slice());
    // Later writes must not affect the held tree.
    for (let number = 0; number < 5000; number += 7) set(hash, number, 'something else');
  }
  view.close();
  const restored = restorer.finish();
  const { blocks } = (restored as unknown as { state: typeof state }).state;
  const copy = new MemberItems(new Nodes(blocks));
  const slot = restored.find(key, 0, 3);
  copy.open(restored.valueBuffer(slot), restored.valueStart(slot));
  expect(copy.count).toBe(5000);
  for (let number = 0; number < 5000; number++) {
    expect(copy.find(bytesOf(`f${number}`), 0, `f${number}`.length)).toBe(true);
    copy.readValue();
    expect(found(copy.tree.nodes)).toBe('before');
  }
});
