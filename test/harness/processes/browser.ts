/** Debian's Chromium, for tests of what pages can do. */

import { existsSync } from 'node:fs';
import { type Browser, chromium } from 'playwright-core';
import { notInstalled } from './tools.js';

const programs = ['/usr/bin/chromium', '/usr/bin/chromium-browser', '/usr/bin/google-chrome'];
const browserProgram = programs.find((program) => existsSync(program)) ?? null;

/** It serves all test files of this process, one after the other, and ends with the process. */
let running: Promise<Browser> | null = null;

/** Forgets a browser that did not start or has crashed, so that the next test starts another. */
const forget = () => {
  running = null;
};

export function startBrowser(): Promise<Browser> {
  if (running !== null) return running;
  if (browserProgram === null) throw notInstalled('Chromium', 'apt-get install chromium');
  running = chromium.launch({
    executablePath: browserProgram,
    // Its sandbox needs a user of its own, which containers seldom have.
    args: ['--no-sandbox', '--disable-dev-shm-usage'],
    // A busy machine needs long for the first start.
    timeout: 180_000,
  });
  running.then((browser) => browser.once('disconnected', forget), forget);
  return running;
}

/** Closes what a test file has opened: pages of the console would go on asking its nodes. */
export async function closePages(): Promise<void> {
  const browser = await running;
  await Promise.all(browser?.contexts().map((context) => context.close()) ?? []);
}
