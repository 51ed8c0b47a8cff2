/** Helps to diagnose a failed test, whose guest is gone by the end of the run. */

import { afterEach } from 'vitest';
import type { Guest } from './guest.js';

/** Prints the error and the output of a script in the guest whenever a test in this file fails. */
export function reportFailures(guest: () => Guest, script: string): void {
  afterEach(async ({ task }) => {
    if (task.result?.state !== 'fail') return;
    const { stdout, stderr } = await guest().attempt(`set +e; { ${script}; } 2>&1 | cut -c -400`);
    const errors = (task.result.errors ?? []).map(({ stack, diff = '' }) => `${stack}\n${diff}`);
    console.error([...errors, stdout, stderr].join('\n'));
  });
}
