/** `cluster start --tls`, and the commands that find and use its certificates. */
import { spawnSync } from 'node:child_process';
import { createPrivateKey } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { call } from '../../cmd/call.js';
import { freeBasePort, program, TestCluster } from '../../harness/processes/clusters.js';

let dir: string;
let basePort: number;
const home = process.cwd();
const files = ['--cacert', 'data/tls/ca.crt', '--cert', 'data/tls/client.crt'];
const client = [...files, '--key', 'data/tls/client.key'];

/** Starts nodes, which needs the compiled program. */
function run(...words: string[]) {
  const options = { encoding: 'utf8', timeout: 60_000 } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...words], options);
  return { code: status, out: stdout, error: stderr };
}
const own = ['--dir', 'data'];

describe('a cluster with TLS', () => {
  beforeAll(async () => {
    dir = mkdtempSync(path.join(tmpdir(), 'tgcache-cli-tls-'));
    process.chdir(dir);
    basePort = await freeBasePort(3);
    const port = ['--base-port', `${basePort}`];
    const started = run('cluster', 'start', ...own, '--tls', '--detach', ...port);
    expect(started).toMatchObject({ code: 0, error: '' });
    expect(started.out).toContain(`redis-cli -c --tls ${client.join(' ')} -p ${basePort}`);
  });
  afterAll(() => {
    if (existsSync('data')) run('cluster', 'stop', '--wipe', ...own);
    process.chdir(home);
    rmSync(dir, { recursive: true, force: true });
  });

  it('is managed without any options for TLS', async () => {
    expect(await call('cluster', 'status', ...own)).toMatchObject({
      code: 0,
      out: expect.stringMatching(/n3 +\w+/),
    });
    expect((await call('member', 'list', ...own)).out).toMatch(/^n2 .* yes /m);
    // This is the released spelling of `restart n1`.
    expect(run('cluster', 'restart', 'n1', ...own)).toMatchObject({ code: 0, error: '' });
  });

  it('answers commands that name the certificates, also through a follower', async () => {
    const { leader } = JSON.parse((await call('cluster', 'status', '--json', ...own)).out);
    const follower = ['n1', 'n2', 'n3'].find((id) => id !== leader)!;
    const address = `127.0.0.1:${basePort + Number(follower.slice(1)) - 1}`;
    const at = ['--connect', `rediss://${address}`, ...client];
    const moved = await call('member', 'transfer-leader', follower, ...at);
    expect(moved).toMatchObject({ code: 0, error: '' });
    const plainUrl = ['--connect', address, '--tls', ...client];
    const seen = await call('cluster', 'status', '--json', ...plainUrl);
    expect(JSON.parse(seen.out)).toMatchObject({ leader: follower, nodes: { length: 3 } });
  });

  it.each([
    [[], 'use TLS|only TLS'],
    [['--tls'], 'not issued by a trusted CA: use --cacert'],
    [['--cacert', 'data/tls/ca.crt'], 'requires a client certificate'],
    [
      [...client, '--sni', 'other.example'],
      'for other names: specify the expected name with --sni',
    ],
  ])('says what is wrong with %j', async (options, text) => {
    const at = ['--connect', `127.0.0.1:${basePort}`, ...options];
    for (const words of [
      ['member', 'promote', 'n1'],
      ['member', 'promote', 'n1', '--password', 'any'],
      ['cluster', 'status'],
    ]) {
      const { code, error } = await call(...words, ...at);
      expect(error).toMatch(new RegExp(text));
      expect(code).toBe(1);
    }
  });

  it('accepts a locked key with its password', async () => {
    const key = createPrivateKey(readFileSync('data/tls/client.key'));
    const lock = { cipher: 'aes-256-cbc', passphrase: 'open' } as const;
    writeFileSync('locked.key', key.export({ type: 'pkcs8', format: 'pem', ...lock }));
    const options = ['--connect', `127.0.0.1:${basePort}`, ...files, '--key', 'locked.key'];
    expect(await call('member', 'list', ...options, '--key-pass', 'open')).toMatchObject({
      code: 0,
    });
    expect(await call('member', 'list', ...options)).toMatchObject({
      code: 2,
      error: expect.stringContaining('locked.key: cannot be used for TLS'),
    });
  });

  it.each([
    [['--cert', 'a.crt'], '--cert and --key must be given together'],
    [['--cacert', 'missing.crt'], '--cacert: ENOENT'],
    [['--cert', 'data/tls/n1.crt', '--key', 'data/tls/n2.key'], 'cannot be used for TLS'],
  ])('refuses files that cannot be used with exit code 2: %j', async (options, text) => {
    const { code, error } = await call('member', 'list', ...own, ...options);
    expect(error).toContain(text);
    expect(code).toBe(2);
  });

  it('sends its keys to a cluster whose own ports do not use TLS', async () => {
    const [ca, cert, key] = ['ca.crt', 'client.crt', 'client.key'].map((file) =>
      path.resolve('data/tls', file),
    );
    const set = [`tls-ca-cert-file=${ca}`, `tls-cert-file=${cert}`, `tls-key-file=${key}`];
    const copy = await TestCluster.start({ nodes: 1, set });
    try {
      const words = [`eu=127.0.0.1:${basePort}`, '--as', 'us', '--prefix', 'k:', '--link-tls'];
      const at = ['--connect', `127.0.0.1:${copy.port('n1')}`];
      expect(await call('link', 'add', ...words, ...at)).toMatchObject({
        code: 0,
        error: '',
        out: expect.stringMatching(/^the link works/),
      });
    } finally {
      await copy.destroy();
    }
  });

  it('stops, and leaves nothing behind', async () => {
    expect(await call('cluster', 'stop', '--wipe', ...own)).toMatchObject({ code: 0, error: '' });
    expect(existsSync('data')).toBe(false);
  });
});
