/**
 * `npm run client-suites -- --ioredis DIR --node-redis DIR --redis-py DIR`: the functional tests of
 * these client libraries, test by test, against redis-server and then against one or three nodes;
 * prints what `redis-suite` prints. A test counts when redis-server passes it and it sends
 * commands. The suites are no part of this project: DIR is the top of a client's source, with all
 * that its tests need.
 *
 * `--tests FILE...` runs some files of one client, e.g. `--tests 'lib/commands/Z*.spec.ts'`. pytest
 * also takes names of tests: `PYTEST_ADDOPTS="-k 'zadd or zrange'"`.
 */

import { existsSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import path from 'node:path';
import { Command, Option } from 'commander';
import { endOnSignals } from '../../processes/shared/runner.js';
import { compare, type UnitResult } from '../redis-suite/comparison.js';
import {
  startCluster,
  startNode,
  startRedis,
  startRedisCluster,
} from '../redis-suite/suite-servers.js';
import { tellAll, tellUnit } from '../redis-suite/summary.js';
import { type ClientVerdict, runSuite } from './suite-run.js';
import { type ClientSuite, clientSuites } from './suites.js';

const program = new Command('client-suites')
  .option('--json <FILE>', 'the results as JSON too')
  .option('--tests <FILE...>', 'files or patterns in place of all tests');
const options = clientSuites.map(
  ({ name }) => new Option(`--${name} <DIR>`, `top of the source of ${name}`),
);
for (const option of options) program.addOption(option);
program.parse();
const sources = options.map((option): unknown => program.getOptionValue(option.attributeName()));
const { json, tests } = program.opts<{ json?: string; tests?: readonly string[] }>();
const given = clientSuites.flatMap((each, at) => {
  const source = sources[at];
  const suite = tests === undefined ? each : { ...each, tests };
  if (typeof source !== 'string') return [];
  const folder = path.resolve(source, suite.folder);
  if (!existsSync(folder)) program.error(`${folder} does not exist: is ${source} the right one?`);
  return [{ suite, folder }];
});
if (given.length === 0) program.error('name the source of one client at least');
if (given.length > 1 && tests !== undefined) program.error('--tests is for one client');
// They want port 6379, and some of their tests look for hosts elsewhere.
if (Object.keys(networkInterfaces()).some((name) => name !== 'lo')) {
  program.error("start it by 'npm run client-suites', which gives it a network of its own");
}

async function resultOf(suite: ClientSuite, folder: string): Promise<UnitResult> {
  const startOther = suite.cluster === true ? startRedisCluster : startRedis;
  const redis = await runSuite(startOther, suite, folder, []);
  const counts = ({ kind, hasSent }: ClientVerdict) => kind === 'passed' && hasSent;
  const leaves = [...redis].flatMap(([test, verdict]) => (counts(verdict) ? [] : [test]));
  const startOwn = suite.nodes === 3 ? startCluster : startNode;
  const own = await runSuite(startOwn, suite, folder, leaves);
  const counted = new Map([...redis].filter(([, verdict]) => counts(verdict)));
  return compare(
    suite.name,
    { tests: counted, between: [] },
    { tests: own, between: [] },
    { newer: null, plain: null },
  );
}

endOnSignals();
const results: UnitResult[] = [];
for (const { suite, folder } of given) {
  const result = await resultOf(suite, folder);
  tellUnit(result);
  results.push(result);
}
tellAll(results, json);
