/** What a page of another site can do that is open in a user's browser: nothing. */
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { closePages, startBrowser } from '../../../harness/processes/browser.js';
import { type RealNode, startRealNode } from '../../../harness/scenario/real-node.js';

/** The globals of the page, which TypeScript does not know here. */
interface Page {
  readonly Image: new () => { onload: unknown; onerror: unknown; src: string };
}

describe('a foreign page', () => {
  let world: RealNode;
  let browser: Browser;
  let other: Server;
  let site: string;

  beforeAll(async () => {
    world = await startRealNode();
    await world.http('PUT', '/v1/keys/secret', { body: 'mine' });
    other = createServer((_, response) => {
      response.setHeader('content-type', 'text/html');
      response.end('<p>A page</p>');
    });
    await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', resolve));
    site = `:${(other.address() as AddressInfo).port}/`;
    browser = await startBrowser();
  });
  afterAll(async () => {
    await closePages();
    other.close();
    await world.stop();
  });

  /** Another port is the same site to a browser, another name is not. */
  it.each(['127.0.0.1', 'localhost'])('at %s can neither read nor write', async (host) => {
    const page = await browser.newPage();
    await page.goto(`http://${host}${site}`);
    const node = `http://127.0.0.1:${world.httpPort}`;
    const seen = await page.evaluate(async (url) => {
      const tries = [
        fetch(`${url}/v1/keys/secret`),
        fetch(`${url}/get/secret`, { mode: 'no-cors' }),
        fetch(`${url}/set/a/1`, { mode: 'no-cors' }),
        fetch(`${url}/`, { method: 'POST', mode: 'no-cors', body: '["SET","b","1"]' }),
        fetch(`${url}/v1/keys/c`, { method: 'PUT', body: '1' }),
      ];
      const texts = tries.map((sent) => sent.then((got) => got.text()).catch(() => ''));
      const image = new (globalThis as unknown as Page).Image();
      const loaded = new Promise((resolve) => {
        image.onload = resolve;
        image.onerror = resolve;
      });
      image.src = `${url}/set/d/1`;
      await loaded;
      return Promise.all(texts);
    }, node);
    expect(seen).toEqual(['', '', '', '', '']);
    const form = `<form method="post" enctype="text/plain" action="${node}/set/e/1"></form>`;
    await page.setContent(form);
    await Promise.all([page.waitForNavigation(), page.evaluate('document.forms[0].submit()')]);
    expect(await page.textContent('body')).toContain('DENIED');
    await page.close();
    const written = await world.http('GET', '/mget/a/b/c/d/e');
    expect(written.body.toString()).toBe('{"result":[null,null,null,null,null]}');
  });

  it('its own page can', async () => {
    const page = await browser.newPage();
    await page.goto(`http://127.0.0.1:${world.httpPort}/livez`);
    const value = await page.evaluate(async () => (await fetch('/v1/keys/secret')).text());
    expect(value).toBe('mine');
    await page.close();
  });
});
