/** Background work belongs to no request, even if a request has loaded or started the library. */
import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import { createRequire } from 'node:module';
import { expect, it, onTestFinished } from 'vitest';
import type * as module from '../../src/client/no-request.js';
import { setInterval } from '../../src/client/timers.js';
import { waitFor } from '../harness/processes/shared/wait-for.js';

const require = createRequire(import.meta.url);
const file = require.resolve('tgcache').replace(/index\.js$/, 'no-request.js');
const requests = new AsyncLocalStorage<string>();

function loadAgain(): typeof module {
  delete require.cache[file];
  return require(file);
}

it('has no context if the library is loaded during a request', async () => {
  const seen = await requests.run('first', () =>
    loadAgain().noRequest.runInAsyncScope(async () => {
      await null;
      return requests.getStore();
    }),
  );
  expect(seen).toBeUndefined();
});

it('runs intervals outside the request that started them', async () => {
  const seen = await new Promise((resolve) => {
    const timer = requests.run('first', () => setInterval(() => resolve(requests.getStore()), 1));
    onTestFinished(() => timer.cancel());
  });
  expect(seen).toBeUndefined();
});

it('leaves no resource that Jest would report as an open handle', async () => {
  const open = new Map<number, string>();
  const hook = createHook({
    init: (id, type) => type === 'tgcache' && open.set(id, type),
    destroy: (id) => open.delete(id),
  }).enable();
  onTestFinished(() => void hook.disable());
  loadAgain();
  expect(open.size).toBe(1);
  await waitFor('the end of the resource', () => open.size === 0 || null);
});
