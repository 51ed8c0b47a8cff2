/** `shard check` as an operator types it. The scenarios of features/shards/check have its rules. */
import { execFile } from 'node:child_process';
import { expect, it, onTestFinished } from 'vitest';
import { program } from '../../harness/processes/clusters.js';
import { startRealNode } from '../../harness/scenario/real-node.js';

it('prints what it finds and fails, or says that there is nothing', async () => {
  const node = await startRealNode();
  onTestFinished(() => node.stop());
  const words = ['shard', 'check', '--seconds', '1', '--connect', `127.0.0.1:${node.port}`];
  const check = () =>
    new Promise<{ code: unknown; text: string }>((resolve) => {
      execFile(process.execPath, [program, ...words], (error, text) =>
        resolve({ code: error?.code ?? 0, text }),
      );
    });
  expect(await check()).toEqual({ code: 0, text: expect.stringContaining('Found nothing') });

  const client = await node.connect();
  let isOver = false;
  const checked = check().finally(() => {
    isOver = true;
  });
  while (!isOver) await client.call('MSET', 'cart:7', 'secret', 'price\u001b', 'secret');
  const { code, text } = await checked;
  expect(code).toBe(1);
  expect(text).toMatch(/\d+ x MSET from 127.0.0.1 user=default: MSET cart:7 price\\x1b\n/);
  expect(text).toContain("Clients that haven't requested the slot map");
  expect(text).not.toContain('secret');
});
