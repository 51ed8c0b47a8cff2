/**
 * Random commands on hashes whose fields expire, while keys are evicted, copied and moved, and the
 * wall clock is corrected. Each such hash has one timer, for the field that expires first, and the
 * charges of all keys add up.
 */

import { afterEach, expect, it } from 'vitest';
import { newestLevel } from '../../../../src/levels.js';
import { encodeWallClock } from '../../../../src/statemachine/entries/batch-format.js';
import type { Keyspace } from '../../../../src/statemachine/keyspace/keyspace.js';
import { ABSENT } from '../../../../src/statemachine/keyspace/keyspace-view.js';
import type { KeyspaceState } from '../../../../src/statemachine/keyspace/state/keyspace-state.js';
import { useLimits } from '../../../harness/sim/profile.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine } from '../../command-machine.js';
import { random } from '../keyspace-helpers.js';

const hashType = 8;
let restoreLimits = () => {};
afterEach(() => restoreLimits());

function checkTimers(keyspace: Keyspace): void {
  const { state } = keyspace as unknown as { readonly state: KeyspaceState };
  const { records, timers, expiring } = state;
  let [charge, timerCount, timedCount] = [0, 0, 0];
  for (let slot = 0; slot < keyspace.recordLimit; slot++) {
    if (records.isTimer(slot)) timerCount++;
    if (!records.isHeld(slot)) continue;
    charge += keyspace.charge(slot);
    if (records.typeOf(slot) !== hashType) continue;
    const { bytes, start } = state.valueAt(slot);
    expiring.open(bytes, start);
    const timer = timers.of(slot);
    expect(timer !== ABSENT).toBe(expiring.hasDeadlines);
    if (timer === ABSENT) continue;
    timedCount++;
    expect(timers.ownerOf(timer)).toBe(slot);
    if (!keyspace.expiry.isCorrecting) expect(records.dueMs(timer)).toBe(expiring.nextDueMs);
  }
  expect(timerCount).toBe(timedCount);
  expect(charge).toBe(keyspace.usedBytes);
}

type Draw = (below: number) => number;

function nextCommand(below: Draw, wallMs: number): string[] {
  const [key, other] = [`h${below(12)}`, `h${below(12)}`];
  const count = 1 + below(below(20) === 0 ? 200 : 4);
  const fields = Array.from({ length: count }, () => `field:${below(400)}`);
  const pairs = fields.flatMap((field) => [field, 'v'.repeat(below(below(30) === 0 ? 700 : 20))]);
  const list = ['FIELDS', String(count)];
  const chance = below(100);
  if (chance < 25) return ['HSETEX', key, 'PX', String(1 + below(900)), ...list, ...pairs];
  if (chance < 40) return ['HSET', key, ...pairs];
  if (chance < 60) return ['HPEXPIREAT', key, String(wallMs + below(900)), ...list, ...fields];
  if (chance < 66) return ['HPERSIST', key, ...list, ...fields];
  if (chance < 72) return ['HGETDEL', key, ...list, ...fields];
  if (chance < 76) return ['COPY', key, other, 'REPLACE'];
  if (chance < 80) return ['RENAME', key, other];
  if (chance < 83) return ['MOVE', key, '1'];
  if (chance < 84) return ['SWAPDB', '0', '1'];
  if (chance < 86) return ['EXPIRE', key, '1'];
  return chance < 88 ? ['SET', key, 'text'] : ['SET', `s${below(60)}`, 'x'.repeat(below(2000))];
}

it.each(
  byTier({ quick: 1 }, [
    ['allkeys-tlru', 1],
    ['volatile-tlru', 2],
    ['tlru-due', 3],
  ]),
)('timers agree with the hashes under %s', (policy, seed) => {
  restoreLimits = useLimits({
    expirePerEntryMax: 3,
    deadlinesSeenPerEntryMax: 5,
    deadlinesMovedPerEntryMax: 2,
  });
  const below = random(seed * 123_457);
  const settings = { level: String(newestLevel()), maxmemory: '60000', 'maxmemory-policy': policy };
  const machine = new CommandMachine(Object.entries(settings));
  const { keyspace } = machine.machine;
  for (let step = 0; step < byTier({ quick: 1250, usual: 2500, full: 20_000 }); step++) {
    if (below(8) === 0) machine.nowMs += below(50);
    if (below(500) === 0) machine.replay(encodeWallClock(machine.nowMs, 1, below(2000) - 1000));
    machine.run(...nextCommand(below, machine.nowMs + keyspace.wallAheadMs));
    if (step % 50 === 0) checkTimers(keyspace);
  }
  expect(keyspace.stats.evicted).toBeGreaterThan(0);
});
