/** The examples do what their pages say, with three real nodes. */

import { execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type LocalCluster, startLocal } from 'tgcache/testing';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { waitFor } from '../../harness/processes/clusters.js';
import { needs } from '../../harness/processes/tools.js';
import { Page } from './pages.js';

describe('examples', () => {
  let cluster: LocalCluster;
  let dir: string;
  let page: Page | null = null;
  const ends: (() => void)[] = [];

  beforeAll(async () => {
    needs('curl');
    cluster = await startLocal({ nodes: 3 });
  });
  afterAll(() => cluster?.stop());
  beforeEach(async () => {
    await cluster.flush();
    dir = mkdtempSync(path.join(tmpdir(), 'tgcache-example-'));
  });
  afterEach(async () => {
    for (const end of ends.splice(0)) end();
    await page?.end();
    page = null;
    rmSync(dir, { recursive: true, force: true });
  });

  async function started(name: string): Promise<Page> {
    page = new Page(name, cluster.urls);
    await page.start();
    return page;
  }

  it('the race has the outcome that the README shows', () => {
    const root = new URL('../../../', import.meta.url);
    const words = ['examples/race.mjs', cluster.urls[0]!];
    const output = execFileSync(process.execPath, words, { cwd: root, encoding: 'utf8' });
    expect(readFileSync(new URL('README.md', root), 'utf8')).toContain(`text\n${output}\`\`\``);
  });

  /** The nginx of the page. */
  function startNginx(server: string): void {
    const file = path.join(dir, 'nginx.conf');
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
    const paths = temporary.map((each) => `${each}_temp_path ${dir}/${each};`).join('\n');
    const user = process.getuid?.() === 0 ? 'user root;' : '';
    const main = `${user}\npid ${dir}/pid;\ndaemon off;\nevents {}`;
    writeFileSync(file, `${main}\nhttp {\naccess_log off;\n${paths}\n${server}}`);
    const child = spawn('nginx', ['-p', dir, '-e', `${dir}/log`, '-c', file], { stdio: 'ignore' });
    ends.push(() => child.kill());
  }

  it('near-cache: two instances behind nginx, never a second behind', async () => {
    needs('nginx');
    const shop = await started('near-cache');
    startNginx(shop.file('nginx.conf'));
    const url = `127.0.0.1:${shop.fitted('8080')}/prices/sofa`;
    await waitFor('nginx', () => shop.shell(dir, `curl -sf ${url}`).catch(() => null));
    await shop.follow(dir);
    // Both have it in memory, then one of them changes it.
    const read = async (port: string) =>
      JSON.parse(await shop.shell(dir, `curl -s 127.0.0.1:${shop.fitted(port)}/prices/sofa`));
    await Promise.all([read('3001'), read('3002')]);
    const json = `-H 'content-type: application/json'`;
    const change = `curl -s -X PUT ${json} -d '{"cents": 9}' ${url}`;
    await shop.shell(dir, change);
    await waitFor('the other instance', async () => {
      const prices = await Promise.all([read('3001'), read('3002')]);
      return prices.every(({ cents }) => cents === 9) || null;
    });
  });

  it('feature-flags: a flag that somebody turns', async () => {
    needs('redis-cli');
    await (await started('feature-flags')).follow(dir);
  });

  it('sessions: they go on when the leader is lost', async () => {
    const sessions = await started('sessions');
    await sessions.follow(dir);
    const lost = await cluster.leader();
    await cluster.kill(lost);
    const visit = sessions.fitted('curl -s -c cookies -b cookies 127.0.0.1:3001');
    expect(await sessions.shell(dir, visit)).toBe('visit 3');
    await cluster.restart(lost);
  });

  it('semantic-cache: a similar question gets the same answer', async () => {
    await (await started('semantic-cache')).follow(dir);
  });

  it('lock: a late holder is refused', async () => {
    await (await started('lock')).follow(dir);
  });
});
