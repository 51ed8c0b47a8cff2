/** The seeded check of caches with a source finds bugs in the relay and in the proof. */
import { elapsedMs } from '../../../../src/client/clock.js';
import { Agreement } from '../../../../src/client/source/agreement.js';
import { Proofs } from '../../../../src/client/source/proofs.js';
import { ProvenReads } from '../../../../src/client/source/proven-reads.js';
import { Relay } from '../../../../src/client/source/relay.js';
import { type Bug, findsEach } from '../../../harness/caching/planted.js';
import { checkSource } from '../../../harness/caching/source-check.js';
import { type Inside, replace } from '../../../harness/sim/planted/plant.js';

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

const bugs: readonly Bug[] = [
  [1, 'the relay skips tags', 8, replace(Relay, 'apply', without('tag'))],
  [1, 'the relay never clears the prefix', 12, replace(Relay, 'apply', without('clear'))],
  [1, 'receipts are not compared', 37, replace(Relay, 'continuesFrom', returning(true))],
  [1, 'a proof is dated by its end', 33, replace(Proofs, 'takeProof', datedByItsEnd)],
  [1, 'a proof never lapses', 9, replace(Agreement, 'provenUntilMs', returning(Number.MAX_VALUE))],
  [1, 'reads of the cluster need no proof', 6, replace(ProvenReads, 'read', unchecked)],
  [1, 'caughtUp does not wait for a pass', 2, replace(Agreement, 'caughtUp', returning(undefined))],
  [3, 'each pass clears the prefix', 8, replace(Relay, 'continuesFrom', returning(false))],
];

findsEach(bugs, checkSource);
