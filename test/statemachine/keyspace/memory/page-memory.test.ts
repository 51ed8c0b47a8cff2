/** Pages in arenas must be zeroed, never shared, and released as a whole. */
import { describe, expect, it, vi } from 'vitest';
import { freeBuffers } from '../../../../src/runtime/free-buffers.js';
import { PageMemory } from '../../../../src/statemachine/keyspace/memory/page-memory.js';
import {
  type GranuleKeeper,
  OpenViews,
  PagedRegion,
} from '../../../../src/statemachine/keyspace/memory/paged-region.js';
import { machineLimits } from '../../../../src/statemachine/limits.js';

const perArena = 4;
const pageBytes = machineLimits.pageArenaBytes / perArena;
const alone = machineLimits.tablePagesAloneMax;

describe('PageMemory', () => {
  it('returns separate buffers first and then pages of arenas, which never overlap', () => {
    const memory = new PageMemory(pageBytes, alone);
    const pages = Array.from({ length: alone + perArena + 1 }, () => memory.take());
    expect(pages.map((page) => page.length < page.buffer.byteLength)).toEqual([
      ...new Array(alone).fill(false),
      ...new Array(perArena + 1).fill(true),
    ]);
    // The first arenas use a quarter of their buffers.
    expect(new Set(pages.map(({ buffer }) => buffer)).size).toBe(pages.length);
    expect(memory.untouchedBytes).toBe((perArena + 1) * (perArena - 1) * pageBytes);
    for (const [at, page] of pages.entries()) page.fill(at + 1);
    expect(pages.map((page) => [page[0], page[pageBytes - 1]])).toEqual(
      pages.map((_, at) => [at + 1, at + 1]),
    );
  });

  it('reuses released pages, filled with zeros', () => {
    const memory = new PageMemory(pageBytes, alone);
    const pages = Array.from({ length: alone + perArena }, () => memory.take());
    const [last] = pages.slice(-1);
    last!.fill(1);
    memory.give(last!);
    const again = memory.take();
    expect([again.buffer, again.byteOffset]).toEqual([last!.buffer, last!.byteOffset]);
    expect(again.every((byte) => byte === 0)).toBe(true);
  });

  it('gives up arenas whose pages are released, one each time that it is asked to', () => {
    const memory = new PageMemory(pageBytes, alone);
    const pages = Array.from({ length: alone + 2 * perArena }, () => memory.take());
    for (const page of pages.slice(alone)) memory.give(page);
    expect([memory.hasSurplus, memory.allocatedBytes]).toEqual([true, pages.length * pageBytes]);
    expect(memory.returnArena()).toBe(null);
    expect(memory.allocatedBytes).toBe((alone + perArena) * pageBytes);
    for (let first = 0; first < perArena; first++) expect(memory.returnArena()).toBe(null);
    expect([memory.hasSurplus, memory.allocatedBytes]).toEqual([false, alone * pageBytes]);
    const { buffer } = memory.take();
    expect(pages.some((page) => page.buffer === buffer)).toBe(false);
  });

  it('a region frees the arenas of large values only after it has moved their pages', () => {
    const region = new PagedRegion(new OpenViews(), 7, pageBytes, pageBytes);
    const pages = Array.from({ length: 40 }, (_, page) => page);
    for (const page of pages) region.addPage(page, 3 * 2 ** 20);
    for (const page of pages) region.bytes[page]!.fill(page + 1);
    const staying = pages.filter((page) => page % 7 === 0);
    for (const page of pages) if (!staying.includes(page)) region.dropPage(page);
    const free = vi.fn((arena: ArrayBuffer) => freeBuffers([new Uint8Array(arena)]));
    while (region.returnMemory(free));
    expect(free).toHaveBeenCalled();
    expect(staying.map((page) => region.bytes[page]!.at(-1)! - 1)).toEqual(staying);
  });

  it('a region moves its last pages out of sparse arenas, with their contents', () => {
    const region = new PagedRegion(new OpenViews(), 7, pageBytes, pageBytes);
    const pages = Array.from({ length: alone + 4 * perArena }, (_, page) => page);
    for (const page of pages) region.addPage(page);
    const staying = pages.filter((page) => page >= alone && page % perArena === 0);
    for (const page of staying) region.words[page]![100] = page;
    for (const page of pages.slice(alone)) if (!staying.includes(page)) region.dropPage(page);
    const sparse = region.bytes[staying.at(-1)!]!.buffer;
    while (region.returnMemory());
    expect(staying.map((page) => region.words[page]![100])).toEqual(staying);
    expect(staying.map((page) => region.bytes[page]!.buffer)).not.toContain(sparse);
    expect(region.total('allocatedBytes')).toBe((alone + perArena) * pageBytes);
  });

  it.each([
    ['separate buffer', 0],
    ['page of an arena', alone + perArena - 1],
  ])('a view keeps the contents of a removed %s although it is reused', (_, last) => {
    const views = new OpenViews();
    const region = new PagedRegion(views, 7, pageBytes, pageBytes / 2);
    for (let page = 0; page <= last; page++) region.addPage(page);
    region.bytes[last]!.fill(1);
    const kept: Uint8Array[] = [];
    views.open({
      epoch: views.nextEpoch(),
      needs: () => true,
      keep: (_region, _page, _granule, bytes) => kept.push(bytes),
    });
    const { buffer } = region.bytes[last]!;
    region.dropPage(last);
    region.addPage(last);
    expect(region.bytes[last]!.buffer).toBe(buffer);
    expect(kept.map((bytes) => [bytes.length, bytes[0]])).toEqual([
      [pageBytes / 2, 1],
      [pageBytes / 2, 1],
    ]);
  });

  it('allocates memory for copies when needed, and releases it piece by piece', () => {
    const views = new OpenViews();
    const region = new PagedRegion(views, 7, pageBytes, pageBytes);
    const copies = 2.5 * perArena;
    for (let page = 0; page < copies; page++) region.addPage(page);
    const kept: Uint8Array[] = [];
    const view: GranuleKeeper = {
      epoch: views.nextEpoch(),
      needs: () => true,
      keep: (_region, _page, _granule, bytes) => kept.push(bytes),
    };
    views.open(view);
    for (let page = 0; page < copies; page++) {
      region.bytes[page]!.fill(page + 1);
      region.guard(page, 0, 1);
    }
    expect(kept.map((bytes) => [bytes[0], bytes.at(-1)])).toEqual(
      kept.map((_, page) => [page + 1, page + 1]),
    );
    expect([kept.length, views.cowBytesTotal]).toEqual([copies, copies * pageBytes]);
    const buffers = new Set(kept.map(({ buffer }) => buffer));
    const held = () => [...buffers].reduce((sum, { byteLength }) => sum + byteLength, 0);
    expect([buffers.size, held()]).toEqual([4, copies * pageBytes]);
    views.close(view);
    // Another view is opened and closed meanwhile, as for a digest.
    expect(views.giveBack()).toBe(true);
    const other = { ...view, epoch: views.nextEpoch() };
    views.open(other);
    views.close(other);
    for (let left = held(); left > 0; left = held()) {
      expect(views.giveBack()).toBe(left > machineLimits.snapshotCopiesStepBytes);
      expect(left - held()).toBe(machineLimits.snapshotCopiesStepBytes);
    }
    expect(views.giveBack()).toBe(false);
  });
});

it('released separate buffers are reused', () => {
  const memory = new PageMemory(1024, 4);
  const pages = [1, 2, 3].map((value) => memory.take().fill(value));
  for (const page of pages) memory.give(page);
  const again = [1, 2, 3].map(() => memory.take());
  expect(again.filter((page) => pages.includes(page)).length).toBe(3);
  expect(again.flatMap((page) => [page[0], page.at(-1)])).toEqual(Array(6).fill(0));
});
