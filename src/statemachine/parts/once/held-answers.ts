/**
 * Decides which replies a session holds until its client confirms them (sessions.ts). These are the
 * replies that may be the only copy of a job.
 */

import { Level } from '../../../levels.js';
import type { SpecBase, WriteSpec } from '../../specs/command-spec.js';

/** Other commands that can take jobs: scripts, transactions, and XREADGROUP with NOACK. */
const alsoTaking: ReadonlySet<string> = new Set(['eval', 'evalsha', 'fcall', 'exec', 'xreadgroup']);

/** Returns true if this command's replies are held, because it may return data that it removes. */
export function isHeld({ name, keys }: SpecBase, level: number): boolean {
  return (
    level >= Level.heldAnswers && (keys.uses?.[0] === 'RW access delete' || alsoTaking.has(name))
  );
}

/** Returns the database for Sessions.hold(), which only records those of blocking commands. */
export function heldDatabase(
  { waiting }: WriteSpec,
  { level, database }: { readonly level: number; readonly database: number },
): number | null {
  return waiting !== undefined && level >= Level.flushedPops ? database : null;
}

const noSpace = 'too many answers to TGCACHE ONCE are not confirmed by their clients';
export const noSpaceToHold = `TRYAGAIN ${noSpace}; the command was not executed`;
/**
 * For a blocking command, the log may contain another attempt that can still take a job, so the
 * outcome is uncertain.
 */
export const noSpaceToWait = `UNCERTAIN ${noSpace}: send the command again with the same number`;
