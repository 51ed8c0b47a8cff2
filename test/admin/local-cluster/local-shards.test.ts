/** The directories of shards on this machine, without real nodes. */
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { prepareShards } from '../../../src/admin/local-cluster/local-shards.js';
import { freeBasePort } from '../../../src/testing/ports.js';

it('keeps old data of the first shard if a port of the second one is in use', async () => {
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-shards-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  mkdirSync(path.join(dir, 's1', 'n1'), { recursive: true });
  writeFileSync(path.join(dir, 's1', 'n1', 'old'), 'data');
  const basePort = await freeBasePort(1, [0, 100]);
  const other = net.createServer().listen(basePort + 100, '127.0.0.1');
  onTestFinished(() => void other.close());
  await once(other, 'listening');
  const options = { dir, basePort, shards: 2, nodes: 1, set: [], tls: false, config: undefined };
  await expect(prepareShards(options, () => {})).rejects.toThrow('is in use');
  const left = readdirSync(dir, { recursive: true }).sort();
  expect(left).toEqual(['s1', 's1/n1', 's1/n1/old']);
});
