/** Compares a running server, or all masters of its Redis Cluster, with a cluster. */

import { rankedNodes } from '../../admin/client/status.js';
import type { ImportOrder } from '../import/import-order.js';
import { findSources, openWriter, scopeOf, troubleLog } from '../source/both-sides.js';
import type { Source } from '../source/source.js';
import { SourceReader } from '../source/source-reader.js';
import { Comparison } from './comparison.js';

/** Prints each difference. Returns how many keys there are, and how many of them differ. */
export async function compareKeys(
  given: Source,
  options: ImportOrder,
): Promise<{ readonly keys: number; readonly differing: number }> {
  const onTrouble = troubleLog(options.operator);
  const { sources, server } = await findSources(given, options, 'compare', onTrouble);
  const writer = await openWriter(options, onTrouble);
  const scope = await scopeOf(writer, options, server);
  writer.close();
  const { addresses, ...login } = options.nodes.find();
  const [address] = await rankedNodes(addresses, login, (node, leader) =>
    node === leader ? 0 : 1,
  );
  const cluster = new SourceReader({ address: address!, login, name: 'the cluster' }, onTrouble);
  let keys = 0;
  let differing = 0;
  for (const source of sources) {
    const reader = new SourceReader(source, onTrouble);
    reader.isInCluster = server.isCluster;
    const { match = null } = options;
    const { hasExpireTime } = server;
    const common = { scope, match, hasExpireTime };
    const comparison = new Comparison({ ...common, source: reader, cluster });
    await comparison.run();
    for (const line of comparison.lines) options.operator.print(line);
    keys += comparison.keys;
    differing += comparison.differences.size;
    reader.close();
  }
  cluster.close();
  return { keys, differing };
}
