/** A digest covers each bit, and leaves most of the time to clients. */
import { expect, it } from 'vitest';
import { nodeLimits } from '../../../src/node/limits.js';
import { SpooledView } from '../../../src/node/snapshots/spooled-view.js';
import { OwnDigest, type OwnDigestOptions } from '../../../src/node/verify/own-digest.js';
import type { Digest } from '../../../src/node/verify/verdict.js';
import type { StateView } from '../../../src/statemachine/state-machine.js';

const bytesPerMs = 512 * 1024;
const totalBytes = 4 * 2 ** 20;

/** Hashes the chunks with a clock that advances only by the bytes that are read, and by pauses. */
async function digestOf(chunks: readonly Uint8Array[]) {
  const times = { workMs: 0, restMs: 0 };
  const clock = {
    monotonicMs: () => times.workMs + times.restMs,
    nextIteration: (run: () => void) => run(),
    after(ms: number, run: () => void) {
      times.restMs += ms;
      run();
    },
  };
  function limitViewMemory(view: StateView) {
    const next = () => {
      const chunk = view.next();
      times.workMs += (chunk?.length ?? 0) / bytesPerMs;
      return chunk;
    };
    const sizes = { changedBytes: () => 0, changedBytesMax: totalBytes, viewBytes: totalBytes };
    return new SpooledView({
      view: { ...view, next },
      clock,
      openSpool: async () => null,
      ...sizes,
    });
  }
  const left = [...chunks];
  const view = { next: () => left.shift() ?? null, close() {}, giveBack: () => false };
  const own = new OwnDigest({
    clock,
    state: { machine: { appliedIndex: 1, keyspace: {}, openSnapshot: () => view } },
    snapshotter: { isSaving: false, reserve: () => () => {} },
    viewLimiter: { limit: limitViewMemory },
  } as unknown as OwnDigestOptions);
  own.begin({ copiedIndex: 0, copiedFrom: null, wrongIndex: 0 });
  await expect.poll(() => own.last!.found, { interval: 1 }).not.toBeNull();
  return { found: own.last!.found, ...times };
}

it.each([4096, 2 ** 20])('pauses have their share of the time with chunks of %i', async (bytes) => {
  const chunks = Array.from({ length: totalBytes / bytes }, () => Buffer.alloc(bytes));
  const { workMs, restMs } = await digestOf(chunks);
  expect(workMs).toBe(totalBytes / bytesPerMs);
  expect(restMs).toBeGreaterThan(workMs * nodeLimits.snapshotPauseFactor - 1);
});

it('each flipped bit, added zero and swap of chunks gives another digest', async () => {
  const chunks = () => [5, 0, 16, 19].map((bytes, nth) => Buffer.alloc(bytes, nth));
  const variants = [chunks(), chunks().reverse(), [...chunks(), Buffer.alloc(1)]];
  for (const [nth, { length }] of chunks().entries()) {
    for (let bit = 0; bit < 8 * length; bit++) {
      const changed = chunks();
      changed[nth]![bit >> 3]! ^= 1 << (bit & 7);
      variants.push(changed);
    }
  }
  const results = await Promise.all([...variants, chunks()].map(digestOf));
  const digests = results.map(({ found }) => (found as Digest).digest);
  expect(new Set(digests).size).toBe(variants.length);
  // Nodes on all platforms and versions of Node.js must get this value.
  expect(digests.at(-1)).toBe('d8e355c8a856aa5e9f08dff4a175a581');
});
