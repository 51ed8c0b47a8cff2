/**
 * Applies a script's writes so that it has its whole effect or none. A full cache can refuse its
 * first write, as in Redis. After that, `maxmemory` and `maxkeys` let it finish within an
 * allowance, and any other limit rolls it back, even if it has caught the error.
 */
import { Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { applyWrite, fullText, noAllowanceLeft, withEvictionAdvice } from '../specs/apply-write.js';
import { type ApplyContext, movesWhenFull, type WriteSpec } from '../specs/command-spec.js';
import { stepsOfChange } from './call-costs.js';
import type { ScriptRun } from './script-run.js';

/** Returns an error text if the cache is too full to start a script that declares its flags. */
export function startRefusal(writes: ApplyContext): string | null {
  const { keyspace, level, hasBegunWriting } = writes;
  const isWhole = level >= Level.wholeScripts;
  if ((isWhole && hasBegunWriting) || writes.hasRoomFor(0)) return null;
  const why = "can not run it when used memory > 'maxmemory'";
  const text = withEvictionAdvice(keyspace, `OOM allow-oom flag is not set on the script, ${why}`);
  return isWhole ? keyspace.budget.noteLimit(text) : text;
}

/** Returns an error text if the cache is too full for a script to begin with this write. */
export function firstWriteRefusal(
  writes: ApplyContext,
  spec: WriteSpec,
  args: Args,
): string | null {
  const { keyspace, level } = writes;
  if (writes.isFinishingScript || movesWhenFull(spec, level)) return null;
  if (writes.hasRoomFor(args.byteLength)) return null;
  const { budget } = keyspace;
  const { scriptLimit } = budget;
  const text = fullText(keyspace);
  // The script may catch this error. If it doesn't, its transaction must not go on without it.
  if (level >= Level.wholeScripts) budget.noteLimit(text);
  budget.scriptLimit = scriptLimit;
  return text;
}

export function applyInScript(
  { effects, allowsFull }: ScriptRun,
  writes: ApplyContext,
  spec: WriteSpec,
  args: Args,
  reply: ReplySink,
): void {
  const { keyspace, level } = writes;
  const { budget, usedBytes, changes } = keyspace;
  const mayBeRefused = !writes.hasBegunWriting && budget.scriptLimit === null;
  if (!effects.hasWritten && level >= Level.scriptUndo) {
    keyspace.savepoints.beginUndoable();
    writes.parts.beginUndoable();
    effects.excessBefore = keyspace.overshoot.excess;
  }
  effects.hasWritten = true;
  writes.hasBegunWriting ||= allowsFull || movesWhenFull(spec, level);
  applyWrite(writes, spec, args, reply);
  budget.visited(stepsOfChange(spec, keyspace.usedBytes - usedBytes));
  effects.hasRemoved ||= keyspace.usedBytes < usedBytes || movesWhenFull(spec, level);
  const isUnchanged = mayBeRefused && keyspace.changes === changes;
  const isRefused =
    isUnchanged && budget.scriptLimit?.startsWith('OOM ') === true && level >= Level.wholeScripts;
  writes.hasBegunWriting = !isRefused;
  if (!isRefused) return;
  // The first write didn't fit. That is an ordinary error, and the script has yet to write.
  budget.scriptLimit = null;
  effects.hasWritten = false;
  keyspace.savepoints.keepChanges();
  writes.parts.keepChanges();
}

/** Returns the error of a limit that the script has hit, if it also has effects to roll back. */
export function limitAfterEffects({ writes, effects }: ScriptRun): string | null {
  if (writes === null || writes.level < Level.wholeScripts) return null;
  const hasEffects = effects.hasWritten || effects.messages.length > 0;
  return hasEffects ? writes.keyspace.budget.scriptLimit : null;
}

/** Call when a script has ended. Returns an error text if it has to be rolled back. */
export function rollbackCause(run: ScriptRun): string | null {
  const { writes, effects } = run;
  const limit = limitAfterEffects(run);
  if (limit !== null || !effects.hasWritten || writes!.level < Level.wholeScripts) return limit;
  return writes!.keyspace.overshoot.coversGrowthSince(effects.excessBefore, effects.hasRemoved)
    ? null
    : noAllowanceLeft;
}

export function keepWrites({ writes, effects }: ScriptRun): void {
  if (!effects.hasWritten || writes!.level < Level.scriptUndo) return;
  const { keyspace, parts, level } = writes!;
  if (level >= Level.wholeScripts) keyspace.overshoot.charge(effects.excessBefore);
  keyspace.savepoints.keepChanges();
  parts.keepChanges();
}

export function undoWrites({ writes, effects }: ScriptRun): void {
  if (!effects.hasWritten) return;
  writes!.keyspace.savepoints.undoChanges();
  writes!.parts.undoChanges();
}
