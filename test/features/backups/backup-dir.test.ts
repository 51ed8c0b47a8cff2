import { expect, it } from 'vitest';
import { pass, startNode } from '../../harness/scenario/index.js';

it('a node whose backup-dir is a URL serves, and says that it writes no backups', async () => {
  const node = await startNode({ 'backup-dir': 's3://key:secret@bucket/cache' });
  await pass(2000);
  expect(await node.command('SET', 'k', 'v')).toBe('OK');
  expect(await node.command('INFO', 'persistence')).toContain('backup_age_seconds:-1');
  for (const text of [await node.command('INFO', 'findings'), JSON.stringify(node.log)]) {
    expect(text).toContain('backup-dir begins with s3://, but must be a local directory');
  }
});
