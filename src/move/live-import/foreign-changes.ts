/**
 * Detects client writes to the cluster during or after a live import, by reading the cluster's
 * change feed. If the import continued after such a write, it would overwrite the client's data,
 * and wouldn't restore keys that the client had deleted.
 */

import type { NodeFinder } from '../../admin/client/nodes.js';
import { OnceWriter } from '../../admin/client/once-writer.js';
import { type FeedEntry, parseFeedEntries } from '../../client/feed-entries.js';
import type { ClusterWriter } from '../import/cluster-writer.js';
import type { Destination } from '../import/destination.js';
import type { ImportOptions } from '../import/import-options.js';
import type { Scope } from '../source/changes.js';
import { repeatMark } from './large-values.js';
import type { Saved } from './saved-progress.js';

const entriesMax = 10_000;
/** The time after which an unresponsive node is skipped when looking for earlier changes. */
const answerMs = 5000;
/** Events that no client causes. */
const withoutClients = new Set(['expired', 'hexpired', 'sexpired', 'evicted']);
/** Events that the import causes too. An application that writes will also cause other events. */
const ofImports = new Set(['restore', 'bless', 'unbless', 'del', 'flushdb', ...withoutClients]);

export class ForeignChanges {
  constructor(
    private readonly writer: OnceWriter,
    private readonly scope: Scope,
    /** The feed ID up to which no client has made a change. Null if that isn't known. */
    public since: string | null = null,
  ) {}

  /**
   * Returns a change that a client made since the last call, or null. If the feed no longer reaches
   * back that far, it skips to the feed's end.
   */
  async next(): Promise<FeedEntry | null> {
    if (this.since !== null) {
      try {
        return await this.find({ isImporting: true });
      } catch {}
    }
    await this.skip();
    return null;
  }

  /** Skips to the end of the feed. */
  async skip(): Promise<void> {
    this.since = await this.read('$').then(
      (entries) => entries.at(-1)!.id,
      // The user may lack permission to read the feed.
      () => null,
    );
  }

  /**
   * Returns a change that a client made after `since`, or null. Throws CommandError if the feed no
   * longer reaches back that far. With `isImporting`, events that an import causes are ignored.
   */
  async find({ isImporting }: { isImporting: boolean }): Promise<FeedEntry | null> {
    const { databaseOf, databases, isWanted } = this.scope;
    const ignored = isImporting ? ofImports : withoutClients;
    const isForeign = ({ event, key }: FeedEntry) =>
      !ignored.has(event) && (key === null || isWanted(key));
    let reached: string | null = null;
    for (const database of databases) {
      await this.writer.select(String(databaseOf(database)));
      let id = this.since!;
      let isRepeated = false;
      for (let isComplete = false; !isComplete; ) {
        const entries = await this.read(id);
        const others = entries.filter(({ event, key }) => {
          const isRepeatMark = key?.toString('latin1', 0, repeatMark.length) === repeatMark;
          if (isRepeatMark) isRepeated = event === 'set';
          return !isRepeatMark && !isRepeated;
        });
        const found = newestOf(others).find(isForeign);
        if (found !== undefined) return found;
        id = entries.at(-1)!.id;
        isComplete = entries.at(-1)!.event === 'mark';
      }
      // A feed's IDs are the same in all databases.
      reached ??= id;
    }
    this.since = reached;
    return null;
  }

  private async read(id: string): Promise<FeedEntry[]> {
    const stream = ['STREAMS', 'tgcache:changed-keys:', id];
    return parseFeedEntries(
      await this.writer.ask(['XREAD', 'COUNT', String(entriesMax), ...stream]),
    );
  }

  close(): void {
    this.writer.close();
  }
}

/** Watches all shards for client writes. `since` joins their feed IDs with spaces. */
export class AllForeignChanges {
  private readonly shards: readonly ForeignChanges[];

  constructor({ shards }: ClusterWriter, scope: Scope) {
    this.shards = shards.map((writer) => new ForeignChanges(writer, scope));
  }

  get since(): string | null {
    const ids = this.shards.map(({ since }) => since);
    return ids.includes(null) ? null : ids.join(' ');
  }

  async next(): Promise<FeedEntry | null> {
    return (await Promise.all(this.shards.map((shard) => shard.next()))).find(Boolean) ?? null;
  }

  async skip(): Promise<void> {
    await Promise.all(this.shards.map((shard) => shard.skip()));
  }

  close(): void {
    for (const shard of this.shards) shard.close();
  }
}

/** Returns the last change of each key. */
function newestOf(entries: readonly FeedEntry[]): FeedEntry[] {
  const newest = new Map<string, FeedEntry>();
  for (const entry of entries) {
    const { event, key } = entry;
    if (event === 'mark' || event === 'place') continue;
    // A flush makes all earlier changes irrelevant.
    if (key === null) newest.clear();
    newest.set(key === null ? '' : `:${key.toString('latin1')}`, entry);
  }
  return [...newest.values()];
}

/**
 * Returns true if an earlier import can resume, because no client has changed its keys since. If
 * that can't be determined, it asks the operator, and throws CommandError without a confirmation.
 */
export async function mayContinue(
  { isEnded, lastChange }: Saved,
  scope: Scope,
  { shards }: Destination,
  options: ImportOptions,
): Promise<boolean> {
  const ids = lastChange?.split(' ') ?? [];
  const answers = await Promise.all(
    shards.map(({ nodes }, at) => isUntouched(nodes, scope, ids[at], isEnded)),
  );
  if (answers.every(Boolean)) return true;
  if (answers.includes(false) || options.replace === true) return false;
  await options.operator.confirm(
    "Couldn't determine whether clients have written to the cluster since the import " +
      "stopped. If they have, don't continue, because that would overwrite their data.",
  );
  return true;
}

/** Returns true if no client has written to this shard, or null if none of its nodes can tell. */
async function isUntouched(
  nodes: NodeFinder,
  scope: Scope,
  since: string | undefined,
  isEnded: boolean,
) {
  const { addresses, ...login } = nodes.find();
  // Try every node, because one that has restarted no longer has the feed's older entries.
  for (const address of since === undefined ? [] : addresses) {
    try {
      const writer = await OnceWriter.open([address], login, { retryMsMax: answerMs });
      const changes = new ForeignChanges(writer, scope, since);
      const found = await changes.find({ isImporting: !isEnded }).finally(() => writer.close());
      return found === null;
    } catch {}
  }
  return null;
}
