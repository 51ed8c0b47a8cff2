/**
 * Warns before an import if the cluster's settings would evict imported keys or change their TTLs.
 */

import { parseInfo } from '../../admin/client/info.js';
import type { OnceWriter } from '../../admin/client/once-writer.js';
import { sizeText } from '../../admin/operator.js';
import { countSlots, HASH_SLOTS } from '../../statemachine/api/slots.js';
import type { ClusterWriter } from './cluster-writer.js';
import type { RdbContent } from './rdb-content.js';

const names = ['default-ttl', 'max-ttl', 'maxmemory', 'maxkeys'] as const;

/**
 * Returns the warnings, or null if the keys would be unaffected. `content` is null if the file's
 * contents aren't known in advance.
 */
export async function changesBySettings(
  { destination, shards }: ClusterWriter,
  content: RdbContent | null,
): Promise<string | null> {
  const lines = destination.shards.map(async ({ name, slots }, at) => {
    const found = await changesIn(shards[at]!, content, countSlots(slots) / HASH_SLOTS);
    return found.map((line) => (name === null ? line : `Shard ${name}: ${line}`));
  });
  return (await Promise.all(lines)).flat().join('\n') || null;
}

/** Returns one shard's warnings. `share` is the fraction of the keys that it can expect to get. */
async function changesIn(writer: OnceWriter, content: RdbContent | null, share: number) {
  const bytes = (content?.bytes ?? 0) * share;
  const keys = Math.round((content?.keys ?? 0) * share);
  const reply = await writer.ask(['CONFIG', 'GET', ...names]).catch((error: Error) => error);
  if (reply instanceof Error) {
    return [`Could not read the settings that may affect imported keys: ${reply.message}`];
  }
  const words = (reply as readonly Buffer[]).map(String);
  const value = (name: (typeof names)[number]) => Number(words[words.indexOf(name) + 1]);
  const info = parseInfo(String(await writer.ask(['INFO', 'memory', 'keyspace'])));
  const found = [...ttlChanges(value('default-ttl'), value('max-ttl'), content)];
  const [maxmemory, maxkeys] = [value('maxmemory'), value('maxkeys')];
  const freeBytes = maxmemory - Number(info.get('used_memory'));
  if (maxmemory > 0 && content !== null && bytes > freeBytes) {
    found.push(
      `The keys need about ${sizeText(bytes)}, but only ${sizeText(Math.max(0, freeBytes))} ` +
        'of maxmemory is free, so keys would be evicted or refused.',
    );
  }
  const existingKeys = keysIn(info);
  if (maxkeys > 0 && content !== null && keys + existingKeys > maxkeys) {
    found.push(
      `maxkeys is ${maxkeys}, but the cluster has ${existingKeys} keys and the file has ${keys}, ` +
        'so keys would be evicted or refused.',
    );
  }
  return found;
}

/** Returns the number of keys in all databases. INFO describes each one like `db0:keys=3,...`. */
function keysIn(info: ReadonlyMap<string, string>): number {
  let keys = 0;
  for (const [name, text] of info) {
    if (/^db\d+$/.test(name)) keys += Number(/^keys=(\d+)/.exec(text)?.[1]);
  }
  return keys;
}

/** Yields the warnings about TTLs. */
function* ttlChanges(defaultTtl: number, maxTtl: number, content: RdbContent | null) {
  if (defaultTtl > 0 && content?.lasting !== 0) {
    yield `default-ttl is ${defaultTtl}: keys without a TTL would expire after that many seconds.`;
  }
  const endMs = Date.now() + maxTtl * 1000;
  const isLonger = content === null || content.lasting > 0 || content.lastDueMs > endMs;
  if (maxTtl > 0 && isLonger) {
    yield `max-ttl is ${maxTtl}: keys would expire after at most ${maxTtl} s.`;
  }
}
