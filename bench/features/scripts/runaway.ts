/**
 * `npm run bench -- runaway`: how long an endless loop blocks a node before a limit stops it. If
 * a loop takes much longer than the others, its operation costs too few steps.
 */
import { Machine } from '../values/machine.js';
import { expressions, loopOver } from './endless-loops.js';

/** The default limits of a node with 4 GiB. */
const limits = [
  ['command-work-limit', '150000000'],
  ['command-memory-limit', String(216 * 2 ** 20)],
] as const;
const slowestShown = 20;

export interface RunawayOptions {
  readonly only?: string;
  readonly seconds: number;
}

function measure(expression: string) {
  const machine = new Machine(limits);
  const before = process.cpuUsage();
  const reply = machine.attempt(['eval', loopOver(expression), '0']);
  const { user, system } = process.cpuUsage(before);
  const seconds = Number(((user + system) / 1e6).toFixed(2));
  console.error(`${seconds.toFixed(2)} s  ${expression}`);
  return { expression, 'CPU s': seconds, reply: reply.slice(1, 50) };
}

export function benchRunawayScripts({ only = '', seconds }: RunawayOptions): void {
  const rows = expressions.filter((each) => each.includes(only)).map(measure);
  rows.sort((a, b) => b['CPU s'] - a['CPU s']);
  console.table(rows.slice(0, slowestShown));
  const slow = rows.filter((row) => row['CPU s'] > seconds);
  console.log(`${slow.length} of ${rows.length} loops took more than ${seconds} s.`);
  if (slow.length > 0) process.exitCode = 1;
}
