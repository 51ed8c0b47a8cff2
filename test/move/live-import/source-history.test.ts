/** Whether an import follows a source that has restarted. */
import { expect, it } from 'vitest';
import { SourceHistory } from '../../../src/move/live-import/source-history.js';

const known = { id: 'old', offset: 100, database: 0 };
const restarted = { run_id: 'b', master_replid: 'new', master_replid2: '0' };

it.each([
  ['the same process, which has begun another history', { ...restarted, run_id: 'a' }, true],
  ['a restart with an older file', restarted, false],
  ['a restart with all changes', { ...restarted, aof_enabled: '1' }, true],
  [
    'a restart with a file that ends here',
    { ...restarted, master_replid2: 'old', second_repl_offset: '101' },
    true,
  ],
  [
    'a replica that had fewer changes',
    { ...restarted, master_replid2: 'old', second_repl_offset: '100', aof_enabled: '1' },
    false,
  ],
])('%s', async (_, info, isFollowed) => {
  const lines = Object.entries(info).map(([name, value]) => `${name}:${value}`);
  const progress = { source: 'a' };
  const history = new SourceHistory({ must: async () => lines.join('\r\n') }, 'redis', progress);
  const check = history.check(known);
  if (isFollowed) await check;
  else await expect(check).rejects.toThrow(/may be missing changes/);
  expect(progress.source).toBe(isFollowed ? info.run_id : 'a');
});

it('waits until a source has loaded its keys', async () => {
  const must = async () => 'run_id:b\r\nloading:1';
  const history = new SourceHistory({ must }, 'redis', { source: 'a' });
  await expect(history.check(known)).rejects.toThrow(/still loading/);
});
