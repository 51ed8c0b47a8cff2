/**
 * Notices when a source comes back from a restart with older keys, as from an old file. To follow
 * it would take from the cluster what the source has lost.
 */

import { parseInfo } from '../../admin/client/info.js';
import { CommandError } from '../../admin/command-error.js';
import type { Position } from '../source/changes.js';
import type { SourceReader } from '../source/source-reader.js';
import type { SavedProgress } from './saved-progress.js';

export class SourceHistory {
  constructor(
    private readonly reader: Pick<SourceReader, 'must'>,
    private readonly name: string,
    /** Remembers the process of the source that was followed last. */
    private readonly progress: Pick<SavedProgress, 'source'>,
  ) {}

  /**
   * Call it before the source is followed from this position, up to which all changes are known.
   * Throws CommandError if the source may lack some of them.
   */
  async check(known: Position | null): Promise<void> {
    const process = (await this.info('server')).get('run_id') ?? null;
    const { source: last } = this.progress;
    const hasRestarted = last !== null && process !== last;
    if (hasRestarted && known !== null && !(await this.includes(known))) {
      throw new CommandError(
        `${this.name} has restarted, and may be missing changes that the cluster has. The ` +
          "cluster's keys were kept. To replace them with the source's keys, run the same " +
          'command with --replace',
      );
    }
    this.progress.source = process;
  }

  private async includes({ id, offset }: Position): Promise<boolean> {
    const persistence = await this.info('persistence');
    // Until then it does not know its earlier position.
    if (persistence.get('loading') === '1') throw new Error('it is still loading its keys');
    const replication = await this.info('replication');
    const number = (name: string) => Number(replication.get(name));
    if (replication.get('master_replid') === id) return number('master_repl_offset') >= offset;
    // A master that has saved its keys when it ended, or the replica that has replaced it.
    if (replication.get('master_replid2') === id) return number('second_repl_offset') > offset;
    // An append-only file has every change, but not the position.
    return persistence.get('aof_enabled') === '1';
  }

  private async info(section: string): Promise<ReadonlyMap<string, string>> {
    return parseInfo(String(await this.reader.must(0, ['INFO', section])));
  }
}
