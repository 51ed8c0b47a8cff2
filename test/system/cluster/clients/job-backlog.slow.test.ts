/**
 * Real producers add jobs faster than a worker runs them, so that the backlog keeps the cache full.
 * Every accepted job has to run, without any help from an operator.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { Redis } from 'ioredis';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startClient } from '../../../harness/clients/process-client.js';
import { DoneJobs } from '../../../harness/clients/queues/done-jobs.js';
import { install } from '../../../harness/clients/queues/install.js';
import { libraries, type QueueLibrary } from '../../../harness/clients/queues/libraries.js';
import { WorkerProcess } from '../../../harness/clients/queues/worker-process.js';
import { TestCluster } from '../../../harness/processes/clusters.js';

const jobBytes = 4000;
/** The producer goes on until this many jobs were accepted after the cache first became full. */
const jobsWhileFull = 300;
const kinds = ['plain', 'failing', 'plain', 'delayed'];

const isFull = (error: unknown) => /\bOOM\b/.test(String(error));

/** Resolves with false if the cache was full. */
async function isAccepted(write: Promise<unknown>): Promise<boolean> {
  try {
    await write;
    return true;
  } catch (error) {
    if (!isFull(error)) throw error;
    return false;
  }
}

/** Fills the node's memory with other keys, and leaves space for about a hundred jobs. */
async function fillNode(admin: Redis): Promise<void> {
  const value = 'x'.repeat(25 * jobBytes);
  for (let nth = 0; await isAccepted(admin.set(`other:${nth}`, value)); ) nth++;
  await admin.del('other:0', 'other:1', 'other:2', 'other:3', 'other:4');
}

function startPrograms(library: QueueLibrary, server: string) {
  const { program, script } = library;
  const home = install(library);
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-backlog-'));
  const env = {
    REDIS_SCHEME: 'redis',
    JOBS_DIR: dir,
    JOBS_SERVER: server,
    JOBS_BYTES: String(jobBytes),
    JOBS_WORK_MS: '20',
  };
  const place = { cwd: home, log: path.join(dir, 'worker.log'), env: { ...process.env, ...env } };
  const worker = new WorkerProcess([program, script, 'worker'], place, false);
  const file = pathToFileURL(path.join(home, script)).href;
  const producer = startClient(program, file, 'producer', [], env);
  onTestFinished(() => {
    producer.close();
    worker.kill();
    rmSync(dir, { recursive: true, force: true });
  });
  return { producer, done: new DoneJobs(dir) };
}

describe.each(['bullmq', 'laravel'])('%s', (name) => {
  const library = libraries.find((each) => each.name === name)!;

  it.each([
    ['under the default policy', ['maxmemory=512kb']],
    [
      'under allkeys-lru with keep-prefixes',
      ['maxmemory=512kb', 'maxmemory-policy=allkeys-lru', `keep-prefixes=${library.prefixes}`],
    ],
    ['on a node that is full without maxmemory', ['memory-limit=256mb']],
  ])('runs every accepted job %s', { timeout: 300_000 }, async (_title, set) => {
    const cluster = await TestCluster.start({ nodes: 1, set });
    onTestFinished(() => cluster.destroy());
    const { host, port } = cluster.addresses[0]!;
    const admin = new Redis({ host, port });
    onTestFinished(() => admin.disconnect());
    if (set[0]!.startsWith('memory-limit')) await fillNode(admin);
    const { producer, done } = startPrograms(library, `${host}:${port}`);

    const accepted: string[] = [];
    let [goal, refusals] = [Number.POSITIVE_INFINITY, 0];
    for (let nth = 0; accepted.length < goal; nth++) {
      const job = `${kinds[accepted.length % kinds.length]}-${nth}`;
      // Under allkeys-lru, this leaves something to evict, so that the cache admits writes.
      await isAccepted(admin.set('page', 'x'));
      if (await isAccepted(producer.ask(job))) accepted.push(job);
      else if (refusals++ === 0) goal = accepted.length + jobsWhileFull;
    }
    expect(refusals).toBeGreaterThan(jobsWhileFull / 10);

    const lost = () => accepted.filter((job) => done.runsOf(job) === 0);
    await done.until(() => lost().length === 0, 100_000);
    expect(lost()).toEqual([]);
  });
});
