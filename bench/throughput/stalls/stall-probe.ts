/**
 * Preloaded into a node (--import): writes down each time its event loop came late, and how much
 * of that the main thread spent computing and how much waiting for a CPU that others had. One JSON
 * line each to `stalls.jsonl` in the node's working directory.
 */
import { appendFileSync, openSync, readSync } from 'node:fs';

export interface Stall {
  readonly atMs: number;
  readonly lateMs: number;
  readonly computingMs: number;
  readonly waitingMs: number;
}

export const stallsFile = 'stalls.jsonl';
const periodMs = 2;
const notedMs = 4;
const line = Buffer.alloc(128);

/** Linux: nanoseconds that the main thread ran, and that it was runnable and did not run. */
function scheduled(file: number): readonly [number, number] {
  const length = readSync(file, line, 0, line.length, 0);
  const [ran, waited] = line.toString('latin1', 0, length).split(' ');
  return [Number(ran) / 1e6, Number(waited) / 1e6];
}

export function watchStalls(): void {
  // The file stays open, because the time of the probe counts as that of the node.
  const file = openSync('/proc/self/schedstat', 'r');
  let before = performance.now();
  let [ranBefore, waitedBefore] = scheduled(file);
  setInterval(() => {
    const now = performance.now();
    const [ran, waited] = scheduled(file);
    const lateMs = now - before - periodMs;
    if (lateMs >= notedMs) {
      const stall: Stall = {
        atMs: Date.now(),
        lateMs,
        computingMs: ran - ranBefore,
        waitingMs: waited - waitedBefore,
      };
      appendFileSync(stallsFile, `${JSON.stringify(stall)}\n`);
    }
    [before, ranBefore, waitedBefore] = [performance.now(), ran, waited];
  }, periodMs).unref();
}
