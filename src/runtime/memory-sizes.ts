/** Measures memory sizes that Node.js doesn't report directly or reliably. */
import { getHeapStatistics } from 'node:v8';
import { MiB } from '../limits.js';

/**
 * Returns the limit of V8's old generation. `--max-old-space-size` takes precedence, because V8's
 * own figure includes the young generation, which that flag doesn't lower.
 */
export function oldSpaceBytes(): number {
  const flags = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ');
  const given = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1];
  return Number(given) * MiB || getHeapStatistics().heap_size_limit;
}

/**
 * process.memoryUsage() opens a file to read the resident size, so it throws when clients have used
 * up the file descriptors. That must not crash the node.
 */
export function residentBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    // The peak resident size can be read without a file.
    return process.resourceUsage().maxRSS * 1024;
  }
}
