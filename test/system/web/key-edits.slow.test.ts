/** What a user changes on the page Keys: it can be undone, and only what was typed changes. */

import { readFileSync } from 'node:fs';
import { deflateSync, gunzipSync, gzipSync, inflateSync } from 'node:zlib';
import { pack, unpack } from 'msgpackr';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { type RealNode, startRealNode } from '../../harness/scenario/real-node.js';
import { type ConsolePage, openConsole, pictures } from './console.js';

const field = (page: Page) => page.locator('textarea.editor');
const shown = (page: Page, text: string) => page.locator('.value pre.code', { hasText: text });
const note = (page: Page, text: string) => page.locator('.toast', { hasText: text });
const save = (page: Page) => page.keyboard.press('Control+Enter');
/** A green square of ten by ten pixels. */
const png = Buffer.from(
  'iVBORw0KGgoAAAANSUhEUgAAAAoAAAAKCAYAAACNMs+9AAAAFUlEQVR42mNk+M9Qz0AEYBxVSF+FABJADveWkH6o' +
    'AAAAAElFTkSuQmCC',
  'base64',
);

describe('in the editor of keys', () => {
  let node: RealNode;
  let browser: Browser;
  let url: string;
  let open: ConsolePage;
  let page: Page;
  beforeAll(async () => {
    [node, browser] = await Promise.all([startRealNode(), startBrowser()]);
    url = `http://127.0.0.1:${node.httpPort}`;
  });
  afterAll(async () => {
    await closePages();
    await node?.stop();
  });
  beforeEach(async () => {
    await run('FLUSHALL');
    await open?.close();
  });

  async function run(...words: string[]): Promise<unknown> {
    const answer = await node.http('POST', '/', { body: JSON.stringify(words) });
    return JSON.parse(answer.body.toString()).result;
  }

  async function put(key: string, body: string | Buffer, query = ''): Promise<void> {
    const path = `/v1/keys/${encodeURIComponent(key)}${query}`;
    expect((await node.http('PUT', path, { body })).status).toBe(204);
  }

  async function show(key: string): Promise<void> {
    const words = new URLSearchParams({ key: encodeURIComponent(key) });
    open = await openConsole(browser, url, `keys?${words}`);
    page = open.page;
  }

  const edit = async () => {
    await page.getByRole('button', { name: 'Edit' }).click();
    await field(page).waitFor();
  };

  /** Uses the button of the newest notification. */
  const undo = (text: string) =>
    note(page, text).last().getByRole('button', { name: 'Undo' }).click();

  it('shows JSON indented, and saves it in one line again', async () => {
    const text = '{"id":12345678901234567890,"price":22.00,"tags":["x","y"]}';
    await put('json', text);
    await show('json');
    await edit();
    expect((await field(page).inputValue()).split('\n').slice(0, 3)).toEqual([
      '{',
      '  "id": 12345678901234567890,',
      '  "price": 22.00,',
    ]);
    const typed = (await field(page).inputValue()).replace('"x",', '"x",\n    "new",');
    await field(page).fill(typed);
    await page.getByText('unsaved', { exact: true }).waitFor();
    await pictures(page, 'keys-json');
    await save(page);
    await shown(page, '"new"').waitFor();
    expect(await run('GET', 'json')).toBe(text.replace('"x",', '"x","new",'));
    expect(open.errors).toEqual([]);
  });

  it('warns before valid JSON becomes invalid', async () => {
    await put('json', '{"a":1}');
    await show('json');
    await edit();
    await field(page).fill('{"a":1');
    await page.getByText('No longer valid JSON, 6 B.').waitFor();
    await page.getByRole('button', { name: 'Save anyway' }).click();
    await shown(page, '{"a":1').waitFor();
    expect(await run('GET', 'json')).toBe('{"a":1');
    expect(open.errors).toEqual([]);
  });

  it('undoes a save and a deletion, unless another client changed the key again', async () => {
    await put('cart', 'apples', '?ttl=500');
    await show('cart');
    await edit();
    await field(page).fill('pears');
    await save(page);
    await note(page, 'Done: cart').waitFor();
    await page.getByRole('button', { name: 'Delete key' }).click();
    await undo('Deleted: cart');
    await expect.poll(() => run('GET', 'cart')).toBe('pears');
    expect(Number(await run('TTL', 'cart'))).toBeGreaterThan(400);
    await undo('Saved on a majority');
    await expect.poll(() => run('GET', 'cart')).toBe('apples');
    expect(Number(await run('TTL', 'cart'))).toBeGreaterThan(400);
    // A restored key can be changed back, which is refused after a change of another client.
    await put('cart', 'plums');
    await undo('The key was restored.');
    await note(page, 'The key has changed again').waitFor();
    expect(await run('GET', 'cart')).toBe('plums');
    expect(open.errors).toEqual([]);
  });

  it('undoes the deletion of several keys, and a new TTL', async () => {
    for (const id of [1, 2, 3]) await put(`some:${id}`, `value ${id}`);
    await show('some:1');
    await page.getByRole('button', { name: 'Set TTL' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Set TTL' }).click();
    await note(page, 'TTL set to').getByRole('button', { name: 'Undo' }).click();
    await expect.poll(() => run('TTL', 'some:1')).toBe(-1);
    for (const id of [2, 3]) await page.getByLabel(`Select some:${id}`).check();
    await page.getByRole('button', { name: 'Delete…' }).click();
    await page.getByRole('button', { name: 'Delete 2 keys' }).click();
    await note(page, 'The keys were deleted.').getByRole('button', { name: 'Undo' }).click();
    await note(page, 'The keys were restored.').waitFor();
    expect(await run('MGET', 'some:2', 'some:3')).toEqual(['value 2', 'value 3']);
    expect(open.errors).toEqual([]);
  });

  it('asks before it deletes a value that is too long to be kept', async () => {
    await put('long', Buffer.alloc(1_200_000, 'x'));
    await show('long');
    await page.getByRole('button', { name: 'Delete key' }).click();
    const dialog = page.getByRole('dialog', { name: 'Delete this key?' });
    await dialog.getByText("This can't be undone").waitFor();
    expect(await run('EXISTS', 'long')).toBe(1);
    expect(await dialog.getByRole('listitem').allInnerTexts()).toEqual(['long']);
    await dialog.getByRole('button', { name: 'Delete 1 key' }).click();
    await expect.poll(() => run('EXISTS', 'long')).toBe(0);
    expect(open.errors).toEqual([]);
  });

  it('creates an expired key again with the TTL that it had', async () => {
    await put('session', 'user=1', '?ttl=600');
    await show('session');
    await edit();
    await field(page).fill('user=10');
    await run('DEL', 'session');
    await save(page);
    await page.getByRole('heading', { name: 'This key was deleted while' }).waitFor();
    await page.getByText(/It had a TTL of (10m|9m 5\ds)/).waitFor();
    await pictures(page, 'keys-expired');
    await page.getByRole('button', { name: 'Save mine' }).click();
    await shown(page, 'user=10').waitFor();
    expect(Number(await run('TTL', 'session'))).toBeGreaterThan(500);
    expect(open.errors).toEqual([]);
  });

  it('edits compressed values and MessagePack as text, in their form', async () => {
    const packed = { count: 1, price: 1.5, at: 1_700_000_000_000 };
    const stored: readonly (readonly [string, Buffer, (bytes: Buffer) => unknown, unknown])[] = [
      ['e-gzip', gzipSync('{"count":1}'), (bytes) => gunzipSync(bytes).toString(), '{"count":2}'],
      ['e-zlib', deflateSync('count": 1'), (bytes) => inflateSync(bytes).toString(), 'count": 2'],
      ['e-msgpack', Buffer.from(pack(packed)), unpack, { ...packed, count: 2 }],
      [
        'e-both',
        gzipSync(pack(packed)),
        (bytes) => unpack(gunzipSync(bytes)),
        { ...packed, count: 2 },
      ],
    ];
    await show('none');
    for (const [key, bytes, read, expected] of stored) {
      await put(key, bytes);
      await page.goto(`${url}/#keys?key=${key}`);
      await page.getByRole('heading', { name: key }).waitFor();
      await page.getByRole('button', { name: 'Edit' }).click();
      const text = await field(page).inputValue();
      expect(text).toContain('count": 1');
      await field(page).fill(text.replace('count": 1', 'count": 2'));
      await page.getByText(/Saved (as|compressed)/).waitFor();
      await save(page);
      await note(page, `Done: ${key}`).waitFor();
      const { body } = await node.http('GET', `/v1/keys/${key}`);
      expect([key, read(body)]).toEqual([key, expected]);
      await note(page, `Done: ${key}`).getByRole('button', { name: 'Undo' }).click();
      await expect
        .poll(async () => (await node.http('GET', `/v1/keys/${key}`)).body)
        .toEqual(bytes);
    }
  });

  it('edits MessagePack as bytes where JSON would lose something', async () => {
    await put('e-fixed', Buffer.from(pack({ at: new Date(5000) })));
    await show('e-fixed');
    await page.getByRole('heading', { name: 'e-fixed' }).waitFor();
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByText("can't be represented as JSON").waitFor();
    await page.keyboard.press('Escape');
    await put('e-json', Buffer.from(pack({ a: 1, b: '\xff' })));
    await page.goto(`${url}/#keys?key=e-json`);
    await page.getByRole('heading', { name: 'e-json' }).waitFor();
    await page.getByRole('button', { name: 'Edit' }).click();
    await field(page).fill('{"a": ');
    await page.getByText('MessagePack requires valid JSON.').waitFor();
    expect(await page.getByRole('button', { name: 'Save' }).isDisabled()).toBe(true);
    await page.keyboard.press('Escape');
  });

  it('decodes compressed values, shows images, and offers downloads', async () => {
    const json = JSON.stringify({ hello: 'packed', list: Array.from({ length: 40 }, () => 'x') });
    await put('gzip', gzipSync(json));
    await put('zlib', deflateSync('plain text'));
    await put('msgpack', Buffer.from(pack({ hello: 'msgpack', big: 2n ** 60n, at: new Date(0) })));
    await put('png', png);
    await put('packed-msgpack', gzipSync(Buffer.from(pack({ inner: [1.5, null] }))));
    await show('gzip');
    await shown(page, '"hello": "packed"').waitFor();
    await page.getByText('Compressed with gzip.').waitFor();
    const go = (key: string) => page.goto(`${url}/#keys?key=${key}`);
    await go('zlib');
    await shown(page, 'plain text').waitFor();
    await go('packed-msgpack');
    await shown(page, '"inner": [').waitFor();
    await go('msgpack');
    await shown(page, '"big": 1152921504606846976').waitFor();
    await shown(page, '"at": "time 1970-01-01T00:00:00.000Z"').waitFor();
    await go('png');
    await page.getByRole('img', { name: 'Value content' }).waitFor();
    const width = () => page.evaluate(`document.querySelector('.picture img').naturalWidth`);
    await expect.poll(width).toBe(10);
    await pictures(page, 'keys-image');
    const link = page.getByRole('link', { name: 'Download value' });
    const [download] = await Promise.all([page.waitForEvent('download'), link.click()]);
    expect(download.suggestedFilename()).toBe('png.png');
    expect(readFileSync(await download.path())).toEqual(png);
    expect(open.errors).toEqual([]);
  });
});
