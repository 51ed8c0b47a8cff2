/** The undo log against a model that copies the whole page at each savepoint. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { newHeader } from '../../../../src/statemachine/keyspace/memory/header.js';
import {
  RegionUndo,
  type UndoableRegion,
  UndoLog,
} from '../../../../src/statemachine/keyspace/memory/undo-log.js';

const unitBytes = 64;
/** The last unit is shorter, and a copy of all needs a second piece of memory. */
const pageBytes = 1100 * unitBytes + 8;

const length = fc.oneof(...[100, 5000, pageBytes].map((max) => fc.integer({ min: 1, max })));
const step = fc.oneof(
  fc.constantFrom('begin', 'begin', 'end', 'undo'),
  fc.record({ start: fc.nat(pageBytes - 1), length }),
);

function onePage(bytes: Buffer): UndoableRegion {
  const region = { kind: 1, pageCount: 1, words: [new Int32Array(bytes.buffer)], cutTo() {} };
  return Object.assign(region, { undo: new RegionUndo(region as never, unitBytes) }) as never;
}

it('undoes nested savepoints, and counts each changed unit once in each', () => {
  const property = fc.property(fc.array(step, { minLength: 20 }), (steps) => {
    const bytes = Buffer.alloc(pageBytes, 'not aligned');
    const region = onePage(bytes);
    const log = new UndoLog([region], newHeader());
    const open: { before: Buffer; units: Set<number> }[] = [];
    for (const [nth, each] of steps.entries()) {
      if (typeof each === 'object') {
        const end = Math.min(pageBytes, each.start + each.length);
        region.undo.saveRange(0, each.start, end);
        bytes.fill(`step ${nth}`, each.start, end);
        for (let unit = Math.floor(each.start / unitBytes); unit * unitBytes < end; unit++) {
          open.at(-1)?.units.add(unit);
        }
      } else if (each === 'begin') {
        log.begin();
        open.push({ before: Buffer.from(bytes), units: new Set() });
      } else if (open.length > 0) {
        const { before, units } = open.pop()!;
        log[each]();
        if (each === 'undo') expect(bytes.equals(before)).toBe(true);
        else for (const unit of units) open.at(-1)?.units.add(unit);
      }
      const kept = open.reduce((sum, { units }) => sum + units.size, 0);
      expect(region.undo.keptBytes).toBe(kept * unitBytes);
    }
  });
  fc.assert(property, { seed: 1 });
});
