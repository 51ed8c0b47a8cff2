import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { nodeArguments } from '../../../src/admin/local-cluster/cluster-file.js';
import { prepareShards } from '../../../src/admin/local-cluster/local-shards.js';
import { secretVariables } from '../../../src/admin/local-cluster/node-secrets.js';
import { prepareCluster } from '../../../src/admin/local-cluster/start.js';
import { freeBasePort } from '../../harness/processes/clusters.js';

let dir: string;
let basePort: number;
beforeEach(async () => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-secrets-'));
  basePort = await freeBasePort(1, [0, 100]);
});
afterEach(() => rmSync(dir, { recursive: true }));

const password = 'requirepass=a-long-password';
const options = (set: string[]) => ({
  dir,
  basePort,
  set,
  nodes: 1,
  tls: false,
  config: undefined,
});
const prepare = async (...set: string[]) => (await prepareCluster(options(set), () => {})).file;

it('generates a secret for a new cluster with a password, and uses it by default', async () => {
  const { secret } = await prepare(password);
  expect(secret).toMatch(/^[0-9a-f]{48}$/);
  expect(secretVariables(await prepare('maxkeys=5')).TGCACHE_CLUSTER_SECRET).toBe(secret);
  const own = await prepare('cluster-secret=a-secret-of-our-own');
  expect(Object.values(secretVariables(own))).not.toContain(secret);
});

it('generates none without a password, or for an existing cluster', async () => {
  expect((await prepare()).secret).toBeUndefined();
  expect((await prepare(password)).secret).toBeUndefined();
});

it('generates none if the settings have one', async () => {
  expect((await prepare(password, 'cluster-secret=a-secret-of-our-own')).secret).toBeUndefined();
});

it('gives all shards the same secret', async () => {
  const shards = (await prepareShards({ ...options([password]), shards: 2 }, () => {}))!;
  expect(shards[0]!.file.secret).toBeDefined();
  expect(shards[1]!.file.secret).toBe(shards[0]!.file.secret);
});

it('passes secrets in the environment, and other settings as arguments', async () => {
  const set = ['requirepass=earlier', 'requirepass=a=b', 'tls-key-file-pass=hush', 'maxkeys=5'];
  const { file, locations } = await prepareCluster(options(set), () => {});
  const words = nodeArguments(locations[0]!, locations, file);
  expect(words.slice(words.indexOf('--set'))).toEqual(['--set', 'maxkeys=5']);
  expect(secretVariables(file)).toEqual({
    TGCACHE_REQUIREPASS: 'a=b',
    TGCACHE_TLS_KEY_FILE_PASS: 'hush',
    TGCACHE_CLUSTER_SECRET: file.secret,
  });
});
