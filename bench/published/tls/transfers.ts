/** Workloads that move all of a cluster's data. */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { program } from '../../../test/harness/processes/shared/compiled.js';
import { makeTemporaryDir, removeDir } from '../../../test/harness/processes/shared/runner.js';
import { fillKeys } from '../../lib/load/fill.js';
import { ask, until } from '../../lib/peers/peer.js';
import { type System, tlsFlags } from './systems.js';
import type { Prepared, Workload } from './workloads.js';

const shape = { keys: 100_000, valueBytes: 1000 };

function command(system: System, ...words: string[]): Promise<unknown> {
  const connection = ['--connect', `127.0.0.1:${system.port}`, ...tlsFlags(system)];
  return promisify(execFile)(process.execPath, [program, ...words, ...connection]);
}

function transfer(
  title: string,
  start: (system: System, dir: string) => Promise<Prepared['run']>,
): Workload {
  return {
    title: `${title} of 100 MB`,
    isOnlyForTgcache: true,
    firstCount: null,
    async prepare(system) {
      await ask(system.ports[0]!, 'FLUSHALL', 1, 30_000);
      await fillKeys(system, shape);
      const dir = makeTemporaryDir();
      return { run: await start(system, dir), close: () => removeDir(dir) };
    },
  };
}

let files = 0;

export const transfers: readonly Workload[] = [
  transfer(
    'a backup',
    async (system, dir) => () =>
      command(system, 'backup', 'create', path.join(dir, `${files++}.backup`)),
  ),
  transfer('an import', async (system, dir) => {
    const file = path.join(dir, 'dump.rdb');
    await command(system, 'export', 'file', file);
    return () => command(system, 'import', 'file', file, '--replace');
  }),
  transfer("a new node's snapshot", async ({ cluster, ports }) => {
    await ask(ports[0]!, 'SAVE', 1, 60_000);
    const { port, runner, dataDir } = cluster!.nodes.find((node) => node.port !== ports[0])!;
    return async () => {
      await runner.kill();
      removeDir(dataDir);
      runner.start();
      const hasKeys = async () => (await ask(port, 'DBSIZE')) === `:${shape.keys}\r\n` || null;
      await until('the new node', hasKeys);
    };
  }),
];
