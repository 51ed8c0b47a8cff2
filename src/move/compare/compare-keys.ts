/**
 * Implements `import compare`, which verifies a migration by comparing a cluster with a running
 * server, or with all masters of that server's Redis Cluster.
 */

import { Choice } from '../import/choice.js';
import { Destination } from '../import/destination.js';
import type { ImportOptions } from '../import/import-options.js';
import { LossLedger } from '../losses/loss-ledger.js';
import { findSources, openWriter, warningLog } from '../source/both-sides.js';
import { databasesOutside, scopeOf } from '../source/databases.js';
import { librariesOf } from '../source/libraries.js';
import type { Source } from '../source/source.js';
import { SourceReader } from '../source/source-reader.js';
import { ClusterReader } from './cluster-reader.js';
import { Comparison } from './comparison.js';

/** Prints each difference and then throws CommandError, or reports that all keys are equal. */
export async function compareKeys(given: Source, options: ImportOptions): Promise<void> {
  const onWarning = warningLog(options.operator);
  const { sources, server } = await findSources(given, options, 'compare', onWarning);
  const destination = await Destination.find(options.nodes);
  // No keys are written. This connection is only used to ask how many databases the cluster has.
  const writer = await openWriter(destination, onWarning);
  const cluster = await ClusterReader.open(destination, onWarning);
  const readers = sources.map((source) => new SourceReader(source, onWarning));
  for (const reader of readers) reader.isInCluster = server.isCluster;
  const ledger = new LossLedger(options.operator.print);
  const loseDatabases = (databases: readonly number[], side: string) => {
    for (const database of databases) {
      ledger.lose({ kind: 'database', database }, `database ${database} exists only ${side}`);
    }
  };
  let keys = 0;
  try {
    const scope = await scopeOf(writer, readers[0]!, options);
    const common = { cluster, scope, ledger, match: options.match ?? null };
    for (const source of readers) {
      const { hasExpireTime } = server;
      const hasBless = await source.knowsBless();
      const comparison = new Comparison({ ...common, source, hasExpireTime, hasBless });
      await comparison.run();
      keys += comparison.keys;
      loseDatabases(await databasesOutside(source, scope, options), 'at the source, and has keys');
      if (!new Choice(options).isAll) continue;
      for (const shard of cluster.shards) await compareFunctions(source, shard, ledger);
    }
    // A Redis Cluster only has database 0, so our other databases may hold unrelated data.
    for (const shard of server.isCluster ? [] : cluster.shards) {
      loseDatabases(await databasesOutside(shard, scope, options), 'in the cluster, and has keys');
    }
    await destination.checkUnchanged();
  } finally {
    for (const each of [writer, cluster, ...readers]) each.close();
  }
  ledger.check(`${differencesIn(ledger)} differ; see the list above`, { isListed: true });
  options.operator.say(`All ${keys} keys are equal`);
}

async function compareFunctions(source: SourceReader, cluster: SourceReader, ledger: LossLedger) {
  const [theirs, ours] = await Promise.all([librariesOf(source), librariesOf(cluster)]);
  if (theirs instanceof Error || ours instanceof Error) {
    const { message } = theirs instanceof Error ? theirs : (ours as Error);
    return ledger.lose({ kind: 'functions' }, `the functions cannot be compared: ${message}`);
  }
  for (const name of new Set([...theirs.keys(), ...ours.keys()])) {
    if (theirs.get(name) === ours.get(name)) continue;
    const reason = ours.has(name) ? 'has different code' : 'is missing from the cluster';
    const line = `the library ${name} ${theirs.has(name) ? reason : 'exists only in the cluster'}`;
    ledger.lose({ kind: 'functions', name }, line);
  }
}

function differencesIn(ledger: LossLedger): string {
  const counts = [
    [ledger.count('key'), 'keys'],
    [ledger.count('functions'), 'function libraries'],
    [ledger.count('database'), 'databases'],
  ] as const;
  const found = counts.filter(([count]) => count > 0).map(([count, what]) => `${count} ${what}`);
  // The caller appends "differ", so without any counts the message is "keys may differ".
  return found.join(' and ') || 'keys may';
}
