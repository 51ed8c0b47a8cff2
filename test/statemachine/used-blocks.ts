/** Finds memory that removed values have left behind. */
import { expect } from 'vitest';
import type { Keyspace } from '../../src/statemachine/keyspace/keyspace.js';
import { classBytes } from '../../src/statemachine/keyspace/memory/size-classes.js';
import type { CommandMachine } from './command-machine.js';

/** Removes the keys, which must be all, and returns the number of blocks that are still in use. */
export function blocksWithout(machine: CommandMachine, keys: Iterable<string>): number {
  const { keyspace } = machine.machine;
  for (const key of keys) machine.run('DEL', key);
  while (keyspace.workOwed) machine.run('DBSIZE');
  expect(keyspace.usedBytes).toBe(0);
  const { pages, pageMeta } = keyspace.nodes.blocks;
  let used = 0;
  for (let page = 0; page < pages.pageCount; page++) used += pageMeta.get(page * 8 + 1);
  return used;
}

/** Returns the total size of all blocks and buffers in use, also of those that are to be freed. */
export function allocatedBytes({ nodes }: Keyspace): number {
  const { own, pages, pageMeta } = nodes.blocks;
  let bytes = own.bytes.reduce((sum, { length }) => sum + length, 0);
  for (let page = 0; page < pages.pageCount; page++) {
    const sizeClass = pageMeta.get(page * 8) - 1;
    if (sizeClass >= 0) bytes += pageMeta.get(page * 8 + 1) * classBytes(sizeClass);
  }
  return bytes;
}
