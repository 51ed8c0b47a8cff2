/** Clients and near caches in a scenario, which end with their test. */
import { Redis } from 'ioredis';
import { onTestFinished, vi } from 'vitest';
import {
  connect,
  type NearCache,
  type NearCacheOptions,
  nearCache,
} from '../../src/client/index.js';
import { until } from '../harness/scenario/index.js';

export const clientKinds = ['connect', 'ioredis'] as const;

export async function connectTo({ url }: { readonly url: string }, timeout = 10_000) {
  const client = await connect({ servers: [url], commandOptions: { timeout } });
  onTestFinished(() => client.destroy());
  return client;
}

export async function clientOf(kind: (typeof clientKinds)[number], node: { readonly url: string }) {
  if (kind === 'connect') return connectTo(node);
  // The calls report the errors of an outage too.
  const client = new Redis(node.url).on('error', () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

export async function cacheAt(
  node: { readonly url: string },
  options: NearCacheOptions<unknown> = {},
  create = nearCache,
): Promise<NearCache<unknown>> {
  const cache = create(await connectTo(node), { prefix: 'p:', ttl: '1h', ...options });
  onTestFinished(() => cache.close());
  await until(() => cache.stats.connected);
  return cache;
}

/** Returns a list that collects the warnings of the process during this test. */
export function takeWarnings(): string[] {
  const texts: string[] = [];
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((text) => {
    texts.push(String(text));
  });
  onTestFinished(() => spy.mockRestore());
  return texts;
}

/** Resolves with the result of a call, or with the code or name of its error. */
export function outcomeOf(call: Promise<unknown>): Promise<unknown> {
  return call.catch(({ code, name }) => (typeof code === 'string' ? code : name));
}
