/** TGCACHE BACKUP at one node: who may read a backup, and what becomes of it. */
import { beforeEach, expect, it, vi } from 'vitest';
import { readBackup } from '../../../src/admin/restore/restore.js';
import type { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { type ScenarioNode, startCluster, startNode, until } from '../../harness/scenario/index.js';
import { cutOff } from '../../harness/scenario/situations.js';
import { ask, logIn } from '../../harness/scenario/users.js';

let node: ScenarioNode;
let client: RespPipe;

beforeEach(async () => {
  node = await startNode();
  client = await node.pipe();
});

/** Returns a function that counts the snapshots that were opened for backups and not closed. */
function countOpen(): () => number {
  const { report } = node.parts;
  const openBackup = report.openBackup.bind(report);
  let count = 0;
  vi.spyOn(report, 'openBackup').mockImplementation(async () => {
    const opened = (await openBackup())!;
    count++;
    const close = () => {
      count--;
      opened.close();
    };
    return { ...opened, close };
  });
  return () => count;
}

const backup = (...words: string[]) => words.map((word) => `TGCACHE BACKUP ${word}`);

/** Reads all pieces of a backup that was begun. */
async function pieces(pipe: RespPipe): Promise<Buffer[]> {
  const found: Buffer[] = [];
  for (;;) {
    const [reply] = await pipe.ask([['TGCACHE', 'BACKUP', 'NEXT']]);
    if (reply!.raw === '$-1\r\n') return found;
    expect(reply!.raw[0]).toBe('$');
    found.push(Buffer.from(reply!.raw.slice(reply!.raw.indexOf('\n') + 1, -2), 'latin1'));
  }
}

async function* given(parts: readonly Buffer[]) {
  yield* parts;
}

it('gives the state in pieces, and its age to all when it is stored', async () => {
  const open = countOpen();
  await ask(client, 'SET k v', 'SELECT 3', 'SET other v');
  expect(await ask(client, 'INFO persistence')).toEqual([
    expect.stringContaining('backup_last_time:0\r\nbackup_age_seconds:-1\r\n'),
  ]);
  expect(await ask(client, ...backup('START'))).toEqual(['+OK']);
  const { appliedIndex } = node.group;
  await until(() => open() === 1);
  await ask(client, 'SET late v');
  const { head, machine } = await readBackup('it', given(await pieces(client)));
  expect(head.index).toBe(appliedIndex);
  expect([machine.keyspace.sizeOf(0), machine.keyspace.sizeOf(3)]).toEqual([1, 1]);
  expect(node.machine.clusterSetting('last-backup')).toBeNull();
  expect(await ask(client, ...backup('DONE', 'DONE'))).toEqual([
    '+OK',
    expect.stringMatching(/^-ERR no backup was begun/),
  ]);
  expect(await ask(client, 'INFO persistence')).toEqual([
    expect.stringMatching(/backup_last_time:\d{10}\r\nbackup_age_seconds:\d\r\n/),
  ]);
  expect(open()).toBe(0);
});

it('needs the permission for the command and for all keys', async () => {
  const allowed = await logIn(node, 'backup', '~*', '+tgcache|backup');
  expect(await ask(allowed, ...backup('START'))).toEqual(['+OK']);
  const some = await logIn(node, 'some', '~app:*', '+@all');
  expect(await ask(some, ...backup('START', 'NEXT'))).toEqual([
    expect.stringMatching(/^-NOPERM a backup contains all data/),
    expect.stringMatching(/^-NOPERM a backup contains all data/),
  ]);
  const other = await logIn(node, 'other', '~*', '+@all', '-@admin');
  expect(await ask(other, ...backup('START'))).toEqual([expect.stringMatching(/^-NOPERM /)]);
});

it('ends with its client, and is refused while others are read', async () => {
  const open = countOpen();
  const others = [await node.pipe(), await node.pipe()];
  for (const each of others) expect(await ask(each, ...backup('START'))).toEqual(['+OK']);
  expect(await ask(client, ...backup('START', 'NEXT', 'DONE', 'NOW'))).toEqual([
    expect.stringMatching(/^-ERR other clients read backups/),
    expect.stringMatching(/^-ERR no backup was begun/),
    expect.stringMatching(/^-ERR no backup was begun/),
    expect.stringMatching(/^-ERR syntax error/),
  ]);
  await until(() => open() === 2);
  others[0]!.close();
  await until(() => open() === 1);
  expect(await ask(client, ...backup('START', 'DONE'))).toEqual([
    '+OK',
    expect.stringMatching(/^-ERR no backup was begun/),
  ]);
});

it('says why there is none', async () => {
  vi.spyOn(node.parts.backupOpener!, 'openSnapshot').mockResolvedValue(null);
  expect(await ask(client, ...backup('START', 'NEXT'))).toEqual([
    '+OK',
    expect.stringMatching(/^-ERR the snapshot could not be written/),
  ]);
  const cluster = await startCluster();
  const alone = cluster.node('n3');
  await cutOff(cluster, alone);
  await expect(alone.command('TGCACHE', 'BACKUP', 'START')).rejects.toThrow(/^CLUSTERDOWN /);
});
