/** Records what a state machine counts toward its limits. */
import type { Keyspace } from '../../src/statemachine/keyspace/keyspace.js';
import type { Savepoints } from '../../src/statemachine/keyspace/state/savepoints.js';

/**
 * Calls `record` at the end of each script, and when changes can no longer be undone. Equal counts
 * mean that a script would stop at the same point under any limit. Works with earlier releases too.
 */
export function recordCounts(keyspace: Keyspace, record: (counts: number[]) => void): void {
  const { budget } = keyspace;
  const endScript = budget.endScript.bind(budget);
  budget.endScript = (luaSteps) => {
    const { stepsLeft, bytesLeft, bytes, allocatedBytes } = budget;
    record([luaSteps, stepsLeft, bytesLeft, bytes, allocatedBytes]);
    endScript(luaSteps);
  };
  // Up to 0.11.0, the keyspace itself has these members, and `savepoints` is a private array.
  const savepoints = ('keepChanges' in keyspace ? keyspace : keyspace.savepoints) as Savepoints;
  const keepChanges = savepoints.keepChanges.bind(savepoints);
  savepoints.keepChanges = () => {
    record([savepoints.undoBytes]);
    keepChanges();
  };
}
