/**
 * Detects entries that remove many keys at once, which may be an operator's mistake: a flush, or a
 * limit so low that most keys are evicted. It logs them, and reports them so that the old data can
 * be kept for an undo.
 */
import type { Origin } from '../../group/origin.js';
import type { Logger } from '../../log.js';
import type { Entry, LogIndex } from '../../raft/types.js';
import { isSettings } from '../../statemachine/api/entries.js';
import type { AppliedState } from './applied-state.js';

export interface KeyLossesOptions {
  readonly state: Pick<AppliedState, 'machine' | 'onReplaced'>;
  readonly hooks: { readonly applyingOrigin: Origin | null };
  /** Entries up to this index are being replayed after a restart, so they aren't logged again. */
  readonly replayThrough: LogIndex;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  /** Called during an entry that removes at least half of the keys, or will evict them. */
  readonly onMostLost: (index: LogIndex, keys: number) => void;
}

export class KeyLosses {
  private index: LogIndex = 0;
  /** The result of fittingShare() before the current entry, or null unless it changes settings. */
  private fittingBefore: number | null = null;
  /** A script may flush in a loop, so each client is only logged once per entry. */
  private loggedOrigin: Origin | null | undefined;

  constructor(private readonly options: KeyLossesOptions) {
    const { state } = options;
    state.onReplaced(() => {
      state.machine.keyspace.databases.beforeFlush = this.beforeFlush;
    });
  }

  beginEntry({ index, data }: Entry): void {
    this.index = index;
    this.loggedOrigin = undefined;
    this.fittingBefore = isSettings(data) ? this.fittingShare() : null;
  }

  private readonly beforeFlush = (database: number | null): void => {
    const { index } = this;
    const { state, hooks, logger, onMostLost } = this.options;
    const { keyspace } = state.machine;
    const keys = database === null ? keyspace.size : keyspace.sizeOf(database);
    if (keys === 0) return;
    if (2 * keys >= keyspace.size) onMostLost(index, keys);
    if (index <= this.options.replayThrough || hooks.applyingOrigin === this.loggedOrigin) return;
    this.loggedOrigin = hooks.applyingOrigin;
    const what = database === null ? 'FLUSHALL' : `FLUSHDB of database ${database}`;
    logger.info({ index, keys, ...this.loggedOrigin?.logFields }, `${what} is removing all keys`);
  };

  endEntry(): void {
    const { index, fittingBefore } = this;
    if (fittingBefore === null) return;
    const fitting = this.fittingShare();
    // The entry may also have evicted keys to meet the old limit, but that only raises the fraction
    // that fits. So if the fraction has dropped, the new settings are the cause.
    if (fitting > 1 / 2 || fitting >= fittingBefore) return;
    const { state, logger, onMostLost } = this.options;
    onMostLost(index, Math.ceil(state.machine.keyspace.size * (1 - fitting)));
    if (index <= this.options.replayThrough) return;
    const { maxmemory, maxkeys, usedBytes, size: keys } = state.machine.keyspace;
    logger.warn(
      { index, maxmemory, usedBytes, maxkeys, keys },
      'evicting most keys because they no longer fit within maxmemory or maxkeys. If this ' +
        "is a mistake, raise the limit now, and recover the keys with 'tgcache-node backup " +
        `extract --before ${index}'`,
    );
  }

  /** Returns the fraction of the keys that fit within maxmemory and maxkeys, or stay anyway. */
  private fittingShare(): number {
    const { maxmemory, maxkeys, usedBytes, size, unevictable } =
      this.options.state.machine.keyspace;
    if (size === 0) return 1;
    const fitting = Math.min(1, maxmemory / usedBytes || 1, maxkeys / size || 1);
    return Math.max(fitting, unevictable.keys / size);
  }
}
