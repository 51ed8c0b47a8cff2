/**
 * `npm run redis-suite -- --suite DIR`: Redis' own Tcl suite in external-server mode, test by test,
 * against a cluster of one node and against redis-server; prints passed and total of each file and
 * every test that fails here. The suite is no part of this project: DIR is the top of Redis'
 * source, of the version of the redis-server in PATH: 7.0, e.g. of Debian's source package
 * `redis`, or up to 7.4.
 */

import { existsSync } from 'node:fs';
import path from 'node:path';
import { Command } from 'commander';
import { endOnSignals } from '../../processes/shared/runner.js';
import { compare, runUnit, type UnitResult } from './comparison.js';
import type { UnitRun } from './suite-events.js';
import { startNode, startRedis } from './suite-servers.js';
import { tellAll, tellUnit } from './summary.js';
import { units } from './units.js';

const program = new Command('redis-suite')
  .requiredOption('--suite <DIR>', "top of Redis' source, of the version of redis-server")
  .option('--newer <DIR>', 'source of version 7.2, for tests whose expectations it changed')
  .option('--unit <NAME...>', 'only these files, e.g. unit/expire')
  .option('--tests <FIRST-LAST>', 'only these tests of each file, by their numbers from 1 on')
  .option('--json <FILE>', 'the results as JSON too')
  .parse();
const options = program.opts<{
  suite: string;
  newer?: string;
  unit?: string[];
  tests?: string;
  json?: string;
}>();
const allTests = [1, 2 ** 30] as const;
const [, first, last] = /^(\d+)-(\d+)$/.exec(options.tests ?? allTests.join('-')) ?? [];
if (last === undefined) program.error('--tests takes two numbers, such as 1-50');
const tests = [Number(first), Number(last)] as const;
const suite = path.resolve(options.suite);
if (!existsSync(path.join(suite, 'tests', 'test_helper.tcl'))) {
  program.error(`${suite} holds no tests/test_helper.tcl: get the source of redis-server first`);
}

/** The names of the tests that only redis-server passes. */
function failing(redis: UnitRun, own: UnitRun): readonly string[] {
  const names = [...redis.tests].flatMap(([test, { kind }]) =>
    kind === 'passed' && own.tests.get(test)?.kind !== 'passed' ? [test] : [],
  );
  return names.map((test) => test.replace(/ #\d+$/, ''));
}

/** Null when no test fails for an encoding. */
async function withoutEncodings(
  place: Parameters<typeof runUnit>[1],
  own: UnitRun,
  only: readonly string[],
): Promise<UnitRun | null> {
  const whys = [...own.tests.values()].map((each) => (each.kind === 'failed' ? each.why : ''));
  const isWanted = [...whys, ...own.between].some((text) => text.includes('::assert_encoding'));
  return isWanted ? runUnit(startNode, { ...place, only, ignoresEncodings: true }) : null;
}

/** Null when every test passes as it is, or there is no newer suite. */
async function asNewer(unit: string, only: readonly string[]): Promise<UnitRun | null> {
  const { newer } = options;
  if (newer === undefined || only.length === 0) return null;
  return runUnit(startNode, { suite: path.resolve(newer), unit, tests: allTests, only });
}

endOnSignals();
const results: UnitResult[] = [];
for (const unit of options.unit ?? units) {
  const place = { suite, unit, tests };
  const redis = await runUnit(startRedis, place);
  const own = await runUnit(startNode, place);
  const failed = failing(redis, own);
  const newer = await asNewer(unit, failed);
  const plain = await withoutEncodings(place, own, failed);
  const result = compare(unit, redis, own, { newer, plain });
  tellUnit(result);
  results.push(result);
}
tellAll(results, options.json);
