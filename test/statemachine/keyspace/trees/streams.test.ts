/** The items of streams against models: entries in blocks, and groups with pending entries. */

import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ByteRange } from '../../../../src/statemachine/bytes/byte-ranges.js';
import { OpenViews } from '../../../../src/statemachine/keyspace/memory/paged-region.js';
import { newKeyspaceState } from '../../../../src/statemachine/keyspace/state/keyspace-state.js';
import { HANDLE_BYTES } from '../../../../src/statemachine/keyspace/trees/collection.js';
import { Nodes } from '../../../../src/statemachine/keyspace/trees/nodes.js';
import { StreamBlock } from '../../../../src/statemachine/keyspace/trees/stream-block.js';
import {
  ID_MAX,
  readId,
  type StreamId,
  writeId,
} from '../../../../src/statemachine/keyspace/trees/stream-ids.js';
import { StreamItems } from '../../../../src/statemachine/keyspace/trees/stream-items.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const rangeOf = (text: string) => new ByteRange(bytesOf(text));
const bytesOf = (text: string) => Uint8Array.from(text, (char) => char.charCodeAt(0));
const textOf = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1');
const runs = byTier({ quick: 5, usual: 20, full: 300 });

class World {
  readonly nodes: Nodes;
  readonly stream: StreamItems;
  private readonly handle = new Uint8Array(HANDLE_BYTES);

  constructor(nodeBytes: number) {
    this.nodes = new Nodes(newKeyspaceState(new OpenViews()).blocks, nodeBytes);
    this.stream = new StreamItems(this.nodes);
    this.stream.create();
  }

  /** Stores the stream and opens it again, as between two commands. */
  reopen(): void {
    this.stream.save(this.handle, 0);
    this.stream.open(this.handle, 0);
  }

  readonly drop = (root: number): void => {
    const unused = new StreamItems(this.nodes);
    unused.tree.open(root, 0);
    while (!unused.tree.dismantle(1000));
  };

  /** What the items count, which must be what the tree says. */
  get charge(): number {
    const { tree } = this.stream;
    let charge = 0;
    tree.seekAt(0);
    for (let more = tree.exists(); more; more = tree.next()) {
      tree.read();
      charge += this.nodes.end - this.nodes.start + 4;
    }
    return charge;
  }

  entries(first = 0n, last = ID_MAX): [StreamId, ...string[]][] {
    const { stream, nodes } = this;
    const { from, count } = stream.blocks(first, last);
    const found: [StreamId, ...string[]][] = [];
    for (let index = from; index < from + count; index++) {
      stream.tree.seekAt(index);
      stream.tree.read();
      const { bytes, start } = nodes;
      const block = new StreamBlock(bytes, start);
      for (const entry of block.entries) {
        if (entry.id < first || entry.id > last) continue;
        const at = block.stringsOf(entry, bytes, start);
        const strings: string[] = [];
        for (let each = 0; each < at.length; each += 2) {
          strings.push(textOf(bytes.subarray(start + at[each]!, start + at[each + 1]!)));
        }
        found.push([entry.id, ...strings]);
      }
    }
    return found;
  }
}

const half = fc.oneof(fc.bigInt(0n, 300n), fc.bigInt(0n, 2n ** 64n - 1n), fc.bigInt(0n, 2n ** 48n));
const anyId = fc.tuple(half, half).map(([time, sequence]) => (time << 64n) | sequence);

test('IDs are stored in bytes that sort like them', () => {
  const stored = (id: StreamId) => {
    const bytes = new Uint8Array(20);
    return Buffer.from(bytes.subarray(0, writeId(bytes, 0, id)));
  };
  fc.assert(
    fc.property(anyId, anyId, (one, other) => {
      expect(readId(stored(one), 0)).toBe(one);
      expect(Buffer.compare(stored(one), stored(other))).toBe(
        one < other ? -1 : one > other ? 1 : 0,
      );
      if (one !== other) expect(stored(one).indexOf(stored(other))).not.toBe(0);
    }),
    { numRuns: 10 * runs, seed: 1 },
  );
});

test('entries are an ordered map', () => {
  const strings = fc.constantFrom(
    ['a', '1'],
    ['a', '2'],
    ['a', '1', 'b', ''],
    ['', 'x'.repeat(300)],
    ['long', 'y'.repeat(5000)],
    ['b', '1', 'b', '2'],
  );
  const pause = fc.constantFrom(1n, 1n, 2n, 300n, 1n << 64n, 3n << 64n, 100n << 64n, 9999n << 64n);
  const step = fc.record({
    kind: fc.constantFrom('add', 'add', 'add', 'add', 'delete', 'trim', 'coarse', 'min'),
    count: fc.nat(40),
    strings,
    pause,
    at: fc.nat(1000),
  });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), fc.constantFrom(128, 2048), (steps, size) => {
      const world = new World(size);
      const { stream } = world;
      let model: [StreamId, ...string[]][] = [];
      let last = 5n << 64n;
      for (const { kind, count, strings, pause, at } of steps) {
        const idAt = model.length === 0 ? last : model[at % model.length]![0];
        if (kind === 'add') {
          for (let left = count; left > 0; left--) {
            last += pause;
            stream.add(last, strings.map(rangeOf));
            model.push([last, ...strings]);
          }
        } else if (kind === 'delete') {
          expect(stream.delete(idAt)).toBe(model.length > 0);
          expect(stream.delete(idAt)).toBe(false);
          model = model.filter(([id]) => id !== idAt);
        } else {
          const trim = kind === 'min' ? { minId: idAt } : { maxLength: count };
          const isCoarse = kind === 'coarse';
          const most = isCoarse ? 30 : Number.POSITIVE_INFINITY;
          const before = model.length;
          const removed = stream.trim({ ...trim, isCoarse, most }, world.drop);
          if (isCoarse) expect(before - removed).toBeGreaterThanOrEqual(Math.min(count, before));
          else if (kind === 'min') expect(removed).toBe(model.filter(([id]) => id < idAt).length);
          else expect(removed).toBe(Math.max(0, before - count));
          model = model.slice(removed);
        }
        world.reopen();
        expect(stream.count).toBe(model.length);
        expect(stream.lastId).toBe(last === 5n << 64n ? 0n : last);
        expect(stream.firstId).toBe(model[0]?.[0] ?? 0n);
        expect(stream.newestId).toBe(model.at(-1)?.[0] ?? 0n);
        expect(stream.has(idAt)).toBe(model.some(([id]) => id === idAt));
        expect(world.entries(idAt, idAt + pause)).toEqual(
          model.filter(([id]) => id >= idAt && id <= idAt + pause),
        );
      }
      expect(world.entries()).toEqual(model);
      expect(stream.tree.charge).toBe(world.charge);
    }),
    { numRuns: runs, seed: 2 },
  );
});

test('groups have consumers with pending entries', () => {
  const name = fc.constantFrom('', 'a', 'a\0', 'a\0b', 'ab', 'worker', 'x'.repeat(400));
  const id = fc.integer({ min: 1, max: 30 }).map((time) => BigInt(time) << 64n);
  const kind = fc.constantFrom('put', 'put', 'put', 'put', 'ack', 'remove', 'removeGroup');
  const step = fc.tuple(kind, name, name, id);
  type Model = Map<string, Map<string, Set<StreamId>>>;
  fc.assert(
    fc.property(fc.array(step, { maxLength: 150 }), fc.constantFrom(128, 2048), (steps, size) => {
      const world = new World(size);
      const { groups } = world.stream;
      world.stream.add(1n, [rangeOf('f'), rangeOf('v')]);
      const model: Model = new Map();
      for (const [kind, groupText, consumerText, id] of steps) {
        const [groupName, consumerName] = [bytesOf(groupText), bytesOf(consumerText)];
        let group = groups.find(groupName);
        expect(group !== null).toBe(model.has(groupText));
        if (kind === 'removeGroup') {
          if (group !== null) groups.remove(group, world.drop);
          model.delete(groupText);
          world.reopen();
          continue;
        }
        group ??= groups.add(groupName, 7n, null);
        const inGroup = model.get(groupText) ?? new Map<string, Set<StreamId>>();
        model.set(groupText, inGroup);
        const held = groups.findPending(group, id);
        let consumer = groups.findConsumer(group, consumerName);
        expect(consumer !== null).toBe(inGroup.has(consumerText));
        if (kind === 'put') {
          consumer ??= groups.addConsumer(group, consumerName, 2 ** 40 + 1);
          const delivery = { id, deliveredMs: 2 ** 41 + 5, deliveries: 300n };
          groups.assign(group, delivery, held, consumer);
          expect(groups.findPending(group, id)).toEqual({ ...delivery, consumer: consumer.number });
          groups.saveConsumer(group, consumer);
          for (const ids of inGroup.values()) ids.delete(id);
          inGroup.set(consumerText, (inGroup.get(consumerText) ?? new Set()).add(id));
        } else if (kind === 'ack' && held !== null) {
          groups.removePending(group, held);
          for (const ids of inGroup.values()) ids.delete(id);
        } else if (kind === 'remove' && consumer !== null) {
          groups.removeConsumer(group, consumer, world.drop);
          inGroup.delete(consumerText);
        }
        groups.save(group);
        world.reopen();
      }
      const sorted = <Value>(map: ReadonlyMap<string, Value>) =>
        [...map].sort(([one], [other]) => Buffer.compare(bytesOf(one), bytesOf(other)));
      expect(groups.count).toBe(model.size);
      const all = groups.all();
      expect(all.map(({ name }) => textOf(name))).toEqual(sorted(model).map(([name]) => name));
      for (const group of all) {
        const expected = model.get(textOf(group.name))!;
        const consumers = groups.consumers(group);
        const found = consumers.map(({ name, number, pending }) => {
          const ids = groups.idsOf(group, number);
          expect(ids.length).toBe(pending);
          return [textOf(name), ids];
        });
        const byTime = (ids: Iterable<StreamId>) =>
          [...ids].sort((one, other) => Number(one - other));
        expect(found).toEqual(sorted(expected).map(([name, ids]) => [name, byTime(ids)]));
        const ids = byTime([...expected.values()].flatMap((each) => [...each]));
        expect(groups.pendingFrom(group, 0n, 1000).map(({ id }) => id)).toEqual(ids);
        expect([group.pending, group.consumers]).toEqual([ids.length, expected.size]);
        if (ids.length > 0) expect(groups.lastPending(group)).toBe(ids.at(-1));
        groups.remove(group, world.drop);
      }
      // Only the facts and the entry are left.
      expect(world.stream.tree.size).toBe(2);
      expect(world.stream.tree.charge).toBe(world.charge);
    }),
    { numRuns: runs, seed: 3 },
  );
});
