/** `cluster scale` changes the number of nodes while clients write. */
import { spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { LocalCluster } from '../../../src/admin/local-cluster/local-cluster.js';
import { freeBasePort, program } from '../../harness/processes/clusters.js';
import { PlainClient } from '../../harness/processes/plain-client.js';

let dir: string;
let basePort: number;

beforeAll(() => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-scale-'));
});
afterAll(async () => {
  await cluster('stop', '--wipe');
  rmSync(dir, { recursive: true, force: true });
});

const cluster = (...words: string[]) => run('cluster', ...words);
const member = (...words: string[]) => run('member', ...words);

/** Runs a command of the program. Returns its exit code and what it printed. */
function run(...words: string[]): Promise<{ code: number | null; text: string }> {
  const child = spawn(process.execPath, [program, ...words, '--dir', dir]);
  let text = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk) => {
      text += chunk;
    });
  }
  return new Promise((resolve) => child.once('close', (code) => resolve({ code, text })));
}

/** Writes a new key at a time, and remembers those that were acknowledged. */
class Writer {
  private readonly client: PlainClient;
  private readonly keys: string[] = [];
  private isWriting = true;
  private readonly loop: Promise<void>;

  constructor() {
    const ports = Array.from({ length: 6 }, (_, at) => basePort + at);
    this.client = new PlainClient(ports, basePort);
    this.loop = this.write();
  }

  private async write(): Promise<void> {
    for (let at = 0; this.isWriting; at++) {
      const answer = await this.client.command('SET', `k${at}`, 'v').catch(() => sleep(20));
      if (answer === 'OK') this.keys.push(`k${at}`);
    }
  }

  /** Ends the writes. Returns the acknowledged ones that are missing. */
  async missing(): Promise<readonly string[]> {
    this.isWriting = false;
    await this.loop;
    expect(this.keys.length).toBeGreaterThan(0);
    const values = (await this.client.command('MGET', ...this.keys)) as unknown[];
    this.client.close();
    return this.keys.filter((_, at) => values[at] !== 'v');
  }
}

const open = () => LocalCluster.open(dir, { say: () => {}, script: program });
const idsNow = () => open().locations.map(({ id }) => id);

it('adds nodes with new ids, removes stopped nodes first, and continues after a kill', async () => {
  basePort = await freeBasePort(6);
  const started = await cluster('start', '--detach', '--base-port', `${basePort}`);
  expect(started).toMatchObject({ code: 0 });
  const writer = new Writer();

  // An interrupted run has described n4 and started nothing.
  open().update(() => ({ nodes: 4, hasGrown: true }));
  const grown = await cluster('scale', '4');
  expect(grown).toMatchObject({ code: 0 });
  expect(grown.text).toContain('n4 has caught up and is now a voter');
  expect(grown.text).toContain('A cluster of 4 survives the loss of 1, just like a cluster of 3');

  expect(await cluster('kill', 'n2')).toMatchObject({ code: 0 });
  const refused = await cluster('scale', '5');
  expect(refused).toMatchObject({ code: 1 });
  expect(refused.text).toContain('some nodes are not running (n2); start them first: ');
  expect(await cluster('scale', '3')).toMatchObject({ code: 0 });
  expect(idsNow()).toEqual(['n1', 'n3', 'n4']);
  expect(readdirSync(dir)).not.toContain('n2');

  expect(await cluster('scale', '4')).toMatchObject({ code: 0 });
  expect(idsNow()).toEqual(['n1', 'n3', 'n4', 'n5']);
  expect(await writer.missing()).toEqual([]);
});

it('loses nothing from 5 nodes to 3, also when the leader goes', async () => {
  const writer = new Writer();
  expect(await cluster('scale', '5')).toMatchObject({ code: 0 });
  const leads = await member('transfer-leader', 'n6');
  expect(leads).toMatchObject({ code: 0 });
  expect(await cluster('scale', '3')).toMatchObject({ code: 0 });
  expect(idsNow()).toEqual(['n1', 'n3', 'n4']);
  expect(await writer.missing()).toEqual([]);
});
