/**
 * Keeps the shards full with strings and lists that may be evicted. Each of them is missing, or has
 * its last value whole. One further key in each slot is protected, and is never missing.
 */
import { SimFailure } from '../failure.js';
import type { RoutedClient, World } from './routed-client.js';
import { cachedKey, keptKey, movingSlots } from './shards-profile.js';

export const usedRecords = Array.from({ length: movingSlots + 1 }, (_, slot) => slot);
export const markerKey = (slot: number) => keptKey(slot, 'marker');

const [keysInSlot, items, itemBytes] = [24, 6, 200];

/** Keys whose names end with an odd digit are lists. */
const write = `local item = string.rep(ARGV[1], ${itemBytes} / #ARGV[1])
  for _, key in ipairs(KEYS) do
    if key:sub(-1) % 2 == 0 then redis.call('SET', key, item:rep(${items}), 'EX', 99999999)
    else
      redis.call('DEL', key)
      redis.call('RPUSH', key${', item'.repeat(items)})
      redis.call('EXPIRE', key, 99999999)
    end
  end
  return 1`;
const read = `local all = {}
  for nth, key in ipairs(KEYS) do
    local list = key:sub(-1) % 2 == 1 and redis.call('LRANGE', key, 0, -1)
    local value = list and table.concat(list) or redis.call('GET', key)
    all[nth] = redis.call('EXISTS', key) == 0 and 'missing' or value
  end
  return all`;

const keysOf = (slot: number) =>
  Array.from({ length: keysInSlot }, (_, nth) => cachedKey(slot, `full${nth}`));

export class FullCache {
  private readonly client: RoutedClient;
  private readonly values = new Map<string, string>();
  private written = 1000;

  constructor(private readonly world: World) {
    this.client = world.newClient();
  }

  async fill(): Promise<void> {
    for (const slot of usedRecords) {
      await this.client.insist(slot, ['SET', markerKey(slot), 'here']);
      await this.write(slot, keysOf(slot).slice(0, keysInSlot / 2));
    }
  }

  async run(): Promise<void> {
    const { client, world } = this;
    while (!world.isEnding) {
      const slot = client.random(usedRecords.length);
      if (client.random(4) === 0) await this.check(slot);
      await this.write(
        slot,
        keysOf(slot).filter((_, nth) => nth === 0 || client.random(2) === 0),
      );
      await client.think();
    }
  }

  async finish(): Promise<void> {
    for (const slot of usedRecords) await this.check(slot);
  }

  private async write(slot: number, keys: readonly string[]): Promise<void> {
    const word = String(this.written++);
    await this.client.once(slot, [['EVAL', write, String(keys.length), ...keys, word]]);
    for (const key of keys) this.values.set(key, word.repeat((items * itemBytes) / word.length));
  }

  private async check(slot: number): Promise<void> {
    const keys = keysOf(slot);
    const found = await this.client.insist(slot, ['EVAL_RO', read, String(keys.length), ...keys]);
    for (const [nth, value] of [found].flat().map(String).entries()) {
      if (value === 'missing') continue;
      this.world.count('cachedValues');
      if (value === this.values.get(keys[nth]!)) continue;
      throw new SimFailure('cached values', `${keys[nth]} is stale or incomplete`, value);
    }
    if ((await this.client.insist(slot, ['GET', markerKey(slot)])) !== null) return;
    throw new SimFailure('protected keys', `${markerKey(slot)} is missing`);
  }
}
