/**
 * A node's digest is a hash of its memory. After an upgrade, each node replays the log from a
 * different snapshot, so an old entry must put every byte where its own release put it.
 */
import { expect, it } from 'vitest';
import { StateMachine } from '../../../../../src/statemachine/state-machine.js';
import { digestsOf } from '../released-machine.js';
import { entriesPerDigest, logsOf, recordedReleases } from './recordings.js';

it.for(recordedReleases)('each entry changes the state as it did in release %s', (release) => {
  const logs = logsOf(release);
  // The scripts and transactions take much longer than the single commands.
  for (const name of process.env.TESTS === 'system' ? ['commands'] : Object.keys(logs)) {
    const { entries, digests } = logs[name]!;
    expect(digestsOf(new StateMachine(), entries, entriesPerDigest), name).toEqual(digests);
  }
});
