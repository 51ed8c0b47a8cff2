/** Copies the present state of keys from a source to the cluster. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { OnceWriter } from '../../admin/client/once-writer.js';
import { CommandError } from '../../admin/command-error.js';
import type { Word } from '../../resp/words.js';
import { shownKey } from '../rdb/shown-key.js';
import type { Changes, DatabaseChanges, Scope } from '../source/changes.js';
import { type FoundState, type SourceReader, scan } from '../source/source-reader.js';

/** At most this many keys are read at once, and fewer if they are long. */
const keysAtOnce = 500;
const bytesAtOnce = 8 * 1024 * 1024;
const pauseMs = 1000;
/** At most this many refused keys are remembered, so that each one is reported only once. */
const leftOutMax = 100_000;
/** The cluster may accept the key later. */
const lacksSpace = /^(OOM|BUSY) /;

export interface CopierOptions {
  readonly source: Pick<SourceReader, 'isEmpty' | 'missing' | 'must' | 'names' | 'states'>;
  readonly writer: Pick<OnceWriter, 'ask' | 'select' | 'write'>;
  readonly scope: Scope;
  /** The pattern of --match, or null. */
  readonly match: string | null;
  /** Whether no other source has keys in the same databases of the cluster. */
  readonly isOnlySource: boolean;
  /** Receives a line for each key that the cluster refuses. */
  readonly onLeftOut: (line: string) => void;
  readonly onTrouble: (message: string) => void;
}

export class KeyCopier {
  private usualBytes = 0;
  private target = -1;
  private readonly leftOut = new Set<string>();

  constructor(private readonly options: CopierOptions) {}

  /** Copies all changes. Repeating it is harmless. `onCopied` gets a number of keys. */
  async copyChanges(changes: Changes, onCopied: (keys: number) => void): Promise<void> {
    if (changes.haveFunctionsChanged) await this.copyFunctions();
    for (const [database, changed] of changes.databases) {
      const mayBeEmpty = changed.isEmptied || !changes.areSomeMissed;
      await this.copyDatabase(database, changed, mayBeEmpty, onCopied);
    }
  }

  private async copyDatabase(
    database: number,
    { isEmptied, isUnknown, names }: DatabaseChanges,
    mayBeEmpty: boolean,
    onCopied: (keys: number) => void,
  ): Promise<void> {
    const { match, isOnlySource, source, writer } = this.options;
    if (isEmptied && !isUnknown && match === null && isOnlySource) {
      await this.select(database);
      const reply = await writer.write(['FLUSHDB']);
      if (reply instanceof Error) throw new CommandError(`FLUSHDB: ${reply.message}`);
    } else if (isEmptied || isUnknown) await this.deleteMissing(database, mayBeEmpty);
    if (isUnknown) {
      for await (const page of source.names(database, match)) await this.copy(database, page);
      // A key may have existed when it was compared, and have expired before it was copied. While
      // the source holds writes, it reports no expired keys.
      await this.deleteMissing(database, mayBeEmpty);
    }
    await this.copy(database, [...names], onCopied);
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
    if (state === 'elsewhere') return;
    const { onLeftOut, onTrouble, writer } = this.options;
    const key = Buffer.from(name, 'latin1');
    const id = `${database} ${name}`;
    const command: readonly Word[] =
      state === null
        ? ['DEL', key]
        : ['RESTORE', key, state.due, state.payload, 'ABSTTL', 'REPLACE'];
    for (;;) {
      const reply = await writer.write(command);
      if (!(reply instanceof Error)) {
        this.leftOut.delete(id);
        return;
      }
      if (!lacksSpace.test(reply.message)) {
        // The cluster must not keep an older value.
        await writer.write(['DEL', key]);
        if (!this.leftOut.has(id)) onLeftOut(`'${shownKey(key)}' was refused: ${reply.message}`);
        if (this.leftOut.size < leftOutMax) this.leftOut.add(id);
        return;
      }
      onTrouble(`the cluster refuses keys: ${reply.message}`);
      await sleep(pauseMs);
    }
  }

  /**
   * Deletes the keys that the source does not have. A source may have restarted without its files.
   * So if it has no keys at all, and `mayBeEmpty` is false, this throws CommandError instead.
   */
  async deleteMissing(database: number, mayBeEmpty: boolean): Promise<void> {
    const { match, scope, source, writer } = this.options;
    await this.select(database);
    for await (const page of scan((words) => writer.ask(words), match)) {
      const names = page.filter((name) => scope.isWanted(Buffer.from(name, 'latin1')));
      const missing = await source.missing(database, names);
      if (missing.length > 0 && !mayBeEmpty && (await source.isEmpty())) {
        throw new CommandError(
          'the source has no keys, as after a restart without its files. The cluster keeps its ' +
            'own. If it should have none, send it FLUSHALL, and run the same command again',
        );
      }
      await this.copy(database, missing);
    }
  }

  private async copyFunctions(): Promise<void> {
    const { onLeftOut, source, writer } = this.options;
    const payload = await source.must(0, ['FUNCTION', 'DUMP']);
    const reply = await writer.write(['FUNCTION', 'RESTORE', payload as Buffer, 'FLUSH']);
    if (reply instanceof Error) onLeftOut(`the functions were refused: ${reply.message}`);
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

const lengthOf = (state: FoundState) =>
  state === null || state === 'elsewhere' ? 0 : state.payload.length;
