/** Real applications that follow the recipes, and a check that they never read a stale row. */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished } from 'vitest';
import { TypedPage } from '../../docs/typed-page.js';
import { type Address, startClient } from '../../harness/clients/process-client.js';
import { TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { djangoPython, needs, python, type Tool } from '../../harness/processes/tools.js';
import { type Shop, update } from '../client/postgres/shop.js';
import {
  examples,
  installDjango,
  installLaravel,
  installRails,
  type PackageEnv,
} from './packages.js';
import type { RelayShell } from './relays.js';

const boundMs = 6000;
const ids = [1, 2, 3];

export interface Application {
  readonly name: string;
  readonly tools: readonly Tool[];
  readonly program: readonly [interpreter: string, script: string];
  readonly install: () => PackageEnv;
  /** The commands that watch the table and run the relay. */
  readonly commands: readonly [watch: string, run: string];
}

function commandsOf(example: string): Application['commands'] {
  const page = TypedPage.read(`examples/${example}/README.md`);
  return [page.take('psql'), page.take('tgcache-node relay run')];
}

export const django: Application = {
  name: 'Django',
  tools: ['django-5'],
  program: [djangoPython, 'django_rows.py'],
  install: installDjango,
  commands: commandsOf('django'),
};
export const djangoRedis: Application = {
  ...django,
  name: 'django-redis',
  tools: ['django-redis'],
  program: [python, 'django_rows.py'],
  install: () => ({ ...installDjango(), BACKEND_MODULE: 'django_redis' }),
};
export const plain: Application = {
  name: 'redis-py',
  tools: ['redis-py'],
  program: [python, 'plain_rows.py'],
  install: () => ({ PYTHONPATH: path.join(examples, 'guarded-fills') }),
  commands: [
    commandsOf('laravel')[0].replace('shop:', 'plain:'),
    'tgcache-node relay run --prefix plain: --connect 127.0.0.1:7001',
  ],
};
export const rails: Application = {
  name: 'Rails',
  tools: ['rails', 'redis-rb'],
  program: ['ruby', 'rails_rows.rb'],
  install: installRails,
  commands: commandsOf('rails'),
};
export const laravel: Application = {
  name: 'Laravel',
  tools: ['laravel', 'laravel-events', 'phpredis', 'predis'],
  program: ['php', 'laravel_rows.php'],
  install: installLaravel,
  commands: commandsOf('laravel'),
};

export async function startCluster(
  applications: readonly Application[],
  options: Parameters<typeof TestCluster.start>[0],
): Promise<TestCluster> {
  for (const tool of applications.flatMap(({ tools }) => tools)) needs(tool);
  const cluster = await TestCluster.start(options);
  onTestFinished(() => cluster.destroy());
  return cluster;
}

/** Starts the applications, and logs a user in to each. */
export async function startApplications(
  applications: readonly Application[],
  { shop, shell, address }: { shop: Shop; shell: RelayShell; address: Address },
) {
  const clients = applications.map(({ name, install, program: [interpreter, script] }) => {
    const env = { ...shell.env, ...install(), PYTHONDONTWRITEBYTECODE: '1' };
    const client = startClient(interpreter, `recipes/${script}`, 'rows', [address], env);
    onTestFinished(() => void client.close());
    return { name, ...client };
  });
  const changes: { id: number; price: number; atMs: number }[] = [];

  async function change(): Promise<void> {
    for (const id of ids) {
      const [price] = await shop.sql(`${update(id)} RETURNING price`);
      changes.push({ id, price: Number(price), atMs: performance.now() });
    }
  }

  /** Checks a read of each row. Returns `hit`, `miss` or the error for each. */
  async function readAll(): Promise<string[]> {
    const reads = clients.flatMap(({ name, ask }) =>
      ids.map(async (id) => {
        const dueMs = performance.now() - boundMs;
        const least =
          changes.filter((each) => each.id === id && each.atMs <= dueMs).at(-1)?.price ?? 0;
        const reply = await ask('read', String(id)).catch((error: Error) => error);
        if (reply instanceof Error) return `${name}: ${reply.message}`;
        const [price, origin] = reply!.split(' ');
        expect(Number(price), `${name} reads product ${id}`).toBeGreaterThanOrEqual(least);
        return origin!;
      }),
    );
    return Promise.all(reads);
  }

  async function untilHits(): Promise<void> {
    const endMs = performance.now() + 60_000;
    let outcomes = await readAll();
    while (outcomes.some((each) => each !== 'hit') && performance.now() < endMs)
      outcomes = await sleep(250).then(readAll);
    expect(new Set(outcomes)).toEqual(new Set(['hit']));
  }

  /** Reads until all changes so far are due, and returns the outcomes of the reads after that. */
  async function readPastBound(): Promise<string[]> {
    const endMs = performance.now() + boundMs;
    while (performance.now() < endMs) await sleep(250).then(readAll);
    return readAll();
  }

  for (const { ask } of clients) await ask('log_in');
  return {
    clients,
    change,
    readAll,
    untilHits,
    readPastBound,
    async expectSessions(): Promise<void> {
      for (const { name, ask } of clients)
        expect(await waitFor(name, () => ask('read_session'))).toBe('ada');
    },
    /** Changes the rows during a fault that stops all invalidations, until `repair` is called. */
    async missUntil(repair: () => unknown): Promise<void> {
      await change();
      expect(new Set(await readPastBound())).toEqual(new Set(['miss']));
      await repair();
      await untilHits();
    },
  };
}
