/** Runs one row on new servers, while another client checks that it is still served. */

import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../lib/peers/peer.js';
import { hasModule } from '../../lib/peers/redis.js';
import { type Client, Clients, type Tally } from './clients.js';
import { Ledger } from './ledger.js';
import { fill, type Row } from './rows.js';
import { type Peak, peakOf, type Server, type Setup, startServers } from './servers.js';

export interface Run extends Setup {
  readonly factor: number;
  readonly loadMs: number;
}

export interface Result {
  /** The leader is the first. In the layout `follower` the clients are at the second. */
  readonly peaks: readonly Peak[];
  /** Why the guard has ended the row, or null if it ran to its end. */
  readonly endedBy: string | null;
  readonly load: Tally;
  readonly gets: Tally;
  readonly longestGetMs: number;
  readonly acknowledged: number;
  /** Null if the guard has ended the row. */
  readonly lost: number | null;
}

const guardMegabytes = 4096;
const guardMs = 120_000;
const probeMs = 10;

const connectionMegabytes = 1 / 4;

/** The memory that the manual promises, in MB. Only clients that the factor adds get their cost. */
export function boundOf(
  { megabytes, count }: Row,
  factor = 1,
  limit = 2 * megabytes + 200,
): number {
  return limit + Math.floor((factor - 1) * count * connectionMegabytes);
}

/** Returns null if the servers of the layout cannot run the row. */
export async function measure(row: Row, run: Run): Promise<Result | null> {
  if (row.needs === 'followers' && ['redis', 'single'].includes(run.layout)) return null;
  const { servers, port, stop } = await startServers(run, row.megabytes);
  const [clients, probes, own] = [new Clients(port), new Clients(port), new Clients(port)];
  try {
    if (row.needs === 'JSON' && run.layout === 'redis' && !(await hasModule(port, 'JSON'))) {
      return null;
    }
    const ledger = new Ledger();
    const filler = own.connect(servers[0]!.port);
    await fill(filler, ledger, (1.05 * (await filler.info('maxmemory'))) / 2 ** 20);
    const bystander = new Bystander(probes.connect(), own.connect(), ledger);
    await bystander.start();
    const load = async () => {
      await row.run({ ...run, clients, ledger, servers });
      clients.close();
      await bystander.stop();
      await caughtUp(own, servers);
    };
    const endedBy = await guard(load(), servers, guardMs + 3 * run.loadMs);
    const peaks = servers.map(peakOf);
    const lost = endedBy === null ? await countLost(ledger, own, servers) : null;
    const [{ acknowledged }, { longestGetMs }] = [ledger, bystander];
    const tallies = { load: clients.tally, gets: probes.tally };
    return { peaks, endedBy, ...tallies, longestGetMs, acknowledged, lost };
  } finally {
    for (const each of [clients, probes, own]) each.close();
    await stop();
  }
}

/** Resolves with null when the work is done, or earlier with the reason to give it up. */
async function guard(
  work: Promise<void>,
  servers: readonly Server[],
  ms: number,
): Promise<string | null> {
  const done = work.then(() => true);
  const endMs = performance.now() + ms;
  while (!(await Promise.race([done, sleep(50, false)]))) {
    if (servers.some((each) => peakOf(each).sum > guardMegabytes)) return 'too much memory';
    if (performance.now() > endMs) return 'too much time';
  }
  return null;
}

/** Waits until each node answers a read, and thus has applied all acknowledged writes. */
async function caughtUp(own: Clients, servers: readonly Server[]): Promise<void> {
  for (const { port } of servers) {
    const client = own.connect(port);
    await until('a node to catch up', async () => !client.isOpen || client.demand('DBSIZE'));
  }
}

async function countLost(ledger: Ledger, own: Clients, servers: readonly Server[]) {
  const readers = servers.map(({ port }) => own.connect(port));
  return Math.max(...(await Promise.all(readers.map((at) => ledger.countLost(at, readers[0]!)))));
}

/** An application that sends short GETs on one connection and short SETs on another. */
class Bystander {
  longestGetMs = 0;
  private isStopped = false;
  private loops: readonly Promise<void>[] = [];
  private readonly value = Buffer.from('short');

  constructor(
    private readonly reader: Client,
    private readonly writer: Client,
    private readonly ledger: Ledger,
  ) {}

  async start(): Promise<void> {
    const { reader, writer, ledger, value } = this;
    await writer.demand('SET', 'probe', value);
    ledger.expect(['GET', 'probe'], value);
    this.loops = [
      this.repeat(reader, () => this.get()),
      this.repeat(writer, () => ledger.set(writer, value)),
    ];
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await Promise.all(this.loops);
  }

  private async get(): Promise<void> {
    const fromMs = performance.now();
    await this.reader.call('GET', 'probe');
    this.longestGetMs = Math.max(this.longestGetMs, performance.now() - fromMs);
  }

  private async repeat(client: Client, step: () => Promise<void>): Promise<void> {
    while (client.isOpen && !this.isStopped) {
      await step();
      await sleep(probeMs);
    }
  }
}
