/** Copies the present state of keys from a source to the cluster. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { OnceWriter } from '../../admin/client/once-writer.js';
import { CommandError } from '../../admin/command-error.js';
import { newestLevel } from '../../levels.js';
import type { Word } from '../../resp/words.js';
import { kindOfDump } from '../../statemachine/api/payloads.js';
import { typeOfDump } from '../../statemachine/api/values.js';
import { shownKey } from '../rdb/shown-key.js';
import { nameOfKind } from '../rdb/value-shapes.js';
import type { Changes, DatabaseChanges, Scope } from '../source/changes.js';
import {
  type FoundState,
  type KeyState,
  type SourceReader,
  scan,
} from '../source/source-reader.js';
import type { Step } from '../source/steps.js';
import { loseKey, loseModuleData } from '../verdict/lost-keys.js';
import { keyIn, type Verdict } from '../verdict/verdict.js';
import type { LargeValues } from './large-values.js';
import { isAboutIndexes } from './search-indexes.js';

/** At most this many keys are read at once, and fewer if they are long. */
const keysAtOnce = 500;
const bytesAtOnce = 8 * 1024 * 1024;
const pauseMs = 1000;
/** The cluster may accept the key later. */
const lacksSpace = /^(OOM|BUSY) /;

export interface CopierOptions {
  readonly source: Pick<SourceReader, 'isEmpty' | 'missing' | 'names' | 'states'>;
  readonly writer: Pick<OnceWriter, 'select' | 'write'> & {
    readonly shards: readonly Pick<OnceWriter, 'ask'>[];
  };
  readonly large: LargeValues;
  readonly scope: Scope;
  /** The pattern of --match, or null. */
  readonly match: string | null;
  /** Whether no other source has keys in the same databases of the cluster. */
  readonly isOnlySource: boolean;
  /** Learns which keys the cluster refuses, and when they are deleted or copied after all. */
  readonly verdict: Verdict;
  readonly copyFunctions: () => Promise<void>;
  readonly onWarning: (message: string) => void;
}

export class KeyCopier {
  private usualBytes = 0;
  private target = -1;

  constructor(private readonly options: CopierOptions) {}

  /** Copies all changes. Call it once for them. `onCopied` gets a number of keys. */
  async copyChanges(changes: Changes, onCopied: (keys: number) => void): Promise<void> {
    const { copyFunctions, verdict } = this.options;
    if (changes.haveFunctionsChanged) await copyFunctions();
    for (const name of changes.moduleCommands) {
      if (!isAboutIndexes(name)) loseModuleData(verdict, `of ${name.toUpperCase()}`);
    }
    for (const [database, changed] of changes.databases) {
      const mayBeEmpty = changed.isEmptied || !changes.areSomeMissed;
      await this.copyDatabase(database, changed, mayBeEmpty, onCopied);
    }
  }

  private async copyDatabase(
    database: number,
    { isEmptied, isUnknown, names, steps }: DatabaseChanges,
    mayBeEmpty: boolean,
    onCopied: (keys: number) => void,
  ): Promise<void> {
    const { match, isOnlySource, large, source, verdict, writer } = this.options;
    if (isEmptied || isUnknown) {
      verdict.mendAll('key', database);
      large.forgetDatabase(database);
    }
    if (isEmptied && !isUnknown && match === null && isOnlySource) {
      await this.select(database);
      const reply = await writer.write(['FLUSHDB']);
      if (reply instanceof Error) throw new CommandError(`FLUSHDB: ${reply.message}`);
    } else if (isEmptied || isUnknown) await this.deleteMissing(database, mayBeEmpty, onCopied);
    if (isUnknown) {
      for await (const page of source.names(database, match)) {
        await this.copy(database, page, onCopied);
      }
      // A key may have existed when it was compared, and have expired before it was copied. While
      // the source holds writes, it reports no expired keys.
      await this.deleteMissing(database, mayBeEmpty, onCopied);
    }
    const repeated = await this.repeat(database, [...steps], onCopied);
    const others = [...names].filter((name) => !repeated.has(name));
    await this.copy(database, others, onCopied);
  }

  /** Repeats the changes of large values. Returns the keys for which that was possible. */
  private async repeat(
    database: number,
    all: readonly (readonly [string, readonly Step[]])[],
    onCopied: (keys: number) => void,
  ): Promise<ReadonlySet<string>> {
    const repeated = new Set<string>();
    for (let at = 0; at < all.length; at += keysAtOnce) {
      await this.select(database);
      const some = all.slice(at, at + keysAtOnce).map(async ([name, steps]) => {
        if (!(await this.options.large.repeat(database, name, steps))) return;
        repeated.add(name);
        onCopied(1);
      });
      await Promise.all(some);
    }
    return repeated;
  }

  /** Copies the present state of these keys. */
  async copy(
    database: number,
    names: readonly string[],
    onCopied: (keys: number) => void = () => {},
  ): Promise<void> {
    if (names.length === 0) return;
    await this.select(database);
    // The next keys are read while the previous ones are written.
    let writing = Promise.resolve();
    for (let at = 0; at < names.length; ) {
      const fitting = Math.floor(bytesAtOnce / Math.max(1, this.usualBytes));
      const some = names.slice(at, at + Math.min(keysAtOnce, Math.max(1, fitting)));
      const states = await this.options.source.states(database, some);
      await writing;
      writing = this.write(database, some, states).then(() => onCopied(some.length));
      // If reading fails, this failure does not count.
      writing.catch(() => {});
      at += some.length;
    }
    await writing;
  }

  private async write(
    database: number,
    names: readonly string[],
    states: readonly FoundState[],
  ): Promise<void> {
    const bytes = states.reduce((sum, state) => sum + lengthOf(state), 0);
    this.usualBytes = bytes / names.length;
    await Promise.all(names.map((name, at) => this.writeKey(database, name, states[at]!)));
  }

  private async writeKey(database: number, name: string, state: FoundState): Promise<void> {
    const { large, onWarning, verdict, writer } = this.options;
    large.forget(database, name);
    if (state === 'elsewhere') return;
    const key = Buffer.from(name, 'latin1');
    const command: readonly Word[] =
      state === null
        ? ['DEL', key]
        : ['RESTORE', key, state.due, state.payload, 'ABSTTL', 'REPLACE'];
    for (;;) {
      const reply = await writer.write(command);
      if (!(reply instanceof Error)) {
        large.copied(database, name, state);
        return verdict.mend(keyIn(database, name));
      }
      if (!lacksSpace.test(reply.message)) {
        loseKey(verdict, database, name, `'${shownKey(key)}' ${whyRefused(state, reply)}`);
        // The cluster must not keep an older value.
        await writer.write(['DEL', key]);
        return;
      }
      onWarning(`the cluster refuses keys: ${reply.message}`);
      await sleep(pauseMs);
    }
  }

  /**
   * Deletes the keys that the source does not have. A source may have restarted without its files.
   * So if it has no keys at all, and `mayBeEmpty` is false, this throws CommandError instead.
   */
  async deleteMissing(
    database: number,
    mayBeEmpty: boolean,
    onCopied: (keys: number) => void = () => {},
  ): Promise<void> {
    const { scope, source } = this.options;
    await this.select(database);
    for await (const page of this.namesInCluster()) {
      const names = page.filter((name) => scope.isWanted(Buffer.from(name, 'latin1')));
      const missing = await source.missing(database, names);
      if (missing.length > 0 && !mayBeEmpty && (await source.isEmpty())) {
        throw new CommandError(
          'the source has no keys, perhaps because it restarted without its files. The ' +
            "cluster's keys were kept. To delete them too, send FLUSHALL to the cluster and " +
            'run the same command again',
        );
      }
      await this.copy(database, missing);
      onCopied(missing.length);
    }
  }

  private async *namesInCluster(): AsyncGenerator<string[], void, void> {
    const { match, writer } = this.options;
    for (const shard of writer.shards) yield* scan((words) => shard.ask(words), match);
  }

  /** Selects the database of the cluster for the keys of this database of the source. */
  private async select(database: number): Promise<void> {
    const target = this.options.scope.databaseOf(database)!;
    if (target === this.target) return;
    const reply = await this.options.writer.select(String(target));
    if (reply instanceof Error) throw new CommandError(`database ${target}: ${reply.message}`);
    this.target = target;
  }

  /** Others have used the writer. */
  forgetDatabase(): void {
    this.target = -1;
  }
}

/** RESTORE says of a value of an unknown kind only that its format is bad. */
function whyRefused(state: KeyState | null, { message }: Error): string {
  if (state === null || typeOfDump(state.payload) !== null) return `was refused: ${message}`;
  return `is ${nameOfKind(kindOfDump(state.payload, newestLevel()))}, which is not supported`;
}

const lengthOf = (state: FoundState) =>
  state === null || state === 'elsewhere' ? 0 : state.payload.length;
