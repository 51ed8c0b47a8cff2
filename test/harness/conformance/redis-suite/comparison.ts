/** What of one file of Redis' suite counts, and how the node did beside redis-server. */
import { reasonOf } from './reasons.js';
import { UnitEvents, type UnitPlace, type UnitRun } from './suite-events.js';
import { hasDatabases, type StartServer } from './suite-servers.js';

export interface Failure {
  readonly test: string;
  readonly why: string;
}

export interface UnitResult {
  readonly unit: string;
  /** Tests that count but could not be tried here. */
  readonly ignored: readonly Failure[];
  readonly passed: number;
  /** Passed tests that fail in the version of 7.0 and pass in that of a newer release. */
  readonly newer: number;
  /** Passed tests that fail only as other encodings are chosen (OBJECT ENCODING). */
  readonly otherEncodings: number;
  /** Number of tests that count, which are those that redis-server passes. */
  readonly total: number;
  /** Tests that count and fail because they need what is refused here by design. */
  readonly refused: number;
  readonly failures: readonly Failure[];
  /** Errors between tests, at the node only. */
  readonly between: readonly string[];
}

/** More tests that hang in one file are a fault of another kind. */
const hangsMax = 12;

/** Runs the whole file, and begins again without a test that hangs, as often as needed. */
export async function runUnit(
  start: StartServer,
  place: Omit<UnitPlace, 'host' | 'port' | 'singledb'>,
): Promise<UnitRun> {
  const hung: string[] = [];
  for (;;) {
    const server = await start();
    const events = new UnitEvents();
    try {
      const { port } = server;
      const singledb = !(await hasDatabases(port));
      await events.run({ ...place, host: '127.0.0.1', port, singledb }, hung);
    } finally {
      await server.stop();
    }
    if (events.hung === null || hung.length >= hangsMax) {
      const hangs = hung.map((name) => [name, { kind: 'failed', why: 'hangs' }] as const);
      return { tests: new Map([...events.tests, ...hangs]), between: events.between };
    }
    hung.push(events.hung);
  }
}

/** Further runs of the tests that fail; null if there was none. */
export interface Retries {
  /** In the version of a newer release. */
  readonly newer: UnitRun | null;
  /** Without what they say about encodings. */
  readonly plain: UnitRun | null;
}

export function compare(
  unit: string,
  redis: UnitRun,
  own: UnitRun,
  { newer, plain }: Retries,
): UnitResult {
  const ignored: Failure[] = [];
  const failures: Failure[] = [];
  let [passed, changed, otherEncodings] = [0, 0, 0];
  for (const [test, verdict] of redis.tests) {
    if (verdict.kind !== 'passed') continue;
    const reason = reasonOf(unit, test);
    if (reason?.notAsked === true && !own.tests.has(test)) continue;
    const mine = own.tests.get(test) ?? { kind: 'failed', why: 'was not reached' };
    if (mine.kind === 'passed') passed++;
    else if (newer?.tests.get(test)?.kind === 'passed') changed++;
    else if (plain?.tests.get(test)?.kind === 'passed') otherEncodings++;
    else (mine.kind === 'ignored' ? ignored : failures).push({ test, why: mine.why });
  }
  const between = own.between.filter((text) => !redis.between.includes(text));
  passed += changed + otherEncodings;
  const total = passed + failures.length + ignored.length;
  const refused = [...failures, ...ignored].filter(
    ({ test, why }) => reasonOf(unit, test, why)?.refused,
  );
  const counts = { passed, newer: changed, otherEncodings, total };
  return { unit, ...counts, refused: refused.length, ignored, failures, between };
}
