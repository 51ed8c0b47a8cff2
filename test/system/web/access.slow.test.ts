/** Login, access through a proxy, and the size of the console. */

import { readdirSync, readFileSync } from 'node:fs';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { cookieLoginMs } from '../../../src/server/acl/logouts.js';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { type RealNode, startRealNode } from '../../harness/scenario/real-node.js';
import { type ConsolePage, openConsole, pictures } from './console.js';

const prefix = '/some/cache/';

/** Starts a proxy with another host name, which serves the console below a path. */
function startProxy(port: number): Promise<http.Server> {
  const proxy = http.createServer((request, response) => {
    if (!request.url!.startsWith(prefix)) return void response.writeHead(404).end();
    const path = `/${request.url!.slice(prefix.length)}`;
    const headers = { ...request.headers, host: 'upstream', 'x-forwarded-for': '203.0.113.9' };
    const onward = http.request({ port, path, method: request.method, headers }, (answer) => {
      response.writeHead(answer.statusCode!, answer.headers);
      answer.pipe(response);
    });
    request.pipe(onward);
  });
  return new Promise((resolve) => {
    proxy.listen(0, '127.0.0.1', () => resolve(proxy));
  });
}

async function logIn({ page }: ConsolePage, password: string): Promise<void> {
  await page.getByLabel('User').fill('ann');
  await page.getByLabel('Password').fill(password);
  await page.getByRole('button', { name: 'Log in' }).click();
}

const root = fileURLToPath(new URL('../../../', import.meta.url));
const folder = `${root}dist/web/`;

it('has less than 120,000 bytes in all compressed files together', () => {
  const names = ['index.html', ...readdirSync(`${folder}web`).map((name) => `web/${name}`)];
  const zipped = names.map((name) => gzipSync(readFileSync(folder + name), { level: 9 }).length);
  const sum = zipped.reduce((all, each) => all + each, 0);
  console.log(`the console has ${sum} bytes`);
  expect(sum).toBeLessThan(120_000);
});

it('contains the licence notice of preact', () => {
  const notices = readFileSync(`${folder}web/licenses.txt`, 'utf8');
  const notice = readFileSync(`${root}node_modules/preact/LICENSE`, 'utf8');
  expect(notices).toContain(notice.trim());
});

it('does not call a node silent while the page is busy', async () => {
  const [node, browser] = await Promise.all([startRealNode(), startBrowser()]);
  const { page, errors, close } = await openConsole(browser, `http://127.0.0.1:${node.httpPort}`);
  await page.getByText('Leader: n1').waitFor();
  // Keeps the page busy while a response arrives, for longer than a request may take.
  await page.evaluate(`new Promise((resolve) => {
    const { fetch } = window;
    let requests = 0;
    window.fetch = (...given) => {
      const response = fetch(...given);
      if (!String(given[0]).endsWith('v1/cluster')) return response;
      if (requests === 0) for (const end = Date.now() + 3000; Date.now() < end; );
      if (++requests === 3) resolve();
      return response;
    };
    new MutationObserver(() => {
      window.wasSilent ||= document.querySelector('.strip.none, .lost-bar') !== null;
    }).observe(document.body, { subtree: true, childList: true, attributes: true });
  })`);
  expect(await page.evaluate('window.wasSilent === true')).toBe(false);
  expect(errors).toEqual([]);
  await close();
  await Promise.all([closePages(), node.stop()]);
});

it('logs in another user while none is needed', async () => {
  const [node, browser] = await Promise.all([startRealNode(), startBrowser()]);
  const body = JSON.stringify(['ACL', 'SETUSER', 'ann', 'on', '>pw', '~*', '+@read']);
  expect((await node.http('POST', '/', { body })).status).toBe(200);
  const opened = await openConsole(browser, `http://127.0.0.1:${node.httpPort}`);
  const { page, errors, close } = opened;
  const another = async () => {
    await page.getByRole('button', { name: 'default' }).click();
    await page.getByRole('button', { name: 'Log in as another user' }).click();
  };
  const leader = page.locator('.peer', { hasText: 'n1' });
  expect(await leader.getAttribute('title')).toBe('n1 is the leader');
  await page.context().setOffline(true);
  await page.getByText('Check your network, and the nodes (n1).').waitFor();
  expect(await leader.getAttribute('title')).toBe('n1 is in an unknown state');
  await page.getByText('Last connected to n1').waitFor();
  await page.context().setOffline(false);
  await page.getByText('Leader: n1').waitFor();
  await another();
  await expect.poll(() => page.locator(':focus').getAttribute('name')).toBe('user');
  await page.getByRole('button', { name: 'Continue without logging in' }).click();
  await another();
  await logIn(opened, 'pw');
  await page.getByRole('button', { name: 'ann' }).click();
  await page.getByRole('button', { name: 'Log out' }).click();
  await page.getByRole('button', { name: 'default' }).waitFor();
  expect(errors).toEqual([]);
  await close();
  await Promise.all([closePages(), node.stop()]);
});

it('shows a key truly to the user for on-call', async () => {
  const [node, browser] = await Promise.all([startRealNode(), startBrowser()]);
  const run = async (...args: readonly string[]) =>
    expect((await node.http('POST', '/', { body: JSON.stringify(args) })).status).toBe(200);
  const manual = readFileSync(`${root}docs/operate/access.md`, 'utf8');
  const rules = /SETUSER oncall ([^`]+)`/.exec(manual)![1]!.match(/[^\s'\\]+/g)!;
  await run('ACL', 'SETUSER', 'ann', ...rules);
  await run('SET', 'large', 'x'.repeat(100_000));
  await run('SET', 'small', 'x');
  const url = `http://127.0.0.1:${node.httpPort}`;
  const opened = await openConsole(browser, url, 'keys?key=small');
  const { page, errors, close } = opened;
  await page.getByRole('button', { name: 'default' }).click();
  await page.getByRole('button', { name: 'Log in as another user' }).click();
  await logIn(opened, 'a-password-for-on-call');
  await page.getByRole('button', { name: 'ann' }).waitFor();
  const facts = () => page.locator('.fact-list').textContent();
  expect.soft(await facts()).toMatch(/Last changed .* ago, near entry/);
  // The cache is almost empty, and nodes can't see what the library's near caches hold.
  expect.soft(await facts()).not.toMatch(/risk: (high|medium|low)|near cache/);
  expect(await page.getByRole('button', { name: /^(Edit|New key)/ }).count()).toBe(0);
  await run('ACL', 'SETUSER', 'ann', '-watch');
  await page.reload();
  expect(await facts()).toMatch('Last changed: unknown');
  expect(errors).toEqual([]);
  await close();
  await Promise.all([closePages(), node.stop()]);
});

it('logs in with the first password, and keeps an edit when the login expires', async () => {
  const [node, browser] = await Promise.all([startRealNode(), startBrowser()]);
  const admin = await node.connect();
  await admin.call('SET', 'cart', 'apples');
  const url = `http://127.0.0.1:${node.httpPort}`;
  const { page, errors, close } = await openConsole(browser, url, 'keys?key=cart');
  const editor = page.locator('textarea.editor');
  const logInAgain = async (message: string) => {
    await page.getByText(message).waitFor();
    await page.getByLabel('Password').fill('first');
    await page.getByRole('button', { name: 'Log in' }).click();
    expect(await editor.inputValue()).toBe('pears');
  };
  await page.getByRole('button', { name: 'Edit' }).click();
  await editor.fill('pears');
  await admin.call('CONFIG', 'SET', 'requirepass', 'first');
  await logInAgain('A password is now required.');

  const later = vi.spyOn(node.server.clock, 'wallMs');
  later.mockImplementation(() => Date.now() + cookieLoginMs + 1000);
  await logInAgain('The session for default has expired.');
  await page.getByRole('button', { name: 'Save' }).click();
  await expect.poll(async () => String(await admin.call('GET', 'cart'))).toBe('pears');
  expect(errors).toEqual([]);
  await close();
  await Promise.all([closePages(), node.stop()]);
  later.mockRestore();
});

describe('with a password', () => {
  let node: RealNode;
  let proxy: http.Server;
  let browser: Browser;
  let url: string;
  beforeAll(async () => {
    [node, browser] = await Promise.all([startRealNode({ requirepass: 'secret' }), startBrowser()]);
    const authorization = `Basic ${Buffer.from(':secret').toString('base64')}`;
    const rules = ['on', '>of her own', '~session:*', '+@read', '+cluster|nodes'];
    const body = JSON.stringify(['ACL', 'SETUSER', 'ann', ...rules]);
    const made = await node.http('POST', '/', { headers: { authorization }, body });
    expect(made.status).toBe(200);
    proxy = await startProxy(node.httpPort);
    url = `http://127.0.0.1:${node.httpPort}`;
  });
  afterAll(async () => {
    await closePages();
    proxy?.close();
    await node?.stop();
  });

  it('logs a user in and out', async () => {
    const opened = await openConsole(browser, url);
    const { page, errors, close } = opened;
    await logIn(opened, 'wrong');
    await page.getByText('Incorrect username or password.').waitFor();
    await pictures(page, 'login');
    await logIn(opened, 'of her own');
    await page.getByRole('link', { name: 'Keys G K' }).waitFor();
    // This user has no permission to list clients.
    expect(await page.getByRole('link', { name: 'Clients' }).count()).toBe(0);
    await page.evaluate("location.hash = 'clients'");
    await page.getByText("You don't have permission to view the Clients page").waitFor();
    await page.getByText('It requires permission to run CLIENT LIST.').waitFor();
    await page.getByRole('button', { name: 'ann' }).click();
    await page.getByRole('button', { name: 'Log out' }).click();
    await page.getByLabel('Password').waitFor();
    expect(errors).toEqual([]);
    await close();
  });

  it('asks for the password again after a login has expired', async () => {
    const opened = await openConsole(browser, url, 'changes');
    const { page, errors, close } = opened;
    await logIn(opened, 'of her own');
    await page.getByText('Leader: n1').waitFor();
    await page.evaluate('window.isSamePage = true');
    await page.context().clearCookies();
    await page.getByText('The session for ann has expired.').waitFor();
    await logIn(opened, 'of her own');
    await page.getByText('Leader: n1').waitFor();
    expect(await page.evaluate('window.isSamePage')).toBe(true);
    expect(errors).toEqual([]);
    await close();
  });

  it.each([
    ['a hash field', ['HSET', 'edited', 'name', 'Ann'], ['HGET', 'edited', 'name']],
    ['a JSON value', ['JSON.SET', 'edited', '$', '{"name":"Ann"}'], ['JSON.GET', 'edited']],
  ])('keeps the text of %s while the login is lost', async (what, create, read) => {
    const authorization = `Basic ${btoa(':secret')}`;
    const run = async (...words: string[]) => {
      const body = JSON.stringify(words);
      return (await node.http('POST', '/', { headers: { authorization }, body })).body.toString();
    };
    await run('ACL', 'SETUSER', 'bob', 'on', '>his', '~*', '+@all');
    await run('DEL', 'edited');
    await run(...create);
    const { page, errors, close } = await openConsole(browser, url, 'keys?key=edited');
    await page.getByLabel('User').fill('bob');
    const enterPassword = async () => {
      await page.getByLabel('Password').fill('his');
      await page.keyboard.press('Enter');
    };
    await enterPassword();
    await page.getByRole('region', { name: 'Value' }).getByText('name', { exact: true }).click();
    const text = page.locator('dialog textarea');
    await text.fill('"Anna"');
    await page.context().clearCookies();
    await page.getByText('The session for bob has expired.').waitFor();
    for (const key of ['Escape', 'Escape']) await page.keyboard.press(key);
    await page.getByText('The session for bob has expired.').waitFor();
    expect(await text.isVisible()).toBe(false);
    expect(await page.getByRole('heading', { name: 'edited' }).isVisible()).toBe(false);
    if (what === 'a hash field') await pictures(page, 'lost-login');
    await enterPassword();
    await text.waitFor();
    expect(await text.inputValue()).toBe('"Anna"');
    await page.getByRole('button', { name: 'Save', exact: true }).click();
    await page.getByRole('region', { name: 'Value' }).getByText('"Anna"').waitFor();
    expect(await run(...read)).toContain('Anna');
    expect(errors).toEqual([]);
    await close();
  });

  it('works below a path of a proxy', async () => {
    const { port } = proxy.address() as AddressInfo;
    const opened = await openConsole(browser, `http://127.0.0.1:${port}${prefix.slice(0, -1)}`);
    await logIn(opened, 'of her own');
    await opened.page.getByText('Leader: n1').waitFor();
    expect(opened.errors).toEqual([]);
    await opened.close();
  });

  it('notices a node that is back, also without permission to see it', async () => {
    await node.http('POST', '/', {
      headers: { authorization: `Basic ${Buffer.from(':secret').toString('base64')}` },
      body: JSON.stringify(['ACL', 'SETUSER', 'ann', '-cluster']),
    });
    const opened = await openConsole(browser, url);
    const { page, errors, close } = opened;
    await logIn(opened, 'of her own');
    await page.getByRole('link', { name: 'Keys G K' }).waitFor();
    const banner = page.getByRole('heading', { name: "Can't reach any node" });
    await page.context().setOffline(true);
    await banner.waitFor();
    await page.context().setOffline(false);
    await banner.waitFor({ state: 'detached' });
    expect(errors).toEqual([]);
    await close();
  });
});
