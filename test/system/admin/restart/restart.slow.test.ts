/** Runs `restart` as docs/operate/upgrading.md describes it, on stand-ins for three machines. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { newestLevel } from '../../../../src/levels.js';
import { resolveClientImports, TypedPage } from '../../../docs/typed-page.js';
import { root, type Sandbox } from '../../../harness/deployment/sandbox.js';
import { needs } from '../../../harness/processes/tools.js';
import { extractReleased, lastRelease, releaseFolder } from '../../cluster/upgrade/releases.js';
import { Machine, openNetwork } from '../../examples/machines.js';

const restart = TypedPage.read('docs/operate/upgrading.md').take('restart');

/** Increments a counter and reads it back in eight loops, until the file `stop` appears. */
const load = `import { existsSync, writeFileSync } from 'node:fs';
import { connect } from 'tgcache-client';
const servers = [1, 2, 3].map((number) => 'redis://10.0.0.' + number + ':7001');
const client = await connect({ servers, password: process.env.TGCACHE_REQUIREPASS });
let count = 0;
const errors = [];
async function work() {
  while (!existsSync('stop')) {
    try {
      const value = await client.incr('counter');
      if (Number(await client.get('counter')) < value) errors.push('a stale read');
      if (++count === 100) writeFileSync('loaded', '');
    } catch (error) {
      errors.push(error.message);
    }
  }
}
await Promise.all(Array.from({ length: 8 }, work));
console.log(JSON.stringify({ errors, surplus: Number(await client.get('counter')) - count }));
client.destroy();`;

let box: Sandbox;
let machines: Machine[];
beforeEach(async () => {
  box = await openNetwork();
  machines = await Promise.all([1, 2, 3].map((number) => Machine.create(box, number)));
});
afterEach(() => box.close());

async function setUp(flags = ''): Promise<void> {
  const [first, ...others] = machines;
  const token = await first!.run(`tgcache-node setup --memory 512mb ${flags} 10.0.0.{1,2,3}`);
  for (const machine of others) {
    await machine.run('tgcache-node setup --memory 512mb --token', { TGCACHE_SETUP_TOKEN: token });
  }
}

const pids = () => machines.map(({ name }) => box.read(`${name}/node.pid`));

/** Returns the starts and stops in all nodes' logs, in the order of their times. */
function events(): string[] {
  const lines = machines.flatMap(({ name }) => box.read(`${name}/node.log`).match(/^{.*/gm)!);
  return lines
    .map((line): { time: string; msg: string } => JSON.parse(line))
    .sort((a, b) => a.time.localeCompare(b.time))
    .flatMap(({ msg }) => /^(started|SIGTERM)/.exec(msg)?.[1] ?? []);
}
const inTurns = [1, 2, 3].flatMap(() => ['SIGTERM', 'started']);

it("upgrades the last release's cluster from all machines at once, under load", async () => {
  needs('redis-cli');
  const current = box.read('bin/tgcache-node');
  extractReleased('examples/systemd', `${box.dir}/old/release`);
  // The release has some packages of its own, and finds the rest in this checkout.
  await box.run(`cp -r '${releaseFolder()}'/{dist,package.json} old/release
    ln -s '${releaseFolder()}/node_modules' old/release/node_modules
    ln -s '${root}/node_modules' old/node_modules`);
  box.write(
    'bin/tgcache-node',
    `#!/bin/sh\nexec node ${box.dir}/old/release/dist/cmd/tgcache-node.js "$@"`,
  );
  await setUp();
  box.write('load.mjs', resolveClientImports(load));
  await box.run('set -a; . machine1/etc/tgcache/secrets; node load.mjs >result 2>&1 &');
  await box.until('ls loaded');
  const levels = () =>
    box.run(`. machine1/etc/tgcache/secrets; export REDISCLI_AUTH=$TGCACHE_REQUIREPASS
      for host in 10.0.0.{1,2,3}; do
        redis-cli -h $host -p 7001 info raft | grep -Po '^level:\\K\\d+'
      done`);
  const thrice = (level: number) => [level, level, level].join('\n');
  expect(await levels()).toBe(thrice(lastRelease.level));

  box.write('bin/tgcache-node', current);
  await Promise.all(machines.map((machine) => machine.run(restart)));
  expect(events().slice(3)).toEqual(inTurns);
  expect(await levels()).toBe(thrice(newestLevel()));
  box.write('stop', '');
  expect(JSON.parse(await box.until('grep . result'))).toEqual({ errors: [], surplus: 0 });
}, 300_000);

it('applies an edit to a cluster with TLS, but not an invalid one', async () => {
  await setUp();
  const [first] = machines;
  const before = pids();
  for (const line of ['maxclients: many', 'tls-ca-cert-dir: /none']) {
    const { code, stderr } = await first!.attempt(`cp /etc/tgcache/node.yaml saved
      trap 'cp saved /etc/tgcache/node.yaml' EXIT
      echo '${line}' >> /etc/tgcache/node.yaml
      ${restart}`);
    expect([code, stderr]).toEqual([2, expect.stringMatching(/maxclients|tls-/)]);
  }
  expect(pids()).toEqual(before);

  const edit = `echo 'loglevel: verbose' >> /etc/tgcache/node.yaml; ${restart}`;
  await Promise.all(machines.map((machine) => machine.run(edit)));
  expect(events().slice(3)).toEqual(inTurns);

  await first!.run('systemctl stop tgcache');
  expect(await first!.run(`${restart} 2>&1`)).toMatch(/which is down.*n1 is ready/s);
}, 300_000);

it('moves a plain cluster to TLS in the two rounds that the manual describes', async () => {
  await setUp('--no-tls');
  await box.run('tgcache-node certs n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3');
  const round = (editOf: (machine: Machine) => string) =>
    Promise.all(machines.map((machine) => machine.run(`${editOf(machine)}\n${restart}`)));
  await round(
    ({ number }) => `printf '%s\\n' 'tls-port: 7002' 'tls-replication: optional' \\
      "tls-ca-cert-file: $PWD/tls/ca.crt" "tls-cert-file: $PWD/tls/n${number}.crt" \\
      "tls-key-file: $PWD/tls/n${number}.key" >> /etc/tgcache/node.yaml`,
  );
  await round(
    () => `sed -i 's/^tls-replication.*/tls-replication: yes\\nhttp-tls: yes/
      /^client-listen/s/:7001/:0/' /etc/tgcache/node.yaml`,
  );
  expect(events().slice(3)).toEqual([...inTurns, ...inTurns]);
  expect(await machines[0]!.run('tgcache-node cluster status')).toContain('10.0.0.3:7002');
}, 300_000);
