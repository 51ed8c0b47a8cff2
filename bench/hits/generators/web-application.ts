/**
 * Our assumption of what a web application sends to its cache: 40% pages, 30% sessions, 15% rate
 * limit counters and 15% configuration.
 */
import { Op, type Trace } from '../trace.js';
import { TraceBuilder } from './trace-builder.js';
import { day, hour } from './ttls.js';

const pageTtls = [300, 900, hour];

export function generateWebApplication(requests: number): Trace {
  const trace = new TraceBuilder(requests);
  const { random } = trace;
  const pages = Array.from({ length: 60_000 }, () =>
    trace.addKey(40 + random.logNormal(3000, 1), pageTtls[random.below(pageTtls.length)]!),
  );
  const settings = Array.from({ length: 4000 }, () =>
    trace.addKey(30 + random.logNormal(600, 1), 0),
  );
  const drawPage = random.zipf(pages.length, 1);
  const drawSetting = random.zipf(settings.length, 1.2);
  const sessions: Session[] = [];
  const counters = new Map<string, number>();
  while (!trace.isFull) {
    const kind = random.fraction();
    const minute = Math.floor((trace.length * day) / requests / 60);
    if (kind < 0.4) trace.request(pages[drawPage()]!);
    else if (kind < 0.7) useSession(trace, sessions);
    else if (kind < 0.85) useCounter(trace, counters, `${minute} ${random.below(400)}`);
    else trace.request(settings[drawSetting()]!);
  }
  return trace.build();
}

interface Session {
  readonly key: number;
  usesLeft: number;
}

/** A session gets a short burst of requests, and one in five of them rewrites it. */
function useSession(trace: TraceBuilder, sessions: Session[]): void {
  const { random } = trace;
  if (sessions.length < 200 || random.fraction() < 0.1) {
    const key = trace.addKey(48 + random.logNormal(900, 0.6), 1800);
    sessions.push({ key, usesLeft: 4 + random.below(20) });
    trace.request(key, Op.set);
    return;
  }
  const at = random.below(sessions.length);
  const session = sessions[at]!;
  trace.request(session.key, random.fraction() < 0.2 ? Op.set : Op.get);
  if (--session.usesLeft > 0) return;
  sessions[at] = sessions.at(-1)!;
  sessions.pop();
}

const countersMax = 20_000;

/** A client's first request in a minute writes its counter, and later ones read it. */
function useCounter(trace: TraceBuilder, counters: Map<string, number>, name: string): void {
  const isNew = !counters.has(name);
  if (isNew) {
    if (counters.size > countersMax) counters.clear();
    counters.set(name, trace.addKey(48, 60));
  }
  trace.request(counters.get(name)!, isNew ? Op.set : Op.get);
}
