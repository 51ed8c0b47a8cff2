/** The console over TLS and with a login, while the node that served it is killed. */

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ClusterShape } from '../../../src/features/http/shapes/cluster.js';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { type HttpCluster, startHttpCluster } from '../../harness/processes/http-cluster.js';
import { makeAuthority, writePem } from '../../net/certificates.js';
import { intercept, openConsole, picture, pictures } from './console.js';

const folder = mkdtempSync(path.join(tmpdir(), 'tgcache-console-tls-'));
let nodes: HttpCluster;
let page: Page;
let errors: string[];
/** The leader when the page was opened, which served it. */
let own: string;

const button = (name: string) => page.getByRole('button', { name, exact: true });

beforeAll(async () => {
  const { cert, key } = await (await makeAuthority()).issue();
  const files = writePem(folder, { cert, key });
  nodes = await startHttpCluster([
    'http-tls=yes',
    `tls-cert-file=${files.cert}`,
    `tls-key-file=${files.key}`,
  ]);
  const { cluster, ports } = nodes;
  own = await cluster.ready();
  await cluster.command(own, 'MSET', 'cart:1', 'apples', 'cart:2', 'pears', 'old:1', 'x');
  await cluster.command(own, 'ACL', 'SETUSER', 'ann', 'on', '>pw', '~*', '+@all');
  ({ page, errors } = await openConsole(
    await startBrowser(),
    `https://127.0.0.1:${ports.get(own)}`,
  ));
  await button('default').click();
  await button('Log in as another user').click();
  await page.getByLabel('User').fill('ann');
  await page.getByLabel('Password').fill('pw');
  await button('Log in').click();
  await button('ann').waitFor();
});
afterAll(async () => {
  await closePages();
  await nodes?.cluster.destroy();
  rmSync(folder, { recursive: true, force: true });
});

it('says in the top line that a member is loading its data', async () => {
  await page.getByText('All nodes up to date').waitFor();
  // A real node would need gigabytes of data to be sure that the page sees it loading.
  const loading = nodes.cluster.ids.find((id) => id !== own)!;
  await intercept(page, '**/v1/cluster', async (route) => {
    const view: ClusterShape = await (await route.fetch()).json();
    const members = view.members.map((each) =>
      each.id === loading ? { ...each, readiness: 'loading' } : each,
    );
    await route.fulfill({ json: { ...view, members } });
  });
  await page.getByText(`Loading data: ${loading}`).waitFor();
  await picture(page, 'top-line-loading');
  await page.unrouteAll({ behavior: 'wait' });
  await page.getByText('All nodes up to date').waitFor();
});

async function download(link: Locator): Promise<[name: string, text: string]> {
  const [file] = await Promise.all([page.waitForEvent('download'), link.click()]);
  return [file.suggestedFilename(), readFileSync(await file.path(), 'utf8')];
}

describe('when its node is killed', () => {
  it('warns that a bulk deletion may have left keys, until the user dismisses that', async () => {
    await intercept(page, '**/v1/jobs', async (route) => {
      if (route.request().method() !== 'POST') return route.continue();
      const response = await route.fetch();
      await nodes.cluster.kill(own);
      await route.fulfill({ response });
    });
    await page.evaluate("location.hash = 'many?match=old:*&action=delete'");
    await page.getByLabel('Type the number of keys to confirm').fill('1');
    await button('Delete 1 key').click();
    await page.getByText(`Unreachable: ${own}`).waitFor();
    await page.unrouteAll({ behavior: 'wait' });
    const panel = page.getByRole('region', { name: 'Result unknown' });
    await panel.getByText('Some keys may remain').waitFor();
    expect(await panel.textContent()).toContain('Deleting old:*');
    await pictures(page, 'many-lost-job');
    await panel.getByRole('link', { name: 'Count the matching keys' }).click();
    await button('Count again').waitFor();
    await button('Dismiss').click();
    await panel.waitFor({ state: 'detached' });
  });

  it('is still logged in, and saves an edit through another node', async () => {
    await page.evaluate("location.hash = 'keys?key=cart%3A1'");
    await button('Edit').click();
    await page.locator('textarea.editor').fill('plums');
    await page.keyboard.press('Control+Enter');
    await page.getByText('Saved on a majority').waitFor();
    expect(await nodes.cluster.command(await nodes.cluster.leader(), 'GET', 'cart:1')).toBe(
      'plums',
    );
  });

  it('downloads a value and an export from another node', async () => {
    await page.evaluate("location.hash = 'keys?key=cart%3A2'");
    await page.getByRole('heading', { name: 'cart:2' }).waitFor();
    expect((await download(page.getByRole('link', { name: 'Download value' })))[1]).toBe('pears');
    await page.evaluate("location.hash = 'many?match=cart:2&action=export'");
    const [name, text] = await download(page.getByRole('link', { name: 'Export 1 key' }));
    expect([name, JSON.parse(text).value]).toEqual(['keys.ndjson', 'pears']);
    expect(errors).toEqual([]);
  });
});
