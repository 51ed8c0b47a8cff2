/**
 * Finds the changes for which a source sends no keyspace events, by polling INFO commandstats to
 * see which commands have run. If that leaves any doubt, all keys are copied again at the end of
 * the import.
 */

import { parseInfo } from '../../admin/client/info.js';
import type { Changes, Scope } from './changes.js';
import type { CommandKeys } from './command-keys.js';
import { hasEvents } from './events-setting.js';
import type { SourceReader } from './source-reader.js';

/** These commands replace whole databases. */
const ofDatabases = new Set(['flushdb', 'flushall', 'swapdb', 'replicaof', 'slaveof']);

/** How often each command has run. */
type Calls = ReadonlyMap<string, number>;

export interface UnreportedOptions {
  readonly reader: Pick<SourceReader, 'ask' | 'names'>;
  readonly keys: Pick<CommandKeys, 'isForeignWrite' | 'isWrite'>;
  readonly scope: Scope;
  /** The SCAN pattern of the keys to import, or null for all keys. */
  readonly match: string | null;
  readonly canScanTypes: boolean;
}

export class UnreportedChanges {
  /** Null if the source does not show its statistics. */
  private calls: Calls | null = null;
  /** True if any key may have changed without an event. */
  private isAnyKeySuspected = false;
  /** True if streams may have changed without an event. */
  private areStreamsSuspected = false;

  constructor(private readonly options: UnreportedOptions) {}

  /** Call it before all keys are copied. */
  async begin(): Promise<void> {
    this.calls = await this.readCalls();
    this.isAnyKeySuspected = false;
    this.areStreamsSuspected = false;
  }

  /**
   * The periodic check. It marks the functions as changed, marks all keys after a flush or swap,
   * and notes what `findAll` will have to add.
   */
  async findSome(changes: () => Changes): Promise<void> {
    const { keys, reader } = this.options;
    const [calls, areEventsOn] = await Promise.all([this.readCalls(), hasEvents(reader)]);
    const before = this.calls;
    this.calls = calls;
    changes().suspectFunctions();
    // Our own INFO calls increase this count, so if it hasn't grown, the statistics were reset.
    const isCounted = (calls?.get('info') ?? 0) > (before?.get('info') ?? 0);
    if (!areEventsOn || !isCounted || before === null) this.isAnyKeySuspected = true;
    if (calls === null || before === null) return;
    for (const [name, count] of calls) {
      if (count === (before.get(name) ?? 0)) continue;
      // After missed events, the import refuses to empty a database to match an empty source. Here
      // a flush or swap explains that, so allow it.
      if (ofDatabases.has(name)) changes().suspectAll({ areSomeMissed: false });
      // CONFIG SET may have turned events off for a while, and a foreign write may not send any.
      else if (name === 'config|set' || keys.isForeignWrite(name)) this.isAnyKeySuspected = true;
      // Most commands of consumer groups cause no events.
      else if (/^x(?!add$)/.test(name) && keys.isWrite(name)) this.areStreamsSuspected = true;
    }
  }

  /**
   * The final check, which adds everything that may have changed without an event. It calls
   * `onProgress` after each page of keys.
   */
  async findAll(changes: () => Changes, onProgress: () => void): Promise<void> {
    const { canScanTypes, match, reader, scope } = this.options;
    await this.findSome(changes);
    if (this.isAnyKeySuspected || (this.areStreamsSuspected && !canScanTypes)) {
      return changes().suspectAll();
    }
    for (const database of this.areStreamsSuspected ? scope.databases : []) {
      for await (const page of reader.names(database, match, 'stream')) {
        for (const name of page) changes().takeKey(database, name);
        onProgress();
      }
    }
  }

  private async readCalls(): Promise<Calls | null> {
    const [reply] = await this.options.reader.ask(0, [['INFO', 'commandstats']]);
    if (reply instanceof Error) return null;
    // A line is like cmdstat_xack:calls=3,usec=20.
    const calls = [...parseInfo(String(reply))].map(
      ([name, text]) => [name.replace('cmdstat_', ''), Number(/\d+/.exec(text)?.[0])] as const,
    );
    return calls.length === 0 ? null : new Map(calls);
  }
}
