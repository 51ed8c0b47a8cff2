/** The members of hashes, sets, sorted sets and lists on the page Keys. */

import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { type RealNode, startRealNode } from '../../harness/scenario/real-node.js';
import { addBagType } from '../../statemachine/values/made-up-type.js';
import { type ConsolePage, openConsole, pictures } from './console.js';

const rows = (page: Page) => page.locator('.items-table tbody tr');
const row = (page: Page, text: string) => rows(page).filter({ hasText: text });
const note = (page: Page, text: string) => page.locator('.toast', { hasText: text });
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

describe('members of a key', () => {
  addBagType();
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
    const { result, error } = JSON.parse(answer.body.toString());
    expect(error).toBeUndefined();
    return result;
  }

  async function show(key: string): Promise<void> {
    open = await openConsole(browser, url, `keys?${new URLSearchParams({ key })}`);
    page = open.page;
  }

  /** Opens a member and replaces its text. */
  async function edit(name: string, text: string): Promise<void> {
    await button(page, name).click();
    await page.getByRole('dialog').locator('[data-focus]').fill(text);
  }

  it('shows a document as a tree, changes one value of it, and undoes that', async () => {
    const text = '{"id":9007199254740993,"2":1.0,"who":{"a \\"b\\"":"Zoë"},"tags":["x",null]}';
    await run('JSON.SET', 'cart', '$', text);
    await show('cart');
    await button(page, 'tags [ 2 elements ]').click();
    await button(page, '1 null').waitFor();
    expect(await page.locator('.document .leaf').allTextContents()).toEqual([
      'id 9007199254740993',
      '2 1.0',
      'a "b" "Zoë"',
      '0 "x"',
      '1 null',
    ]);
    await pictures(page, 'keys-document');
    await edit('a "b" "Zoë"', 'Al');
    await page.getByText('Invalid JSON').waitFor();
    await page.getByRole('dialog').locator('[data-focus]').fill('{ "n": 2.50 }');
    await run('JSON.STRAPPEND', 'cart', '$.who.*', '"!"');
    await button(page, 'Save').click();
    await page.getByText('changed it to "Zoë!"').waitFor();
    await button(page, 'Save').click();
    await button(page, 'a "b" { 1 member }').waitFor();
    expect(await run('JSON.GET', 'cart')).toBe(text.replace('"Zoë"', '{"n":2.5}'));
    await note(page, 'Saved').getByRole('button', { name: 'Undo' }).click();
    await button(page, 'a "b" "Zoë!"').waitFor();
  });

  it('reads only the opened parts of a large document', async () => {
    const items = Array.from({ length: 9000 }, (_, id) => ({ id, name: `item ${id}` }));
    await run('JSON.SET', 'shop', '$', JSON.stringify({ items, logo: 'x'.repeat(70_000), n: 1 }));
    await show('shop');
    await page.getByRole('button', { name: 'logo string of' }).click();
    await page.getByText('This value is too large').waitFor();
    await page.getByRole('button', { name: 'items array of' }).click();
    await button(page, 'Show more').click();
    await button(page, '150 { 2 members }').click();
    await edit('name "item 150"', '"lamp"');
    await button(page, 'Save').click();
    await button(page, 'name "lamp"').waitFor();
    expect(await run('JSON.GET', 'shop', '$.items[150]')).toBe('[{"id":150,"name":"lamp"}]');
  });

  it('shows how full a Bloom filter is, and tests items', async () => {
    await run('BF.INSERT', 'seen', 'CAPACITY', '5000', 'ITEMS', 'Zoë', 'Al');
    await show('seen');
    await page.locator('.figures div', { hasText: /^Items2$/ }).waitFor();
    await page.getByLabel('Test an item').fill('Zoë');
    await page.getByText('Probably present').waitFor();
    await pictures(page, 'keys-bloom');
    await page.getByLabel('Test an item').fill('Bo');
    await page.getByText('Not present').waitFor();
  });

  it('edits, adds and deletes fields of a hash, and undoes it', async () => {
    await run('HSET', 'user', 'name', 'Zoë', 'plan', '{"seats":5,"tags":["a"]}', 'code', '1');
    await run('HEXPIRE', 'user', '500', 'FIELDS', '1', 'code');
    await show('user');
    await page.getByText('3 fields').waitFor();
    await pictures(page, 'keys-hash');
    await button(page, 'plan').click();
    const field = page.getByRole('dialog').getByLabel('Value');
    expect(await field.inputValue()).toContain('\n  "seats": 5,\n');
    await pictures(page, 'keys-field');
    await field.fill((await field.inputValue()).replace('5', '7'));
    await button(page, 'Save').click();
    await row(page, '"seats":7').waitFor();
    expect(await run('HGET', 'user', 'plan')).toBe('{"seats":7,"tags":["a"]}');
    await note(page, 'Saved: plan in user').getByRole('button', { name: 'Undo' }).click();
    await expect.poll(() => run('HGET', 'user', 'plan')).toBe('{"seats":5,"tags":["a"]}');

    await button(page, 'Add field').click();
    await page.getByLabel('Field', { exact: true }).fill('<b>new</b>');
    await page.getByRole('textbox', { name: 'Value' }).fill('<i>text</i>');
    await button(page, 'Add').click();
    await row(page, '<b>new</b>').waitFor();
    expect(await run('HGET', 'user', '<b>new</b>')).toBe('<i>text</i>');

    await button(page, 'Delete code').click();
    await expect.poll(() => run('HEXISTS', 'user', 'code')).toBe(0);
    await note(page, 'Deleted: code in user').getByRole('button', { name: 'Undo' }).click();
    await expect.poll(() => run('HGET', 'user', 'code')).toBe('1');
    const [left] = (await run('HTTL', 'user', 'FIELDS', '1', 'code')) as [number];
    expect(left).toBeGreaterThan(400);
    expect(open.errors).toEqual([]);
  });

  it('keeps, changes and removes the TTL of a field', async () => {
    await run('HSET', 'h', 'f', 'a');
    await run('HEXPIRE', 'h', '500', 'FIELDS', '1', 'f');
    const ttl = async () => ((await run('HTTL', 'h', 'FIELDS', '1', 'f')) as [number])[0];
    await show('h');
    await edit('f', 'b');
    await button(page, 'Save').click();
    await expect.poll(() => run('HGET', 'h', 'f')).toBe('b');
    expect(await ttl()).toBeGreaterThan(400);
    await row(page, 'b').waitFor();
    await button(page, 'f').click();
    await page.getByLabel('TTL', { exact: true }).selectOption('new');
    await page.getByLabel('TTL from now').fill('2 h');
    await button(page, 'Save').click();
    await expect.poll(ttl).toBeGreaterThan(7000);
    await row(page, '1h 59m').waitFor();
    await button(page, 'f').click();
    await page.getByLabel('TTL', { exact: true }).selectOption('none');
    await button(page, 'Save').click();
    await expect.poll(ttl).toBe(-1);
    expect(open.errors).toEqual([]);
  });

  it('does not overwrite what another client changed in the meantime', async () => {
    await run('HSET', 'h', 'f', 'a');
    await show('h');
    await edit('f', 'mine');
    await run('HSET', 'h', 'f', 'theirs');
    await button(page, 'Save').click();
    await page.getByText('Another client changed it to theirs.').waitFor();
    expect(await run('HGET', 'h', 'f')).toBe('theirs');
    await button(page, 'Save').click();
    await expect.poll(() => run('HGET', 'h', 'f')).toBe('mine');
    await run('HSET', 'h', 'f', 'later');
    await note(page, 'Saved: f in h').getByRole('button', { name: 'Undo' }).click();
    await note(page, "Couldn't undo").getByText('Another client has changed it').waitFor();
    expect(await run('HGET', 'h', 'f')).toBe('later');
    expect(open.errors).toEqual([]);
  });

  it('changes a list only where the element still is', async () => {
    await run('RPUSH', 'queue', 'a', 'b', 'a', 'c');
    const elements = () => run('LRANGE', 'queue', '0', '-1');
    await show('queue');
    await page.getByText('4 elements').waitFor();
    await button(page, 'Delete element 2').click();
    await expect.poll(elements).toEqual(['a', 'b', 'c']);
    await note(page, 'Deleted: element 2').getByRole('button', { name: 'Undo' }).click();
    await expect.poll(elements).toEqual(['a', 'b', 'a', 'c']);
    await edit('b', 'B');
    await run('LPOP', 'queue');
    await button(page, 'Save').click();
    await page.getByText('The element at this index has changed').waitFor();
    expect(await elements()).toEqual(['b', 'a', 'c']);
    await button(page, 'Cancel').click();
    await button(page, 'Add element').click();
    await page.getByLabel('Element', { exact: true }).fill('first');
    await page.getByLabel('Position').selectOption('first');
    await button(page, 'Add').click();
    await expect.poll(elements).toEqual(['first', 'b', 'a', 'c']);
    await note(page, 'Added: first').getByRole('button', { name: 'Undo' }).click();
    await expect.poll(elements).toEqual(['b', 'a', 'c']);
    expect(open.errors).toEqual([]);
  });

  it('shows sorted sets by score, and changes scores and members', async () => {
    await run('ZADD', 'scores', '2', 'two', '1.50', 'one', 'inf', 'top');
    await show('scores');
    await row(page, 'top').waitFor();
    expect(await rows(page).locator('.open').allInnerTexts()).toEqual(['one', 'two', 'top']);
    await edit('one', 'many');
    await page.getByText('Enter a number, such as 1.5.').waitFor();
    await page.getByRole('dialog').getByLabel('Score').fill('7');
    await button(page, 'Save').click();
    await expect.poll(() => run('ZSCORE', 'scores', 'one')).toBe('7');
    await run('SADD', 'tags', 'red', 'blue');
    await page.goto(`${url}/#keys?key=tags`);
    await row(page, 'blue').waitFor();
    await edit('blue', 'green');
    await button(page, 'Save').click();
    await expect.poll(() => run('SMISMEMBER', 'tags', 'blue', 'green')).toEqual([0, 1]);
    await note(page, 'Saved: blue').getByRole('button', { name: 'Undo' }).click();
    await expect.poll(() => run('SMISMEMBER', 'tags', 'blue', 'green')).toEqual([1, 0]);
    expect(open.errors).toEqual([]);
  });

  it('asks before it deletes a key with its last member, restores both', async () => {
    await run('SADD', 'one', 'only');
    await run('EXPIRE', 'one', '500');
    await show('one');
    await button(page, 'Delete only').click();
    const dialog = page.getByRole('dialog', { name: 'Delete the last member and the key?' });
    await dialog.waitFor();
    expect(await dialog.getByRole('listitem').allInnerTexts()).toEqual(['one']);
    await button(page, 'Delete').click();
    await page.getByText('Key not found').waitFor();
    await note(page, 'Deleted: only in one').getByRole('button', { name: 'Undo' }).click();
    await row(page, 'only').waitFor();
    expect(Number(await run('TTL', 'one'))).toBeGreaterThan(400);
    expect(open.errors).toEqual([]);
  });

  it('reads many members page by page, and finds some', async () => {
    const fields = Array.from({ length: 1500 }, (_, at) => [`field:${at}`, `${at}`]).flat();
    await run('HSET', 'many', ...fields);
    await run('RPUSH', 'list', ...fields);
    await show('many');
    await page.getByText(/^1,500 fields, showing the first 1\d\d$/).waitFor();
    await button(page, 'Show more').click();
    await expect.poll(() => rows(page).count()).toBeGreaterThan(1000);
    await page.getByRole('searchbox', { name: 'Filter fields' }).fill('field:149?');
    await page.getByText('1,500 fields, 10 found').waitFor();
    // The field with exactly this name comes first, before those that contain it.
    await page.getByRole('searchbox', { name: 'Filter fields' }).fill('field:7');
    await page.getByText('1,500 fields, 111 found').waitFor();
    await rows(page).first().getByText('field:7', { exact: true }).waitFor();
    await page.goto(`${url}/#keys?key=list`);
    await page.getByText('3,000 elements').waitFor();
    await page.getByRole('searchbox', { name: 'Filter elements' }).fill('d:1499');
    await page.getByText('1 found').waitFor();
    expect(await rows(page).allInnerTexts()).toEqual([expect.stringContaining('2998')]);
    expect(open.errors).toEqual([]);
  });

  it('edits bytes as hexadecimal, and opens long members whole', async () => {
    await run('EVAL', "return redis.call('HSET', 'h', 'bytes', '\\255\\0')", '0');
    await run('HSET', 'h', 'long', 'x'.repeat(100_000));
    await show('h');
    await button(page, 'bytes').click();
    const bytes = page.getByLabel('Value (hex)');
    expect(await bytes.inputValue()).toBe('ff 00');
    await bytes.fill('ff 01');
    await button(page, 'Save').click();
    const isSaved = "return redis.call('HGET', 'h', 'bytes') == '\\255\\1' and 1 or 0";
    await expect.poll(() => run('EVAL', isSaved, '0')).toBe(1);
    await button(page, 'long').click();
    const field = page.getByRole('dialog').getByLabel('Value');
    expect((await field.inputValue()).length).toBe(100_000);
    expect(open.errors).toEqual([]);
  });

  it('creates a key of each type, and keeps an existing one', async () => {
    await show('none');
    const samples = [
      ['hash', { Field: 'f', Value: 'v' }],
      ['set', { Member: 'm' }],
      ['zset', { Member: 'm', Score: '1.5' }],
      ['list', { Element: 'e' }],
    ] as const;
    const create = async (type: string, texts: Readonly<Record<string, string>>) => {
      await button(page, 'New key').first().click();
      const dialog = page.getByRole('dialog');
      await dialog.getByLabel('Key', { exact: true }).fill(`new:${type}`);
      await dialog.getByLabel('Type').selectOption(type);
      for (const [label, text] of Object.entries(texts)) {
        await dialog.getByLabel(label, { exact: true }).fill(text);
      }
      await dialog.getByLabel('TTL', { exact: true }).fill('2 h');
      await button(page, 'Create').click();
    };
    for (const [type, texts] of samples) {
      await create(type, texts);
      await page.getByRole('dialog').waitFor({ state: 'detached' });
      await rows(page).first().waitFor();
      expect(await run('TYPE', `new:${type}`)).toBe(type);
      expect(Number(await run('TTL', `new:${type}`))).toBeGreaterThan(7000);
    }
    await create('hash', { Field: 'f', Value: 'other' });
    await page.getByRole('dialog').getByText('The key already exists').waitFor();
    expect(await page.getByRole('dialog').getByLabel('Value').inputValue()).toBe('other');
    await button(page, 'Cancel').click();
    expect(await run('HGET', 'new:hash', 'f')).toBe('v');
    expect(open.errors).toEqual([]);
  });

  it('shows a type that it does not know as JSON, and offers it as a filter', async () => {
    const body = JSON.stringify({ key: 'bag', type: 'Made-Bag', value: ['red', 'blue'] });
    await node.http('POST', '/v1/import', { body });
    await run('SET', 'other-key', 'x');
    await show('bag');
    await page.locator('.value pre', { hasText: /"red",\s*"blue"/ }).waitFor();
    const other = page.getByText('other-key', { exact: true });
    await other.waitFor();
    await page.getByLabel('Type').selectOption('Made-Bag');
    await other.waitFor({ state: 'detached' });
    expect(open.errors).toEqual([]);
  });

  it('says why members cannot be changed', async () => {
    await run('HSET', 'h', 'f', 'a');
    await show('h');
    await row(page, 'a').waitFor();
    await page.evaluate("sessionStorage.setItem('only-look', '1')");
    await page.reload();
    await page.locator('.value').getByText('Read-only mode is on.').waitFor();
    await pictures(page, 'keys-hash-read-only');
    expect(await button(page, 'Add field').isDisabled()).toBe(true);
    await button(page, 'f').click();
    const field = page.getByRole('dialog').getByLabel('Value');
    expect(await field.getAttribute('readonly')).not.toBeNull();
    await button(page, 'Close').click();
    await page.evaluate("sessionStorage.removeItem('only-look')");
    await run('ACL', 'SETUSER', 'default', '-hset');
    await page.reload();
    await page.getByText('Editing requires permission to run HSET.').waitFor();
    await run('ACL', 'SETUSER', 'default', '+hset');
    expect(open.errors).toEqual([]);
  });
});
