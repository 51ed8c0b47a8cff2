/** The classic read-only access patterns: Zipf's law, alone or mixed with scans or a loop. */
import type { Trace } from '../trace.js';
import { TraceBuilder } from './trace-builder.js';
import type { TtlMix } from './ttls.js';

const exponent = 0.9;

function startTrace(requests: number, keys: number, ttls: TtlMix): TraceBuilder {
  const trace = new TraceBuilder(requests);
  for (let key = 0; key < keys; key++) trace.addKey(null, ttls);
  return trace;
}

export function generateZipf(requests: number, ttls: TtlMix): Trace {
  const keys = 100_000;
  const trace = startTrace(requests, keys, ttls);
  const drawKey = trace.random.zipf(keys, exponent);
  while (!trace.isFull) trace.request(drawKey());
  return trace.build();
}

/** Regular traffic alternates with scans of new keys, during which it slows to a trickle. */
export function generateScans(requests: number, ttls: TtlMix, scanTtl: number): Trace {
  const keys = 50_000;
  const trace = startTrace(requests, keys, ttls);
  const drawKey = trace.random.zipf(keys, exponent);
  while (!trace.isFull) {
    for (let at = 0; at < 2 * keys && !trace.isFull; at++) trace.request(drawKey());
    for (let at = 0; at < keys / 2 && !trace.isFull; at++) {
      trace.request(trace.addKey(null, scanTtl));
      if (at % 4 === 0 && !trace.isFull) trace.request(drawKey());
    }
  }
  return trace.build();
}

/** 60% of the requests cycle through one set of keys, and the rest draw from another. */
export function generateLoop(requests: number, ttls: TtlMix): Trace {
  const keys = 30_000;
  const trace = startTrace(requests, 2 * keys, ttls);
  const drawKey = trace.random.zipf(keys, exponent);
  let step = 0;
  while (!trace.isFull) {
    trace.request(trace.random.fraction() < 0.6 ? step++ % keys : keys + drawKey());
  }
  return trace.build();
}
