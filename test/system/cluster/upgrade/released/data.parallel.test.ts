/** This build opens, recovers and restores the data of every release. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { newestLevel } from '../../../../../src/levels.js';
import { program, TestCluster } from '../../../../harness/processes/clusters.js';
import { makeTemporaryDir, removeDir } from '../../../../harness/processes/shared/runner.js';
import { lastRelease } from '../releases.js';
import { contentsOf } from './contents.js';
import { filesOf, recordedReleases } from './recordings.js';

const execute = promisify(execFile);
const run = (...words: string[]) => execute(process.execPath, [program, ...words]);

/** These releases had no backups. */
const withoutBackups = ['0.1.0', '0.2.0'];

it('includes the last release, and each release that has backups has a recorded one', () => {
  expect(recordedReleases.at(-1)).toBe(lastRelease.release);
  const lacking = recordedReleases.filter((release) => !existsSync(filesOf(release).backup));
  expect(lacking).toEqual(withoutBackups);
});

describe.for(recordedReleases)('the data of release %s', (release) => {
  const files = filesOf(release);
  const expected = JSON.parse(readFileSync(files.contents, 'utf8'));
  // The tools read the same formats as a node, so the gate only tries them on the last release.
  const forTools = release === lastRelease.release ? {} : { tags: 'release' };

  function newPlace() {
    const dir = makeTemporaryDir();
    onTestFinished(() => removeDir(dir));
    return { dir, dataDir: path.join(dir, 'n1'), backup: path.join(dir, 'old.backup') };
  }

  async function withDataDir() {
    const place = newPlace();
    mkdirSync(place.dataDir);
    await execute('tar', ['-xzf', files.data, '-C', place.dataDir]);
    return place;
  }

  function withBackup() {
    const place = newPlace();
    writeFileSync(place.backup, gunzipSync(readFileSync(files.backup)));
    return place;
  }

  async function startAndCheck(dir: string, ...set: string[]): Promise<TestCluster> {
    const nodes = await TestCluster.start({ nodes: 1, dir, set });
    onTestFinished(() => nodes.killAll());
    expect(await contentsOf(nodes)).toEqual(expected);
    return nodes;
  }

  it('opens after a crash, and is still whole at the newest level', async () => {
    const nodes = await startAndCheck((await withDataDir()).dir);
    await nodes.command('n1', 'TGCACHE', 'RAISE-LEVEL');
    await nodes.command('n1', 'SAVE');
    await nodes.killAll();
    nodes.restart('n1');
    await nodes.ready();
    expect((await nodes.raft('n1')).get('cluster_level')).toBe(String(newestLevel()));
    expect(await contentsOf(nodes)).toEqual(expected);
  });

  it('is recovered', forTools, async () => {
    const { dir, dataDir } = await withDataDir();
    await run('recover', '--yes', '--data-dir', dataDir);
    await startAndCheck(dir);
  });

  if (withoutBackups.includes(release)) return;

  it('is restored into a directory', forTools, async () => {
    const { dir, dataDir, backup } = withBackup();
    await run('restore', backup, '--data-dir', dataDir, '--id', 'n1');
    await startAndCheck(dir);
  });

  it('is restored with restore-from', async () => {
    const { dir, backup } = withBackup();
    await startAndCheck(dir, `restore-from=${backup}`);
  });
});
