/**
 * Decides which answers a session holds until its client confirms them (sessions.ts): those that
 * may be the only copy of a job.
 */

import { Level } from '../../../levels.js';
import type { SpecBase } from '../../specs/command-spec.js';

/** Scripts and transactions may take jobs in any way, and XREADGROUP does with NOACK. */
const alsoTaking: ReadonlySet<string> = new Set(['eval', 'evalsha', 'fcall', 'exec', 'xreadgroup']);

/** Returns true if the answers of this command are held, as it may return what it removes. */
export function isHeld({ name, keys }: SpecBase, level: number): boolean {
  return (
    level >= Level.heldAnswers && (keys.uses?.[0] === 'RW access delete' || alsoTaking.has(name))
  );
}

const noSpace = 'too many answers to TGCACHE ONCE are not confirmed by their clients';
export const noSpaceToHold = `TRYAGAIN ${noSpace}; the command was not executed`;
/** The log may have another attempt of a command that waits, which may still take a job. */
export const noSpaceToWait = `UNCERTAIN ${noSpace}: send the command again with the same number`;
