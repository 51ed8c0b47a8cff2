/** A check leaves most of the time to clients, whatever the sizes of the chunks are. */
import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { nodeLimits } from '../../../src/node/limits.js';
import { SpooledView } from '../../../src/node/snapshots/spooled-view.js';
import { OwnDigest, type OwnDigestOptions } from '../../../src/node/verify/own-digest.js';
import type { StateView } from '../../../src/statemachine/state-machine.js';

const bytesPerMs = 512 * 1024;
const totalBytes = 4 * 2 ** 20;

/** Hashes the chunks with a clock that advances only by the bytes that are read, and by pauses. */
async function digestOf(chunks: readonly Uint8Array[]) {
  const times = { workMs: 0, restMs: 0, longestStepMs: 0 };
  const clock = {
    monotonicMs: () => times.workMs + times.restMs,
    nextIteration: (run: () => void) => run(),
    after(ms: number, run: () => void) {
      times.restMs += ms;
      run();
    },
  };
  function boundView(view: StateView) {
    const next = () => {
      const piece = view.next();
      const ms = (piece?.length ?? 0) / bytesPerMs;
      times.workMs += ms;
      times.longestStepMs = Math.max(times.longestStepMs, ms);
      return piece;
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
    snapshotter: { isSaving: false, reservations: 0, boundView },
  } as unknown as OwnDigestOptions);
  own.begin({ copiedIndex: 0, copiedFrom: null, wrongIndex: 0 });
  await expect.poll(() => own.last!.found, { interval: 1 }).not.toBeNull();
  return { found: own.last!.found, ...times };
}

it.each([4096, 300_001, 2 ** 20])('chunks of %i bytes are hashed in short steps', async (bytes) => {
  const chunks = Array.from({ length: Math.floor(totalBytes / bytes) }, (_, nth) =>
    Buffer.alloc(bytes, `chunk ${nth}`),
  );
  const { found, workMs, restMs, longestStepMs } = await digestOf([Buffer.alloc(0), ...chunks]);
  const digest = createHash('sha1').update(Buffer.concat(chunks)).digest('hex');
  expect(found).toMatchObject({ digest });
  expect(longestStepMs).toBeLessThanOrEqual(nodeLimits.digestStepBytesMax / bytesPerMs);
  expect(restMs).toBeGreaterThan(workMs * nodeLimits.snapshotRestShare - 1);
});
