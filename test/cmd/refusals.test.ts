/** Wrong arguments of the command line. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { call } from './call.js';

const home = process.cwd();
const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-cli-'));
// Commands look for a cluster in the working folder: there is none.
beforeAll(() => process.chdir(dir));
afterAll(() => {
  process.chdir(home);
  rmSync(dir, { recursive: true });
});

describe('refusals: one line, exit code 2', () => {
  it.each([
    [['start', '--id', 'n1'], '--data-dir is required'],
    [['start', '--id', 'a b', '--data-dir', 'd'], '--id: id must be'],
    [['start', '--id', 'n1', '--data-dir', 'd', '--set', 'foo=1'], "unknown setting 'foo'"],
    [['start', '--id', 'n1', '--data-dir', 'd', '--set', 'maxmemory=x'], '--set maxmemory: '],
    [['cluster', 'start', '--set', 'timeout=-1'], '--set timeout: timeout must be'],
    [['cluster', 'start', '--base-port', '60000'], 'peer ports'],
    [['cluster', 'restart', 'n1', '--rolling'], '--rolling restarts all nodes'],
  ])('%j', async (words, text) => {
    const { code, out, error } = await call(...words);
    expect(error).toContain(text);
    expect(error.trimEnd()).not.toContain('\n');
    expect([code, out]).toEqual([2, '']);
  });

  it.each([
    [['nonsense']],
    [['start', '--nonsense']],
    [['cluster', 'start', '--nodes', 'x']],
    [['cluster', 'kill']],
    [['link', 'home', 'us']],
    [['link', 'home', 'user:', 'us', '--prefix', 'user:']],
    [['link', 'compare', 'eu', 'user:']],
    [['backup', 'check', 'file', '--connect', 'host:1']],
  ])('%j: what commander finds', async (words) => {
    const { code, error } = await call(...words);
    expect(code).toBe(2);
    expect(error).toMatch(/^error: /);
  });

  it.each([
    ['cluster stat', 'cluster status'],
    ['cluster re', 'cluster restart or cluster resume'],
    ['stop', 'cluster stop'],
    ['statsu', 'cluster status or shard status'],
    ['clutser start', 'cluster'],
    ['member lst', 'member list'],
    ['start --maxmemory 1gb', '--set maxmemory=VALUE'],
  ])('%s: did you mean %s?', async (words, meant) => {
    expect((await call(...words.split(' '))).error).toContain(`(Did you mean ${meant}?)`);
  });
});
