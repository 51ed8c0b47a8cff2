/**
 * Loads the configuration of a stopped node, for commands that read or change its data directory.
 */
import path from 'node:path';
import { CommandError } from '../src/admin/command-error.js';
import { nodeIn } from '../src/admin/restore/data-directories.js';
import type { OnShorterLog } from '../src/ports.js';
import { machineAddresses } from '../src/settings/advertised-addresses.js';
import { type NodeConfig, nodeConfig } from '../src/settings/node-config.js';
import type { Given } from '../src/settings/settings.js';
import { gatherOptions } from './start.js';
import { say } from './terminal.js';

/** The options that specify a stopped node's data directory and settings. */
export interface OfflineOptions {
  readonly id?: string;
  readonly dataDir?: string;
  readonly config?: string;
  /** The arguments of --set, each of which specifies one setting. */
  readonly set: readonly string[];
  readonly yes?: true;
  readonly acceptShorterLog?: true;
}

/** Implements --accept-shorter-log. */
export class ShorterLog {
  /** True once the log has been found to be missing its last entries. */
  isFound = false;
  /** The callback that accepts a truncated log. If it is undefined, such a log is refused. */
  readonly accept: OnShorterLog | undefined;

  constructor({ acceptShorterLog }: OfflineOptions) {
    this.accept = acceptShorterLog && ((last, promised) => this.report(last, promised));
  }

  /** The log ends at index `last`, although the node had recorded that it reached `promised`. */
  private report(last: number, promised: number): void {
    // Only report it once, because `recover` reads the log twice.
    if (this.isFound) return;
    this.isFound = true;
    say(
      `This node's log has lost entries ${last + 1} to ${promised}, and possibly later ones. ` +
        'Their writes may have been acknowledged',
    );
  }
}

/**
 * Returns the configuration that the node would start with. If `expects` isn't null, the directory
 * must already contain a node, whose ID overrides any configured one. `expects` then describes
 * that directory in the error message.
 *
 * @throws TgError BAD_CONFIG, or CommandError
 */
export async function offlineConfig(
  { id, dataDir, config, set }: OfflineOptions,
  expects: string | null = null,
): Promise<NodeConfig> {
  const options = Object.entries({ id, dataDir, config, set });
  const given = gatherOptions(Object.fromEntries(options.filter(([, value]) => value != null)));
  if (expects === null) return nodeConfig(given, machineAddresses());
  const dir = given.find(({ name }) => name === 'data-dir')?.value ?? '';
  const found = dir === '' ? null : await nodeIn(path.resolve(dir));
  if (dir !== '' && found === null) throw new CommandError(`${dir} is not ${expects}`, 2);
  // If no directory was given, use a dummy ID so that the error is about the missing directory.
  const own: Given[] = [{ name: 'id', value: found ?? 'n1', from: dir }];
  return nodeConfig([...own, ...given], machineAddresses());
}
