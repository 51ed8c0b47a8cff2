/**
 * Detects a source that has restarted with older data, for example from an outdated RDB file.
 * Following it would make the cluster lose the same writes that the source lost.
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
    private readonly progress: Pick<SavedProgress, 'source'>,
  ) {}

  /**
   * Call this before resuming replication from `received`, the position up to which changes have
   * been received. Throws CommandError if the source may have lost some of those changes.
   */
  async check(received: Position | null): Promise<void> {
    const process = (await this.info('server')).get('run_id') ?? null;
    const { source: last } = this.progress;
    const hasRestarted = last !== null && process !== last;
    if (hasRestarted && received !== null && !(await this.includes(received))) {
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
    // The source only knows its previous replication position once it has finished loading.
    if (persistence.get('loading') === '1') throw new Error('it is still loading its keys');
    const replication = await this.info('replication');
    const number = (name: string) => Number(replication.get(name));
    if (replication.get('master_replid') === id) return number('master_repl_offset') >= offset;
    // The old ID becomes `master_replid2` after a clean shutdown with a save, or a promotion.
    if (replication.get('master_replid2') === id) return number('second_repl_offset') > offset;
    // An append-only file preserves every change, but not the replication position.
    return persistence.get('aof_enabled') === '1';
  }

  private async info(section: string): Promise<ReadonlyMap<string, string>> {
    return parseInfo(String(await this.reader.must(0, ['INFO', section])));
  }
}
