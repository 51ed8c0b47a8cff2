/**
 * Holds a server's extensions, which are what the features add to it, such as commands and hooks.
 * Other parts of the server reach all of them through this one object.
 */
import { assert } from '../errors.js';
import type { Client } from './clients/client.js';
import type { BlockingWrites, Extension, ShardRouter } from './extension.js';

export class Extensions {
  all: readonly Extension[] = [];
  blockingWrites: BlockingWrites | null = null;
  /** An extension sets this while the cluster is a shard, or waits to become one. */
  router: ShardRouter | null = null;

  set(extensions: readonly Extension[]): void {
    const [first = null, second] = extensions.flatMap((each) => each.blockingWrites ?? []);
    assert(second === undefined, 'two extensions run the blocking writes');
    this.all = extensions;
    this.blockingWrites = first;
  }

  /** The size of the data that extensions derive from the keys, such as search indexes. */
  get usedBytes(): number {
    return this.all.reduce((sum, extension) => sum + (extension.usedBytes?.() ?? 0), 0);
  }

  forget(client: Client): void {
    for (const extension of this.all) extension.forget?.(client);
  }
}
