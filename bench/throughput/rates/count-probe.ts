/**
 * Preloaded into a process (--import). At each SIGUSR2 it writes what the process has done so far
 * to `counts.json` in its working directory.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { Socket } from 'node:net';
import { GCProfiler, getHeapStatistics } from 'node:v8';

const calls = { messages: 0, timers: 0, immediates: 0, clocks: 0, views: 0, 'file calls': 0 };
type Kind = keyof typeof calls;

function count(owner: object, name: string, kind: Kind | ((args: unknown[]) => Kind)): void {
  const original = Reflect.get(owner, name);
  Reflect.set(owner, name, function (this: unknown, ...args: unknown[]) {
    calls[typeof kind === 'string' ? kind : kind(args)]++;
    return original.apply(this, args);
  });
}

count(Socket.prototype, '_writeGeneric', 'messages');
// Only writes to files have a position.
count(fs, 'writeSync', (args) => (args.length > 4 ? 'file calls' : 'messages'));
count(fs, 'writevSync', (args) => (args.length > 2 ? 'file calls' : 'messages'));
for (const name of ['write', 'writev', 'fdatasync']) count(fs, name, 'file calls');
count(globalThis, 'setTimeout', 'timers');
count(globalThis, 'setImmediate', 'immediates');
count(performance, 'now', 'clocks');
count(Date, 'now', 'clocks');
count(process, 'cpuUsage', 'clocks');
count(Buffer.prototype, 'subarray', 'views');
syncBuiltinESMExports();

const collections = new GCProfiler();
let collectedBytes = 0;

process.on('SIGUSR2', () => {
  for (const { beforeGC, afterGC } of collections.stop()?.statistics ?? []) {
    collectedBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  }
  collections.start();
  const io = fs.readFileSync('/proc/self/io', 'latin1');
  const [reads, writes] = [...io.matchAll(/^sysc[rw]: (\d+)/gm)].map(([, each]) => Number(each));
  const iterations = performance.nodeTiming.uvMetricsInfo.loopCount;
  const counts = {
    iterations,
    // Each iteration polls once. The calls with which threads wake each other are not included.
    'sys calls': reads! + writes! + iterations,
    sleeps: process.resourceUsage().voluntaryContextSwitches,
    ...calls,
    'heap bytes': collectedBytes + getHeapStatistics().used_heap_size,
  };
  fs.writeFileSync('counts.json', JSON.stringify(counts));
});
