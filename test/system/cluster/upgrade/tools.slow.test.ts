/** The last release's command line against this version's nodes, and the reverse. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { newestLevel } from '../../../../src/levels.js';
import { program } from '../../../harness/processes/shared/compiled.js';
import { lastRelease } from './releases.js';
import { programOf, type Version, VersionedCluster } from './versions.js';

const lastLevel = lastRelease.level;

it.each<[Version, Version]>([
  ['last', 'this'],
  ['this', 'last'],
])(
  'the tools of %s manage nodes of %s',
  async (tools, version) => {
    const { nodes } = await VersionedCluster.start(version);
    const cwd = mkdtempSync(path.join(tmpdir(), 'tgcache-tools-'));
    onTestFinished(async () => {
      await nodes.destroy();
      rmSync(cwd, { recursive: true });
    });
    const tool = programOf(tools);
    const offline = (line: string, file = tool) =>
      new Promise<{ code: unknown; text: string }>((resolve) => {
        const words = [file, ...line.split(' ')];
        execFile(process.execPath, words, { cwd }, (error, out, errors) =>
          resolve({ code: error?.code ?? 0, text: out + errors }),
        );
      });
    const run = (line: string, file = tool) =>
      offline(`${line} --connect 127.0.0.1:${nodes.port('n1')}`, file);
    const succeeds = async (line: string, runner = run) => {
      const { code, text } = await runner(line);
      expect(code, `${line}: ${text}`).toBe(0);
      return text;
    };
    const command = async (...words: string[]) => nodes.command(await nodes.leader(), ...words);
    await command('SET', 'k', 'v');
    await nodes.equalDigest();

    const status = JSON.parse(await succeeds('cluster status --json'));
    expect(status.nodes).toMatchObject(new Array(3).fill({ keys: 1 }));
    expect(await succeeds('cluster verify')).toMatch(/^(n\d +equal.*\n){3}$/);
    expect((await succeeds('member list')).match(/^n\d +(leader|follower) /gm)).toHaveLength(3);
    await succeeds('member transfer-leader');
    await succeeds('backup create saved');
    if (tools === 'this' || lastLevel === newestLevel()) {
      expect(await succeeds('backup check saved', offline)).toContain('complete and undamaged');
      await succeeds('export file dump.rdb');
    } else {
      // A tool can save the data of a level that it doesn't know, but it refuses to read it.
      const text = expect.stringContaining(`this version knows ${lastLevel} at most`);
      expect(await offline('backup check saved')).toEqual({ code: 1, text });
      expect(await run('export file dump.rdb')).toEqual({ code: 1, text });
      const current = (line: string) => offline(line, program);
      expect(await succeeds('backup check saved', current)).toContain('complete and undamaged');
      await succeeds('export file dump.rdb', (line) => run(line, program));
    }
    await command('DEL', 'k');
    await succeeds('import file dump.rdb');
    expect(await command('GET', 'k')).toBe('v');
    expect(await succeeds('link list')).toContain('this cluster has no links');
    // The chart's hooks match these texts.
    expect((await run('shard status --json')).text).toContain('this cluster is no shard');
    await succeeds('shard enable a');
    expect(await succeeds('shard status --json')).toContain('"self":');
    await succeeds('shard backup shards');
    await succeeds('shard disable');
  },
  300_000,
);
