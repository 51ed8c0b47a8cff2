/** The seeded check of sources finds bugs in the deadline that protects plain readers. */
import { elapsedMs } from '../../../src/client/clock.js';
import { DeadlineKeeper } from '../../../src/relay/deadline-keeper.js';
import { RelayDeadlines } from '../../../src/statemachine/keyspace/state/relay-deadlines.js';
import { type Bug, findsEach } from '../../harness/caching/planted.js';
import { checkSource } from '../../harness/caching/source-check.js';
import { type Inside, replace } from '../../harness/sim/planted/plant.js';

const endedAtMs = new WeakMap<object, number>();

const sinceItsEnd = () =>
  function (this: Inside) {
    const { proof } = this.parts.agreement;
    if (!endedAtMs.has(proof)) endedAtMs.set(proof, elapsedMs());
    return elapsedMs() - endedAtMs.get(proof)!;
  };

const returning = (value: unknown) => () => () => value;

const bugs: readonly Bug[] = [
  [
    1,
    'a deadline counts from the end of a pass',
    6,
    replace(DeadlineKeeper, 'proofAgeMs', sinceItsEnd),
  ],
  [1, 'reads ignore the deadline', 1, replace(RelayDeadlines, 'hides', returning(false))],
  [3, 'the deadline is never moved', 1, replace(DeadlineKeeper, 'tick', returning(undefined))],
];

findsEach(bugs, (seed) => checkSource(seed, { hasPlainReaders: true }));
