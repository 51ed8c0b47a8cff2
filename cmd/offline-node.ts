/** The configuration of a node that does not run, for commands that change its data directory. */
import path from 'node:path';
import { CommandError } from '../src/admin/command-error.js';
import { nodeIn } from '../src/admin/restore/data-directories.js';
import type { OnShorterLog } from '../src/ports.js';
import { machineAddresses } from '../src/settings/advertised-addresses.js';
import { type NodeConfig, nodeConfig } from '../src/settings/node-config.js';
import type { Given } from '../src/settings/settings.js';
import { gatherOptions } from './start.js';
import { say } from './terminal.js';

/** The options that name the directory and the settings of a node that does not run. */
export interface OfflineOptions {
  readonly id?: string;
  readonly dataDir?: string;
  readonly config?: string;
  readonly set: readonly string[];
  readonly yes?: true;
  readonly acceptShorterLog?: true;
}

/** Implements --accept-shorter-log. */
export class ShorterLog {
  /** True once the log has turned out to have lost its end. */
  isFound = false;
  /** Undefined without the flag, so that such a log is refused. */
  readonly accept: OnShorterLog | undefined;

  constructor({ acceptShorterLog }: OfflineOptions) {
    this.accept = acceptShorterLog && ((last, promised) => this.report(last, promised));
  }

  private report(last: number, promised: number): void {
    // A recovery reads the log a second time.
    if (this.isFound) return;
    this.isFound = true;
    say(
      `This node's log has lost entries ${last + 1} to ${promised}, and possibly later ones. ` +
        'Their writes may have been acknowledged',
    );
  }
}

/**
 * Returns the configuration with which the node starts. If `expects` is given, the directory must
 * contain a node, whose id is then known. @throws TgError BAD_CONFIG, CommandError
 */
export async function offlineConfig(
  { id, dataDir, config, set }: OfflineOptions,
  expects: string | null,
): Promise<NodeConfig> {
  const options = Object.entries({ id, dataDir, config, set });
  const given = gatherOptions(Object.fromEntries(options.filter(([, value]) => value != null)));
  if (expects === null) return nodeConfig(given, machineAddresses());
  const dir = given.find(({ name }) => name === 'data-dir')?.value ?? '';
  const found = dir === '' ? null : await nodeIn(path.resolve(dir));
  if (dir !== '' && found === null) throw new CommandError(`${dir} is not ${expects}`, 2);
  // Without a directory, the error is about that, not about the id.
  const own: Given[] = [{ name: 'id', value: found ?? 'n1', from: dir }];
  return nodeConfig([...own, ...given], machineAddresses());
}
