/**
 * A process that replays a recording with the state machine of one build, and prints what that
 * cost as JSON. Its arguments are the build's `dist` directory and the recording's file.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { deserialize, GCProfiler, getHeapStatistics } from 'node:v8';
import type { Recording } from './recording.js';

export interface ReplayCost {
  /** The process's CPU time for the whole recording, including V8's compiler and collector. */
  readonly cpuMicros: number;
  /** The CPU time and the bytes allocated on the heap in the second half, after V8 has warmed up. */
  readonly warmCpuMicros: number;
  readonly warmBytes: number;
  /** How long each of the recording's first calls took. */
  readonly firstCallsMs: readonly number[];
}

const [dist, file] = process.argv.slice(2) as [string, string];
const load = (name: string) => import(pathToFileURL(path.join(dist, 'src', name)).href);
const flags: typeof import('../../../src/runtime/v8-flags.js') = await load('runtime/v8-flags.js');
flags.tuneForLoading();
const { StateMachine }: typeof import('../../../src/statemachine/state-machine.js') = await load(
  'statemachine/state-machine.js',
);
const { ReplyBuffer }: typeof import('../../../src/resp/reply-buffer.js') =
  await load('resp/reply-buffer.js');
const { entries, firstCalls }: Recording = deserialize(readFileSync(file));
flags.tuneForServing();

const machine = new StateMachine();
const replies = new ReplyBuffer();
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

/** Returns the CPU time in microseconds. */
function replay(from: number, to: number): number {
  const before = process.cpuUsage();
  for (let entry = from; entry < to; entry++) {
    const data = entries[entry]!;
    if (data === null) {
      machine.skipEntry(entry + 1);
      continue;
    }
    while (!machine.prepare(data));
    applyCommands(entry, machine.beginEntry(entry + 1, data));
    machine.endEntry();
    replies.take();
  }
  const { user, system } = process.cpuUsage(before);
  return user + system;
}

/** Returns the first entry of the second half. Entries differ in size, so this goes by bytes. */
function findMiddle(): number {
  let left = entries.reduce((sum, data) => sum + (data?.length ?? 0), 0) / 2;
  return entries.findIndex((data) => {
    left -= data?.length ?? 0;
    return left < 0;
  });
}

const middle = findMiddle();
const coldCpuMicros = replay(0, middle);
const collections = new GCProfiler();
collections.start();
let warmBytes = -getHeapStatistics().used_heap_size;
const warmCpuMicros = replay(middle, entries.length);
warmBytes += getHeapStatistics().used_heap_size;
for (const { beforeGC, afterGC } of collections.stop().statistics) {
  warmBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
}
const cpuMicros = coldCpuMicros + warmCpuMicros;
const cost: ReplayCost = { cpuMicros, warmCpuMicros, warmBytes, firstCallsMs };
console.log(JSON.stringify(cost));
