/** Runs the commands with which docs/scale/shards.md grows and shrinks, while a client writes. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { Cluster } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { blocksOf, commandsOf, TypedPage } from '../../docs/typed-page.js';
import { freeBasePort, program } from '../../harness/processes/clusters.js';
import { needs, valkey9 } from '../../harness/processes/tools.js';

it('a cluster grows and shrinks without an error or a lost write', async () => {
  needs('redis-cli', 'valkey-9');
  const cwd = mkdtempSync(path.join(tmpdir(), 'tgcache-shards-'));
  const [first, second] = [await freeBasePort(3), await freeBasePort(3)];
  const run = async (line: string) => {
    const command = line
      .replace(/\b7[23]01\b/g, (port) => String(port === '7201' ? first : second))
      .replace(/^tgcache-node/, `'${process.execPath}' '${program}'`)
      .replace(/^valkey-cli/, path.join(path.dirname(valkey9), 'valkey-cli'));
    return (await promisify(execFile)('sh', ['-c', command], { cwd })).stdout.trim();
  };
  onTestFinished(async () => {
    await Promise.all(readdirSync(cwd).map((dir) => run(`tgcache-node cluster stop --dir ${dir}`)));
    rmSync(cwd, { recursive: true });
  });
  const lines = blocksOf(TypedPage.read('docs/scale/shards.md').text, 'bash')
    .slice(0, 2)
    .flatMap(commandsOf);
  await Promise.all(lines.splice(0, 2).map(run));
  const client = new Cluster([{ host: '127.0.0.1', port: first }]);
  onTestFinished(() => client.disconnect());
  const outputs: string[] = [];
  const count = async () => {
    for (let done = 0; outputs.length < lines.length; done++) {
      expect(await client.incr(`counter:${done % 50}`)).toBe(1 + Math.floor(done / 50));
    }
  };
  const operate = async () => {
    for (const line of lines) outputs.push(await run(line));
  };
  await Promise.all([count(), operate()]);
  const checked = outputs[lines.findIndex((line) => line.includes('--cluster check'))]!;
  expect(checked.match(/\(8192 slots\) master/g), outputs.join('\n')).toHaveLength(2);
  expect(await run('redis-cli -p 7201 mget greeting other')).toBe('hello');
});
