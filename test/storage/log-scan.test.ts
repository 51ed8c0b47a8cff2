/** A start reads the data of old entries only if it must keep them. */
import { expect, it } from 'vitest';
import type { Entry, HardState } from '../../src/raft/types.js';
import { type EntrySpan, LogScan } from '../../src/storage/log-scan.js';
import { command, configEntry, configurationOf, generator } from '../raft/support.js';

const members = configurationOf(['n1', 'n2', 'n3']);

function randomEntries(random: (bound: number) => number): Entry[] {
  let term = 1;
  return Array.from({ length: 1 + random(30) }, (_, at) => {
    if (random(5) === 0) term++;
    if (random(6) === 0) return configEntry(term, at + 1, members);
    return command(term, at + 1, 'x'.repeat(random(50)));
  });
}

/** Joins neighbours of one term at random, as those of one record of the journal are. */
function spansIn(entries: readonly Entry[], random: (bound: number) => number): EntrySpan[] {
  const spans: EntrySpan[] = [];
  for (const { index, term, data, configuration, kind } of entries) {
    const whole = configuration === null ? null : { index, term, kind, data, configuration };
    const before = spans.at(-1);
    const canJoin = whole === null && before?.configuration === null && before.term === term;
    if (canJoin && random(2) === 0) {
      spans[spans.length - 1] = { ...before, last: index, bytes: before.bytes + data.length };
    } else
      spans.push({ first: index, last: index, term, bytes: data.length, configuration: whole });
  }
  return spans;
}

it('finds the same log whether it gets the data of old entries or not', () => {
  for (let seed = 0; seed < 500; seed++) {
    const random = generator(seed);
    const entries = randomEntries(random);
    const commit = random(entries.length + 1);
    const windowBytesMax = random(500);
    // LevelDB has the first entries, which are always read as a whole.
    const inLevel = random(entries.length + 1);
    const newScan = () => new LogScan(null, 1, 0, windowBytesMax, commit);
    const whole = newScan();
    for (const entry of entries) whole.take(entry.index, entry);
    const scan = newScan();
    for (const entry of entries.slice(0, inLevel)) scan.take(entry.index, entry);
    scan.skipOld(spansIn(entries.slice(inLevel), random));
    for (const entry of entries.slice(scan.lastIndex)) scan.take(entry.index, entry);
    const hardState: HardState = { term: 99, votedFor: null, commit };
    expect(scan.result(hardState), `seed ${seed}`).toEqual(whole.result(hardState));
    expect(scan.terms).toEqual(whole.terms);
  }
});
