import fc from 'fast-check';
import { expect, test } from 'vitest';
import { OpenViews } from '../../../../src/statemachine/keyspace/memory/paged-region.js';
import { newKeyspaceState } from '../../../../src/statemachine/keyspace/state/keyspace-state.js';
import { ItemTree } from '../../../../src/statemachine/keyspace/trees/item-tree.js';
import { LazyFreeList } from '../../../../src/statemachine/keyspace/trees/lazy-free-list.js';
import { Nodes } from '../../../../src/statemachine/keyspace/trees/nodes.js';
import { TreeBuilder } from '../../../../src/statemachine/keyspace/trees/tree-builder.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const text = new TextEncoder();

function newNodes(bytesMax = 128): Nodes {
  return new Nodes(newKeyspaceState(new OpenViews()).blocks, bytesMax);
}

function read(tree: ItemTree): string {
  tree.read();
  const { bytes, start, end } = tree.nodes;
  return Buffer.from(bytes.subarray(start, end)).toString('latin1');
}

function all(tree: ItemTree): string[] {
  const items: string[] = [];
  tree.seekAt(0);
  for (let more = tree.exists(); more; more = tree.next()) items.push(read(tree));
  return items;
}

/** Returns the number of used blocks in the slab. */
function blocksUsed(nodes: Nodes): number {
  const { pages, pageMeta } = nodes.blocks;
  let used = 0;
  for (let page = 0; page < pages.pageCount; page++) used += pageMeta.get(page * 8 + 1);
  return used;
}

function dismantled(nodes: Nodes, root: number): void {
  const tree = new ItemTree(nodes, 'unsorted');
  tree.open(root);
  while (!tree.dismantle(3));
}

const lengths = fc.oneof({ weight: 9, arbitrary: fc.nat(12) }, fc.nat(60));
const item = fc
  .tuple(fc.nat(300), lengths)
  .map(([number, length]) => `${String(number % 7)}${number}${'x'.repeat(length)}`);

test('a sorted tree is a sorted set of byte strings', () => {
  const steps = fc.array(fc.tuple(fc.nat(9), item), { minLength: 1, maxLength: 800 });
  fc.assert(
    fc.property(steps, fc.nat(9), (changes, share) => {
      const nodes = newNodes();
      const tree = new ItemTree(nodes, 'sorted');
      tree.create();
      const model = new Set<string>();
      for (const [chance, each] of changes) {
        const key = text.encode(each);
        tree.seek(key, 0, key.length);
        const held = tree.holds(key, 0, key.length) && read(tree) === each;
        expect(held).toBe(model.has(each));
        if (held && chance <= share) {
          tree.remove();
          model.delete(each);
        } else if (!held) {
          tree.insert(key, 0, key.length);
          expect(read(tree)).toBe(each);
          model.add(each);
        }
      }
      const sorted = [...model].sort();
      expect(all(tree)).toEqual(sorted);
      expect(tree.size).toBe(sorted.length);
      for (const [rank, each] of sorted.entries()) {
        const key = text.encode(each);
        tree.seek(key, 0, key.length);
        tree.exists();
        expect(tree.rank()).toBe(rank);
        tree.seekAt(rank);
        tree.exists();
        expect(read(tree)).toBe(each);
      }
      const other = new ItemTree(nodes, 'sorted');
      other.open(tree.share());
      while (!tree.dismantle(3));
      expect(all(other)).toEqual(sorted);
      while (!other.dismantle(1));
      expect(blocksUsed(nodes)).toBe(0);
    }),
    { seed: 1, numRuns: byTier({ quick: 15, usual: 75, full: 1000 }) },
  );
});

test('a tree that is built at once has all items, and can be changed like any other', () => {
  fc.assert(
    fc.property(fc.uniqueArray(item, { maxLength: 600 }), fc.array(item), (given, changes) => {
      const nodes = newNodes();
      const tree = new ItemTree(nodes, 'sorted');
      const model = new Set(given.sort());
      const builder = new TreeBuilder(nodes);
      for (const each of given) builder.add(text.encode(each), 0, each.length);
      builder.finish(tree);
      expect(tree.charge).toBe(given.reduce((sum, each) => sum + each.length + 4, 0));
      for (const each of [...changes, ...given.filter((_, at) => at % 3 === 0)]) {
        const key = text.encode(each);
        tree.seek(key, 0, key.length);
        if (tree.holds(key, 0, key.length) && read(tree) === each) tree.remove();
        else tree.insert(key, 0, key.length);
        if (!model.delete(each)) model.add(each);
      }
      const sorted = [...model].sort();
      expect(all(tree)).toEqual(sorted);
      expect(tree.size).toBe(sorted.length);
      for (const [rank, each] of sorted.entries()) {
        const key = text.encode(each);
        tree.seek(key, 0, key.length);
        tree.exists();
        expect(tree.rank()).toBe(rank);
        tree.seekAt(rank);
        tree.exists();
        expect(read(tree)).toBe(each);
      }
      while (!tree.dismantle(3));
      expect(blocksUsed(nodes)).toBe(0);
    }),
    { seed: 2, numRuns: byTier({ quick: 10, usual: 50, full: 1000 }) },
  );
});

test('a tree ordered by position is a list', () => {
  const step = fc.record({
    kind: fc.constantFrom('push', 'unshift', 'insert', 'remove', 'replace', 'shift', 'cut'),
    at: fc.nat(10_000),
    item,
  });
  fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 800 }), (steps) => {
      const nodes = newNodes();
      const tree = new ItemTree(nodes, 'unsorted');
      tree.create();
      const model: string[] = [];
      for (const { kind, at, item } of steps) {
        const bytes = text.encode(item);
        const isNew = kind === 'push' || kind === 'unshift' || kind === 'insert';
        if (!isNew && model.length === 0) continue;
        const last = isNew ? model.length : model.length - 1;
        const index =
          kind === 'push' ? last : kind === 'unshift' || kind === 'shift' ? 0 : at % (last + 1);
        tree.seekAt(index);
        if (kind === 'cut') {
          const most = model.length - index;
          const count = at % 3 === 0 ? most : 1 + (at % most);
          tree.removeRange(index, count, (root) => dismantled(nodes, root));
          model.splice(index, count);
          continue;
        }
        if (isNew) tree.insert(bytes, 0, bytes.length);
        else {
          expect(tree.exists()).toBe(true);
          expect(read(tree)).toBe(model[index]);
          if (kind === 'replace') tree.replace(bytes, 0, bytes.length);
          else tree.remove();
        }
        model.splice(index, isNew ? 0 : 1, ...(isNew || kind === 'replace' ? [item] : []));
      }
      expect(all(tree)).toEqual(model);
      expect(tree.charge).toBe(model.reduce((sum, each) => sum + each.length + 4, 0));
      while (!tree.dismantle(2));
      expect(blocksUsed(nodes)).toBe(0);
    }),
    { seed: 3, numRuns: byTier({ quick: 15, usual: 75, full: 1000 }) },
  );
});

test('deleted trees are freed a few blocks at a time', () => {
  const { blocks, header } = newKeyspaceState(new OpenViews());
  const nodes = new Nodes(blocks, 128);
  const lazyFree = new LazyFreeList(nodes, header);
  const tree = new ItemTree(nodes, 'sorted');
  for (const size of [0, 1, 50, 3000]) {
    tree.create();
    for (let number = 0; number < size; number++) {
      const key = text.encode(`${number}${'x'.repeat(number % 40)}`);
      tree.seek(key, 0, key.length);
      tree.insert(key, 0, key.length);
    }
    lazyFree.add(tree.root, null);
  }
  for (let before = blocksUsed(nodes); !lazyFree.isEmpty; before = blocksUsed(nodes)) {
    lazyFree.freeBlocks(10);
    // A leaf is freed as a whole, with its long items.
    expect(before - blocksUsed(nodes)).toBeLessThan(40);
  }
  expect(blocksUsed(nodes)).toBe(0);
});

interface Copy {
  root: number;
  model: Set<string>;
}

test('copies share their nodes until one of them changes', () => {
  const step = fc.record({ which: fc.nat(9), kind: fc.nat(40), item });
  fc.assert(
    fc.property(fc.array(step, { minLength: 100, maxLength: 900 }), (steps) => {
      const nodes = newNodes();
      const tree = new ItemTree(nodes, 'sorted');
      tree.create();
      const copies: Copy[] = [{ root: tree.root, model: new Set<string>() }];
      for (const { which, kind, item } of steps) {
        const copy = copies[which % copies.length]!;
        const key = text.encode(item);
        tree.open(copy.root);
        if (kind === 0 && copies.length < 6) {
          copies.push({ root: tree.share(), model: new Set(copy.model) });
        } else if (kind === 1 && copies.length > 1) {
          while (!tree.dismantle(2));
          copies.splice(copies.indexOf(copy), 1);
          continue;
        } else if (kind === 2 && copy.model.size > 0) {
          const sorted = [...copy.model].sort();
          const from = item.length % sorted.length;
          tree.removeRange(from, sorted.length - from, (root) => dismantled(nodes, root));
          copy.model = new Set(sorted.slice(0, from));
        } else {
          tree.seek(key, 0, key.length);
          const held = tree.holds(key, 0, key.length) && read(tree) === item;
          expect(held).toBe(copy.model.has(item));
          if (!held) {
            tree.insert(key, 0, key.length);
            copy.model.add(item);
          } else if (kind < 20) {
            tree.remove();
            copy.model.delete(item);
          }
        }
        copy.root = tree.root;
      }
      for (const { root, model } of copies) {
        tree.open(root);
        expect(all(tree)).toEqual([...model].sort());
      }
      for (const { root } of copies) {
        tree.open(root);
        while (!tree.dismantle(3));
      }
      expect(blocksUsed(nodes)).toBe(0);
    }),
    { seed: 4, numRuns: byTier({ quick: 15, usual: 75, full: 1000 }) },
  );
});
