/**
 * A thread that sends one SET after the other to each port, so that the work of the heavy client
 * doesn't delay it. When it gets a message, it answers with the longest latency in ms.
 */
import { setTimeout as rest } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { Connections } from './connections.js';

const pauseMs = 5;
const connections = new Connections();
let longestMs = 0;
let isOver = false;

async function probe(port: number): Promise<void> {
  const connection = await connections.open(port);
  for (; !isOver; await rest(pauseMs)) {
    const startMs = performance.now();
    await connection.run([['SET', 'probe', 'value']]);
    longestMs = Math.max(longestMs, performance.now() - startMs);
  }
}

parentPort!.once('message', () => {
  isOver = true;
});
const probes = (workerData as number[]).map(probe);
parentPort!.postMessage('started');
await Promise.all(probes);
connections.close();
parentPort!.postMessage(longestMs);
