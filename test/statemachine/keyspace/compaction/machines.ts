/** State machines at the newest level, and time in which they compact. */
import { newestLevel } from '../../../../src/levels.js';
import { encodePulse } from '../../../../src/statemachine/entries/batch-format.js';
import { CommandMachine } from '../../command-machine.js';

export function newMachine(settings: Record<string, string> = {}, level = newestLevel()) {
  const all = { level: String(level), 'maxmemory-policy': 'allkeys-tlru', ...settings };
  return new CommandMachine(Object.entries(all));
}

/** Applies an empty entry one tick later, as an idle leader does while work is owed. */
export function pulse(machine: CommandMachine): void {
  machine.nowMs += 10;
  machine.replay(encodePulse(machine.nowMs, 0));
}

/** Applies empty entries until no work is owed, and returns how long that took in ms. */
export function settle(machine: CommandMachine): number {
  const fromMs = machine.nowMs;
  while (machine.machine.keyspace.workOwed) {
    if (machine.nowMs - fromMs > 600_000) throw new Error('the work does not end');
    pulse(machine);
  }
  return machine.nowMs - fromMs;
}
