/** The console protects data from slips and races, and reports what it did. */

import type { Browser, Page, Response } from 'playwright-core';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
} from 'vitest';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { type RealNode, startRealNode } from '../../harness/scenario/real-node.js';
import { type ConsolePage, intercept, openConsole, picture, pictures, stat } from './console.js';

let node: RealNode;
let browser: Browser;
let open: ConsolePage;
let page: Page;
beforeAll(async () => {
  [node, browser] = await Promise.all([startRealNode(), startBrowser()]);
});
afterAll(async () => {
  await closePages();
  await node?.stop();
});
beforeEach(async () => {
  await run('FLUSHALL');
  await run('CONFIG SET maxmemory 0 max-ttl 0 evict-prefixes page: keep-prefixes', '');
});
afterEach(async () => {
  expect(open.errors).toEqual([]);
  await open.close();
});

/** Runs a command as another client. `last` is an argument that may contain spaces. */
async function run(line: string, ...last: string[]): Promise<unknown> {
  const answer = await node.http('POST', '/', {
    body: JSON.stringify([...line.split(' '), ...last]),
  });
  expect(answer.status, answer.body.toString()).toBe(200);
  return JSON.parse(answer.body.toString()).result;
}

async function show(place: string): Promise<void> {
  open = await openConsole(browser, `http://127.0.0.1:${node.httpPort}`, place);
  page = open.page;
}

const button = (name: string) => page.getByRole('button', { name, exact: true });
const dialog = () => page.getByRole('dialog');
const note = (text: string) => page.locator('.toast', { hasText: text }).last();
const undo = (text: string) => note(text).getByRole('button', { name: 'Undo' }).click();
const editor = () => page.locator('textarea.editor');
const factsOf = async (key: string) =>
  JSON.parse((await node.http('GET', `/v1/key-facts/${key}`)).body.toString());
const protectionOf = async (key: string) => (await factsOf(key)).kept;
const settingOf = async (name: string) => ((await run(`CONFIG GET ${name}`)) as string[])[1];

async function exportAndImport(keys: number): Promise<void> {
  await show('many?match=*&action=export');
  const link = page.getByRole('link', { name: `Export ${keys} keys` });
  const [download] = await Promise.all([page.waitForEvent('download'), link.click()]);
  const file = await download.path();
  await run('FLUSHALL');
  await page.getByLabel('Action').selectOption('Import a file');
  await page.getByLabel('File to import').setInputFiles(file);
  await expect.poll(() => run('DBSIZE')).toBe(keys);
}

async function saveAs(text: string): Promise<void> {
  await button('Edit').click();
  await editor().fill(text);
  await page.keyboard.press('Control+Enter');
  await note('Saved on a majority').waitFor();
}

async function setTtl(text: string): Promise<void> {
  await button('Set TTL').click();
  await dialog().getByLabel('TTL').fill(text);
  await page.keyboard.press('Enter');
  await note(text === '' ? 'The TTL was removed' : 'TTL set to').waitFor();
}

describe('Undo', () => {
  const changes = { 'an edit': () => saveAs('pears'), 'a new TTL': () => setTtl('1 h') };
  it.each([
    ['an edit', 'DEL cart', 'has since been deleted', -2],
    ['an edit', 'PERSIST cart', 'has changed again', -1],
    ['an edit', 'EXPIRE cart 90000', 'has changed again', 90_000],
    ['a new TTL', 'DEL cart', 'has since been deleted', -2],
    ['a new TTL', 'EXPIRE cart 90000', 'has changed again', 90_000],
  ] as const)('of %s is refused after %s', async (change, command, refusal, ttl) => {
    await run('SET cart apples EX 600');
    await show('keys?key=cart');
    await changes[change]();
    await run(command);
    const value = await run('GET cart');
    await undo('Done: cart');
    await note(refusal).waitFor();
    expect(await run('GET cart')).toBe(value);
    const left = Number(await run('TTL cart'));
    expect(left < 0 ? left : Math.ceil(left / 1000) * 1000).toBe(ttl);
  });

  it('works if max-ttl has shortened the new TTL', async () => {
    await run('CONFIG SET max-ttl 1000');
    await run('SET cart apples EX 100');
    await show('keys?key=cart');
    await setTtl('1 d');
    expect(await run('TTL cart')).toBeLessThanOrEqual(1000);
    await undo('TTL set to');
    await note('The key was restored').waitFor();
    expect(await run('TTL cart')).toBeLessThanOrEqual(100);
  });

  it('asks before it brings back a key whose new TTL has run out', async () => {
    await run('SET cart apples');
    await show('keys?key=cart');
    await setTtl('1 ms');
    await page.getByText('Key not found').waitFor();
    await undo('TTL set to');
    await note('Its new TTL has run out').waitFor();
    expect(await run('EXISTS cart')).toBe(0);
    await button('Restore anyway').click();
    await expect.poll(() => run('GET cart')).toBe('apples');
  });

  it("doesn't overwrite a hash field's TTL that another client has set", async () => {
    await run('HSET user name Ann');
    const edit = async (value: string, ttl?: string) => {
      await page.locator('.items-table button.open').click();
      await dialog().getByLabel('Value').fill(value);
      if (ttl !== undefined) {
        await dialog().getByLabel('TTL', { exact: true }).selectOption('new');
        await dialog().getByLabel('TTL from now').fill(ttl);
        await dialog().getByText('Expires in 10 minutes').waitFor();
      }
      await button('Save').click();
      await dialog().waitFor({ state: 'detached' });
    };
    await show('keys?key=user');
    await edit('Bob');
    await run('HEXPIRE user 90000 FIELDS 1 name');
    await undo('Saved: name');
    await note('Undone').waitFor();
    await page.locator('.items-table').getByText('Ann').waitFor();
    expect(await run('HTTL user FIELDS 1 name')).not.toEqual([-1]);
    await edit('Cem', '10 min');
    await run('HPERSIST user FIELDS 1 name');
    await undo('Saved: name');
    await note('Another client has changed it').waitFor();
    expect(await run('HTTL user FIELDS 1 name')).toEqual([-1]);
  });
});

describe('Undo in a full cache', () => {
  const long = 'x'.repeat(5000);
  const deleteString = async () => {
    await button('Delete key').click();
    return 'Deleted: cart';
  };
  const deleteField = async () => {
    await page.getByRole('button', { name: /^Delete.*name/ }).click();
    return 'Deleted: name';
  };
  const editJson = async () => {
    await page.locator('.leaf').click();
    await dialog().getByLabel('Value').fill('1');
    await button('Save').click();
    return 'Saved: $';
  };
  it.each([
    ['a deleted string', 'SET cart', long, deleteString, 'GET cart'],
    ['a deleted field', 'HSET cart other 1 name', long, deleteField, 'HGET cart name'],
    ['a JSON value', 'JSON.SET cart $', `{"name":"${long}"}`, editJson, 'JSON.GET cart'],
  ])('can be retried for %s once there is space', async (_, create, value, change, read) => {
    await run(create, value);
    await run('SET session', long);
    await show('keys?key=cart');
    const title = await change();
    await note(title).waitFor();
    await run('CONFIG SET maxmemory 1kb');
    await undo(title);
    await note('OOM').waitFor();
    await picture(page, 'undo-retry');
    await run('CONFIG SET maxmemory 1mb');
    await button('Retry').click();
    await expect.poll(() => run(read)).toBe(value);
  });
});

it('offers to undo each of many deletions', async () => {
  const keys = Array.from({ length: 8 }, (_, at) => `cart${at}`);
  for (const key of keys) await run(`SET ${key} apples`);
  await show('keys');
  // The offers must not expire on a slow machine.
  await page.evaluate(`{
    const later = setTimeout;
    window.setTimeout = (run, ms) => later(run, ms === 30000 ? 600000 : ms);
  }`);
  for (const key of keys) {
    await page.evaluate(`location.hash = 'keys?key=${key}'`);
    await page.getByRole('heading', { name: key, exact: true }).waitFor();
    await button('Delete key').click();
    await note(`Deleted: ${key}`).waitFor();
  }
  await pictures(page, 'many-notes');
  for (const key of keys) {
    await undo(`Deleted: ${key}`);
    await note(`Done: ${key}`).waitFor();
  }
  expect(await run('DBSIZE')).toBe(keys.length);
});

describe("Undo of a collection's TTL", () => {
  it.each(['HSET cart name Ann', 'ZADD cart 1 Ann'])('works after %s', async (create) => {
    await run(create);
    await run('EXPIRE cart 600');
    await show('keys?key=cart');
    await setTtl('');
    expect(await run('TTL cart')).toBe(-1);
    await undo('The TTL was removed');
    await note('The key was restored').waitFor();
    expect(Math.ceil(Number(await run('TTL cart')) / 100)).toBe(6);
  });

  it('works among strings, except where another client has set a TTL since', async () => {
    for (const line of ['SET a 1', 'HSET b f 1', 'ZADD c 1 m', 'SADD d m']) await run(line);
    await show('keys');
    await page.getByRole('checkbox', { name: /all/i }).check();
    await button('Set TTL…').click();
    await dialog().getByText('can be restored after they expire').waitFor();
    await picture(page, 'set-ttl');
    await page.keyboard.press('Enter');
    await note('Done: 4 keys').waitFor();
    await run('EXPIRE d 90000');
    await undo('Done: 4 keys');
    await note('Done: 3 keys').waitFor();
    await note('Its TTL has changed again').waitFor();
    for (const key of ['a', 'b', 'c']) expect(await run(`TTL ${key}`)).toBe(-1);
    expect(await run('TTL d')).toBeGreaterThan(80_000);
  });

  it('is not offered without EVAL, and the console says so', async () => {
    await run('HSET cart name Ann');
    await run('ACL SETUSER default -eval');
    onTestFinished(async () => void (await run('ACL SETUSER default +eval')));
    await show('keys?key=cart');
    await setTtl('1 h');
    await note("This can't be undone").waitFor();
    expect(await button('Undo').count()).toBe(0);
  });
});

describe('a reloadable key', () => {
  const isEvictable = async (key: string) => (await factsOf(key)).isEvictable;
  beforeEach(async () => {
    await run('SET row loaded RELOADABLE');
  });

  it('is still reloadable after an undone deletion, edit or TTL', async () => {
    await show('keys?key=row');
    const changes = [
      ['Deleted: row', () => button('Delete key').click()],
      ['Saved on a majority', () => saveAs('typed')],
      ['TTL set to', () => setTtl('1 h')],
    ] as const;
    for (const [text, change] of changes) {
      await change();
      await undo(text);
      await note('The key was restored').getByRole('button', { name: 'Close' }).click();
      expect([await run('GET row'), await isEvictable('row')]).toEqual(['loaded', true]);
    }
  });

  it('is still reloadable after an export and import, unlike other keys', async () => {
    await run('SET plain value');
    await exportAndImport(2);
    expect([await isEvictable('row'), await isEvictable('plain')]).toEqual([true, false]);
  });
});

describe('an edit', () => {
  it('is a conflict if the string has become a hash', async () => {
    await run('SET cart apples');
    await show('keys?key=cart');
    await button('Edit').click();
    await editor().fill('pears');
    await run('DEL cart');
    await run('HSET cart name Ann');
    await page.keyboard.press('Control+Enter');
    await page.getByText('This key changed while you were editing').waitFor();
    await picture(page, 'conflict-of-type');
    expect(await note('Result unknown').count()).toBe(0);
    await button('Continue editing').click();
    expect([await editor().inputValue(), await run('TYPE cart')]).toEqual(['pears', 'hash']);
  });

  it('of a hash field is kept if the key is deleted', async () => {
    await run('HSET cart name Ann');
    await show('keys?key=cart');
    await page.getByRole('region', { name: 'Value' }).getByText('name', { exact: true }).click();
    await dialog().getByLabel('Value').fill('Anna');
    await run('DEL cart');
    // The page has dealt with the first response by the time it gets the second one.
    const isMiss = (response: Response) => /key-facts/.test(response.url()) && !response.ok();
    await page.waitForResponse(isMiss);
    await page.waitForResponse(isMiss);
    expect(await dialog().getByLabel('Value').inputValue()).toBe('Anna');
    await button('Cancel').click();
    await page.getByText('Key not found').waitFor();
  });

  it('is not lost if an earlier, discarded one is brought back', async () => {
    await run('SET cart apples');
    await show('keys?key=cart');
    await button('Edit').click();
    await editor().fill('pears');
    await page.keyboard.press('Escape');
    await button('Edit').click();
    await editor().fill('plums');
    for (const text of ['pears', 'plums']) {
      await undo('Discarded: cart');
      await expect.poll(() => editor().inputValue()).toBe(text);
    }
  });
});

it('the key list shows when it was loaded, and can be refreshed', async () => {
  await run('MSET old 1 same 1');
  await show('keys');
  const list = page.getByRole('region', { name: 'Keys' });
  await list.getByText(/As of \d\d:\d\d:\d\d/).waitFor();
  await pictures(page, 'list-age');
  await run('RENAME old recent');
  await button('Refresh').click();
  await list.getByText('recent').waitFor();
  expect(await list.getByText('old', { exact: true }).count()).toBe(0);
});

it('a blessed key is blessed again when its deletion is undone', async () => {
  await run('SET session mine');
  await run('BLESS SET session NO-EVICT');
  await show('keys?key=session');
  await button('Delete key').click();
  await undo('Deleted: session');
  await note('The key was restored').waitFor();
  expect(await protectionOf('session')).toBe('blessed');
});

describe('a NOEVICT key', () => {
  beforeEach(async () => {
    await run('SET lock mine EX 600 NOEVICT');
  });

  it('stays protected through an edit, and an undone deletion or TTL removal', async () => {
    await show('keys?key=lock');
    await saveAs('yours');
    expect(await protectionOf('lock')).toBe('noevict');
    await button('Delete key').click();
    await undo('Deleted: lock');
    await note('The key was restored').waitFor();
    expect(await protectionOf('lock')).toBe('noevict');
    await setTtl('');
    expect(await protectionOf('lock')).toBeNull();
    await undo('The TTL was removed');
    await expect.poll(() => protectionOf('lock')).toBe('noevict');
    expect(await run('GET lock')).toBe('yours');
  });

  it('is protected again if an edit recreates it', async () => {
    await show('keys?key=lock');
    await button('Edit').click();
    await editor().fill('yours');
    await run('DEL lock');
    await page.keyboard.press('Control+Enter');
    await button('Save mine').click();
    await expect.poll(() => protectionOf('lock')).toBe('noevict');
  });

  it('is protected after an export and import, unlike other keys', async () => {
    await run('SET plain value EX 600');
    await exportAndImport(2);
    expect([await protectionOf('lock'), await protectionOf('plain')]).toEqual(['noevict', null]);
  });
});

describe('a TTL', () => {
  it('is previewed and set as it was meant, or refused', async () => {
    await run('SET cart apples');
    await show('keys?key=cart');
    for (const [typed, preview, seconds] of [
      ['86 400', '1 day', 86_400],
      ['1h30', '1 hour 30 minutes', 5400],
      ['10 min', '10 minutes', 600],
    ] as const) {
      await button('Set TTL').click();
      await dialog().getByLabel('TTL').fill('10 20');
      await page.keyboard.press('Enter');
      await dialog().locator('.wrong', { hasText: 'Enter a TTL' }).waitFor();
      await dialog().getByLabel('TTL').fill(typed);
      await dialog().getByText(`Expires in ${preview}, at`).waitFor();
      await picture(page, 'keys-ttl-preview');
      await page.keyboard.press('Enter');
      await expect
        .poll(async () => Math.ceil(Number(await run('TTL cart')) / 200) * 200)
        .toBe(seconds);
    }
  });

  it('is previewed in the editor, for a new key and for a bulk action', async () => {
    await run('SET cart apples');
    await show('keys?key=cart');
    const preview = page.getByText('Expires in 1 hour 30 minutes');
    await button('New key').click();
    await dialog().getByLabel('TTL').fill('1h30');
    await preview.waitFor();
    await page.keyboard.press('Escape');
    await button('Edit').click();
    await page.getByLabel('TTL', { exact: true }).selectOption('new');
    await page.getByLabel('TTL from now').fill('1h30');
    await preview.waitFor();
    await picture(page, 'keys-editor-ttl');
    await page.keyboard.press('Escape');
    await page.evaluate("location.hash = 'many?match=*&action=expire'");
    await button('Set TTL on 1 key').waitFor();
    await page.getByLabel('TTL', { exact: true }).fill('1h30');
    await preview.waitFor();
  });
});

describe('a repeated press', () => {
  const elements = () => run('LRANGE letters 0 -1');
  const rows = () => page.locator('.items-table tbody tr').count();
  beforeEach(async () => {
    await run('RPUSH letters a b b c');
    await show('keys?key=letters');
  });

  it('deletes one element, even if the second click comes after the rows have moved', async () => {
    await button('Delete element 1').click();
    await expect.poll(rows).toBe(3);
    // These events complete a double click, and repeat a key that is held down.
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    await page.keyboard.down('Enter');
    await expect.poll(rows).toBe(2);
    await page.keyboard.down('Enter');
    await page.keyboard.up('Enter');
    await undo('Deleted: element 1');
    await note('Undone').waitFor();
    expect(await elements()).toEqual(['a', 'b', 'c']);
  });

  it('deletes one element while the first deletion is in flight', async () => {
    let [sent, release] = [0, () => {}];
    const held = new Promise<void>((resolve) => {
      release = resolve;
    });
    await intercept(page, '**/v1/command?*', async (route) => {
      if (route.request().postData()!.includes('EVAL') && ++sent === 1) await held;
      await route.continue();
    });
    await button('Delete element 1').dblclick();
    await button('Delete element 1').click({ force: true });
    release();
    await expect.poll(rows).toBe(3);
    expect([sent, await elements()]).toEqual([1, ['a', 'b', 'c']]);
  });
});

it("says which of the selected keys can't be restored", async () => {
  await run('HSET hash field value');
  await run('SET text value');
  await show('keys');
  const expectText = async (text: string) => {
    await button('Delete…').click();
    expect(await dialog().locator('p').last().textContent()).toContain(text);
    await picture(page, 'keys-delete-selected');
    await button('Cancel').click();
  };
  await page.getByLabel('Select text').check();
  await expectText('You can undo this for 30 seconds.');
  await page.getByLabel('Select hash').check();
  await expectText("This can't be undone for 1 of them.");
  await page.getByLabel('Select text').uncheck();
  await expectText("This can't be undone. ");
});

it('changes one number in JSON, and keeps its spaces', async () => {
  const text = '{"a": 1, "b": [2,  3], "c" : "x, y"} ';
  await run('SET json', text);
  await show('keys?key=json');
  await button('Edit').click();
  await editor().fill((await editor().inputValue()).replace('2', '20'));
  await page.keyboard.press('Control+Enter');
  await expect.poll(() => run('GET json')).toBe(text.replace('2', '20'));
});

it('tells a read-only user which permission is missing', async () => {
  await run('MSET cart:1 apples cart:2 pears');
  await run('ACL SETUSER ann on >pw ~* +@read');
  await show('keys?key=cart%3A1');
  await button('default').click();
  await button('Log in as another user').click();
  await page.getByLabel('User').fill('ann');
  await page.getByLabel('Password').fill('pw');
  await button('Log in').click();
  await page.getByText('Editing requires permission to run SET.').waitFor();
  await picture(page, 'keys-read-only');
  await page.evaluate("location.hash = 'many?match=cart:*&action=delete'");
  await page.getByText(/Deleting keys requires permission to run \w+\./).waitFor();
  // Now she may run every command, but only read the keys.
  await run('ACL SETUSER ann resetkeys %R~* +@all');
  await page.reload();
  await page.getByLabel('Type the number of keys to confirm').fill('2');
  await button('Delete 2 keys').click();
  await page.locator('.lines li', { hasText: /^denied.*2 skipped \(no permission\)/ }).waitFor();
  await picture(page, 'many-denied');
  expect(await run('DBSIZE')).toBe(2);
});

it('updates the folders and totals after a deletion, and after undoing it', async () => {
  await run('MSET cart:1 a cart:2 b cart:3 c');
  await show('keys?key=cart%3A1');
  const expectKeys = async (keys: number) => {
    await page.locator('.folders .pane-foot', { hasText: `${keys} keys` }).waitFor();
    await page.getByRole('treeitem').getByText(String(keys), { exact: true }).waitFor();
    await page.getByText(`${keys} found`).waitFor();
  };
  await expectKeys(3);
  await button('Delete key').click();
  await expectKeys(2);
  await undo('Deleted');
  await expectKeys(3);
});

describe('the Eviction page', () => {
  const fill = async () => {
    for (let at = 0; at < 20; at++) await run(`SET page:${at}`, 'x'.repeat(2000));
  };

  it('lists the next evictions once there are keys to evict', async () => {
    await run('CONFIG SET maxmemory 1mb');
    await show('eviction');
    await page.getByText('No keys can be evicted').waitFor();
    await fill();
    await page.locator('.why-table').getByText('page:0').waitFor();
    expect(await page.getByText('No keys can be evicted').count()).toBe(0);
  });

  async function editLimit(): Promise<void> {
    await run('CONFIG SET maxmemory 1mb');
    await show('eviction');
    await button('Edit limit').click();
  }

  async function save(): Promise<void> {
    await button('Save').click();
    await dialog().waitFor({ state: 'detached' });
  }

  it('keeps the prefixes that were set elsewhere when it saves a limit', async () => {
    await editLimit();
    await run('CONFIG SET keep-prefixes lock: evict-prefixes row:');
    await stat(page, 'Protected prefixes', 'lock:').waitFor();
    await page.getByLabel('Maximum memory per node').fill('2 MiB');
    await save();
    const names = ['maxmemory', 'keep-prefixes', 'evict-prefixes'];
    expect(await Promise.all(names.map(settingOf))).toEqual(['2097152', 'lock:', 'row:']);
  });

  it('keeps a limit and a prefix that were set elsewhere when it saves a prefix', async () => {
    await editLimit();
    await run('CONFIG SET maxmemory 3mb evict-prefixes', 'page: row:');
    await stat(page, 'Memory used', 'of 3.0 MiB').waitFor();
    await page.getByLabel('Evictable prefixes').fill('view:');
    await save();
    const names = ['maxmemory', 'evict-prefixes'];
    expect(await Promise.all(names.map(settingOf))).toEqual(['3145728', 'row: view:']);
  });

  it('predicts the effect of a limit with the prefixes that are in the dialog', async () => {
    await run('CONFIG SET evict-prefixes', '');
    await fill();
    await editLimit();
    await page.getByLabel('Maximum memory per node').fill('21 KiB');
    await dialog().getByText('so writes will be rejected.').waitFor();
    await page.getByLabel('Evictable prefixes').fill('page:');
    await button('Save').click();
    await dialog().getByText('so about 10 keys will be evicted immediately.').waitFor();
    await button('Set limit to 21.0 KiB').click();
    await expect.poll(() => run('DBSIZE')).toBe(10);
  });

  it('stops listing the keys of a prefix that has been protected', async () => {
    await fill();
    await editLimit();
    await page.locator('.why-table').getByText('page:0').waitFor();
    await page.getByLabel('Protected prefixes').fill('page:');
    await save();
    await page.getByRole('heading', { name: 'No keys can be evicted' }).waitFor();
  });

  it.each([
    ['Evictable prefixes', 'page:*', 'These must be prefixes and not patterns'],
    ['Protected prefixes', '100%', 'These must be prefixes separated by spaces'],
  ])('explains in the dialog why %s cannot be %s', async (label, text, why) => {
    await editLimit();
    await page.getByLabel(label).fill(text);
    await button('Save').click();
    await dialog().getByText(why).waitFor();
    await picture(page, 'wrong-prefix');
    expect(await page.getByLabel(label).inputValue()).toBe(text);
    expect(await page.getByLabel(label).getAttribute('aria-invalid')).toBe('true');
  });

  it('asks before it sets a limit that lacks a unit or evicts keys', async () => {
    const limit = () => settingOf('maxmemory');
    const enter = async (text: string) => {
      await page.getByLabel('Maximum memory per node').fill(text);
      await page.keyboard.press('Enter');
    };
    await fill();
    await show('eviction');
    await button('Set limit').click();
    await enter('512');
    await dialog().getByText('Did you mean 512 MiB?').waitFor();
    await dialog().getByText('about 20 keys will be evicted').waitFor();
    await pictures(page, 'eviction-question');
    // Pressing Enter again goes back.
    await page.keyboard.press('Enter');
    await enter('20 KiB');
    await page.getByRole('dialog', { name: 'Set the limit to 20.0 KiB?' }).waitFor();
    expect([await limit(), await run('DBSIZE')]).toEqual(['0', 20]);
    await button('Set limit to 20.0 KiB').click();
    await stat(page, 'Memory used', 'of 20.0 KiB').waitFor();
    expect(await limit()).toBe('20480');
  });
});
