/**
 * Checks at startup that the stack is large enough for scripts. Otherwise, a script could overflow
 * the stack on this node while it succeeds on the others.
 */
import { existsSync, readFileSync } from 'node:fs';
import { TgError } from '../errors.js';
import { KiB } from '../limits.js';
import { stackBytes } from '../statemachine/api/scripts.js';

const argumentBytes = 8;

/** The stack for the script itself, plus a margin for its callers and the commands that it runs. */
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

/**
 * Returns the operating system's stack limit. V8 doesn't know it, and would crash on reaching it.
 */
function systemBytes(): number {
  const text = existsSync(limitsFile) ? readFileSync(limitsFile, 'latin1') : '';
  return Number(/^Max stack size +(\d+)/m.exec(text)?.[1] ?? Number.POSITIVE_INFINITY);
}

function hasStack(): boolean {
  try {
    return Reflect.apply(() => true, null, new Array(neededBytes / argumentBytes));
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}
