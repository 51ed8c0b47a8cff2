/**
 * Notices when clients write to the cluster while it follows a source, or after that. To follow the
 * source any longer would then replace what they wrote, and not restore what they deleted.
 */

import type { NodeFinder } from '../../admin/client/nodes.js';
import { OnceWriter } from '../../admin/client/once-writer.js';
import { type FeedEntry, parseFeedEntries } from '../../client/feed-entries.js';
import type { ClusterWriter } from '../import/cluster-writer.js';
import type { Destination } from '../import/destination.js';
import type { ImportOrder } from '../import/import-order.js';
import type { Scope } from '../source/changes.js';
import { repeatMark } from './large-values.js';
import type { Saved } from './saved-progress.js';

const entriesMax = 10_000;
/** A node that does not answer in this time is not asked about earlier changes. */
const answerMs = 5000;
/** Events that no client causes. */
const withoutClients = new Set(['expired', 'hexpired', 'evicted']);
/** What an import does itself. An application that writes also causes other events. */
const ofImports = new Set(['restore', 'del', 'flushdb', ...withoutClients]);

export class ForeignChanges {
  constructor(
    private readonly writer: OnceWriter,
    private readonly scope: Scope,
    /** Clients have made no change up to this ID. Null if that is not known. */
    public since: string | null = null,
  ) {}

  /**
   * Returns a change that a client has made while the import copies changes, or null. If the
   * changes since the last call are no longer known, it continues after them.
   */
  async next(): Promise<FeedEntry | null> {
    if (this.since !== null) {
      try {
        return await this.find(true);
      } catch {}
    }
    await this.skip();
    return null;
  }

  /** Continues after all present changes. */
  async skip(): Promise<void> {
    this.since = await this.read('$').then(
      (entries) => entries.at(-1)!.id,
      // This user may not read changes.
      () => null,
    );
  }

  /**
   * Returns a change that a client has made, or null. Throws CommandError if the changes since then
   * are no longer known.
   */
  async find(isImporting: boolean): Promise<FeedEntry | null> {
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
          const isMark = key?.toString('latin1', 0, repeatMark.length) === repeatMark;
          if (isMark) isRepeated = event === 'set';
          return !isMark && !isRepeated;
        });
        const found = newestOf(others).find(isForeign);
        if (found !== undefined) return found;
        id = entries.at(-1)!.id;
        isComplete = entries.at(-1)!.event === 'mark';
      }
      // The IDs are the same in all databases.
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

/** The same for all shards. Their IDs are joined by blanks. */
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
    // After the deletion of all keys, it does not matter what was before.
    if (key === null) newest.clear();
    newest.set(key === null ? '' : `:${key.toString('latin1')}`, entry);
  }
  return [...newest.values()];
}

/**
 * Returns whether an earlier import may continue, because clients have not changed the keys since.
 * If that is no longer known, the operator decides. Throws CommandError if that is not possible.
 */
export async function mayContinue(
  { isEnded, lastChange }: Saved,
  scope: Scope,
  { shards }: Destination,
  options: ImportOrder,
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

/** Returns whether clients have left one shard alone, or null if none of its nodes knows that. */
async function isUntouched(
  nodes: NodeFinder,
  scope: Scope,
  since: string | undefined,
  isEnded: boolean,
) {
  const { addresses, ...login } = nodes.find();
  // A node that has restarted since does not know.
  for (const address of since === undefined ? [] : addresses) {
    try {
      const writer = await OnceWriter.open([address], login, { retryMsMax: answerMs });
      const changes = new ForeignChanges(writer, scope, since);
      const found = await changes.find(!isEnded).finally(() => writer.close());
      return found === null;
    } catch {}
  }
  return null;
}
