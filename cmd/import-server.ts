/** Runs `tgcache-node import redis://...`, which follows or compares a running server. */

import { CommandError } from '../src/admin/command-error.js';
import { compareKeys } from '../src/move/compare/compare-keys.js';
import { importLive } from '../src/move/live-import/live-import.js';
import { parseSource } from '../src/move/source/source.js';
import { nodesOf } from './connection-options.js';
import type { ImportOptions } from './import.js';
import { StopSignals } from './stop-signals.js';
import { say, terminal } from './terminal.js';

export async function importFromServer(url: string, options: ImportOptions): Promise<void> {
  const source = parseSource(url, options);
  if (options.check) {
    throw new CommandError(
      '--check needs a file. Save one with redis-cli --rdb dump.rdb, and check that. To compare ' +
        'all keys of the server with those of the cluster, use --compare',
      2,
    );
  }
  const order = { ...options, nodes: nodesOf(options), operator: terminal(options) };
  if (!options.compare) return importLive(source, order, untilStopped);
  const { keys, differing } = await compareKeys(source, order);
  if (differing > 0) throw new CommandError(`${differing} keys differ, as listed`);
  say(`All ${keys} keys are equal`);
}

/** Resolves at the first Ctrl-C. The second one ends the process. */
function untilStopped(): Promise<undefined> {
  const signals = new StopSignals();
  signals.onSecond = () => process.exit(1);
  return signals.promise;
}
