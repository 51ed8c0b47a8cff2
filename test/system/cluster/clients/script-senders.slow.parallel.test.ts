/**
 * What sends scripts without saying so, in other languages than ours: django-redis' incr, Laravel's
 * limiter, PHP's sessions with locking, and redis-cli --eval. Their counts and limits must hold
 * while the leader is killed and changed.
 */

import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Address, startClient } from '../../../harness/clients/process-client.js';
import { TestCluster, waitFor } from '../../../harness/processes/clusters.js';
import { throughElections } from '../../../harness/processes/elections.js';
import { needs, python } from '../../../harness/processes/tools.js';

const key = 'shared';
const points = 60;
const patienceMs = 60_000;

/** Does its work once and gives what it was told; rejects when nobody knows. */
type Step = () => Promise<string | null>;

interface Sender {
  readonly name: string;
  /** `addresses`: of all nodes; who knows one alone takes the first. */
  readonly connect: (addresses: readonly Address[]) => { step: Step; close(): unknown };
}

function phpSender(mode: string, words: readonly string[]): Sender['connect'] {
  return (addresses) => {
    const { ask, close } = startClient('php', 'php_client.php', mode, addresses);
    return { step: () => ask(...words), close };
  };
}

/**
 * It takes any error for a number that is too large, and then reads and writes, which would lose
 * what others add. Through Sentinel it loses its connection instead, as with Redis.
 */
const django = (addresses: readonly Address[]) =>
  startClient(python, 'django_redis_client.py', 'sentinel', addresses);

const djangoIncr: Sender = {
  name: "django-redis' incr",
  connect: (addresses) => {
    const { ask, close } = django(addresses);
    return { step: () => ask('INCR', key), close };
  },
};

const sessions: Sender = {
  name: 'PHP sessions with locking',
  connect: phpSender('session', [key]),
};

const limiter: Sender = {
  name: "Laravel's limiter",
  connect: phpSender('limiter', ['user', String(points)]),
};

const evalFile: Sender = {
  name: 'redis-cli --eval',
  connect: ([address]) => {
    const file = fileURLToPath(new URL('../../../harness/clients/add.lua', import.meta.url));
    const words = ['-p', String(address!.port), '--eval', file, 'by-redis-cli', ',', '1'];
    const step = async () => {
      const { stdout, stderr } = await promisify(execFile)('redis-cli', words);
      const count = stdout.trim();
      if (!/^\d+$/.test(count)) throw new Error(`${count}${stderr}`);
      return count;
    };
    return { step, close: () => {} };
  },
};

const senders = [djangoIncr, sessions, limiter, evalFile];

/** What was sent with one of them, from every node. */
class Tally {
  tried = 0;
  readonly told: (string | null)[] = [];
  readonly errors: string[] = [];
  private readonly loops: Promise<void>[];
  private readonly clients: ReturnType<Sender['connect']>[];
  private isRunning = true;

  constructor({ connect }: Sender, addresses: readonly Address[]) {
    this.clients = addresses.map((_, at) =>
      connect([...addresses.slice(at), ...addresses.slice(0, at)]),
    );
    this.loops = this.clients.map(({ step }) => this.repeat(step));
  }

  private async repeat(step: Step): Promise<void> {
    while (this.isRunning) {
      this.tried++;
      try {
        this.told.push(await step());
      } catch (error) {
        this.errors.push(String(error));
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    }
  }

  async stop(): Promise<void> {
    this.isRunning = false;
    await Promise.all(this.loops);
  }

  close(): void {
    this.isRunning = false;
    for (const client of this.clients) client.close();
  }
}

describe('scripts of other languages while the leader is killed and changed', () => {
  let cluster: TestCluster;
  const tallies = new Map<Sender, Tally>();

  beforeAll(async () => {
    needs('django-redis', 'phpredis', 'laravel', 'redis-cli');
    // Plain clients know one node, and follow no redirect.
    cluster = await TestCluster.start({ set: ['follower-writes=forward'] });
    await withDjango((ask) => ask('ADD', key));
    for (const sender of senders) tallies.set(sender, new Tally(sender, cluster.addresses));
    await throughElections(cluster, progress);
    for (const tally of tallies.values()) await tally.stop();
  }, 240_000);
  afterAll(async () => {
    for (const tally of tallies.values()) tally.close();
    await cluster?.destroy();
  });

  async function withDjango<T>(run: (ask: ReturnType<typeof django>['ask']) => T): Promise<T> {
    const { ask, close } = django(cluster.addresses);
    try {
      return await run(ask);
    } finally {
      close();
    }
  }

  async function progress(): Promise<void> {
    const goals = [...tallies].map(([{ name }, tally]) => {
      return { name, tally, goal: tally.told.length + 15 };
    });
    await waitFor(
      'everybody to go on',
      async () => {
        const behind = goals.filter(({ tally, goal }) => tally.told.length < goal);
        if (behind.length === 0) return true;
        throw new Error(behind.map(({ name, tally }) => `${name}: ${tally.errors.at(-1)}`).join());
      },
      patienceMs,
    );
  }

  /** What was acknowledged counts, and nothing twice; no two were told the same number. */
  function holds(sender: Sender, count: number): void {
    const { told, tried } = tallies.get(sender)!;
    expect(new Set(told).size).toBe(told.length);
    expect(count).toBeGreaterThanOrEqual(told.length);
    expect(count).toBeLessThanOrEqual(tried);
  }

  it("django-redis' incr loses none", async () => {
    await withDjango(async (ask) => {
      holds(djangoIncr, Number(await ask('GET', key)));
      await ask('ADD', 'together');
      await ask('INCRS', 'together', '200');
      expect(await ask('GET', 'together')).toBe('200');
    });
  });

  it('PHP sessions with locking lose no write', async () => {
    const { step, close } = sessions.connect(cluster.addresses);
    const last = Number(await step());
    close();
    holds(sessions, last - 1);
  });

  it("Laravel's limiter lets no more pass than it should", () => {
    const { told } = tallies.get(limiter)!;
    const letIn = told.filter((answer) => answer === 'in').length;
    // It reads the count first and adds to it later, so the other senders may pass in between. And
    // whoever counts the first hit of a key that another sender made sets it to 1 once more, which
    // loses what the others counted meanwhile.
    const others = cluster.addresses.length - 1;
    expect(letIn).toBeLessThanOrEqual(points + 2 * others);
    expect(letIn).toBeGreaterThan(points / 2);
  });

  it('receive errors only for lost nodes and leaders, never for a script', () => {
    const errors = [...tallies.values()].flatMap((tally) => tally.errors);
    expect(errors.filter((text) => /\b(ERR|NOSCRIPT|WRONGTYPE|MOVED) /.test(text))).toEqual([]);
  });

  it('redis-cli --eval loses none', async () => {
    const leader = await cluster.leader();
    holds(evalFile, Number(await cluster.command(leader, 'GET', 'by-redis-cli')));
  });
});
