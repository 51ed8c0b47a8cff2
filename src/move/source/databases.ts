/** Determines which databases an import or comparison covers, and finds keys outside of them. */

import { CommandError } from '../../admin/command-error.js';
import type { Reply } from '../../resp/reply.js';
import { Choice, type ChoiceOptions } from '../import/choice.js';
import type { ClusterWriter } from '../import/cluster-writer.js';
import type { Scope } from './changes.js';
import type { SourceReader } from './source-reader.js';

/** Returns which keys are copied. Throws CommandError if --db names a database that is missing. */
export async function scopeOf(
  writer: ClusterWriter,
  source: SourceReader,
  options: ChoiceOptions,
): Promise<Scope> {
  const choice = new Choice(options);
  const settings = writer.shards.map((shard) => shard.ask(['CONFIG', 'GET', 'databases']));
  const replies = (await Promise.all(settings)) as readonly (readonly Reply[])[];
  const count = Math.min(...replies.map((reply) => Number(String(reply[1]))));
  const chosen = options.db.map(([from]) => from);
  const wanted = chosen.length > 0 ? chosen : Array.from({ length: count }, (_, at) => at);
  const databases = await source.existing(wanted);
  for (const [from, to] of options.db) {
    if (!databases.includes(from))
      throw new CommandError(`--db: the source has no database ${from}`);
    if (to >= count) throw new CommandError(`--db ${from}: the cluster has no database ${to}`);
  }
  const databaseOf = (from: number) => (databases.includes(from) ? choice.databaseOf(from) : null);
  return { databases, databaseOf, isWanted: choice.isWanted };
}

/** Returns the databases of a server that are outside the scope, but have keys that are wanted. */
export async function databasesOutside(
  server: SourceReader,
  { databases }: Scope,
  { db, match }: ChoiceOptions,
): Promise<number[]> {
  if (db.length > 0) return [];
  const found: number[] = [];
  for (const database of await server.usedDatabases()) {
    if (databases.includes(database)) continue;
    if (match === undefined || (await hasAny(server.names(database, match)))) found.push(database);
  }
  return found;
}

export async function hasAny(pages: AsyncIterable<readonly string[]>): Promise<boolean> {
  for await (const page of pages) if (page.length > 0) return true;
  return false;
}
