/**
 * The `os` library, of which Redis only keeps clock(). The result must be the same on every node,
 * so it starts at the log's time, and advances with the script's steps.
 */
import { libraryOf } from '../lua/library/library.js';
import type { Machine } from '../lua/machine.js';
import type { Table } from '../lua/table.js';
import type { ScriptRun } from './script-run.js';

/** About as many steps as a processor executes in a second. */
const stepsPerSecond = 50_000_000;

export function osLibrary(machine: Machine, running: () => ScriptRun | null): Table {
  const clock = () => {
    const beganMs = running()?.context.clockMs ?? 0;
    return beganMs / 1000 + machine.stepsTaken / stepsPerSecond;
  };
  const table = libraryOf(machine, { clock });
  table.isFixed = true;
  return table;
}
