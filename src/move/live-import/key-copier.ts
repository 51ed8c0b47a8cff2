/** Copies the current state of changed keys from a source to the cluster, with DUMP and RESTORE. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { OnceWriter } from '../../admin/client/once-writer.js';
import { CommandError } from '../../admin/command-error.js';
import { tooNewPhrase } from '../../client/refusal-texts.js';
import type { Reply } from '../../resp/reply.js';
import { bitmapKind, openDump } from '../../statemachine/api/payloads.js';
import { typeOfDump } from '../../statemachine/api/values.js';
import { keyIn, type LossLedger } from '../losses/loss-ledger.js';
import { loseKey, loseModuleData } from '../losses/lost-keys.js';
import { blessedKeysIn, blessing, lacksKey } from '../rdb/blessings.js';
import { shownKey } from '../rdb/shown-key.js';
import { nameOfKind, whyBitmapIsLeftOut } from '../rdb/value-shapes.js';
import type { Changes, DatabaseChanges, Scope } from '../source/changes.js';
import {
  type FoundState,
  type KeyState,
  type SourceReader,
  scan,
} from '../source/source-reader.js';
import type { Step } from '../source/steps.js';
import type { LargeValues } from './large-values.js';
import { isAboutIndexes } from './search-indexes.js';

/** Maximum number of keys per batch. Batches of large values are limited by `bytesAtOnce`. */
const keysAtOnce = 500;
const bytesAtOnce = 8 * 1024 * 1024;
const pauseMs = 1000;
/** Matches temporary errors, after which the write is retried. */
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
  /** Records the keys that the cluster refuses, until they are deleted or successfully copied. */
  readonly ledger: LossLedger;
  readonly copyFunctions: () => Promise<void>;
  readonly onWarning: (message: string) => void;
}

export class KeyCopier {
  /** The average value size in the last batch, which determines the size of the next. */
  private usualBytes = 0;
  /** The cluster database that the writer has selected, or -1 if that isn't known. */
  private target = -1;

  constructor(private readonly options: CopierOptions) {}

  /**
   * Copies one round of changes, and must be called once per round. `onCopied` reports progress as
   * a number of keys.
   */
  async copyChanges(changes: Changes, onCopied: (keys: number) => void): Promise<void> {
    const { copyFunctions, ledger } = this.options;
    if (changes.haveFunctionsChanged) await copyFunctions();
    for (const name of changes.moduleCommands) {
      if (!isAboutIndexes(name)) loseModuleData(ledger, `of ${name.toUpperCase()}`);
    }
    for (const [database, changed] of changes.databases) {
      // An empty source is only plausible if we saw it being flushed, or missed none of its
      // changes.
      const mayBeEmpty = changed.isEmptied || !changes.areSomeMissed;
      await this.copyDatabase(database, changed, mayBeEmpty, onCopied);
    }
  }

  /** Copies one database's changes. */
  private async copyDatabase(
    database: number,
    { isEmptied, isUnknown, names, steps }: DatabaseChanges,
    mayBeEmpty: boolean,
    onCopied: (keys: number) => void,
  ): Promise<void> {
    const { match, isOnlySource, large, source, ledger, writer } = this.options;
    if (isEmptied || isUnknown) {
      ledger.resolveAll('key', database);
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
      // Check again, because a key may have expired between the first check and the copy. A source
      // that has paused its writes doesn't report expired keys.
      await this.deleteMissing(database, mayBeEmpty, onCopied);
    }
    const repeated = await this.repeat(database, [...steps], onCopied);
    const others = [...names].filter((name) => !repeated.has(name));
    await this.copy(database, others, onCopied);
  }

  /** Replays the commands that changed large values. Returns the keys for which that succeeded. */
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
      // Avoid an unhandled rejection if the next read throws before this write is awaited.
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
    const { large, onWarning, ledger, writer } = this.options;
    // Until the write succeeds, it isn't known which changes the cluster's value includes.
    large.forget(database, name);
    if (state === 'elsewhere') return;
    const key = Buffer.from(name, 'latin1');
    for (;;) {
      const reply = await (state === null ? writer.write(['DEL', key]) : this.restore(key, state));
      if (!(reply instanceof Error)) {
        large.copied(database, name, state);
        return ledger.resolve(keyIn(database, name));
      }
      if (!lacksSpace.test(reply.message)) {
        loseKey(ledger, database, name, `'${shownKey(key)}' ${whyRefused(state, reply)}`);
        // The cluster must not keep an older value.
        await writer.write(['DEL', key]);
        return;
      }
      onWarning(`the cluster refuses keys: ${reply.message}`);
      await sleep(pauseMs);
    }
  }

  private async restore(key: Buffer, { due, payload, isBlessed }: KeyState): Promise<Reply> {
    const { writer } = this.options;
    const restoring = writer.write(['RESTORE', key, due, payload, 'ABSTTL', 'REPLACE']);
    if (isBlessed === undefined) return restoring;
    // RESTORE keeps the blessing of the key that it replaces, so that may have to be cleared.
    const [reply, blessed] = await Promise.all([restoring, writer.write(blessing(key, isBlessed))]);
    if (reply instanceof Error || !(blessed instanceof Error) || lacksKey(blessed)) return reply;
    // A cluster that can't use BLESS yet has no blessing to clear.
    return !isBlessed && blessed.message.includes(tooNewPhrase) ? reply : blessed;
  }

  /** Yields the names of the cluster's blessed keys. */
  async *blessedNames(database: number): AsyncGenerator<string[], void, void> {
    await this.select(database);
    for (const shard of this.options.writer.shards) {
      if (!blessedKeysIn(await shard.ask(['INFO', 'stats']))) continue;
      yield* scan(([, cursor]) => shard.ask(['BLESS', 'SCAN', cursor!, 'NO-EVICT']), null);
    }
  }

  /**
   * Deletes the cluster's keys that the source doesn't have. If the source has no keys at all and
   * `mayBeEmpty` is false, it throws CommandError instead, because the source may have restarted
   * without its data files.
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

  /** Selects the cluster database that this source database maps to. */
  private async select(database: number): Promise<void> {
    const target = this.options.scope.databaseOf(database)!;
    if (target === this.target) return;
    const reply = await this.options.writer.select(String(target));
    if (reply instanceof Error) throw new CommandError(`database ${target}: ${reply.message}`);
    this.target = target;
  }

  /** Call this after other code has used the writer, and may have selected another database. */
  forgetDatabase(): void {
    this.target = -1;
  }
}

/** Explains a refusal. For an unsupported type, RESTORE would only say that the payload is bad. */
function whyRefused(state: KeyState | null, { message }: Error): string {
  const refused = `was refused: ${message}`;
  if (state === null) return refused;
  const value = openDump(state.payload);
  if (value.kind === bitmapKind) return whyBitmapIsLeftOut(value.number()) ?? refused;
  if (typeOfDump(state.payload) !== null) return refused;
  return `is ${nameOfKind(value.kind)}, which is not supported`;
}

const lengthOf = (state: FoundState) =>
  state === null || state === 'elsewhere' ? 0 : state.payload.length;
