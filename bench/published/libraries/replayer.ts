/**
 * A process that replays a recording with the state machine of one build, and prints what that
 * cost as JSON. Its arguments are the build's `dist` directory, the recording's file and the number
 * of passes.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { deserialize, GCProfiler, getHeapStatistics } from 'node:v8';
import { stampOffset } from '../../../src/statemachine/entries/batch-format.js';
import type { Recording } from './recording.js';

export interface PassCost {
  /** The process's CPU time, including V8's compiler and garbage collector. */
  readonly cpuMicros: number;
  readonly allocatedBytes: number;
}

export interface ReplayCost {
  readonly passes: readonly PassCost[];
  /** How long each of the recording's first calls took. */
  readonly firstCallsMs: readonly number[];
}

/** Each pass is this much later in the log's time than the one before it. */
const passMs = 3_600_000;

const [dist, file, passes] = process.argv.slice(2) as [string, string, string];
const load = (name: string) => import(pathToFileURL(path.join(dist, 'src', name)).href);
const flags: typeof import('../../../src/runtime/v8-flags.js') = await load('runtime/v8-flags.js');
flags.tuneForLoading();
const { StateMachine }: typeof import('../../../src/statemachine/state-machine.js') = await load(
  'statemachine/state-machine.js',
);
const { ReplyBuffer }: typeof import('../../../src/resp/reply-buffer.js') =
  await load('resp/reply-buffer.js');
const { entries, setupEntries, firstCalls }: Recording = deserialize(readFileSync(file));
flags.tuneForServing();

const machine = new StateMachine();
const replies = new ReplyBuffer((error) => {
  throw new Error(`A replayed command failed: ${error}`);
});
const firstCallsMs: number[] = [];

function applyCommands(entry: number, count: number): void {
  for (let command = 0; command < count; command++) {
    const next = firstCalls[firstCallsMs.length];
    const isFirstCall = next?.entry === entry && next.command === command;
    const startMs = isFirstCall ? performance.now() : 0;
    machine.applyNext(replies);
    if (isFirstCall) firstCallsMs.push(performance.now() - startMs);
  }
}

function replay(from: number, to: number): void {
  for (let entry = from; entry < to; entry++) {
    const data = entries[entry]!;
    const index = machine.appliedIndex + 1;
    if (data === null) {
      machine.skipEntry(index);
      continue;
    }
    while (!machine.prepare(data));
    applyCommands(entry, machine.beginEntry(index, data));
    machine.endEntry();
    replies.take();
  }
}

function measurePass(): PassCost {
  replay(0, setupEntries);
  const collections = new GCProfiler();
  collections.start();
  let allocatedBytes = -getHeapStatistics().used_heap_size;
  const before = process.cpuUsage();
  replay(setupEntries, entries.length);
  const { user, system } = process.cpuUsage(before);
  allocatedBytes += getHeapStatistics().used_heap_size;
  for (const { beforeGC, afterGC } of collections.stop().statistics) {
    allocatedBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  }
  return { cpuMicros: user + system, allocatedBytes };
}

/** Deletes all keys but keeps the compiled scripts, and moves the entries forward in time. */
function rewind(): void {
  const { keyspace } = machine;
  // In older builds, the keyspace itself has the method.
  if (keyspace.databases === undefined) (keyspace as unknown as { flush(): void }).flush();
  else keyspace.databases.flushAll();
  for (const data of entries) {
    if (data === null) continue;
    const view = new DataView(data.buffer, data.byteOffset);
    view.setFloat64(stampOffset, view.getFloat64(stampOffset, true) + passMs, true);
  }
}

const costs: PassCost[] = [];
while (costs.length < Number(passes)) {
  rewind();
  costs.push(measurePass());
}
const cost: ReplayCost = { passes: costs, firstCallsMs };
console.log(JSON.stringify(cost));
