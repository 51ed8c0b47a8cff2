/** Runs the library's Lua scripts with EVALSHA, and falls back to EVAL if a node lacks one. */
import { createHash } from 'node:crypto';
import { type Argument, codeOf, type Reply } from './driver/driver.js';
import type { Keyspace } from './keyspace.js';

export class Script {
  private readonly digest: string;

  constructor(private readonly text: string) {
    this.digest = createHash('sha1').update(text).digest('hex');
  }

  /** Runs the script once. `keys` is a key followed by its library keys, all without the prefix. */
  run(keyspace: Keyspace, keys: readonly string[], args: readonly Argument[]): Promise<Reply> {
    const [key, ...libraryKeys] = keys;
    return keyspace.adapting(() => {
      const fullKeys = [
        keyspace.fullKey(key!),
        ...libraryKeys.map((each) => keyspace.beside(key!, each)),
      ];
      return this.send(keyspace, [String(keys.length), ...fullKeys, ...args]);
    });
  }

  private async send(keyspace: Keyspace, all: readonly Argument[]): Promise<Reply> {
    try {
      return await keyspace.write(['EVALSHA', this.digest, ...all]);
    } catch (error) {
      if (codeOf(error) !== 'NOSCRIPT') throw error;
      return keyspace.write(['EVAL', this.text, ...all]);
    }
  }
}
