/**
 * Opens the console in Chromium, with a real cluster or a single server. The tests check its texts,
 * and can save pictures of the pages in dist/pictures.
 */
import { mkdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Browser, Locator, Page } from 'playwright-core';
import { expect } from 'vitest';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const folder = path.join(root, 'dist', 'pictures');
const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

export const widths = { wide: [1440, 900], phone: [390, 844] } as const;
type Width = keyof typeof widths;
type Theme = 'light' | 'dark';
/** Both widths and both themes. They are independent, so two combinations show all of them. */
export const looks: readonly { readonly width: Width; readonly theme: Theme }[] = [
  { width: 'wide', theme: 'light' },
  { width: 'phone', theme: 'dark' },
];

/** A page of the console, with the errors that it reported. Tests expect that there are none. */
export interface ConsolePage {
  readonly page: Page;
  readonly errors: string[];
  close(): Promise<void>;
}

/** A browser needs three times as long to open the console in a new page. */
const unused: Page[] = [];

/** `place` is the part of the address after #. */
export async function openConsole(
  browser: Browser,
  url: string,
  place = '',
  { width = 'wide', theme = 'light' }: Partial<(typeof looks)[number]> = {},
): Promise<ConsolePage> {
  const [pixels, height] = widths[width];
  let page = unused.pop();
  while (page?.isClosed()) page = unused.pop();
  // The nodes' certificates come from a test authority, which the browser doesn't know.
  page ??= await (await browser.newContext({ ignoreHTTPSErrors: true })).newPage();
  await page.setViewportSize({ width: pixels, height });
  await page.emulateMedia({ colorScheme: theme, reducedMotion: 'reduce' });
  page.setDefaultTimeout(60_000);
  const errors: string[] = [];
  page.on('pageerror', (error) => errors.push(String(error)));
  page.on('console', (message) => {
    // Some tests provoke error responses and lost connections.
    const isAnswer = /Failed to load resource/.test(message.text());
    if (message.type() === 'error' && !isAnswer) errors.push(message.text());
  });
  await page.goto(`${url}/${place === '' ? '' : `#${place}`}`);
  return { page, errors, close: () => empty(page) };
}

/** Makes a page as good as new, for the next test. */
async function empty(page: Page): Promise<void> {
  await page.evaluate('localStorage.clear(); sessionStorage.clear()');
  await page.context().clearCookies();
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  for (const event of ['pageerror', 'console']) page.removeAllListeners(event);
  await page.goto('about:blank');
  // Some lists pause under the mouse.
  await page.mouse.move(0, 0);
  unused.push(page);
}

/**
 * Like page.route(), which may return before the page uses the route: on a busy machine, about one
 * in 200 of the requests that follow at once reaches the server.
 */
export async function intercept(page: Page, ...route: Parameters<Page['route']>): Promise<void> {
  const probe = '**/is-intercepted';
  await page.route(...route);
  await page.route(probe, (each) => each.fulfill({ status: 204 }));
  const status = () => page.evaluate("fetch('is-intercepted').then(({ status }) => status)");
  await expect.poll(status).toBe(204);
  await page.unroute(probe);
}

/** Finds the value with this label at the top of a page, if it contains `text`. */
export function stat(page: Page, label: string, text: string | RegExp = ''): Locator {
  const has = page.locator('dt').getByText(label, { exact: true });
  return page.locator('.stats > div', { has }).locator('dd', { hasText: text });
}

/** Finds the rows of the findings that contain `text`. */
export function findingRow(page: Page, text: string | RegExp): Locator {
  return page.getByRole('region', { name: 'Findings' }).getByRole('row').filter({ hasText: text });
}

/** Saves a picture as dist/pictures/NAME.png, if PICTURES=1 is set. */
export async function picture(page: Page, name: string): Promise<void> {
  if (process.env.PICTURES !== '1') return;
  mkdirSync(folder, { recursive: true });
  await page.screenshot({ path: path.join(folder, `${name}.png`) });
}

/**
 * Takes a picture as the page is, and checks it on a phone in the dark theme. Call it once for each
 * kind of layout, not in each test. The tests with `looks` check both themes.
 */
export async function pictures(page: Page, name: string): Promise<void> {
  const before = page.viewportSize()!;
  await picture(page, `${name}-wide-light`);
  const [width, height] = widths.phone;
  await page.setViewportSize({ width, height });
  await page.emulateMedia({ colorScheme: 'dark' });
  await picture(page, `${name}-phone-dark`);
  await expectAccessible(page);
  await page.emulateMedia({ colorScheme: 'light' });
  await page.setViewportSize(before);
}

interface Violation {
  readonly id: string;
  readonly impact: string;
  readonly nodes: readonly { readonly html: string }[];
}

/** Expects no serious problems for users of screen readers or the keyboard. */
export async function expectAccessible(page: Page): Promise<void> {
  if (!(await page.evaluate('"axe" in window'))) await page.evaluate(`(() => { ${axe} })()`);
  const found = (await page.evaluate(
    `window.axe.run(document, { resultTypes: ['violations'] })`,
  )) as { violations: readonly Violation[] };
  const serious = found.violations.filter(({ impact }) => /serious|critical/.test(impact));
  const problems = serious.map(
    ({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html).join(' ')}`,
  );
  expect(problems).toEqual([]);
}
