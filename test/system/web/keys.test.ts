/** The page Keys, with real nodes: all actions that it offers. */

import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { waitFor } from '../../harness/processes/clusters.js';
import { type HttpCluster, startHttpCluster } from '../../harness/processes/http-cluster.js';
import { type RealNode, startRealNode } from '../../harness/scenario/real-node.js';
import {
  type ConsolePage,
  expectAccessible,
  intercept,
  looks,
  openConsole,
  picture,
} from './console.js';

const profile = (plan: string, seats: number, locale: string) =>
  JSON.stringify({ id: 1042, name: 'Sample User', plan, seats, locale, tags: ['a', 'b'] });

const field = (page: Page) => page.locator('textarea.editor');
const row = (page: Page, name: string) =>
  page.locator('.keys-table tbody tr', { has: page.getByRole('link', { name, exact: true }) });
const note = (page: Page, text: string) => page.locator('.toast', { hasText: text });
const save = (page: Page) => page.keyboard.press('Control+Enter');

describe('the page Keys', () => {
  let nodes: HttpCluster;
  let browser: Browser;
  let open: ConsolePage;
  let page: Page;
  /** The page is served by a follower, because some tests stop the leader. */
  let home: string;
  const put = async (key: string, body: string | Buffer, query = '') => {
    const path = `/v1/keys/${encodeURIComponent(key)}${query}`;
    expect((await nodes.send(home, 'PUT', path, { body })).status).toBe(204);
  };
  const get = (key: string) => nodes.send(home, 'GET', `/v1/keys/${encodeURIComponent(key)}`);
  const textOf = async (key: string) => (await get(key)).body.toString();
  const go = async (words: Record<string, string>) => {
    await page.goto(`${nodes.urlOf(home)}/#keys?${new URLSearchParams(words)}`);
  };

  /** Closes the notifications, which may cover a button. */
  const closeNotes = async () => {
    const first = page.locator('.toast').getByRole('button', { name: 'Close' }).first();
    while ((await first.count()) > 0) await first.click();
  };

  beforeAll(async () => {
    [nodes, browser] = await Promise.all([startHttpCluster(), startBrowser()]);
    [home] = (await nodes.cluster.followers()) as [string];
    open = await openConsole(browser, nodes.urlOf(home));
    page = open.page;
  });
  afterAll(async () => {
    await closePages();
    await nodes?.cluster.destroy();
  });

  it('creates the first key', async () => {
    await page.getByText('No keys yet').waitFor();
    await expectAccessible(page);
    await picture(page, 'keys-none-wide-light');
    await page.getByRole('button', { name: 'New key' }).last().click();
    await page.getByLabel('Key', { exact: true }).fill('user:1042:note');
    await page.getByRole('textbox', { name: 'Value' }).fill('first\nsecond');
    await page.getByLabel('TTL', { exact: true }).fill('2 h');
    await page.getByRole('button', { name: 'Create' }).click();
    await row(page, 'user:1042:note').waitFor();
    await page.locator('.value pre.code', { hasText: 'second' }).waitFor();
    const made = await get('user:1042:note');
    expect(made.body.toString()).toBe('first\nsecond');
    expect(Number(made.headers['ttl-ms'])).toBeGreaterThan(7_100_000);
    expect(page.url()).toContain('key=user%253A1042%253Anote');
  });

  it('opens an existing key without changing it', async () => {
    await page.getByRole('button', { name: 'New key' }).click();
    await page.getByLabel('Key', { exact: true }).fill('user:1042:note');
    await page.getByRole('button', { name: 'Create' }).click();
    await page.getByRole('dialog').getByText('The key already exists').waitFor();
    await page.getByRole('button', { name: 'Open existing key' }).click();
    expect(await textOf('user:1042:note')).toBe('first\nsecond');
  });

  it('shows any content of keys and values as text, and saves it unchanged', async () => {
    const key = '<img src=x onerror="ran=1">\r\n\0\u202e"שלום"👩‍👩‍👧';
    const script = '<script>ran=1</script>';
    const value = `\ufeff${script}\r\n"quoted"\0\t שלום 👩‍👩‍👧\r\n\u202elast`;
    await put(key, value);
    await put('bytes', Buffer.from([0xff, 0x00, 0x0d, 0x0a, 0x80]));
    await go({ match: 'img', key: encodeURIComponent(key) });
    await page.locator('.value pre.code', { hasText: 'quoted' }).waitFor();
    expect(await page.locator('.value h2').textContent()).toContain('\\r\\n\\u0000\\u202e"');
    const { etag } = (await get(key)).headers;
    await page.getByRole('button', { name: 'Edit' }).click();
    await field(page).waitFor();
    await save(page);
    await page.getByRole('button', { name: 'Edit' }).waitFor();
    expect((await get(key)).headers.etag).toBe(etag);
    await page.getByRole('button', { name: 'Edit' }).click();
    await field(page).fill((await field(page).inputValue()).replace('quoted', 'changed'));
    await save(page);
    await page.locator('.value pre.code', { hasText: 'changed' }).waitFor();
    expect(await textOf(key)).toBe(value.replace('quoted', 'changed'));
    await go({ key: 'bytes' });
    await page.locator('.value pre.code', { hasText: 'ff 00 0d 0a 80' }).waitFor();
    await page.getByRole('button', { name: 'Edit' }).click();
    await field(page).fill('ff 00 0d 0a 81 0');
    await page.getByText('Invalid hex').waitFor();
    await field(page).fill('ff 00 0d 0a 81 00');
    await save(page);
    await page.locator('.value pre.code', { hasText: '81 00' }).waitFor();
    expect([...(await get('bytes')).body]).toEqual([0xff, 0, 13, 10, 0x81, 0]);
    expect(await page.evaluate('window.ran')).toBeUndefined();
  });

  it('opens a key with an empty name, and never opens it by mistake', async () => {
    // Browsers treat the dots as a folder, and would request the list of keys or the empty key.
    for (const key of ['', '.', '..']) {
      await nodes.run(home, ['SET', key, `of "${key}"`]);
    }
    await go({});
    await page.reload();
    await row(page, '""').getByRole('link').click();
    await page.locator('.value pre.code', { hasText: 'of ""' }).waitFor();
    for (const key of ['.', '..']) {
      await go({ key });
      await page.locator('.value h2').getByText(key, { exact: true }).waitFor();
      await page.locator('.value').getByText("Browsers can't request a key").waitFor();
      await page.getByRole('button', { name: 'Delete key' }).click();
      await note(page, `Failed: ${key}`).last().waitFor();
    }
    expect((await get('')).body.toString()).toBe('of ""');
    await closeNotes();
  });

  it('never edits only the beginning of a value, and opens one editor', async () => {
    await put('long', Buffer.alloc(1_200_000, 'x'));
    await put('short', 'x');
    let letGo = () => {};
    const held = new Promise<void>((resolve) => {
      letGo = resolve;
    });
    await intercept(page, '**/v1/keys/long', async (route) => {
      await held;
      await route.continue();
    });
    await go({ key: 'long' });
    await page.locator('.value h2', { hasText: 'long' }).waitFor();
    // The value has not been loaded yet.
    await page.keyboard.press('e');
    letGo();
    await note(page, "Couldn't edit long").waitFor();
    expect(await field(page).count()).toBe(0);
    await page.unroute('**/v1/keys/long');
    await go({ key: 'short' });
    await page.getByRole('button', { name: 'Edit' }).dblclick();
    await field(page).fill('y');
    await go({ key: 'long' });
    await page.getByRole('link', { name: '1 unsaved' }).click();
    // The notification is still open and must not cover the buttons.
    await page.getByRole('button', { name: 'Cancel' }).click();
    await closeNotes();
  });

  it('shows entries and groups of a stream, and how many clients wait for a key', async () => {
    const entries = Array.from({ length: 150 }, (_, at) => {
      return ['XADD', 'events', `${at + 1}-0`, 'step', `number ${at + 1}`, 'state', 'open'];
    });
    await nodes.run(home, ...entries, ['XGROUP', 'CREATE', 'events', 'workers', '0']);
    await nodes.run(home, [
      'XREADGROUP',
      'GROUP',
      'workers',
      'ann',
      'COUNT',
      '2',
      'STREAMS',
      'events',
      '>',
    ]);
    await go({ key: 'events' });
    const rows = page.locator('.value .items-table tbody tr');
    await page.getByText('150 entries, showing the first 100').waitFor();
    expect(await rows.first().textContent()).toMatch(/^150-0step: number 150, state: open$/);
    // A notification of a new leader can cover the button.
    await page.getByRole('button', { name: 'Show more' }).press('Enter');
    await expect.poll(() => rows.count()).toBe(150);
    await page.getByLabel('Filter entries by ID or text').fill('number 77');
    await expect.poll(() => rows.count()).toBe(1);
    await rows.first().getByRole('button').click();
    await page.getByRole('dialog').getByText('number 77').waitFor();
    await page.keyboard.press('Escape');
    await page.getByText('eviction: has consumer groups').waitFor();
    await page.getByRole('button', { name: 'Groups' }).click();
    await expect.poll(() => rows.first().textContent()).toBe('workers12148');
    await rows.first().getByRole('button').click();
    await rows.filter({ hasText: /^2-0\s*ann/ }).waitFor();
    await expectAccessible(page);
    await picture(page, 'keys-stream-groups');
    const body = JSON.stringify(['BLPOP', 'jobs', '0']);
    const job = nodes.send(home, 'POST', '/', { body });
    await page.goto(`${nodes.urlOf(home)}/#clients`);
    await page.getByText(/^blocked for .+ on jobs \(BLPOP\)$/).waitFor();
    await nodes.run(home, ['RPUSH', 'jobs', 'a', 'b']);
    expect((await job).body.toString()).toBe('{"result":["jobs","a"]}');
    await go({ key: 'jobs' });
    await page.getByText('eviction: clients have blocked on it').waitFor();
    await nodes.run(home, ['DEL', 'jobs', 'events']);
  });

  it('says that a key with NOEVICT is not evicted', async () => {
    await nodes.run(home, ['SET', 'lock', '1', 'EX', '1000', 'NOEVICT']);
    await go({ key: 'lock' });
    await page.getByText('eviction: set with NOEVICT').waitFor();
    await nodes.run(home, ['DEL', 'lock']);
  });

  it('searches, sorts, and moves from row to row', async () => {
    const pairs = Array.from({ length: 300 }, (_, id) => [
      `list:${String(id).padStart(3, '0')}`,
      'x'.repeat(id),
    ]);
    await nodes.run(home, ['MSET', ...pairs.flat()]);
    await put('in another', 'database', '?db=3');
    await go({});
    await page.keyboard.press('/');
    await page.keyboard.type('ist:0');
    await page.getByText('100 found').waitFor();
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('ArrowDown');
    await page.locator('.value h2', { hasText: 'list:000' }).waitFor();
    await page.keyboard.press('ArrowDown');
    await page.locator('.value h2', { hasText: 'list:001' }).waitFor();
    // No step is lost if the keys are pressed faster than the browser draws frames.
    await page.evaluate(`(async () => {
      for (let step = 0; step < 5; step++) {
        dispatchEvent(new KeyboardEvent('keydown', { key: 'ArrowDown' }));
        await new Promise((resolve) => setTimeout(resolve));
      }
    })()`);
    await page.locator('.value h2', { hasText: 'list:006' }).waitFor();
    await go({ match: 'list:*' });
    await page.getByText('300 found').waitFor();
    await page.getByRole('button', { name: 'Size' }).click();
    await row(page, 'list:299').waitFor();
    expect(await page.locator('.keys-table .key').first().textContent()).toBe('list:299');
    await page.locator('.list .pane-body').evaluate((pane) => pane.scrollTo(0, 1e6));
    await waitFor('all rows', async () => {
      await page.locator('.list .pane-body').evaluate((pane) => pane.scrollTo(0, 1e6));
      return (await row(page, 'list:000').count()) === 1 ? true : null;
    });
    expect(await page.locator('.keys-table tbody tr').count()).toBeLessThanOrEqual(102);
    await page.getByLabel('Database').selectOption('3');
    await row(page, 'in another').waitFor();
    await page.goBack();
    await page.getByText('300 found').waitFor();
  });

  it('opens and closes folders with the keyboard', async () => {
    for (const name of ['a:1', 'a:b:2', 'a:b:3']) await put(`tree:${name}`, '');
    await go({});
    await page.reload();
    const folder = (name: string) => page.getByRole('treeitem', { name });
    await folder('tree:').focus();
    await page.keyboard.press('ArrowRight');
    await folder('a:').waitFor();
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('ArrowRight');
    await folder('b:').waitFor();
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('Enter');
    await page.getByText('2 found').waitFor();
    for (let times = 0; times < 3; times++) await page.keyboard.press('ArrowLeft');
    await folder('b:').waitFor({ state: 'detached' });
  });

  it('keeps an unsaved text while another page is open, and the TTL when it is saved', async () => {
    await put('user:1042:profile', profile('team', 12, 'en'), '?ttl=1000');
    await go({ match: 'user:*', key: 'user%3A1042%3Aprofile' });
    await page.locator('.value pre.code', { hasText: 'Sample User' }).waitFor();
    await page.keyboard.press('e');
    await field(page).fill((await field(page).inputValue()).replace('"en"', '"de"'));
    await page.getByText('unsaved', { exact: true }).waitFor();
    await picture(page, 'keys-edit-wide-light');
    await expectAccessible(page);
    await page.getByRole('link', { name: 'Charts' }).first().click();
    await page.locator('.panes').waitFor({ state: 'detached' });
    await page.getByRole('link', { name: 'Keys' }).first().click();
    await page.getByRole('link', { name: '1 unsaved' }).click();
    expect(await field(page).inputValue()).toContain('"locale": "de"');
    await save(page);
    await page.locator('.value pre.code', { hasText: '"de"' }).waitFor();
    const { headers, body } = await get('user:1042:profile');
    expect(JSON.parse(body.toString()).locale).toBe('de');
    expect(Number(headers['ttl-ms'])).toBeGreaterThan(800_000);
  });

  it('shows both versions if the key was changed in the meantime', async () => {
    await put('user:1042:profile', profile('team', 12, 'en'));
    await go({ match: 'user:*', key: 'user%3A1042%3Aprofile' });
    await page.locator('.value pre.code', { hasText: '"en"' }).waitFor();
    await page.getByRole('button', { name: 'Edit' }).click();
    await field(page).fill(profile('free', 12, 'de'));
    await put('user:1042:profile', profile('gold', 14, 'en'));
    await save(page);
    await page.getByRole('heading', { name: 'This key changed while' }).waitFor();
    await expectAccessible(page);
    await picture(page, 'keys-conflict-wide-light');
    const version = (name: string) => page.getByRole('region', { name });
    await version('Current version').getByText('"gold"').waitFor();
    await version('Your version').getByText('"free"').waitFor();
    await page.getByRole('button', { name: 'Save mine' }).click();
    await page.locator('.value pre.code', { hasText: '"free"' }).waitFor();
    expect(await textOf('user:1042:profile')).toBe(profile('free', 12, 'de'));
  });

  /** Uses the button of the newest notification. */
  const undo = (text: string) =>
    note(page, text).last().getByRole('button', { name: 'Undo' }).click();

  it('deletes a key, and restores it with its TTL unless it was set again', async () => {
    await put('cart', 'apples', '?ttl=500');
    await go({ match: 'cart', key: 'cart' });
    await page.getByRole('button', { name: 'Delete key' }).click();
    await note(page, 'Deleted: cart').waitFor();
    expect((await get('cart')).status).toBe(404);
    // The key was deleted, so the page must not say that it has expired.
    await page.getByText('Key not found').waitFor();
    expect(await page.locator('.value .ttl').count()).toBe(0);
    await row(page, 'cart').getByText('deleted').waitFor();
    await undo('Deleted: cart');
    await page.locator('.value pre.code', { hasText: 'apples' }).waitFor();
    expect(Number((await get('cart')).headers['ttl-ms'])).toBeGreaterThan(400_000);
    await page.getByRole('button', { name: 'Delete key' }).click();
    await note(page, 'Deleted: cart').waitFor();
    await put('cart', 'pears');
    await undo('Deleted: cart');
    await note(page, 'The key has been recreated').waitFor();
    expect(await textOf('cart')).toBe('pears');
  });

  it('sets the TTL of a key, and deletes selected keys', async () => {
    for (const id of [1, 2, 3]) await put(`some:${id}`, 'x');
    await go({ match: 'some:*', key: 'some%3A1' });
    await page.getByRole('button', { name: 'Set TTL' }).click();
    await page.getByRole('button', { name: '1 day' }).click();
    await page.getByText(/Expires in 1 day, at \d+ [A-Z][a-z]+ \d{4}, /).waitFor();
    await page.getByRole('dialog').getByRole('button', { name: 'Set TTL' }).click();
    await row(page, 'some:1').getByText('23h 59m').waitFor();
    await page.getByLabel('Select some:2').check();
    await page.getByLabel('Select some:3').check();
    await page.getByText('2 selected').waitFor();
    await page.getByRole('button', { name: 'Delete…' }).click();
    await page.getByRole('button', { name: 'Delete 2 keys' }).click();
    await note(page, 'Done: 2 keys').waitFor();
    expect([(await get('some:1')).status, (await get('some:2')).status]).toEqual([200, 404]);
  });

  it.each(looks)('passes the accessibility checks, $width $theme', async ({ width, theme }) => {
    const ids = Array.from({ length: 20 }, (_, at) => 1030 + at);
    const pairs = ids.flatMap((id) => [`user:${id}:plan`, 'team', `session:${id}`, `token ${id}`]);
    await nodes.run(home, ['MSET', ...pairs]);
    await put('user:1042:profile', profile('team', 12, 'en'), '?ttl=1000');
    const place = 'keys?match=user:*';
    const other = await openConsole(browser, nodes.urlOf(home), place, { theme, width });
    await row(other.page, 'user:1042:profile').waitFor();
    await picture(other.page, `keys-${width}-${theme}`);
    await expectAccessible(other.page);
    await row(other.page, 'user:1042:profile').click();
    await other.page.getByText('Last changed').waitFor();
    await picture(other.page, `keys-value-${width}-${theme}`);
    await expectAccessible(other.page);
    if (width === 'phone') {
      await other.page.getByRole('link', { name: 'Back to keys' }).click();
      await row(other.page, 'user:1042:profile').waitFor();
    }
    expect(other.errors).toEqual([]);
    await other.close();
  });

  it('says that it is unknown whether a text was saved, saves it once', async () => {
    await put('fragile', 'before');
    await go({ match: 'fragile', key: 'fragile' });
    await page.locator('.value pre.code', { hasText: 'before' }).waitFor();
    await page.getByRole('button', { name: 'Edit' }).click();
    await field(page).fill('after');
    // What a node answers that has lost the leader after it sent the write there.
    const error = 'UNCERTAIN the leader was lost; it may or may not take effect';
    const lost = '**/v1/keys/fragile*';
    await intercept(page, lost, (route) =>
      route.request().method() === 'PUT'
        ? route.fulfill({ status: 504, json: { error } })
        : route.fallback(),
    );
    await save(page);
    await page.getByRole('heading', { name: 'may not have been saved' }).waitFor();
    await picture(page, 'keys-not-known-wide-light');
    await page.unroute(lost);
    await page.getByRole('button', { name: 'Save mine' }).click();
    await page.locator('.value pre.code', { hasText: 'after' }).waitFor();
    expect(await textOf('fragile')).toBe('after');
  });

  it('keeps the list while there is no leader', async () => {
    await go({ match: 'user:*', key: 'user%3A1042%3Anote' });
    await page.locator('.value pre.code', { hasText: 'second' }).waitFor();
    const old = page.locator('.old-note', { hasText: "can't reach a leader." });
    const others = nodes.cluster.ids.filter((id) => id !== home);
    for (const id of others) await nodes.cluster.kill(id);
    await old.waitFor();
    await row(page, 'user:1042:profile').waitFor();
    expect(await page.getByRole('button', { name: 'New key' }).isDisabled()).toBe(true);
    expect(await page.getByRole('button', { name: 'Edit' }).isDisabled()).toBe(true);
    await picture(page, 'keys-no-leader-wide-light');
    for (const id of others) nodes.cluster.restart(id);
    await nodes.cluster.ready();
    await old.waitFor({ state: 'detached' });
    await page.getByRole('button', { name: 'Edit' }).click();
    await field(page).waitFor();
    expect(open.errors).toEqual([]);
  });
});

describe('a user with narrow rights', () => {
  let node: RealNode;
  let browser: Browser;
  const authorization = `Basic ${Buffer.from(':secret').toString('base64')}`;
  const headers = { authorization };

  /** Creates the user ann and opens the console with this login. */
  const logIn = async (...rules: string[]) => {
    const made = ['ACL', 'SETUSER', 'ann', 'reset', 'on', '>pw', ...rules];
    await node.http('POST', '/', { headers, body: JSON.stringify(made) });
    const opened = await openConsole(browser, `http://127.0.0.1:${node.httpPort}`, 'keys');
    await opened.page.getByLabel('User').fill('ann');
    await opened.page.getByLabel('Password').fill('pw');
    await opened.page.getByRole('button', { name: 'Log in' }).click();
    return opened;
  };
  beforeAll(async () => {
    [node, browser] = await Promise.all([startRealNode({ requirepass: 'secret' }), startBrowser()]);
  });
  afterAll(async () => {
    await closePages();
    await node?.stop();
  });

  it('does not overwrite a newer value without the permission to WATCH', async () => {
    const put = (body: string) => node.http('PUT', '/v1/keys/draft', { headers, body });
    const value = async () => String((await node.http('GET', '/v1/keys/draft', { headers })).body);
    await put('first');
    const { page, errors, close } = await logIn('~draft', '+@read', '+@write');
    await row(page, 'draft').click();
    await page.getByRole('button', { name: 'Edit' }).click();
    await field(page).fill('mine');
    await put('theirs');
    await save(page);
    await page.getByRole('heading', { name: 'This key changed while' }).waitFor();
    expect(await value()).toBe('theirs');
    await page.getByRole('button', { name: 'Save mine' }).click();
    await page.locator('.value pre.code', { hasText: 'mine' }).waitFor();
    expect(await value()).toBe('mine');
    await note(page, 'Done: draft').last().getByRole('button', { name: 'Undo' }).click();
    await page.locator('.value pre.code', { hasText: 'theirs' }).waitFor();
    expect(await value()).toBe('theirs');
    expect(errors).toEqual([]);
    await close();
  });

  it('sees only the keys that it may read, and is offered no changes', async () => {
    for (const key of ['session:1', 'secret']) {
      await node.http('PUT', `/v1/keys/${key}`, { headers, body: `of ${key}` });
    }
    const { page, errors } = await logIn('%R~session:*', '+@read');
    await row(page, 'session:1').click();
    await page.locator('.value pre.code', { hasText: 'of session:1' }).waitFor();
    expect(await page.locator('.keys-table .key').allTextContents()).toEqual(['session:1']);
    expect(await page.getByRole('treeitem').allInnerTexts()).toHaveLength(1);
    for (const name of ['New key', 'Edit', 'Set TTL', 'Delete key']) {
      expect(await page.getByRole('button', { name }).count()).toBe(0);
    }
    await page.goto(`http://127.0.0.1:${node.httpPort}/#keys?key=secret`);
    await page.getByText("Can't show this value").waitFor();
    expect(errors).toEqual([]);
  });
});
