/**
 * The records that relays keep in the cluster, and the messages that they send through its feeds.
 *
 * To send a message, a script creates a key with the message in its name, and deletes it again.
 * Readers see the name in the feed's `append` event. We create the key with APPEND because the
 * features that copy keys between clusters (links and imports) write a small value whole, and never
 * with that command. So if they copy one of these keys, the other cluster has no `append` event,
 * and its readers don't mistake the copy for a message.
 */
import { randomBytes } from 'node:crypto';
import type { Reply } from '../driver/driver.js';
import type { Keyspace } from '../keyspace.js';
import { sourceKeys } from '../library-keys.js';
import { Script } from '../script.js';
import { hashTagFor, hashTagOf } from '../shards/hash-slots.js';
import type { Origin } from './source.js';

/** The shard ID that is used if all of the prefix's keys are in one log. */
export const onlyShard = '';

/** Where a record is stored. */
export interface RecordLocation {
  readonly shard: string;
  readonly key: string;
  /**
   * True for a shard's backup record, which is in a different hash slot and sends no messages. It
   * stays behind if the first record's slot migrates to another shard.
   */
  readonly isSecond: boolean;
}

/** What a record said when a pass began. */
export interface Found {
  readonly shard: string;
  /** If the database's receipt is one of these, the shard has applied all deleted outbox rows. */
  readonly receipts: readonly string[];
  /** All shards that got these receipts. */
  readonly shards: readonly string[];
}

export interface Message {
  /** The key of the record that has sent it. */
  readonly key: string;
  readonly kind: string;
  /** The message's content. For `proven`, it is what readers look for in the record. */
  readonly text: string;
}

/** The message `origin`, which precedes `proven`. */
export interface PassOrigin extends Origin {
  /** True if the pass has cleared the prefix. */
  readonly hasCleared: boolean;
}

/** After this time in ms without a relay, the next one clears the prefix. */
export const recordMs = 24 * 3_600_000;
/** A record lists several recent proofs, because a reader's feed may not have the newest yet. */
const proofCharactersMax = 400;
const causeCharactersMax = 500;

/** The time is only used for the lease and for naming proofs. No guarantee depends on it. */
const shared = `#!lua flags=allow-oom
local key, relay, leaseMs, isSecond = KEYS[1], ARGV[1], tonumber(ARGV[2]), ARGV[3] == 'true'
local isRead, record = pcall(cjson.decode, redis.call('GET', key) or '{}')
if not isRead or type(record) ~= 'table' then record = {} end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local function save()
  redis.call('SET', key, cjson.encode(record), 'PX', ${recordMs}, 'NOEVICT')
end
local function send(kind, text)
  if isSecond then return end
  local name = key .. ' ' .. kind .. ' ' .. text
  redis.call('APPEND', name, '-')
  redis.call('DEL', name)
end
local function takeLease()
  local isOthers = record.relay and record.relay ~= relay
  if isOthers and math.abs(now - record.leasedAt) < record.leaseMs then return false end
  record.relay, record.leasedAt, record.leaseMs = relay, now, leaseMs
  return true
end`;

const askScript = new Script(`${shared}
send('asked', ARGV[4])
if ARGV[5] ~= 'true' or not takeLease() then return 0 end
save()
return 1`);

const beginScript = new Script(`${shared}
if ARGV[5] == 'true' and not takeLease() then return nil end
record.pass = ARGV[4]
save()
send('begun', ARGV[4])
return {record.receipts or '[]', record.shards or '[]'}`);

const holdScript = new Script(`${shared}
if record.relay ~= relay then return 0 end
takeLease()
save()
return 1`);

const adoptScript = new Script(`${shared}
if record.pass ~= ARGV[4] or record.database == ARGV[5] then return 0 end
record.database, record.proofs = ARGV[5], nil
save()
return 1`);

const endScript = new Script(`${shared}
if record.pass ~= ARGV[4] then return 0 end
-- A command that is sent again to a restored cluster must give its proof another name.
local name = ARGV[4] .. '.' .. now % 1000000
record.pass, record.receipts, record.shards = nil, ARGV[5], ARGV[6]
record.proofs = string.sub(name .. ' ' .. (record.proofs or ''), 1, ${proofCharactersMax})
save()
send('origin', ARGV[7])
send('proven', name)
return 1`);

const leaveScript = new Script(`${shared}
if record.relay ~= relay then return 0 end
record.relay = nil
save()
send('left', ARGV[4])
return 1`);

export class Records {
  private readonly relay = newId();

  constructor(
    private readonly keyspace: Keyspace,
    readonly leaseMs: number,
  ) {}

  /** Asks for a pass. Returns true if this process now has the lease, and so has to make it. */
  async ask(id: string, wantsLease: boolean): Promise<boolean> {
    return Number(await this.run(askScript, this.leaseLocation, id, String(wantsLease))) === 1;
  }

  /** Renews the lease. Returns false if another process has taken it. */
  async hold(): Promise<boolean> {
    return Number(await this.run(holdScript, this.leaseLocation)) === 1;
  }

  /** Releases the lease. `cause` is empty unless the relay has failed. */
  async leave(cause: string): Promise<void> {
    await this.run(leaveScript, this.leaseLocation, cause.slice(0, causeCharactersMax));
  }

  /** Begins a pass, which ends all earlier ones. Returns null if another process has the lease. */
  async begin(locations: readonly RecordLocation[], pass: string): Promise<Found[] | null> {
    const first = await this.run(beginScript, locations[0]!, pass, 'true');
    if (!Array.isArray(first)) return null;
    const others = locations
      .slice(1)
      .map((location) => this.run(beginScript, location, pass, 'false'));
    return [first, ...(await Promise.all(others))].map((reply, nth) => {
      const [receipts, shards] = (reply as Reply[]).map((list) => JSON.parse(String(list)));
      return { shard: locations[nth]!.shard, receipts, shards };
    });
  }

  /**
   * Records which database the proofs are about, and revokes the proofs about any other. Otherwise
   * that database's processes could keep reading and storing values until their proofs lapse.
   */
  async adopt(locations: readonly RecordLocation[], pass: string, database: string): Promise<void> {
    await Promise.all(locations.map((location) => this.run(adoptScript, location, pass, database)));
  }

  /** Writes the proof of a pass. Returns false if that is no longer the newest one. */
  async end(
    locations: readonly RecordLocation[],
    pass: string,
    receipts: readonly string[],
    origin: PassOrigin,
  ): Promise<boolean> {
    const args = [receipts, shardsOf(locations)].map((list) => JSON.stringify(list));
    args.push([pass, origin.database, origin.watches, origin.hasCleared].join(' '));
    const replies = locations.map((location) => this.run(endScript, location, pass, ...args));
    return (await Promise.all(replies)).every((reply) => Number(reply) === 1);
  }

  private get leaseLocation(): RecordLocation {
    return recordLocations(this.keyspace)[0]!;
  }

  private run(
    script: Script,
    { key, isSecond }: RecordLocation,
    ...args: string[]
  ): Promise<Reply> {
    const common = [this.relay, String(this.leaseMs), String(isSecond)];
    return script.run(this.keyspace, [key], [...common, ...args]);
  }
}

export function newId(): string {
  return randomBytes(6).toString('base64url');
}

/** Returns the locations of all records: the first and the last slot of each shard. */
export function recordLocations({ directory, prefix }: Keyspace): RecordLocation[] {
  if (!directory.isSharded || hashTagOf(Buffer.from(prefix)) !== null) {
    return [{ shard: onlyShard, key: sourceKeys, isSecond: false }];
  }
  return directory.shards.flatMap(({ id, slots }) =>
    [...new Set([...slots.slice(0, 1), ...slots.slice(-1)])].map((slot, nth) => ({
      shard: id,
      key: sourceKeys + hashTagFor(slot) + id,
      isSecond: nth > 0,
    })),
  );
}

export function shardsOf(locations: readonly RecordLocation[]): string[] {
  return [...new Set(locations.map(({ shard }) => shard))];
}

/** Returns true if no shard has been rolled back to before this receipt. New shards are exempt. */
export function haveReceipt(found: readonly Found[], receipt: string): boolean {
  const having = found.filter(({ receipts }) => receipts.includes(receipt));
  const present = new Set(having.map(({ shard }) => shard));
  return having.length > 0 && having.every(({ shards }) => shards.every((id) => present.has(id)));
}

/** Returns true if the log from which this record was read contains the proof. */
export function hasProof(record: Buffer | null, name: string): boolean {
  return record?.includes(`${name} `) === true;
}

export function parseOrigin(text: string): [pass: string, origin: PassOrigin] {
  const [pass = '', database = '', watches = '', hasCleared] = text.split(' ');
  return [pass, { database, watches, hasCleared: hasCleared === 'true' }];
}

/** Parses the key name from an `append` event. Returns null if it isn't a message. */
export function parseMessage(name: string): Message | null {
  if (!name.startsWith(sourceKeys)) return null;
  const [key, kind, ...words] = name.split(' ');
  return kind === undefined ? null : { key: key!, kind, text: words.join(' ') };
}
