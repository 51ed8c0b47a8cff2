/** The page Commands: what is typed is a command, and deletions are confirmed. */

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { type RealNode, startRealNode } from '../../harness/scenario/real-node.js';
import { openConsole, pictures } from './console.js';

describe('the command line', () => {
  let node: RealNode;
  let browser: Browser;
  beforeAll(async () => {
    [node, browser] = await Promise.all([startRealNode(), startBrowser()]);
  });
  afterAll(async () => {
    await closePages();
    await node?.stop();
  });

  it('asks before it deletes keys, and takes what is typed after the question', async () => {
    const url = `http://127.0.0.1:${node.httpPort}`;
    const { page, errors, close } = await openConsole(browser, url, 'commands');
    const line = page.locator('.prompt input');
    const exists = async () => {
      const answer = await node.http('POST', '/', { body: '["EXISTS","cart","other"]' });
      return JSON.parse(answer.body.toString()).result;
    };
    await node.http('POST', '/', { body: '["MSET","cart","x","other","x"]' });
    await line.fill('del cart other');
    await line.press('Enter');
    const dialog = page.getByRole('dialog', { name: 'Delete these 2 keys?' });
    await dialog.waitFor();
    expect(await dialog.getByRole('listitem').allInnerTexts()).toEqual(['cart', 'other']);
    await pictures(page, 'commands-delete');
    await dialog.getByRole('button', { name: 'Cancel' }).click();
    await page.getByText('Cancelled.').waitFor();
    expect(await exists()).toBe(2);
    // These letters open the page Keys if they run as a shortcut.
    await page.keyboard.type('gk');
    expect([await line.inputValue(), new URL(page.url()).hash]).toEqual(['gk', '#commands']);
    await page.getByRole('log').focus();
    await page.keyboard.type('eys');
    expect(await line.inputValue()).toBe('gkeys');
    for (const command of ['unlink cart', 'expire other 0']) {
      await line.fill(command);
      await line.press('Enter');
      await page.getByRole('button', { name: 'Delete 1 key' }).click();
    }
    await expect.poll(exists).toBe(0);
    expect(errors).toEqual([]);
    await close();
  });
});
