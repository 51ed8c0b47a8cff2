/**
 * Repeats the changes of large values in the cluster, instead of copying these again. That needs
 * the exact position in the stream of the source at which the cluster has each of them. Whenever
 * that is not certain, the value is copied.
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

interface Copied {
  readonly offsets: Offsets;
  hasExpiringFields: boolean;
}

/**
 * Runs commands at one moment, each after the number of its words. After a negative number, the
 * command must find what it names: the cluster is behind the source, so a key or a field may have
 * expired here whose expiry the source has put off. What ZREMRANGEBYLEX removes among different
 * scores depends on the server. A Bloom filter that cannot grow has an error among its results.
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

/** This key exists only while the script runs. It shows which changes are not those of clients. */
export const repeatMark = 'tgcache:import-repeats';

const ofFieldExpiry: ReadonlySet<Word> = new Set(['hpexpireat', 'hpersist', 'hsetex']);
/** Valkey and older versions of RedisJSON keep a document whose last member is deleted. */
const mayDeleteKey: ReadonlySet<Word> = new Set(['pexpireat', 'json.del', 'json.forget']);
const wordsAtOnce = 5000;
const bytesAtOnce = 4 * 1024 * 1024;

export class LargeValues {
  /** By database and key. Null if it is not known which changes the cluster has. */
  private readonly values = new Map<string, Copied | null>();

  constructor(
    private readonly source: Pick<SourceReader, 'ask'>,
    private readonly writer: Pick<OnceWriter, 'write'>,
    private readonly isValkey = false,
    /** Returns the hash tag that takes the mark to the shard of a key. */
    private readonly hashTagFor = (_key: Buffer) => '',
  ) {}

  /** Returns whether the changes of this key are worth keeping. */
  readonly has = (database: number, name: string): boolean =>
    this.values.size > 0 && this.values.has(`${database} ${name}`);

  /** Call it for the keys of a full copy, before the changes after it arrive. */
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
    // A payload may be compressed, so a value that was large once is not judged by it.
    const isLarge = state !== null && (isKnown || state.payload.length > smallValueBytesMax);
    if (!isKnown && (!isLarge || this.values.size >= moveLimits.importLargeValuesMax)) return;
    const id = `${database} ${name}`;
    if (!isLarge) return void this.values.delete(id);
    const hasExpiringFields = kindOfDump(state.payload, newestLevel()) >= expiringFieldsKind;
    this.values.set(id, { offsets: state.offsets, hasExpiringFields });
  }

  /** Repeats all changes of one round. Returns false if the value must be copied instead. */
  async repeat(database: number, name: string, steps: readonly Step[]): Promise<boolean> {
    const value = this.values.get(`${database} ${name}`);
    if (value == null) return false;
    const [from, to] = value.offsets;
    const lacking = steps.filter(({ offset }) => offset > from);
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
   * Redis before 7.2.5 does not replicate how many entries a group has read. Returns the commands
   * that set this, or null if it cannot be read. A group that has read on gets them later.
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

/** Yields the arguments for the script. */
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
