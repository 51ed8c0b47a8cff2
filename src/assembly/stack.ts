/** Refuses a process in which a script could run out of stack while it succeeds at other nodes. */
import { existsSync, readFileSync } from 'node:fs';
import { TgError } from '../errors.js';
import { KiB } from '../limits.js';
import { stackBytes } from '../statemachine/api/scripts.js';

/** The rest is for the calls that lead to a script, and for the commands that it runs. */
const neededBytes = stackBytes + 200_000;
const limitsFile = '/proc/self/limits';

/** @throws TgError BAD_CONFIG */
export function checkStack(): void {
  if (systemBytes() >= neededBytes + 64 * KiB && hasStack()) return;
  throw new TgError(
    'BAD_CONFIG',
    `scripts need a stack of ${Math.ceil(neededBytes / KiB)} KiB: remove --stack-size from ` +
      'the Node.js options, and set ulimit -s to at least 1024',
  );
}

/** V8 does not know this limit, and would crash at it. */
function systemBytes(): number {
  const text = existsSync(limitsFile) ? readFileSync(limitsFile, 'latin1') : '';
  return Number(/^Max stack size +(\d+)/m.exec(text)?.[1] ?? Number.POSITIVE_INFINITY);
}

function hasStack(): boolean {
  try {
    // Each argument takes eight bytes of the stack.
    return Reflect.apply(() => true, null, new Array(neededBytes / 8));
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}
