/** Types docs/scale/three-shards.md into one shell after the other. The tests follow each other. */
import { execFile } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { blocksOf, TypedPage } from '../../docs/typed-page.js';
import { freeBasePort, program } from '../../harness/processes/clusters.js';
import { needs } from '../../harness/processes/tools.js';

const blocks = blocksOf(TypedPage.read('docs/scale/three-shards.md').text, 'bash');
/** Each shard gets some of them. */
const keys = Array.from({ length: 30 }, (_, nth) => `key:${nth}`);
const ports = new Map<string, number>();
/** The lines that have set variables so far. */
const variables: string[] = [];
let cwd: string;

const run = (...words: string[]) => promisify(execFile)(process.execPath, [program, ...words]);
const inHome = (...names: string[]) => path.join(cwd, ...names);

async function type(text: string): Promise<string> {
  const script = [...variables, text]
    .join('\n')
    .replace(/\b7[2-5]01\b/g, (port) => String(ports.get(port)))
    .replaceAll('tgcache-node', `'${process.execPath}' '${program}'`);
  variables.push(...text.split('\n').filter((line) => /^(export |\w+=')/.test(line)));
  // As in all tests, nodes on a busy machine get a long election timeout.
  const env = { ...process.env, TGCACHE_ELECTION_TIMEOUT_MS: '5000' };
  return (await promisify(execFile)('sh', ['-ec', script], { cwd, env })).stdout;
}

const asApp = 'REDISCLI_AUTH=app-secret redis-cli $tls --user app';

/** Sends a command for each key as the application, and returns the replies. */
async function onAllKeys(port: number, command: (key: string) => string): Promise<string[]> {
  const lines = keys.map(command).join('\\n');
  const out = await type(`printf '${lines}\\n' | ${asApp} -c -p ${port}`);
  return out.split('\n').filter((line) => line !== '' && !line.startsWith('-> Redirected'));
}
const values = (port: number) => onAllKeys(port, (key) => `get ${key}`);

beforeAll(async () => {
  needs('redis-cli');
  cwd = mkdtempSync(path.join(tmpdir(), 'tgcache-three-shards-'));
  for (const port of ['7201', '7301', '7401']) ports.set(port, await freeBasePort(1));
});
afterAll(async () => {
  const dirs = ['a', 'b', 'c', 'restored'].map((dir) => inHome(dir)).filter(existsSync);
  await Promise.allSettled(dirs.map((dir) => run('cluster', 'stop', '--dir', dir)));
  rmSync(cwd, { recursive: true });
});

it('a cluster with users and TLS grows to three shards', async () => {
  expect(await type(blocks.shift()!)).toMatch(/OK\nOK\n$/);
  expect(await onAllKeys(7201, (key) => `set ${key} old`)).toEqual(keys.map(() => 'OK'));
  const out = await type(blocks.shift()!);
  expect(out.match(/^[abc] +ok +\d+ +[1-9]/gm), out).toHaveLength(3);
  expect(out).not.toContain('differ');
  expect(await values(7401)).toEqual(keys.map(() => 'old'));
});

it('they are backed up and exported', async () => {
  expect(await type(blocks.shift()!)).toMatch(
    /^OK\nSaved all shards to monday.*complete and undamaged/s,
  );
  const rdb = readFileSync(inHome('all.rdb'), 'latin1');
  expect([...keys, 'greeting'].filter((key) => !rdb.includes(key))).toEqual([]);
  for (const name of ['', 'a.backup']) expect(statSync(inHome('monday', name)).mode & 0o77).toBe(0);
});

it('a folder that is incomplete, mixed or in use is refused', async () => {
  const refusal = (...words: string[]) =>
    run(...words).then(
      () => 'accepted',
      ({ stderr }) => stderr,
    );
  const [copy, node] = [inHome('copy'), ['--data-dir', inHome('new'), '--id', 'n1']];
  cpSync(inHome('monday'), copy, { recursive: true });
  expect(await refusal('shard', 'backup', copy)).toContain('is not an empty directory');
  expect(await refusal('restore', copy, ...node)).toContain('choose one of a, b, c');
  expect(
    await refusal('restore', copy, ...node, '--shard', 'a', '--set', 'shard-name=b'),
  ).toContain('has shard-name b');
  expect(await refusal('cluster', 'start', '--restore', copy, '--dir', inHome('a'))).toContain(
    'contains a cluster',
  );

  cpSync(inHome('copy', 'a.backup'), inHome('copy', 'c.backup'));
  const port = String(await freeBasePort(1, [0, 100, 200]));
  for (const words of [
    ['backup', 'check', copy],
    ['restore', copy, ...node, '--set', 'shard-name=c'],
    [
      'cluster',
      'start',
      '--restore',
      copy,
      '--dir',
      inHome('new'),
      '--nodes',
      '1',
      '--base-port',
      port,
    ],
  ]) {
    expect(await refusal(...words)).toContain('c.backup is not the backup that manifest.json');
  }
  expect(existsSync(inHome('new'))).toBe(false);
  writeFileSync(
    inHome('copy', 'a.backup'),
    readFileSync(inHome('copy', 'a.backup')).subarray(0, -1),
  );
  expect(await refusal('backup', 'check', copy)).toContain('a.backup is cut off');
  rmSync(inHome('copy', 'b.backup'));
  expect(await refusal('backup', 'check', copy)).toContain('it is missing b.backup');
  rmSync(inHome('copy', 'manifest.json'));
  expect(await refusal('backup', 'check', copy)).toContain('is not a complete shard backup');
});

it('one shard is lost and restored, and the others keep their newer keys', async () => {
  await onAllKeys(7201, (key) => `set ${key} new`);
  const ofB = (await type("redis-cli $tls -p 7301 keys 'key:*'")).split('\n');
  expect(await type(blocks.shift()!)).toContain('All shards are serving their slots');
  expect(await values(7201)).toEqual(keys.map((key) => (ofB.includes(key) ? 'old' : 'new')));
});

it('all shards are lost, and restored at other addresses', async () => {
  ports.set('7501', await freeBasePort(1, [0, 100, 200]));
  expect(await type(blocks.shift()!)).toMatch(/revoke it again.*\nhello\n$/s);
  expect(await values(7501)).toEqual(keys.map(() => 'old'));
  expect(await type('tgcache-node shard status --dir restored')).not.toContain('differ');
  expect(blocks).toEqual([]);
});
