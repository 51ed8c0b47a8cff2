/**
 * Runs `tgcache-node cluster start`: creates or resumes a cluster in a directory, waits until it is
 * ready, and monitors it until Ctrl-C. If this process is killed, the nodes keep running.
 */

import {
  clusterHints,
  connectionHelp,
  tlsConnectionHelp,
} from '../src/admin/local-cluster/connection-help.js';
import {
  connectShards,
  formShards,
  prepareShards,
  type ShardsOptions,
} from '../src/admin/local-cluster/local-shards.js';
import { prepareCluster } from '../src/admin/local-cluster/start.js';
import { startNodes, supervise } from '../src/admin/local-cluster/supervise.js';
import { shardsTable } from './shards-table.js';
import { statusTable } from './status-table.js';
import { StopSignals } from './stop-signals.js';
import { print } from './terminal.js';

export async function startCluster(
  options: ShardsOptions & { readonly detach: boolean; readonly restore?: string },
): Promise<void> {
  const { restore } = options;
  // Load the restore code only if it is needed, because it pulls in much of the server.
  const restoring = restore === undefined ? null : await import('./restore.js');
  const shards = await (restoring?.restoreShards(restore!, options, print) ??
    prepareShards(options, print));
  const clusters = shards ?? [await prepareCluster(options, print)];
  const interrupt = new StopSignals();
  // With --detach, closing the terminal ends this process but must not stop the nodes.
  if (!options.detach) interrupt.stopOnHangup();
  const beganMs = performance.now();
  // The callback runs once every cluster has a leader. It lets restored shards serve again, or
  // turns new clusters into shards and divides the slots among them.
  const started = await startNodes(clusters, interrupt, async () => {
    if (restoring !== null) await restoring.resumeShards(shards!, print);
    else if (shards !== null) await formShards(options, shards, print);
  });
  const tookMs = performance.now() - beganMs;
  const { cluster, nodes } = started[0]!;
  const rows = shards && (await connectShards(shards));
  const table = rows ? shardsTable(rows) : statusTable(nodes);
  const { client, http } = cluster.locations[0]!;
  const hasPassword = cluster.login.password !== '';
  const help = cluster.usesTls
    ? tlsConnectionHelp(cluster.dir, client, http, hasPassword)
    : connectionHelp(nodes, http, hasPassword);
  print(`Ready after ${(tookMs / 1000).toFixed(1)} s\n\n${table}\n\n${help}`);
  if (options.detach) return;
  print(`\n${clusterHints(cluster)}\n\nCtrl-C stops the cluster.`);
  await Promise.all(started.map((each) => supervise(each, interrupt)));
}
