/** Reads the state of a running cluster at one log index, for backups and exports. */

import type { BackupHead } from '../../storage/backup-format.js';
import type { NodeFinder } from '../client/nodes.js';
import { CommandError } from '../command-error.js';
import { type Operator, type Output, reportEveryMs, sizeText } from '../operator.js';
import { type BackupSource, Interrupted, openBackupSource } from './backup-source.js';

/** The maximum number of attempts. Nodes can fail mid-backup, for example in a rolling restart. */
const triesMax = 3;

/**
 * Passes a running cluster's state to `use`. If the source node fails, it starts over with a new
 * source, provided that `canRepeat` is true.
 */
export async function readCluster(
  nodes: NodeFinder,
  { onInterrupt, say }: Operator,
  { canRepeat }: Pick<Output, 'canRepeat'>,
  use: (source: BackupSource) => Promise<void>,
): Promise<void> {
  const { addresses, ...login } = nodes.find();
  let isCancelled = false;
  for (let tries = 1; ; tries++) {
    const source = await openBackupSource(addresses, login);
    const cancel = () => {
      isCancelled = true;
      source.close();
    };
    // On Ctrl-C, close the source. That makes `use` fail, which deletes the incomplete file.
    const stopListening = onInterrupt(cancel);
    try {
      return await use(source);
    } catch (error) {
      if (isCancelled) throw new CommandError('cancelled; nothing was written');
      const mayHelp = error instanceof Interrupted && canRepeat && tries < triesMax;
      if (!mayHelp) throw error;
      say(`${error.message}; trying again`);
    } finally {
      stopListening();
      source.close();
    }
  }
}

/**
 * Returns a function that prints the progress from time to time. `what` is the verb that starts
 * each line, such as "read".
 */
export function progress(
  what: string,
  say: Operator['say'],
): (head: BackupHead, bytes: number) => void {
  let reportedAtMs = performance.now();
  return ({ bytes: all }, bytes) => {
    if (performance.now() - reportedAtMs < reportEveryMs) return;
    reportedAtMs = performance.now();
    say(`  ${what} ${sizeText(bytes)} of ${sizeText(all)}`);
  };
}
