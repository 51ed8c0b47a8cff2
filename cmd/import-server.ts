/** Runs `tgcache-node import follow` and `import compare`. */

import { CommandError } from '../src/admin/command-error.js';
import { compareKeys } from '../src/move/compare/compare-keys.js';
import { importLive } from '../src/move/live-import/live-import.js';
import { isSource, parseSource, reachSource } from '../src/move/source/source-url.js';
import { anyShardOf } from './connection-options.js';
import type { ImportOptions } from './import.js';
import { StopSignals } from './stop-signals.js';
import { terminal } from './terminal.js';

export async function followServer(url: string, options: ImportOptions): Promise<void> {
  const { source, request } = await requestFor(url, options);
  await importLive(source, request, untilStopped);
}

export async function compareServer(url: string, options: ImportOptions): Promise<void> {
  const { source, request } = await requestFor(url, options);
  await compareKeys(source, request);
}

async function requestFor(url: string, options: ImportOptions) {
  if (!isSource(url)) {
    throw new CommandError(
      'specify the server as redis://USER:PASSWORD@HOST:PORT, or use rediss:// for TLS',
      2,
    );
  }
  const parsed = parseSource(url, options);
  const { database } = parsed;
  // Without --db options, a database number in the URL selects that one database, and it keeps its
  // number.
  const db =
    database === null || options.db.length > 0 ? options.db : [[database, database] as const];
  const request = { ...options, db, nodes: anyShardOf(options), operator: terminal(options) };
  return { source: await reachSource(parsed), request };
}

/** Resolves on the first Ctrl-C. A second one exits the process immediately. */
function untilStopped(): Promise<undefined> {
  const signals = new StopSignals();
  signals.onSecond = () => process.exit(1);
  return signals.promise;
}
