/** A state machine with limits for the work and the memory of one command. */

import { Level } from '../../../src/levels.js';
import { CommandMachine } from '../command-machine.js';

export function limitedMachine(bytes: number, steps = 0, level = Level.realCosts): CommandMachine {
  return new CommandMachine([
    ['maxmemory-policy', 'allkeys-tlru'],
    ['level', String(level)],
    ['command-memory-limit', String(bytes)],
    ['command-work-limit', String(steps)],
  ]);
}
