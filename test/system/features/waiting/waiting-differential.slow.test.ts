/**
 * The same seeded histories of waiting clients and pushes at Redis 8.8 and at a cluster: each
 * client must get the same replies after the same steps. Each step ends before the next one begins.
 */

import net from 'node:net';
import { beforeAll, describe, expect, it } from 'vitest';
import {
  type Step,
  waitingHistory,
  workerCount,
} from '../../../harness/conformance/waiting-histories.js';
import { RedisProcess } from '../../../harness/processes/redis-process.js';
import { Client, pass, startCluster } from '../../../harness/scenario/index.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const firstSeed = Number(process.env.DIFFERENTIAL_SEED ?? 1);
const seedCount = Number(process.env.DIFFERENTIAL_SEEDS ?? byTier({ usual: 8, full: 300 }));
const seeds = Array.from({ length: seedCount }, (_, nth) => firstSeed + nth);
const steps = 150;

interface Server {
  connect(): Promise<Client>;
  /** Resolves when the step has had all its effects. `open` returns the unanswered commands. */
  settle(admin: Client, open: () => number): Promise<void>;
}

const shown = (value: unknown) =>
  JSON.stringify(value, (_, part) => (part instanceof Error ? `-${part.message}` : part));

/** Runs one history, and records a line for each step and each reply. */
class Run {
  private readonly lines: string[] = [];
  private readonly workers: { client: Client; id: number; isWaiting: boolean }[] = [];
  /** The replies that workers have got since the last step. */
  private readonly replies: string[] = [];

  private constructor(
    private readonly server: Server,
    private readonly admin: Client,
    private readonly protocol: number,
  ) {}

  static async of(server: Server, seed: number): Promise<string[]> {
    const run = new Run(server, await server.connect(), 2 + (seed % 2));
    for (let nth = 0; nth < workerCount; nth++) await run.connect(nth);
    for (const step of waitingHistory(seed, steps)) {
      run.lines.push(`${shown(Object.values(step))} => ${shown(await run.take(step))}`);
      await server.settle(run.admin, () => run.workers.filter((one) => one.isWaiting).length);
      run.lines.push(...run.replies.splice(0).sort());
    }
    for (const { id } of run.workers) await run.admin.call('CLIENT', 'KILL', 'ID', id);
    run.admin.close();
    return run.lines;
  }

  private async connect(nth: number): Promise<void> {
    const client = await this.server.connect();
    await client.call('HELLO', this.protocol);
    this.workers[nth] = { client, id: Number(await client.call('CLIENT', 'ID')), isWaiting: false };
  }

  private async take(step: Step): Promise<unknown> {
    const { admin } = this;
    if (step.kind === 'send') return admin.pipeline(step.commands);
    const worker = this.workers[step.worker]!;
    if (step.kind === 'unblock') return admin.call('CLIENT', 'UNBLOCK', worker.id, step.how);
    if (step.kind === 'kill') {
      await admin.call('CLIENT', 'KILL', 'ID', worker.id);
      return this.connect(step.worker);
    }
    if (worker.isWaiting) return 'left out';
    if (step.isShort) return worker.client.reply(...step.command);
    worker.isWaiting = true;
    const answered = (reply: unknown) => {
      worker.isWaiting = false;
      this.replies.push(`worker ${step.worker} gets ${shown(reply)}`);
    };
    // The connection of a killed worker is closed without a reply.
    worker.client.reply(...step.command).then(answered, () => {});
    return 'sent';
  }
}

const expected = new Map<number, string[]>();

beforeAll(async () => {
  const redis = await RedisProcess.startNewest();
  const server: Server = {
    connect: () => Client.on(net.connect({ port: redis.port, host: '127.0.0.1', noDelay: true })),
    async settle(admin, open) {
      for (;;) {
        const blocked = /blocked_clients:(\d+)/.exec(String(await admin.call('INFO', 'clients')));
        if (Number(blocked![1]) === open()) return;
      }
    },
  };
  try {
    // Redis checks time-outs only `hz` times a second.
    await (await server.connect()).call('CONFIG', 'SET', 'hz', 500);
    for (const seed of seeds) expected.set(seed, await Run.of(server, seed));
  } finally {
    await redis.stop();
  }
});

describe.each([
  ['the leader', 'n1'],
  ['a follower', 'n2'],
])('waiting clients get the same replies as from Redis 8.8 at %s', (_, name) => {
  it.each(seeds)('seed %d', async (seed) => {
    const node = (await startCluster()).node(name);
    const lines = await Run.of({ connect: () => node.connect(), settle: () => pass(50) }, seed);
    const wanted = expected.get(seed)!;
    expect(wanted.filter((line) => line.startsWith('worker')).length).toBeGreaterThan(10);
    // Only the first difference means something. The message has the history before it.
    const at = wanted.findIndex((line, nth) => line !== lines[nth]);
    const [from, to] = at < 0 ? [0, undefined] : [at, at + workerCount];
    expect(lines.slice(from, to), wanted.slice(0, from).join('\n')).toEqual(wanted.slice(from, to));
  });
});
