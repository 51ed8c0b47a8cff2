/**
 * Runs the tests of a crate one by one, and reports them as the other hooks do:
 *
 *   cargo-suite.mjs --features=i-all --test=lib centralized::
 *
 * Flags are for `cargo test`. Other arguments choose the tests whose names contain one of them.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { Redis } from 'ioredis';

const { begin, end } = createRequire(import.meta.url)('./test-report.cjs');
const flags = process.argv.slice(2).filter((word) => word.startsWith('--'));
const names = process.argv.slice(2).filter((word) => !word.startsWith('--'));
const output = { encoding: 'utf8', maxBuffer: Number.POSITIVE_INFINITY };
/** Time limit for one test in ms. */
const patienceMs = 60_000;

function compiledTests() {
  const words = ['test', '--offline', '--no-run', '--message-format=json', ...flags];
  const messages = execFileSync('cargo', words, output).trim().split('\n');
  return messages.map((line) => JSON.parse(line)).filter(({ executable }) => executable);
}

/** This connection stays logged in when a test gives the default user a password. */
const server = new Redis(6379, '127.0.0.1');
const users = await server.acl('USERS');

/** Each test of redis-rs expects a server that has just started. */
async function resetServer() {
  const [role] = await server.role();
  if (role !== 'master') await server.replicaof('NO', 'ONE');
  const added = (await server.acl('USERS')).filter((user) => !users.includes(user));
  if (added.length > 0) await server.acl('DELUSER', ...added);
  await Promise.all([server.flushall(), server.script('FLUSH'), server.acl('LOG', 'RESET')]);
  await server.config('SET', 'notify-keyspace-events', '');
}

for (const { executable, target } of compiledTests()) {
  const list = execFileSync(executable, ['--list', ...names], output);
  for (const [, test] of list.matchAll(/^(.+): test$/gm)) {
    const name = await begin(`${target.name} ${test}`);
    if (name === null) continue;
    const limited = { ...output, timeout: patienceMs };
    const { status, stdout, error } = spawnSync(executable, ['--exact', test], limited);
    const [panic = stdout] = /panicked at .*\n.*(\n +(left|right): .*)*/.exec(stdout) ?? [];
    // The report asks the server as the default user, without a password.
    await server.acl('SETUSER', 'default', 'on', 'nopass', '~*', '&*', '+@all');
    await end(name, status === 0 ? 'passed' : 'failed', error ?? panic.slice(0, 2000));
    await resetServer();
  }
}
server.disconnect();
