/** Stock clients and frameworks connect to a cluster from `setup`, with its CA and password. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { install } from '../../../harness/clients/queues/install.js';
import { libraries } from '../../../harness/clients/queues/libraries.js';
import { root, type Sandbox } from '../../../harness/deployment/sandbox.js';
import {
  djangoPython,
  goProgram,
  javaProgram,
  needs,
  python,
} from '../../../harness/processes/tools.js';
import { Machine, openNetwork } from '../../examples/machines.js';

const programs = `${root}/test/harness/clients/verified`;
/** The client has to discover the leader, because this is a follower. */
const address = '10.0.0.2';
const [sharedName, otherName] = ['cache.example', 'other.example'];
const certificateError = /certificate|subject alternative/i;

let box: Sandbox;
let application: Machine;
let env: { readonly PASSWORD: string; readonly CA_FILE: string };

beforeAll(async () => {
  box = await openNetwork();
  const [first, ...others] = await Promise.all([1, 2, 3].map((at) => Machine.create(box, at)));
  application = await Machine.create(box, 4, `${address} ${sharedName} ${otherName}`);
  const setUp = 'tgcache-node setup --memory 512mb';
  const token = await first!.run(`${setUp} 10.0.0.{1,2,3} --name ${sharedName}`);
  for (const machine of others)
    await machine.run(`${setUp} --token`, { TGCACHE_SETUP_TOKEN: token });
  await first!.until('tgcache-node member transfer-leader n1');
  env = {
    PASSWORD: await first!.run('. /etc/tgcache/secrets; echo $TGCACHE_REQUIREPASS'),
    CA_FILE: `${first!.root}/etc/tgcache/ca.crt`,
  };
  await box.run('tgcache-node certs stranger=10.0.0.2');
}, 300_000);
afterAll(() => box.close());

/** Checks that the script fails with a name that the certificate lacks, and with another CA. */
async function expectVerification(script: string, variables = {}): Promise<void> {
  for (const wrong of [
    { HOST: otherName },
    { HOST: sharedName, CA_FILE: `${box.dir}/tls/ca.crt` },
  ]) {
    const { code, stdout, stderr } = await application.attempt(script, {
      ...env,
      ...variables,
      ...wrong,
    });
    expect([code !== 0, stdout + stderr]).toEqual([true, expect.stringMatching(certificateError)]);
  }
}

describe('stock clients', () => {
  beforeAll(async () => {
    needs('django-5', 'java-program', 'go-program', 'phpredis', 'redis-rb');
    await box.run(`jar xf ${javaProgram} BOOT-INF/lib; rm BOOT-INF/lib/{logback,log4j}*
      javac -proc:none -cp 'BOOT-INF/lib/*' -d classes ${programs}/Lettuce.java`);
  }, 120_000);

  it.each([
    ['redis-py', `${djangoPython} ${programs}/redis_py.py`],
    ['ioredis', `node ${programs}/ioredis.mjs`],
    ['node-redis', `node ${programs}/node-redis.mjs`],
    ['Lettuce', "java -cp 'classes:BOOT-INF/lib/*' Lettuce"],
    ['go-redis', `${goProgram} - verified`],
    [
      'phpredis',
      `php $([ $MODE != sentinel ] || echo -d openssl.cafile=$CA_FILE) ${programs}/phpredis.php`,
    ],
    ['redis-rb', `ruby ${programs}/redis_rb.rb`],
  ])(
    '%s verifies the certificate, in each mode, by address and by name',
    async (_, script) => {
      const counts: number[] = [];
      for (const MODE of ['standalone', 'sentinel', 'cluster']) {
        for (const HOST of [address, sharedName]) {
          counts.push(Number(await application.run(script, { ...env, MODE, HOST })));
        }
      }
      expect(counts).toEqual([0, 1, 2, 3, 4, 5].map((more) => counts[0]! + more));
      await expectVerification(script, { MODE: 'standalone' });
    },
    300_000,
  );
});

describe("the manual's options", () => {
  const page = readFileSync(`${root}/docs/develop/redis-clients.md`, 'utf8');
  const table = page.slice(page.indexOf('## Connect with TLS'));
  const optionsOf = (name: string) =>
    new RegExp(`^\\|[^|]*${name}[^|]*\\| \`(.*)\` \\|$`, 'm').exec(table)![1]!;

  /** Runs a program that prints `hello` after it has passed that word through the cluster. */
  async function expectHello(command: string, file: string, code: string): Promise<void> {
    box.write('template', code);
    const script = `export URL=rediss://:$PASSWORD@$HOST:7001
      sed "s|/path/to/ca.crt|$CA_FILE|g" template >${file}
      ${command} ${file}`;
    for (const HOST of [address, sharedName]) {
      expect(await application.run(script, { ...env, HOST })).toBe('hello');
    }
    await expectVerification(script);
  }

  it('work in Django', async () => {
    needs('django-5');
    await expectHello(
      djangoPython,
      'site_cache.py',
      `import os
from django.conf import settings
url = os.environ["URL"]
backend = "django.core.cache.backends.redis.RedisCache"
settings.configure(CACHES={"default": {"BACKEND": backend, "LOCATION": ${optionsOf('Django')}}})
from django.core.cache import cache
cache.set("django", "hello")
print(cache.get("django"))`,
    );
  }, 120_000);

  it('work in Celery', async () => {
    needs('celery');
    await expectHello(
      python,
      'jobs.py',
      `import os
from celery import Celery
from celery.contrib.testing.worker import start_worker
url = os.environ["URL"]
app = Celery(broker=${optionsOf('Celery')}, backend=${optionsOf('Celery')})
app.conf.worker_redirect_stdouts = False
@app.task
def greet():
    return "hello"
app.connection().connect()
with start_worker(app, perform_ping_check=False):
    reply = greet.delay().get(timeout=60)
print(reply)`,
    );
  }, 300_000);

  it('work in Rails', async () => {
    needs('rails', 'redis-rb');
    await expectHello(
      'ruby',
      'cache.rb',
      `require 'active_support/all'
url = ENV['URL']
options = { ${optionsOf('Rails')}, error_handler: ->(exception:, **) { raise exception } }
cache = ActiveSupport::Cache.lookup_store(:redis_cache_store, options)
cache.write('rails', 'hello')
puts cache.read('rails')`,
    );
  }, 120_000);

  it('work in Laravel', async () => {
    needs('laravel', 'phpredis');
    await expectHello(
      'php',
      'cache.php',
      `<?php
error_reporting(E_ALL & ~E_DEPRECATED);
require 'Illuminate/Redis/autoload.php';
$url = getenv('URL');
$connections = ['default' => [${optionsOf('Laravel')}]];
$redis = new Illuminate\\Redis\\RedisManager(null, 'phpredis', $connections);
$redis->set('laravel', 'hello');
echo $redis->get('laravel');`,
    );
  }, 120_000);

  it('work in BullMQ', async () => {
    const home = install(libraries.find(({ name }) => name === 'bullmq')!);
    await box.run(`ln -s ${home}/node_modules node_modules`);
    await expectHello(
      'node',
      'jobs.mjs',
      `import { readFileSync } from 'node:fs';
import { Queue, Worker } from 'bullmq';
const url = process.env.URL;
const options = { ${optionsOf('BullMQ')} };
const queue = new Queue('greetings', options).on('error', (error) => {
  console.error(error);
  process.exit(1);
});
await queue.add('greet', 'hello');
new Worker('greetings', async (job) => job.data, options).on('completed', (_, result) => {
  console.log(result);
  process.exit(0);
});`,
    );
  }, 300_000);
});
