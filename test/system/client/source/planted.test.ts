/** The seeded check of caches with a source finds bugs in the relay and in the proof. */
import { expect, it, onTestFinished } from 'vitest';
import { elapsedMs } from '../../../../src/client/clock.js';
import { Agreement } from '../../../../src/client/source/agreement.js';
import { Proofs } from '../../../../src/client/source/proofs.js';
import { ProvenReads } from '../../../../src/client/source/proven-reads.js';
import { Relay } from '../../../../src/client/source/relay.js';
import { checkSource } from '../../../harness/caching/source-check.js';
import { type Inside, type Plant, replace } from '../../../harness/sim/planted/plant.js';

const returning = (value: unknown) => () => () => value;

const without = (kind: string) => (apply: Inside) =>
  function (this: Inside, rows: string[][]) {
    const others = rows.filter(
      ([each, name]) => each !== kind || (kind === 'clear' && name !== ''),
    );
    return apply.call(this, others);
  };

const datedByItsEnd = (take: Inside) =>
  function (this: Inside, ...args: unknown[]) {
    for (const pass of this.passes.values()) pass.atMs = elapsedMs();
    take.apply(this, args);
  };

const unchecked = () =>
  function (this: Inside, keys: string[]) {
    return this.reads.read(keys);
  };

const bugs: readonly (readonly [rule: number, name: string, Plant])[] = [
  [1, 'the relay skips tags', replace(Relay, 'apply', without('tag'))],
  [1, 'the relay never clears the prefix', replace(Relay, 'apply', without('clear'))],
  [1, 'receipts are not compared', replace(Relay, 'continuesFrom', returning(true))],
  [1, 'a proof is dated by its end', replace(Proofs, 'takeProof', datedByItsEnd)],
  [1, 'a proof never lapses', replace(Agreement, 'provenUntilMs', returning(Number.MAX_VALUE))],
  [1, 'reads of the cluster need no proof', replace(ProvenReads, 'read', unchecked)],
  [1, 'caughtUp does not wait for a pass', replace(Agreement, 'caughtUp', returning(undefined))],
  [3, 'each pass clears the prefix', replace(Relay, 'continuesFrom', returning(false))],
];

it.each(bugs)('rule %i: %s', async (rule, _, plant) => {
  onTestFinished(plant());
  let isFound = false;
  for (let seed = 1; seed <= 200 && !isFound; seed++) {
    isFound = (await checkSource(seed)).some((each) => each.rule === rule);
  }
  expect(isFound).toBe(true);
});
