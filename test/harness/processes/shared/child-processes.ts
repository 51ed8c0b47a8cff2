/** Finds the child processes of a node, which are its I/O processes. */

import { readFileSync } from 'node:fs';

/** Returns the ids of the children of a process, or none on other systems than Linux. */
export function childrenOf(pid: number): number[] {
  try {
    const list = readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1');
    return list.split(' ').filter(Boolean).map(Number);
  } catch {
    return [];
  }
}
