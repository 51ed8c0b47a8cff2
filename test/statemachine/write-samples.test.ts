/** The tests of determinism and of upgrades take their commands from write-samples.ts. */
import { expect, it } from 'vitest';
import { newestLevel } from '../../src/levels.js';
import { writesOf } from './log-maker.js';
import { writeSamples } from './write-samples.js';

it('every write command of the table has a sample', () => {
  expect(Object.keys(writeSamples).sort()).toEqual(writesOf(newestLevel()).sort());
});
