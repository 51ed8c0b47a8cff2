/** Runs the ordinary cases on a small node, and reports those that fail or exceed its limit. */
import { Redis } from 'ioredis';
import { limitMiB, type Run, startSmallNode, takePeak } from './full-node.js';
import { ordinaryCases } from './ordinary-cases.js';

interface OrdinaryRun extends Pick<Run, 'program' | 'print'> {
  /** Chooses cases by their titles. */
  readonly only?: RegExp;
}

/** Returns the faults. */
export async function runOrdinary({ program, print, only }: OrdinaryRun): Promise<string[]> {
  const faults: string[] = [];
  const cluster = await startSmallNode({ program });
  const client = new Redis({ host: '127.0.0.1', port: cluster.port('n1'), retryStrategy: null });
  try {
    for (const { title, count, prepare, run, isRefused } of ordinaryCases) {
      if (only?.test(title) === false) continue;
      if (prepare !== undefined) {
        await client.flushall();
        await prepare(client, count);
      }
      await takePeak(cluster);
      const beganMs = Date.now();
      const result = await run(client, count).then(String, String);
      const peak = await takePeak(cluster);
      const line = `${peak} MiB ${Date.now() - beganMs} ms ${title}: ${result.slice(0, 100)}`;
      print?.(line);
      const isRight = isRefused ? /command-memory-limit/.test(result) : result === String(count);
      if (!isRight || peak > limitMiB) faults.push(line);
    }
  } finally {
    client.disconnect();
    await cluster.destroy();
  }
  return faults;
}
