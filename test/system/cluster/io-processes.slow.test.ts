import { afterAll, beforeAll, expect, it } from 'vitest';
import { TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { PlainClient } from '../../harness/processes/plain-client.js';
import { byTier } from '../../harness/tiers/by-tier.js';

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({ nodes: 1, set: ['io-processes=2'] });
});
afterAll(() => cluster.destroy());

/** Increments a key of its own until it is stopped. */
class CountingClient {
  acknowledged = 0;
  /** Number of lost connections. The increment that was in progress may have been counted. */
  lost = 0;
  private isStopped = false;
  private readonly client = new PlainClient([cluster.port('n1')], cluster.port('n1'));
  private readonly running: Promise<void>;

  constructor(readonly key: string) {
    this.running = this.run();
  }

  private async run(): Promise<void> {
    while (!this.isStopped) {
      const answer = await this.client.command('INCR', this.key).catch(() => null);
      if (answer === null) this.lost++;
      else if (answer instanceof Error) throw answer;
      else this.acknowledged++;
    }
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.running;
    this.client.close();
  }
}

/** Returns how many clients the node has disconnected, by its log. */
function disconnected(): number {
  const lines = [...cluster.log('n1').matchAll(/exited \(SIGKILL\), disconnecting (\d+)/g)];
  return lines.reduce((sum, [, clients]) => sum + Number(clients), 0);
}

it('only the clients of an I/O process notice that it is killed, again and again', async () => {
  const clients = Array.from({ length: 8 }, (_, at) => new CountingClient(`count:${at}`));
  const lost = () => clients.reduce((sum, client) => sum + client.lost, 0);
  const progress = async () => {
    const before = clients.map(({ acknowledged }) => acknowledged);
    await waitFor('commands of all clients', () =>
      clients.every(({ acknowledged }, at) => acknowledged > before[at]! + 20) ? true : null,
    );
  };
  for (let kill = 0; kill < byTier({ usual: 3, full: 8 }); kill++) {
    await progress();
    const [victim] = cluster.ioProcesses('n1') as [number];
    cluster.killIoProcess('n1', victim);
    await waitFor('another process', () => {
      const pids = cluster.ioProcesses('n1');
      return pids.length === 2 && !pids.includes(victim) ? true : null;
    });
  }
  // A client that stops with its last reply would not notice that its connection was lost.
  await progress();
  await Promise.all(clients.map((client) => client.stop()));
  expect(lost()).toBeGreaterThan(0);
  expect(lost()).toBe(disconnected());
  for (const { key, acknowledged, lost: unknown } of clients) {
    const count = Number(await cluster.command('n1', 'GET', key));
    expect(count).toBeGreaterThanOrEqual(acknowledged);
    expect(count).toBeLessThanOrEqual(acknowledged + unknown);
  }
});

it('INFO cpu counts the I/O processes as children, including those that have exited', async () => {
  const childSeconds = async () => {
    const info = String(await cluster.command('n1', 'INFO', 'cpu'));
    const fields = [...info.matchAll(/used_cpu_(?:sys|user)_children:(\S+)/g)];
    return fields.reduce((sum, [, seconds]) => sum + Number(seconds), 0);
  };
  const secondsAbove = (least: number) =>
    waitFor('more CPU time', async () => {
      const seconds = await childSeconds();
      return seconds > least ? seconds : null;
    });
  const client = new CountingClient('load');
  const loaded = await secondsAbove((await secondsAbove(0)) + 0.1);
  await client.stop();
  const victims = cluster.ioProcesses('n1');
  cluster.killIoProcess('n1', victims[0]!);
  await waitFor('another process', () =>
    cluster.ioProcesses('n1').some((pid) => !victims.includes(pid)) ? true : null,
  );
  expect(await childSeconds()).toBeGreaterThanOrEqual(loaded);
});
