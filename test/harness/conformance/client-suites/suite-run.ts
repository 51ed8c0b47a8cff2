/** One run of a client's suite against one server, test by test. */
import { spawn } from 'node:child_process';
import {
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Verdict } from '../redis-suite/suite-events.js';
import type { SuiteServer } from '../redis-suite/suite-servers.js';
import type { ClientSuite } from './suites.js';

/** Where all suites look for their server. */
const port = 6379;
/** A whole suite takes some minutes. */
const patienceMs = 30 * 60_000;

/** A line of the hooks. */
interface Ending {
  readonly test: string;
  readonly kind: 'passed' | 'failed';
  readonly why: string;
  /** Names of commands and subcommands, as INFO commandstats has them. */
  readonly commands: readonly string[];
}

/** A verdict, and whether the server received a command during the test. */
export type ClientVerdict = Verdict & { readonly hasSent: boolean };

/** Passes over the tests that `leaves` names. */
export async function runSuite(
  start: (port: number) => Promise<SuiteServer>,
  suite: ClientSuite,
  folder: string,
  leaves: readonly string[],
): Promise<ReadonlyMap<string, ClientVerdict>> {
  const dir = mkdtempSync(path.join(tmpdir(), 'client-suite-'));
  const files = { report: path.join(dir, 'report'), leaves: path.join(dir, 'leaves') };
  writeFileSync(files.leaves, JSON.stringify(leaves));
  // Some tests would start servers of their own in containers: they fail instead.
  writeFileSync(path.join(dir, 'docker'), '#!/bin/sh\nexit 1\n', { mode: 0o755 });
  const env = {
    ...process.env,
    ...suite.env,
    PATH: `${dir}${path.delimiter}${process.env.PATH}`,
    SUITE_REPORT: files.report,
    SUITE_LEAVES: files.leaves,
  };
  const server = await start(port);
  try {
    const output = await execute([...suite.words, ...suite.tests], folder, env, dir);
    const report = existsSync(files.report) ? readFileSync(files.report, 'utf8') : '';
    if (report === '' && leaves.length === 0) {
      throw new Error(`${suite.name} ran no test:\n${output}`);
    }
    return verdicts(report);
  } finally {
    await server.stop();
    rmSync(dir, { recursive: true, force: true });
  }
}

/** Resolves with the end of what it printed, however it ends: tests may fail. */
async function execute(
  words: readonly string[],
  cwd: string,
  env: NodeJS.ProcessEnv,
  dir: string,
): Promise<string> {
  const file = path.join(dir, 'output');
  const output = openSync(file, 'w');
  const stdio: ['ignore', number, number] = ['ignore', output, output];
  const child = spawn(words[0]!, words.slice(1), { cwd, env, stdio, timeout: patienceMs });
  closeSync(output);
  const kill = () => child.kill('SIGKILL');
  process.once('exit', kill);
  await new Promise<void>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', () => resolve());
  });
  process.off('exit', kill);
  return readFileSync(file, 'utf8').slice(-2000);
}

function verdicts(report: string): Map<string, ClientVerdict> {
  const endings = report
    .split('\n')
    .filter((line) => line !== '')
    .map((line): Ending => JSON.parse(line));
  return new Map(
    endings.map(({ test, kind, why, commands }) => [test, verdict(kind, why, commands)]),
  );
}

function verdict(kind: Ending['kind'], why: string, commands: readonly string[]): ClientVerdict {
  const hasSent = commands.some((name) => name !== 'config|resetstat');
  return kind === 'failed' ? { kind, why, hasSent } : { kind, hasSent };
}
