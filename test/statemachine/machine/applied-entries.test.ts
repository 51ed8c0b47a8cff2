/** An entry may be as large as a sixth of a node's spare memory, so it must not outlive its use. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { MiB } from '../../../src/limits.js';
import { nullSink } from '../../../src/resp/reply-sink.js';
import { StateMachine } from '../../../src/statemachine/state-machine.js';
import { CommandMachine } from '../command-machine.js';

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc');
const large = 'x'.repeat(5 * MiB);

/** Applies a copy of the entry as a node does, and returns a weak reference to that copy. */
function apply(machine: StateMachine, entry: Uint8Array): WeakRef<object> {
  const copy = new Uint8Array(entry);
  while (!machine.prepare(copy));
  for (let left = machine.beginEntry(machine.appliedIndex + 1, copy); left > 0; left--)
    machine.applyNext(nullSink);
  machine.endEntry();
  return new WeakRef(copy.buffer);
}

it('the state machine keeps no entry that it has applied', async () => {
  const log = new CommandMachine();
  log.once(log.openSession(), 1, 'SET', 'numbered', large);
  log.run('EVAL', "redis.call('SET', 'scripted', ARGV[1])", '0', large);
  log.run('SET', 'plain', large);
  const machine = new StateMachine();
  const applied = log.entries.map((entry) => apply(machine, entry));
  // A weak reference holds its target until the end of the current job.
  await new Promise((resolve) => setImmediate(resolve));
  collect();
  expect(applied.map((each) => each.deref() !== undefined)).not.toContain(true);
  expect(machine.keyspace.usedBytes).toBeGreaterThan(3 * large.length);
});
