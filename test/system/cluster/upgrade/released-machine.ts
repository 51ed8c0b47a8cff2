/** Runs the state machine of a release. */

import { createHash } from 'node:crypto';
import { pathToFileURL } from 'node:url';
import { nullSink } from '../../../../src/resp/reply-sink.js';
import type { StateMachine } from '../../../../src/statemachine/state-machine.js';

export async function machineOf(version: string): Promise<StateMachine> {
  const file = pathToFileURL(`${version}/dist/src/statemachine/state-machine.js`).href;
  const { StateMachine } = await import(file);
  return new StateMachine();
}

export function apply(machine: StateMachine, entry: Uint8Array): void {
  const commands = machine.beginEntry(machine.appliedIndex + 1, entry);
  for (let each = 0; each < commands; each++) machine.applyNext(nullSink);
  machine.endEntry();
}

/** Applies the entries, and returns the digests after each `every` of them and after the last. */
export function digestsOf(
  machine: StateMachine,
  entries: readonly Uint8Array[],
  every: number,
): string[] {
  return entries.flatMap((entry, at) => {
    apply(machine, entry);
    return (at + 1) % every === 0 || at === entries.length - 1 ? [digestOf(machine)] : [];
  });
}

export function digestOf(machine: StateMachine): string {
  const hash = createHash('sha1');
  const view = machine.openSnapshot();
  for (let chunk = view.next(); chunk !== null; chunk = view.next()) hash.update(chunk);
  view.close();
  return hash.digest('hex');
}
