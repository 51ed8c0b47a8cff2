/**
 * Runs `tgcache-node cluster start`: creates or resumes a cluster in a directory, waits until it is
 * ready, and monitors it until Ctrl-C. If this process is killed, the nodes keep running.
 */
import { prepareCluster, type StartOptions } from '../src/admin/local-cluster/start.js';
import { startNodes, supervise } from '../src/admin/local-cluster/supervise.js';
import { clusterHints, connectionHelp, tlsConnectionHelp } from './connection-help.js';
import { statusTable } from './status-table.js';
import { StopSignals } from './stop-signals.js';
import { print } from './terminal.js';

export async function startCluster(
  options: StartOptions & { readonly detach: boolean },
): Promise<void> {
  const cluster = await prepareCluster(options, print);
  const interrupt = new StopSignals();
  // With --detach, a closed terminal ends only this process.
  if (!options.detach) interrupt.endWithTerminal();
  const { watch, nodes, tookMs } = await startNodes(cluster, interrupt);
  const { client, http } = cluster.places[0]!;
  const hasPassword = cluster.login.password !== '';
  const help = cluster.usesTls
    ? tlsConnectionHelp(cluster.dir, client, http, hasPassword)
    : connectionHelp(nodes, http, hasPassword);
  print(`Ready after ${(tookMs / 1000).toFixed(1)} s\n\n${statusTable(nodes)}\n\n${help}`);
  if (options.detach) return;
  print(`\n${clusterHints(cluster)}\n\nCtrl-C stops the cluster.`);
  await supervise(cluster, watch, interrupt);
}
