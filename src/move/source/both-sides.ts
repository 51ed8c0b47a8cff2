/** Connects to the source and to the cluster, for both live imports and comparisons. */

import { CommandError } from '../../admin/command-error.js';
import type { Operator } from '../../admin/operator.js';
import type { ChoiceOptions } from '../import/choice.js';
import { ClusterWriter } from '../import/cluster-writer.js';
import type { Destination } from '../import/destination.js';
import type { Source } from './source.js';
import { SourceReader } from './source-reader.js';
import { mastersOf, SourceServer } from './source-server.js';

export interface Sources {
  /** The server itself, or all masters of its Redis Cluster. */
  readonly sources: readonly Source[];
  readonly server: SourceServer;
}

/** Identifies a server and finds its masters. Throws CommandError if it doesn't suit `purpose`. */
export async function findSources(
  source: Source,
  options: ChoiceOptions,
  purpose: 'import' | 'compare',
  onWarning: (message: string) => void,
): Promise<Sources> {
  if (new Set(options.db.map(([, to]) => to)).size < options.db.length) {
    throw new CommandError(
      'two databases from a running server cannot be merged into one: import a file instead',
      2,
    );
  }
  const reader = new SourceReader(source, onWarning);
  const server = await SourceServer.ask(reader);
  if (server.isTgcache && purpose === 'import') {
    throw new CommandError(
      `${source.name} is a tgcache node. To copy its keys to another cluster, use 'export ` +
        "file' and 'import file'",
    );
  }
  const sources = server.isCluster ? await mastersOf(reader, source) : [source];
  // A replica is fine to compare with, but not to import, so this throws for one.
  if (!server.isCluster && purpose === 'import') await reader.offset();
  reader.close();
  return { sources, server };
}

/** Opens a writer that keeps retrying for as long as the cluster is unreachable. */
export function openWriter(destination: Destination, onWarning: (message: string) => void) {
  return ClusterWriter.open(destination, {
    retryMsMax: Number.POSITIVE_INFINITY,
    onRetry: (reason) => onWarning(`couldn't reach the cluster: ${reason}`),
  });
}

/** Returns a function that prints warnings, repeating the same one at most every 30 seconds. */
export function warningLog({ say }: Operator): (message: string) => void {
  const printedAtMs = new Map<string, number>();
  return (message) => {
    const nowMs = performance.now();
    if (nowMs - (printedAtMs.get(message) ?? Number.NEGATIVE_INFINITY) < 30_000) return;
    printedAtMs.set(message, nowMs);
    say(`${message}; trying again`);
  };
}
