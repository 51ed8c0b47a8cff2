/**
 * An open loop: operations leave at a fixed rate whether or not earlier ones were answered, and
 * the latency counts from the moment an operation was due. So a stall shows in every operation
 * that it delayed (no coordinated omission).
 */

import type { Peer } from '../peers/peer.js';
import { LoadConnection, prepare } from './load-connection.js';
import { type LoadResult, Measurement } from './load-result.js';
import type { Load } from './loads.js';

export interface OpenLoopOptions {
  readonly connections: number;
  readonly opsPerSecond: number;
  readonly warmUpMs: number;
  readonly measureMs: number;
  /** Leaves the CPU to the peer between two operations. Replies are then read up to 0.2 ms late. */
  readonly rests?: true;
}

/** Due times of what a connection sent and has not answered, oldest first. */
class Outstanding {
  private times: number[] = [];
  private first = 0;

  push(dueAt: number): void {
    this.times.push(dueAt);
  }

  shift(): number {
    const dueAt = this.times[this.first++]!;
    if (this.first > 1024) {
      this.times = this.times.slice(this.first);
      this.first = 0;
    }
    return dueAt;
  }
}

export async function openLoop(
  peer: Peer,
  load: Load,
  options: OpenLoopOptions,
): Promise<LoadResult> {
  const requests = prepare(load, 1);
  const measurement = new Measurement(peer.pids());
  const connections: LoadConnection[] = [];
  for (let at = 0; at < options.connections; at++) {
    connections.push(await LoadConnection.open(peer, at));
  }
  let stop = () => {};
  try {
    await new Promise<void>((resolve, reject) => {
      const outstanding = connections.map((connection) => {
        const due = new Outstanding();
        connection.listen((count) => {
          for (let at = 0; at < count; at++) {
            measurement.record(performance.now() - due.shift(), 1);
          }
        }, reject);
        return due;
      });
      stop = pace(options, (number, dueAt) => {
        const at = number % connections.length;
        outstanding[at]!.push(dueAt);
        connections[at]!.send(requests[number % requests.length]!);
      });
      setTimeout(() => {
        measurement.start();
        setTimeout(resolve, options.measureMs);
      }, options.warmUpMs);
    });
    return measurement.result();
  } finally {
    stop();
    for (const connection of connections) connection.close();
  }
}

interface Pace {
  readonly rests: boolean;
  /** Sends what is due, and returns when the next operation is. */
  readonly step: () => number;
}

/** All loads of this thread, which sleeps only while none of them has anything due. */
const paces = new Set<Pace>();
let isStepping = false;
const restMsMax = 0.2;
const neverChanged = new Int32Array(new SharedArrayBuffer(4));

/** Timers are too coarse for this, so the thread sleeps outside of its event loop. */
function stepAll(dueAt: number): void {
  const restMs = Math.min(restMsMax, dueAt - performance.now());
  if (restMs > 0) Atomics.wait(neverChanged, 0, 0, restMs);
  let nextAt = Number.POSITIVE_INFINITY;
  for (const { step, rests } of paces) nextAt = Math.min(nextAt, step(), rests ? nextAt : 0);
  isStepping = paces.size > 0;
  if (isStepping) setImmediate(stepAll, nextAt);
}

/** Calls `send` for each operation that has become due; returns the way to end it. */
function pace(
  { opsPerSecond, rests }: OpenLoopOptions,
  send: (number: number, dueAt: number) => void,
): () => void {
  const startedAt = performance.now();
  let sent = 0;
  const dueAt = () => startedAt + (sent * 1000) / opsPerSecond;
  const step = () => {
    for (const now = performance.now(); dueAt() <= now; sent++) send(sent, dueAt());
    return dueAt();
  };
  const own = { step, rests: rests === true };
  paces.add(own);
  if (!isStepping) stepAll(0);
  return () => void paces.delete(own);
}
