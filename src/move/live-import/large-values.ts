/**
 * Replays the commands that change a large value, so that a live import doesn't have to copy the
 * whole value after every change. This requires knowing exactly which of the source's commands the
 * cluster's copy already includes. Whenever that is uncertain, the value is copied again.
 */
import type { OnceWriter } from '../../admin/client/once-writer.js';
import { newestLevel } from '../../levels.js';
import type { Reply } from '../../resp/reply.js';
import type { Word } from '../../resp/words.js';
import { kindOfDump } from '../../statemachine/api/payloads.js';
import { moveLimits } from '../limits.js';
import { expiringFieldsKind } from '../rdb/targets.js';
import { differentInValkey, smallValueBytesMax } from '../repeatable-commands.js';
import type { KeyState, SourceReader } from '../source/source-reader.js';
import type { Offsets, Step } from '../source/steps.js';

/** A large value in the cluster. */
interface Copied {
  readonly offsets: Offsets;
  hasExpiringFields: boolean;
}

/**
 * Atomically replays commands on KEYS[1]. ARGV holds each command preceded by its word count, as in
 * `2 lpop key`. The script stops and returns false, so that the value is copied instead, if:
 *
 * - A command fails, or its last result is an error, as when a Bloom filter can't grow.
 * - A command with a negative word count doesn't find its key or field. The cluster lags behind the
 *   source, so something may have expired here even though the source extended its TTL.
 * - ZREMRANGEBYLEX would run on members with different scores, where servers disagree.
 */
const repeatScript = `local function isMissing(reply)
  for _, each in ipairs(type(reply) == 'table' and reply or {}) do
    if each == -2 then return true end
  end
  return reply == 0
end
local function endsWithError(reply)
  local last = type(reply) == 'table' and reply[#reply]
  return type(last) == 'table' and last.err ~= nil
end
local function scoreAt(rank)
  return redis.call('ZRANGE', KEYS[1], rank, rank, 'WITHSCORES')[2]
end
redis.call('SET', KEYS[2], '')
local at = 1
while at <= #ARGV do
  local count = tonumber(ARGV[at])
  local isRun, reply = pcall(function()
    assert(ARGV[at + 1] ~= 'zremrangebylex' or scoreAt(0) == scoreAt(-1))
    return redis.call(unpack(ARGV, at + 1, at + math.abs(count)))
  end)
  if not isRun or endsWithError(reply) or (count < 0 and isMissing(reply)) then break end
  at = at + 1 + math.abs(count)
end
redis.call('DEL', KEYS[2])
return at > #ARGV`;

/**
 * A marker key that the script sets first and deletes last. Replayed commands look like client
 * writes in the change feed, so foreign-changes.ts skips everything in between.
 */
export const repeatMark = 'tgcache:import-repeats';

const ofFieldExpiry: ReadonlySet<Word> = new Set([
  'hpexpireat',
  'hpersist',
  'hsetex',
  'spexpireat',
  'spersist',
  'saddex',
]);
/**
 * After these commands, the script checks that the key still exists, and otherwise the value is
 * copied again. They may delete the key here but not at the source. For example, Valkey and older
 * versions of RedisJSON keep a document whose last member is deleted.
 */
const mayDeleteKey: ReadonlySet<Word> = new Set([
  'pexpireat',
  'spexpireat',
  'saddex',
  'json.del',
  'json.forget',
]);
const wordsAtOnce = 5000;
const bytesAtOnce = 4 * 1024 * 1024;

export class LargeValues {
  /** The large values by database and key. Null if it isn't known which changes one includes. */
  private readonly values = new Map<string, Copied | null>();

  constructor(
    private readonly source: Pick<SourceReader, 'ask'>,
    private readonly writer: Pick<OnceWriter, 'write'>,
    private readonly isValkey = false,
    /** Returns the hash tag that puts the marker key in the same slot as the given key. */
    private readonly hashTagFor = (_key: Buffer) => '',
  ) {}

  /** Returns true if the key is known to be large, so its commands should be kept for replay. */
  readonly has = (database: number, name: string): boolean =>
    this.values.size > 0 && this.values.has(`${database} ${name}`);

  /**
   * Records a key as large if its value has this many `bytes`. Call it for each key of a full copy,
   * so that the commands that follow the copy are kept for replay.
   */
  expect(database: number, key: Uint8Array, bytes: number): void {
    if (bytes <= smallValueBytesMax || this.values.size >= moveLimits.importLargeValuesMax) return;
    const id = `${database} ${Buffer.from(key).toString('latin1')}`;
    if (!this.values.has(id)) this.values.set(id, null);
  }

  /** Call it before a full copy is loaded. */
  forgetOffsets(): void {
    for (const id of this.values.keys()) this.values.set(id, null);
  }

  /** Call it before all keys of a database are replaced or deleted. */
  forgetDatabase(database: number): void {
    for (const id of this.values.keys()) if (id.startsWith(`${database} `)) this.values.delete(id);
  }

  /** Call it before a key is replaced or deleted. */
  forget(database: number, name: string): void {
    if (this.has(database, name)) this.values.set(`${database} ${name}`, null);
  }

  /** Call it when the cluster has a value, or with null when it has deleted the key. */
  copied(
    database: number,
    name: string,
    state: Pick<KeyState, 'payload' | 'offsets'> | null,
  ): void {
    const isKnown = this.has(database, name);
    // A value that was large once stays large, because its payload may only be small from
    // compression.
    const isLarge = state !== null && (isKnown || state.payload.length > smallValueBytesMax);
    if (!isKnown && (!isLarge || this.values.size >= moveLimits.importLargeValuesMax)) return;
    const id = `${database} ${name}`;
    if (!isLarge) return void this.values.delete(id);
    // This comparison also matches newer types that aren't hashes, but that only costs an
    // unnecessary existence check before HINCRBY.
    const hasExpiringFields = kindOfDump(state.payload, newestLevel()) >= expiringFieldsKind;
    this.values.set(id, { offsets: state.offsets, hasExpiringFields });
  }

  /** Replays one round's commands for a key. Returns false if the value must be copied instead. */
  async repeat(database: number, name: string, steps: readonly Step[]): Promise<boolean> {
    const value = this.values.get(`${database} ${name}`);
    if (value == null) return false;
    const [from, to] = value.offsets;
    const lacking = steps.filter(({ offset }) => offset > from);
    // The copy may already include a command between `from` and `to`, so replaying it isn't safe.
    if (!lacking.every(({ offset, words }) => offset > to && words !== null)) return false;
    const key = Buffer.from(name, 'latin1');
    const commands = lacking.map(({ words }) => words!);
    if (this.isValkey && commands.some(([name]) => differentInValkey.has(textOf(name))))
      return false;
    const counters = await this.groupCounters(database, key, commands);
    if (counters === null) return false;
    const mark = repeatMark + this.hashTagFor(key);
    for (const words of batchesOf(key, [...commands, ...counters], value)) {
      const reply = await this.writer.write(['EVAL', repeatScript, '2', key, mark, ...words]);
      if (String(reply) !== '1') return false;
    }
    return true;
  }

  /**
   * Returns commands that set the consumer groups' `entries-read` counters, which Redis before
   * 7.2.5 doesn't replicate. Returns null if they can't be read. A group that has since read
   * further is skipped, and gets its counter in a later round.
   */
  private async groupCounters(
    database: number,
    key: Buffer,
    commands: readonly (readonly Word[])[],
  ) {
    const lastIds = new Map<string, string>();
    for (const words of commands) {
      if (words[0] === 'xclaim') lastIds.set(textOf(words[2]), textOf(words.at(-1)));
      if (words[0] === 'xgroup' && /^setid$/i.test(textOf(words[1])))
        lastIds.delete(textOf(words[3]));
    }
    if (lastIds.size === 0) return [];
    const [groups] = await this.source.ask(database, [['XINFO', 'GROUPS', key]]);
    if (groups instanceof Error) return null;
    return (groups as readonly (readonly Reply[])[]).flatMap((fields) => {
      const info = new Map(
        fields.flatMap((name, at) => (at % 2 === 0 ? [[String(name), fields[at + 1]]] : [])),
      );
      const [group, id] = [info.get('name') as Buffer, String(info.get('last-delivered-id'))];
      if (!info.has('entries-read') || lastIds.get(textOf(group)) !== id) return [];
      const read = String(info.get('entries-read') ?? -1);
      return [['xgroup', 'setid', key, group, id, 'ENTRIESREAD', read]];
    });
  }
}

const textOf = (word: Word | undefined) => Buffer.from(word ?? '').toString('latin1');

/** Splits the commands into batches of ARGV for `repeatScript`, adding existence checks. */
function* batchesOf(key: Buffer, commands: readonly (readonly Word[])[], value: Copied) {
  const exists = ['-2', 'EXISTS', key];
  let [words, bytes]: [Word[], number] = [[], 0];
  for (const command of commands) {
    const [name, , field] = command;
    if (words.length === 0) words.push(...exists);
    const isOfExpiry = ofFieldExpiry.has(name!);
    value.hasExpiringFields ||= isOfExpiry;
    if (name === 'hincrby' && value.hasExpiringFields) words.push('-3', 'HEXISTS', key, field!);
    words.push(String(isOfExpiry ? -command.length : command.length));
    for (const word of command) {
      words.push(word);
      bytes += word.length;
    }
    if (mayDeleteKey.has(name!)) words.push(...exists);
    if (words.length < wordsAtOnce && bytes < bytesAtOnce) continue;
    yield words;
    [words, bytes] = [[], 0];
  }
  if (words.length > 0) yield words;
}
