/**
 * Warns about settings that applications may rely on and that differ between source and cluster.
 */
import type { Reply } from '../../resp/reply.js';
import type { ClusterWriter } from '../import/cluster-writer.js';
import { allTypes } from '../source/events-setting.js';
import type { SourceReader } from '../source/source-reader.js';

const compared = [
  {
    name: 'maxmemory-policy',
    // Imported keys aren't marked as reloadable.
    effectOf: (value: string) => value === 'noeviction' || value === 'reloadable-tlru',
    risk: 'at maxmemory, one evicts keys and the other refuses writes',
  },
  {
    name: 'notify-keyspace-events',
    effectOf: (value: string) => [...new Set(value.replace('A', allTypes))].sort().join(''),
    risk: 'subscribers will receive different notifications',
  },
];

/** Returns the warnings. Call it before the import changes a source's `notify-keyspace-events`. */
export async function differentSettings(
  sources: readonly Pick<SourceReader, 'ask'>[],
  { destination, shards }: ClusterWriter,
): Promise<string[]> {
  const lines = new Set<string>();
  for (const { name, effectOf, risk } of compared) {
    const get = ['CONFIG', 'GET', name];
    const theirs = await Promise.all(
      sources.map(async (each) => valueIn((await each.ask(0, [get]))[0])),
    );
    for (const [at, shard] of shards.entries()) {
      const ours = valueIn(await shard.ask(get).catch((error: Error) => error));
      const where = destination.isSharded
        ? `the shard ${destination.shards[at]!.name}`
        : 'the cluster';
      for (const value of theirs) {
        if (value === null || ours === null) {
          lines.add(`Compare ${name} on both sides yourself: CONFIG GET does not show it.`);
        } else if (effectOf(value) !== effectOf(ours)) {
          lines.add(
            `Warning: ${name} is '${value}' at the source and '${ours}' in ${where}: ${risk}. ` +
              `To match the source, run this on ${where}: CONFIG SET ${name} '${value}'`,
          );
        }
      }
    }
  }
  return [...lines];
}

function valueIn(reply: Reply | undefined): string | null {
  return Array.isArray(reply) && reply.length === 2 ? String(reply[1]) : null;
}
