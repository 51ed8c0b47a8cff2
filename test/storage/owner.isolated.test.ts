/** Only root may give files away, so the calls for that are recorded here. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { chown } from 'node:fs/promises';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { DataDirectory } from '../../src/storage/data-directory.js';
import { giveToOwner } from '../../src/storage/rebuild.js';
import { memoryDir } from './memory-dir.js';

const owners = vi.hoisted(() => new Map<string, { uid: number; gid: number }>());
vi.mock('node:fs/promises', async (original) => {
  const real = await original<typeof import('node:fs/promises')>();
  const stat = async (file: string) => Object.assign(await real.stat(file), owners.get(file));
  const chown = vi.fn(async (file: string, uid: number, gid: number) => {
    owners.set(file, { uid, gid });
  });
  return { ...real, stat, chown };
});

it('gives what root has written to the owner', async () => {
  const dir = mkdtempSync(path.join(memoryDir, 'tgcache-owner-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const directory = await DataDirectory.open(dir, { nodeId: 'n1', durability: 'os' });
  await directory.logStore(1).load(0);
  await directory.close();
  const owner = { uid: 4711, gid: 4712 };
  owners.set(dir, owner);
  vi.spyOn(process, 'getuid').mockReturnValue(0);
  await giveToOwner(dir);
  const files = readdirSync(dir, { recursive: true, encoding: 'utf8' });
  expect(files).toContain(path.join('log', 'CURRENT'));
  expect(files.map((name) => owners.get(path.join(dir, name)))).toEqual(files.map(() => owner));
});

it('opens the directory of another user although root may not give files away', async () => {
  const dir = mkdtempSync(path.join(memoryDir, 'tgcache-owner-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const open = () => DataDirectory.open(dir, { nodeId: 'n1', durability: 'os' });
  await (await open()).close();
  owners.set(path.join(dir, 'log'), { uid: 4711, gid: 0 });
  vi.spyOn(process, 'geteuid').mockReturnValue(0);
  const refusal = Object.assign(new Error('not permitted'), { code: 'EPERM' });
  vi.mocked(chown).mockClear().mockRejectedValueOnce(refusal);
  await (await open()).close();
  expect(chown).toHaveBeenCalled();
});
