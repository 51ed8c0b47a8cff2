/**
 * Counts the work of the commands that a script calls, separately from the steps of its Lua code.
 * One command can take as long as hundreds of Lua operations, depending on the command. With two
 * limits, an endless loop is stopped within seconds, but a script that scans millions of keys can
 * still finish.
 */

import { agreedLimits } from '../../agreed-limits.js';
import { Level } from '../../levels.js';
import { comparedBytesPerStep, copiedBytesPerStep } from '../bytes/budget.js';
import type { Machine } from '../lua/machine.js';
import { ScriptEnd } from '../lua/value.js';
import { isQuickCommand, type KeyspaceSpec } from '../specs/command-spec.js';
import type { LuaSink } from './lua-reply.js';

const readSteps = 20;
const writeSteps = 70;
/** Steps of a command whose work may grow with the data that it finds. */
const slowSteps = 240;
/** Steps for each value in a reply. */
const valueSteps = 4;
/** How many bytes of a command's arguments count as one step. */
const givenBytesPerStep = 64;
/**
 * Each call, and each value that it returns, earns the script's Lua code this many more steps. For
 * comparison, matching a pattern against a key takes about 25.
 */
const codeSteps = 40;
const scans = new Set(['scan', 'hscan', 'sscan', 'zscan']);

export class CallCosts {
  stepsLeft = 0;

  constructor(
    private readonly machine: Machine,
    private readonly level: number,
  ) {}

  begin(): void {
    this.stepsLeft = agreedLimits.scriptCallStepsMax;
  }

  /**
   * Call before a command runs. `cost` is null for commands that do not need the keyspace. `bytes`
   * is the size of the command's arguments.
   */
  calling(cost: CommandCost | null, words: readonly string[], bytes: number): void {
    let steps = cost === null ? readSteps : cost.steps;
    if (cost?.isScan === true) steps += visitedBy(cost.spec.name, words, this.level);
    this.took(steps + Math.floor(bytes / givenBytesPerStep), 0);
  }

  /** Call with the command's reply. `givenBytes` is the size of the arguments. */
  called({ values, bytes, steps }: LuaSink, givenBytes: number): void {
    const more = codeSteps * (1 + values) + Math.ceil((givenBytes + bytes) / givenBytesPerStep);
    this.took(steps + valueSteps * values, more);
  }

  private took(steps: number, more: number): void {
    this.stepsLeft -= steps;
    this.machine.recordCommandSteps(steps, more);
    if (this.stepsLeft < 0) throw new ScriptEnd('the script takes too many steps');
    this.machine.budget.work(steps);
  }
}

/** Returns the work for the data that a write has added or removed, such as a range of members. */
export function stepsOfChange({ group }: KeyspaceSpec, bytes: number): number {
  // Strings and whole keys are handled with bulk copies, which cost less per byte than members do.
  const isWhole = group === 'string' || group === 'generic' || group === 'server';
  return Math.abs(bytes) / (isWhole ? copiedBytesPerStep : comparedBytesPerStep);
}

/** The part of a command's cost that doesn't depend on its arguments. */
export interface CommandCost {
  readonly spec: KeyspaceSpec;
  readonly steps: number;
  readonly isScan: boolean;
}

export function costOf(spec: KeyspaceSpec): CommandCost {
  const isScan = scans.has(spec.name);
  if (isScan) return { spec, steps: readSteps, isScan };
  const quickSteps = spec.kind === 'write' ? writeSteps : readSteps;
  return { spec, steps: isQuickCommand(spec) ? quickSteps : slowSteps, isScan };
}

/** Returns how many keys or members a scan visits at most. */
function visitedBy(name: string, words: readonly string[], level: number): number {
  const option =
    level < Level.exactOptionPositions
      ? words.findIndex((word, at) => at > 1 && word.toLowerCase() === 'count')
      : countOptionIn(words, name === 'scan' ? 2 : 3);
  const count = option < 0 ? 0 : Number(words[option + 1]);
  return count > 0 ? Math.min(count, agreedLimits.scanRecordsMax) : 0;
}

/** Returns the position of the last option COUNT, which is the one that a scan uses, or -1. */
function countOptionIn(words: readonly string[], first: number): number {
  let found = -1;
  for (let at = first; at < words.length; at++) {
    const option = words[at]!.toLowerCase();
    if (option === 'count') found = at;
    // All other options have one value.
    if (option !== 'novalues') at++;
  }
  return found;
}
