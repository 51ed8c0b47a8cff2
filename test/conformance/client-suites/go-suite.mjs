/**
 * Runs the tests of a package for Go, and reports them as the other hooks do:
 *
 *   go-suite.mjs --ginkgo.focus-file=commands   a suite of Ginkgo, with its flags
 *   go-suite.mjs Integration                    the tests whose names match
 *
 * `go test` gets some changed files in place of those in the source, which stays as it is.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';

const { begin, end } = createRequire(import.meta.url)('./test-report.cjs');
const [first, ...others] = process.argv.slice(2);
const temporary = path.dirname(process.env.SUITE_REPORT);
const program = path.join(temporary, 'suite.test');
const overlay = path.join(temporary, 'overlay.json');
const changed = {};

function change(file, text) {
  const copy = path.join(temporary, file);
  writeFileSync(copy, text);
  changed[path.resolve(file)] = copy;
}

function addHooks(suite) {
  const [, ginkgo] = /"(\S+\/ginkgo\/v2)"/.exec(suite);
  const hooks = readFileSync(new URL('ginkgo_report_test.go', import.meta.url), 'utf8');
  const own = hooks.replace('package suite\n', /^package \w+\n/m.exec(suite)[0]);
  change('suite_report_test.go', own.replaceAll('github.com/onsi/ginkgo/v2', ginkgo));
}

/** Changes that a suite needs to run without its containers, at redis-server too. */
const adapted = (text) =>
  text
    // go-redis waits until its cluster has three shards with replicas.
    .replace(/len\(c\.(Masters|Slaves)\) < 3/g, 'len(c.$1) < 0')
    // rueidis divides commands on several keys as soon as a server is part of a cluster.
    .replace(/(InitAddress: +\[\]string\{"127.0.0.1:6\d+"\},)/g, '$1 ForceSingleClient: true,')
    // Its test for clusters unsubscribes only at addresses that are in the map of the cluster.
    .replace(/"127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"/g, '"127.0.0.1:6379"');

for (const file of readdirSync('.').filter((name) => name.endsWith('_test.go'))) {
  const text = readFileSync(file, 'utf8');
  if (/\bRunSpecs\(/.test(text)) addHooks(text);
  if (adapted(text) !== text) change(file, adapted(text));
}
writeFileSync(overlay, JSON.stringify({ Replace: changed }));

function run(command, ...words) {
  const { status, stdout } = spawnSync(command, words, {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    maxBuffer: Number.POSITIVE_INFINITY,
  });
  return { isGood: status === 0, text: stdout };
}

const built = run('go', 'test', '-c', '-vet=off', `-overlay=${overlay}`, '-o', program, '.');
if (!built.isGood) throw new Error(`the tests cannot be compiled: ${built.text}`);
if (first.startsWith('--ginkgo')) {
  console.log(run(program, '-test.timeout=1h', '--ginkgo.no-color', first, ...others).text);
} else {
  const list = run(program, '-test.list', first).text.trim().split('\n');
  for (const title of list) {
    const name = await begin(title);
    if (name === null) continue;
    const { isGood, text } = run(program, '-test.timeout=10m', `-test.run=^${title}$`);
    await end(name, isGood ? 'passed' : 'failed', isGood ? undefined : text.slice(-2000));
  }
}
