import { expect, it } from 'vitest';
import { MiB } from '../../../src/limits.js';
import { AppliedState } from '../../../src/node/consensus/applied-state.js';
import { ChangeSignal } from '../../../src/node/consensus/change-signal.js';
import { Governor, type GovernorOptions } from '../../../src/node/memory/governor.js';
import { planMemory } from '../../../src/node/memory/plan.js';

/** Returns the number of full collections while the buffers of a starting node grow by 300 MiB. */
function countCollections(areKeys: boolean): number {
  const state = new AppliedState({ wallMs: () => 0 }, new ChangeSignal());
  const checks: (() => void)[] = [];
  let [bytes, collections] = [0, 0];
  const collect = async () => collections++;
  const known = { bufferBytes: () => bytes, collect, collectInSteps: collect };
  const size = { limitBytes: 1024 * MiB, ioProcesses: 0 };
  new Governor({
    clock: { after: () => {}, every: (_: number, run: () => void) => checks.push(run) },
    memory: { shares: planMemory(size, { maxmemory: 0, clientsBytes: 32 * MiB }) },
    state,
    derivedBytes: () => 0,
    heap: new Proxy(known, { get: (_, name) => Reflect.get(known, name) ?? (() => 0) }),
  } as unknown as GovernorOptions);
  for (; bytes < 300 * MiB; bytes += MiB) {
    if (areKeys) state.loadingProgress.restoredBytes = bytes;
    for (const check of checks) check();
  }
  return collections;
}

it('does not take the keys of a snapshot that is being loaded for garbage', () => {
  expect(countCollections(false)).toBeGreaterThan(0);
  expect(countCollections(true)).toBe(0);
});
