/** Runs real Celery with the commands that docs/develop/queues.md gives for it. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { blocksOf, TypedPage } from '../../docs/typed-page.js';
import { Sandbox } from '../../harness/deployment/sandbox.js';
import { needs, python } from '../../harness/processes/tools.js';

const recipes = blocksOf(TypedPage.read('docs/develop/queues.md').text, 'sh');
const jobs = 10;
const replyBytes = 100_000;

/** The delayed jobs aren't due during the test, unless a worker's clock is set ahead. */
const application = `
import os, sys, uuid
from celery import Celery

app = Celery("jobs", broker="redis://127.0.0.1:7001")

if "IS_LATER" in os.environ:
    from kombu.asynchronous.timer import Timer
    call_at = Timer.call_at
    Timer.call_at = lambda timer, eta, *args, **rest: call_at(timer, eta - 3600, *args, **rest)

@app.task(name="job")
def job(number):
    with open("done", "a") as file:
        print(number, file=file)

if __name__ == "__main__":
    if sys.argv[1] == "delay":
        for number in range(${jobs}):
            job.apply_async([number], countdown=1800)
    else:
        # Each caller waits once, and is gone when the worker's reply arrives.
        with app.connection() as connection:
            mailbox = app.control.mailbox(connection)
            client = connection.default_channel.client
            for _ in range(int(sys.argv[2])):
                queue = f"{uuid.uuid4()}.{mailbox.reply_exchange.name}"
                client.brpop(queue, 0.01)
                client.lpush(queue, "x" * ${replyBytes})
`;

let box: Sandbox;
beforeEach(async () => {
  needs('celery', 'redis-cli');
  box = await Sandbox.open();
  box.write('jobs.py', application);
});
afterEach(() => box.close());

const startWorker = (env = {}) =>
  box.run(
    `${python} -m celery -A jobs worker --pool solo --without-mingle >>worker.log 2>&1 &
    echo $! >worker.pid`,
    env,
  );
const cli = 'redis-cli -e -p 7001';

const recipe = (text: string) => recipes.find((block) => block.includes(text))!;

it.each([
  ['the default policy', `${cli} config set evict-prefixes page:`],
  [
    "allkeys-tlru, a default TTL and the page's prefixes",
    `${cli} config set maxmemory-policy allkeys-tlru default-ttl 1\n${recipe('keep-prefixes')}`,
  ],
])('with %s, late replies are evicted and delayed jobs survive a restart', async (_, earlier) => {
  await box.start('node', [
    'tgcache-node start --id n1 --data-dir data --initial-cluster n1=127.0.0.1:17001',
  ]);
  await box.until(`${cli} config set maxmemory 2mb`);
  await box.run(earlier);
  await box.run(recipe('evictable-queues'));

  await startWorker();
  await box.run(`${python} jobs.py delay`);
  await box.until(`[ $(${cli} hlen unacked) = ${jobs} ]`);
  expect(await box.run(`${cli} ttl unacked`)).toBe('-1');

  // Both the replies and the cached values need several times the memory that there is.
  await box.run(`${python} jobs.py reply 60`);
  await box.run(
    `for n in $(seq 60); do head -c ${replyBytes} /dev/zero | ${cli} -x set page:$n; done`,
  );
  const lists = await box.run(`${cli} --scan --pattern '*.reply.celery.pidbox*' | wc -l`);
  expect(Number(lists)).toBeLessThan(60);

  await box.run('kill -TERM $(cat worker.pid)');
  await box.until(`[ $(${cli} llen celery) = ${jobs} ]`);
  await startWorker({ IS_LATER: 'yes' });
  await box.until(`[ $(sort -u done | wc -l) = ${jobs} ]`);
});
