/**
 * Reads and writes the keys under a prefix. It hides whether the cluster has shards, by splitting
 * commands by slot and keeping the library's own keys in the slots where they are needed.
 */

import type { CommandSender } from './command-sender.js';
import { type Argument, type Command, codeOf, type Reply } from './driver/driver.js';
import { TgcacheError } from './errors.js';
import { guardKeys, isLibraryKey, loadedKeyOf } from './library-keys.js';
import { checkName } from './names.js';
import { hashTagFor, hashTagOf, slotOf } from './shards/hash-slots.js';
import type { ShardDirectory } from './shards/shard-directory.js';

export class Keyspace {
  readonly directory: ShardDirectory;
  readonly identity: CommandSender['identity'];
  /** The timeout for one command. */
  readonly timeoutMs: number;
  readonly prefixBytes: number;

  constructor(
    private readonly sender: CommandSender,
    /** The full prefix, including the key prefix of the client. */
    readonly prefix: string,
  ) {
    this.directory = sender.directory;
    this.identity = sender.identity;
    this.timeoutMs = sender.timeoutMs;
    this.prefixBytes = Buffer.byteLength(prefix);
  }

  readonly fullKey = (key: string): string => {
    checkName(key, 'key');
    const loaded = this.directory.isSharded ? loadedKeyOf(key) : null;
    return loaded === null ? this.prefix + key : this.beside(loaded, key);
  };
  readonly read = (command: Command): Promise<Reply> => this.sender.read(command);
  readonly write = (command: Command): Promise<Reply> => this.sender.write(command);

  /**
   * Returns the full name of a library key that belongs to the application's `key`, such as the
   * lease for loading that key. With shards, it gets a hash tag for the same slot as `key`, unless
   * `key` has a hash tag itself, which `libraryKey` then shares because it contains the key's name.
   */
  beside(key: string, libraryKey: string): string {
    const { prefix, directory } = this;
    if (!directory.isSharded || hashTagOf(Buffer.from(prefix + key)) !== null)
      return prefix + libraryKey;
    const tag = `\0${hashTagFor(slotOf(prefix + key))}`;
    // Only a key's first brace can start a hash tag, so the tag must precede any other brace.
    return libraryKey.includes('{') ? prefix + tag + libraryKey : prefix + libraryKey + tag;
  }

  /**
   * Returns the key that guards the fills of `key`, without the prefix. Its name is the constant
   * `guardKeys`, followed by a hash tag if there are shards, so that each shard has its own.
   */
  guardKeyOf(key: string): string {
    const { prefix, directory } = this;
    if (!directory.isSharded) return guardKeys;
    const fault = this.prefixFault(undefined);
    if (fault !== null) throw fault;
    const slot = slotOf(prefix + key);
    // The shard's first slot stands for all of its slots.
    return (
      guardKeys + hashTagFor(directory.find(directory.ownerOf(slot) ?? null)?.slots[0] ?? slot)
    );
  }

  /** Reverses fullKey(). */
  keyOf(fullKey: Buffer): string {
    return this.bareKey(fullKey.toString('utf8', this.prefixBytes));
  }

  /**
   * Like keyOf(), for a key whose prefix has already been removed. It removes the hash tag that
   * beside() may have added.
   */
  bareKey(key: string): string {
    if (!this.directory.isSharded || !isLibraryKey(key)) return key;
    const bare = key.replace(/^\0\{\d+\}|\0\{\d+\}$/, '');
    return this.fullKey(bare) === this.prefix + key ? bare : key;
  }

  /** Runs multi-key commands. If CROSSSLOT reveals that there are shards, it runs them again. */
  async adapting<Result>(run: () => Promise<Result>): Promise<Result> {
    const wasSharded = this.directory.isSharded;
    try {
      return await run();
    } catch (error) {
      if (codeOf(error) !== 'CROSSSLOT') throw error;
      if (wasSharded) throw this.prefixFault(error) ?? error;
      await this.directory.expectShards();
      return this.adapting(run);
    }
  }

  /** Returns an error if the prefix has a stray brace, which would disable beside()'s hash tags. */
  private prefixFault(cause: unknown): TgcacheError | null {
    const { prefix } = this;
    if (!prefix.includes('{') || hashTagOf(Buffer.from(prefix)) !== null) return null;
    const text =
      `the prefix '${prefix}' does not work with shards, because its first '{' does not ` +
      "start a hash tag: remove the brace, or use a tag such as '{app}'";
    return new TgcacheError('UNSUPPORTED', text, cause);
  }

  /** Calls `run` once with all keys, or once per slot if there are shards. */
  bySlot<Key extends Argument, Result>(
    keys: readonly Key[],
    run: (fullKeys: readonly Argument[], keys: readonly Key[]) => Promise<Result>,
  ): Promise<Result[]> {
    const full = (key: Argument) => (Buffer.isBuffer(key) ? key : this.fullKey(key));
    return this.adapting(async () => {
      if (!this.directory.isSharded) return [await run(keys.map(full), keys)];
      const groups = new Map<number, Key[]>();
      for (const key of keys) {
        const slot = slotOf(full(key));
        if (groups.has(slot)) groups.get(slot)!.push(key);
        else groups.set(slot, [key]);
      }
      return Promise.all([...groups.values()].map((some) => run(some.map(full), some)));
    });
  }

  /** Groups names by the shard that has their keys. Without shards, there is at most one group. */
  byShard(
    names: readonly string[],
    keyOf: (name: string) => string,
  ): ReadonlyMap<string | undefined, readonly string[]> {
    const { directory } = this;
    const groups = new Map<string | undefined, string[]>();
    for (const name of names) {
      const shard = directory.isSharded
        ? directory.ownerOf(slotOf(this.fullKey(keyOf(name))))
        : undefined;
      if (groups.has(shard)) groups.get(shard)!.push(name);
      else groups.set(shard, [name]);
    }
    return groups;
  }

  /** Deletes keys and returns how many existed. A Buffer is taken to include the prefix already. */
  async delete(keys: readonly Argument[]): Promise<number> {
    const counts = await this.bySlot(keys, (fullKeys) => this.write(['DEL', ...fullKeys]));
    return counts.reduce((sum: number, count) => sum + Number(count), 0);
  }
}
