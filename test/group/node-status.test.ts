/** Every condition of a node with its effects. A dash means that it has none. */
import { expect, it } from 'vitest';
import {
  type Condition,
  conditionBits,
  statusOf,
  storingMembers,
} from '../../src/group/node-status.js';

const effects = `
condition    reads           writes          logins      feeds      failedChecks
wrongData    wrong-data      wrong-data      provisional wrong-data caught-up
stuck        stuck           stuck           provisional stuck      caught-up
loading      loading         loading         -           loading    loaded
leftBehind   hung-disk       hung-disk       provisional hung-disk  caught-up
hungDisk     -               -               provisional -          -
noCluster    no-leader       no-leader       local       -          leader-known
noLeader     no-leader       no-leader       local       -          leader-known
oldLevel     loading         loading         -           loading    caught-up
starting     -               -               -           -          caught-up
lagging      -               -               -           -          caught-up
stalled      -               -               provisional -          -
installing   -               -               -           -          -
following    -               not-leader      -           -          -
newLeader    -               new-leader      -           -          -
held         changing-leader changing-leader -           -          -
transferring -               changing-leader -           -          -
fullLog      -               overloaded      -           -          -`;

const furtherEffects = `
condition    localReads      batches         forwarding  closes  isStalled
wrongData    wrong-data      -               -           all     true
stuck        stuck           -               -           waiting true
loading      loading         loading         -           -       -
leftBehind   -               -               -           -       true
hungDisk     -               -               -           -       true
noCluster    no-leader       no-leader       -           -       -
noLeader     -               no-leader       -           -       -
oldLevel     loading         loading         -           -       -
starting     -               -               -           -       -
lagging      -               -               -           -       -
stalled      -               -               -           -       true
installing   catching-up     -               catching-up -       -
following    -               not-leader      -           -       -
newLeader    -               new-leader      -           -       -
held         changing-leader changing-leader -           -       -
transferring -               changing-leader -           -       -
fullLog      -               overloaded      -           -       -`;

const healthy = statusOf(0);

it('a node without any condition may do everything', () => {
  const set = Object.entries(healthy).filter(([, value]) => value && String(value) !== '');
  expect(Object.fromEntries(set)).toEqual({ logins: 'confirmed', closes: 'none' });
});

it.each([effects, furtherEffects])(
  'each condition has its effects, and the first wins (%#)',
  (text) => {
    const [head, ...rows] = text
      .trim()
      .split('\n')
      .map((line) => line.split(/ +/));
    expect(rows.map(([name]) => name)).toEqual(Object.keys(conditionBits));
    const columns = head!.slice(1) as (keyof typeof healthy)[];
    for (const [at, [first, ...ofFirst]] of rows.entries()) {
      // The first pair is the condition alone.
      for (const [second, ...ofSecond] of rows.slice(at)) {
        const status = statusOf(
          conditionBits[first as Condition] | conditionBits[second as Condition],
        );
        for (const [nth, column] of columns.entries()) {
          const named = [ofFirst[nth], ofSecond[nth]].filter((effect) => effect !== '-');
          const what = `${column} with ${first} and ${second}`;
          if (column === 'failedChecks')
            expect(new Set(status[column]), what).toEqual(new Set(named));
          else expect(String(status[column]), what).toBe(named[0] ?? String(healthy[column]));
        }
      }
    }
  },
);

it('all members that answer can store entries, unless their disks hang', () => {
  const ailments = [null, 'hung-disk', 'slow-disk', 'pauses', 'wrong-data', null] as const;
  const storing = storingMembers('01234', (id) => ({ ailment: ailments[Number(id)]! }));
  expect([...storing]).toEqual(['0', '2', '3', '4']);
});
