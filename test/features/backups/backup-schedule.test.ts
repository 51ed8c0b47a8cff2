/** A node writes backups when they are due, and keeps the newest ones. */

import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { openBackupDirectory } from '../../../src/features/backups/backup-directory.js';
import { BackupSchedule } from '../../../src/features/backups/backup-schedule.js';
import type { GroupReport, OpenBackup } from '../../../src/group/group-report.js';
import { Settings } from '../../../src/settings/settings.js';
import { encodeBackup } from '../../../src/storage/backup-format.js';
import { watchFor } from '../../harness/processes/shared/wait-for.js';
import { FakeClock } from '../../node/fake-clock.js';
import { memoryDir } from '../../storage/memory-dir.js';

/** What the schedule asks of a node that is alone and has no keys. */
class Source {
  clusterId: string | null = 'aaaaaaaa11';
  usedBytes = 0;
  catchUps = 0;
  /** If false, no snapshot can be written for a backup. */
  backupsWork = true;
  readonly nodes = () => [];
  readonly clusterSetting = () => null;
  readonly changeSettings = async () => null;

  async catchUp(): Promise<boolean> {
    this.catchUps++;
    return true;
  }

  keyspaceInfo() {
    return { usedBytes: this.usedBytes } as ReturnType<GroupReport['keyspaceInfo']>;
  }

  async openBackup(): Promise<OpenBackup | null> {
    if (!this.backupsWork) return null;
    async function* pieces() {
      yield Buffer.from('a backup');
    }
    return { index: 1, bytes: 8, takenAtMs: clock.wallMs(), pieces: pieces(), close: () => {} };
  }
}

const hourMs = 3_600_000;
let dir: string;
let schedule: BackupSchedule;
let clock: FakeClock;
let group: Source;
const logged: string[] = [];

beforeEach(() => {
  dir = mkdtempSync(path.join(memoryDir, 'tgcache-schedule-'));
  clock = new FakeClock();
  group = new Source();
  logged.length = 0;
  begin();
});
afterEach(async () => {
  await schedule.stop();
  rmSync(dir, { recursive: true });
});

function begin(): void {
  const given = { 'backup-dir': dir, 'backup-interval': '1h', 'backup-keep': '2' };
  const settings = Object.entries(given).map(([name, value]) => ({ name, value, from: 'test' }));
  const log = (_: object, text: string) => logged.push(text);
  schedule = new BackupSchedule({
    nodeId: 'n1',
    dataDir: dir,
    settings: new Settings(settings),
    clock,
    group,
    report: group,
    sharedSettings: group as never,
    logger: { info: log, warn: log } as never,
  });
  schedule.start();
}

const names = () =>
  readdirSync(dir)
    .filter((name) => name !== 'backup-place')
    .sort();

/** Lets scheduled work run until something was logged. */
async function logs(text: string): Promise<void> {
  await watchFor(() => {
    clock.turn();
    return logged.includes(text);
  });
  logged.length = 0;
}

it('writes one at once, the next when it is due, and deletes the oldest', async () => {
  writeFileSync(path.join(dir, 'tgcache-n2-2020-01-01T00-00-00Z.backup'), 'of another node');
  writeFileSync(path.join(dir, 'tgcache-n1-2020-01-01T00-00-00Z-aaaaaaaa.backup.7.part'), '');
  const unfinished = 'tgcache-n1-b-2020-01-01T00-00-00Z-aaaaaaaa.backup.7.part';
  writeFileSync(path.join(dir, unfinished), 'another node writes this one');
  const times: string[] = [];
  for (let nth = 0; nth < 3; nth++) {
    times.push(new Date(clock.wallMs()).toISOString().slice(0, 19).replaceAll(':', '-'));
    await logs('wrote a backup');
    clock.pass(hourMs);
  }
  await watchFor(() => names().length === 4);
  expect(names()).toEqual([
    ...times.slice(1).map((time) => `tgcache-n1-${time}Z-aaaaaaaa.backup`),
    unfinished,
    'tgcache-n2-2020-01-01T00-00-00Z.backup',
  ]);
});

/** Lets the schedule write this many backups, an interval apart. */
async function writeBackups(count: number): Promise<void> {
  for (let nth = 0; nth < count; nth++) {
    clock.pass(hourMs);
    await logs('wrote a backup');
  }
}

it("neither counts nor deletes another cluster's backups with the same node ID", async () => {
  await writeBackups(2);
  await schedule.stop();
  const good = names();
  group.clusterId = 'bbbbbbbb22';
  begin();
  // The first backup is due immediately, although the other cluster has just written one.
  await logs('wrote a backup');
  await writeBackups(3);
  await watchFor(() => names().length <= 4);
  expect(names()).toEqual([...good, ...Array(2).fill(expect.stringMatching(/Z-b{8}\.backup$/))]);
});

it('waits until the node belongs to a cluster', async () => {
  const clusterId = vi.spyOn(group, 'clusterId', 'get').mockReturnValue(null);
  await watchFor(() => {
    clock.turn();
    return clusterId.mock.calls.length >= 3;
  });
  expect([logged, names()]).toEqual([[], []]);
  clusterId.mockRestore();
  await writeBackups(1);
});

it('finds the cluster in the header of an older file, and keeps unreadable files', async () => {
  const nameOf = (year: number) => `tgcache-n1-${year}-01-01T00-00-00Z.backup`;
  const head = { index: 1, term: 1, node: 'n1', version: '0.14.0', takenAtMs: 0, bytes: 0 };
  async function* noChunks(): AsyncGenerator<Uint8Array> {}
  const write = (year: number, clusterId: string) =>
    writeFile(path.join(dir, nameOf(year)), encodeBackup({ ...head, clusterId }, noChunks()));
  writeFileSync(path.join(dir, nameOf(2019)), 'damaged');
  await write(2020, 'bbbbbbbb22');
  await write(2021, 'aaaaaaaa11');
  await write(2022, 'aaaaaaaa11');
  await writeBackups(1);
  await watchFor(() => names().length <= 4);
  expect(names().slice(0, 3)).toEqual([2019, 2020, 2022].map(nameOf));
});

it('deletes old ones on a full disk, writes no snapshot there, and reports it once', async () => {
  const old = ['2020', '2021', '2022'].map(
    (year) => `tgcache-n1-${year}-01-01T00-00-00Z-aaaaaaaa.backup`,
  );
  for (const name of old) writeFileSync(path.join(dir, name), '');
  group.usedBytes = 1e15;
  const openBackup = vi.spyOn(group, 'openBackup');
  await logs('failed to write a backup');
  expect(names()).toEqual(old.slice(1));

  // The errors of the next attempts name another size.
  group.usedBytes *= 2;
  const attempts = group.catchUps;
  await watchFor(() => {
    clock.turn();
    return group.catchUps >= attempts + 3;
  });
  expect(logged).toEqual([]);
  expect(openBackup).not.toHaveBeenCalled();
  expect(schedule.ageMs).toBe(clock.wallMs() - Date.parse('2022-01-01'));

  group.usedBytes = 0;
  await logs('wrote a backup');
  expect(schedule.ageMs).toBeLessThan(hourMs);
});

it('does not create a directory again that has disappeared, nor uses another disk', async () => {
  const backupDir = path.join(dir, 'disk', 'backups');
  await openBackupDirectory(backupDir, dir);
  rmSync(backupDir, { recursive: true });
  await expect(openBackupDirectory(backupDir, dir)).rejects.toThrow(
    /has disappeared: mount its disk/,
  );
  expect(existsSync(backupDir)).toBe(false);
  mkdirSync(backupDir);
  await openBackupDirectory(backupDir, dir, '/dev');
  await expect(openBackupDirectory(backupDir, dir, dir)).rejects.toThrow(
    /is now on that of the system/,
  );
  rmSync(path.join(dir, 'backup-place'));
  await openBackupDirectory(backupDir, dir, dir);
});

it('reports a failure once, and tries again', async () => {
  group.backupsWork = false;
  await logs('failed to write a backup');
  for (let nth = 0; nth < 20; nth++) {
    clock.turn();
    await new Promise((resolve) => setImmediate(resolve));
  }
  expect([logged, names()]).toEqual([[], []]);
  group.backupsWork = true;
  await logs('wrote a backup');
  expect(names()).toHaveLength(1);
});
