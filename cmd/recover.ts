/**
 * Implements `tgcache-node recover`. After a cluster has permanently lost its majority, this turns
 * one surviving node into a new cluster with whatever data that node has.
 */

import { CommandError } from '../src/admin/command-error.js';
import { type OpenSurvivor, openSurvivor } from '../src/admin/restore/data-directories.js';
import { repairNote } from '../src/admin/shards/one-shard.js';
import { loneTransport } from '../src/assembly/lone-transport.js';
import { replayHost } from '../src/assembly/replay-host.js';
import type { NodeConfig } from '../src/settings/node-config.js';
import { confirm } from './confirm.js';
import { type OfflineOptions, offlineConfig, ShorterLog } from './offline-node.js';
import { nextSteps } from './restore.js';
import { say } from './terminal.js';

export async function recover(options: OfflineOptions): Promise<void> {
  const config = await offlineConfig(options, "a node's data directory");
  const shorterLog = new ShorterLog(options);
  const survivor = await openSurvivor(config, replayHost, shorterLog.accept);
  try {
    const others = survivor.members.filter(({ id }) => id !== config.id);
    await refuseLiving(survivor, config);
    const names = others.map(({ id }) => id).join(', ');
    if (survivor.warning !== null) say(survivor.warning);
    const outcome = whatWillHappen(survivor, config, names, shorterLog.isFound);
    await confirm(outcome, options.yes === true);
    // Check again, because other members may have come back while the operator was deciding.
    await refuseLiving(survivor, config);
    await survivor.recover();
    say(nextSteps(config, options.config));
    if (survivor.machine.shards.state !== null) say(repairNote);
    if (names !== '') {
      say(`Delete the data directories of the former members (${names}) before they start again`);
    }
  } finally {
    await survivor.close();
  }
}

/** Throws CommandError if any other member of the old cluster may still be running. */
async function refuseLiving(survivor: OpenSurvivor, config: NodeConfig): Promise<void> {
  const living = await survivor.living(await loneTransport(config));
  if (living.length === 0) return;
  throw new CommandError(
    `nothing was changed, because other members may still be running: ${living.join('; ')}. ` +
      'If enough of them can come back to form a majority, start them instead. Otherwise stop ' +
      'them first',
  );
}

function whatWillHappen(
  { machine, term }: OpenSurvivor,
  { id, dataDir }: NodeConfig,
  others: string,
  hasLostEntries: boolean,
): string {
  const { appliedIndex, keyspace, nowMs } = machine;
  const time = new Date(nowMs + keyspace.wallAheadMs).toISOString();
  const ifAlone = hasLostEntries ? 'no other node has the lost entries' : 'nothing is missing';
  const lost =
    others === ''
      ? `${id} was the only member, so ${ifAlone}.`
      : `Writes that other members (${others}) acknowledged after that may be missing.\n` +
        "Those members can't be reached from here, but that doesn't prove that they have " +
        'stopped. Check their machines before you continue.';
  return (
    `${dataDir} has ${keyspace.size} keys. Its log ends at entry ${appliedIndex} of term ` +
    `${term}, written at ${time}.\n${lost}\n${id} will become a new single-node cluster ` +
    'with this data.'
  );
}
