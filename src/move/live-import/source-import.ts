/** All parts that copy the keys of one source, which may be one master of a Redis Cluster. */
import path from 'node:path';
import { parseInfo } from '../../admin/client/info.js';
import type { OnceWriter } from '../../admin/client/once-writer.js';
import type { Position, Scope } from '../source/changes.js';
import { CommandKeys } from '../source/command-keys.js';
import type { Source } from '../source/source.js';
import { SourceReader } from '../source/source-reader.js';
import { Follower, type FollowerOptions } from './follower.js';
import { KeyCopier } from './key-copier.js';
import { type Saved, SavedProgress } from './saved-progress.js';
import { SourceHistory } from './source-history.js';

export interface SourceImportOptions {
  readonly source: Source;
  readonly writer: OnceWriter;
  readonly scope: Scope;
  readonly match: string | null;
  readonly db: readonly unknown[];
  /** The file of the progress, or undefined for the usual one. */
  readonly state: string | undefined;
  readonly isOnlySource: boolean;
  /** Whether the cluster becomes a copy of the source, whatever each of them has. */
  readonly replaces: boolean;
  /** Whether the import may continue, because nobody has changed the keys in the cluster since. */
  readonly mayContinue: (saved: Saved) => Promise<boolean>;
  /** Receives a line for each key that cannot be copied. */
  readonly onLeftOut: (line: string) => void;
  readonly onTrouble: (message: string) => void;
}

type FollowingOptions = Pick<
  FollowerOptions,
  'announce' | 'check' | 'hasOthers' | 'rate' | 'takesFunctions'
>;

export class SourceImport {
  readonly source: Source;
  readonly reader: SourceReader;
  readonly progress: SavedProgress;
  follower: Follower | null = null;
  private cluster = '';
  private position: Position | null = null;

  constructor(private readonly options: SourceImportOptions) {
    const { db, isOnlySource, match, onTrouble, source, state } = options;
    this.source = source;
    this.reader = new SourceReader(source, onTrouble);
    this.reader.isInCluster = !isOnlySource;
    const name = source.name.replaceAll(/[^\w.-]/g, '-');
    const usual = `tgcache-import-${name}.json`;
    const file = state === undefined ? usual : isOnlySource ? state : `${state}-${name}`;
    this.progress = new SavedProgress(path.resolve(file), JSON.stringify([source.name, match, db]));
  }

  /** Returns whether the cluster has the keys of an earlier import, as that has left them. */
  async resume(): Promise<boolean> {
    const { mayContinue, replaces, writer } = this.options;
    const saved = this.progress.read();
    const isKnown =
      saved !== null && (await writer.knows(saved.cluster)) && (await mayContinue(saved));
    this.cluster = isKnown ? saved.cluster : await writer.newSession();
    this.position = isKnown ? saved.position : null;
    if (isKnown && !replaces) this.progress.source = saved.source;
    return isKnown;
  }

  async commandKeys(): Promise<CommandKeys> {
    return new CommandKeys(await this.reader.must(0, ['COMMAND']));
  }

  begin(keys: CommandKeys, options: FollowingOptions): Follower {
    const { cluster, position, progress, reader, source } = this;
    const { isOnlySource, match, onLeftOut, onTrouble, scope, writer } = this.options;
    const common = { source, scope, onTrouble, onLeftOut };
    const history = new SourceHistory(reader, source.name, progress);
    this.follower = new Follower({
      ...{ ...common, ...options, keys, progress, cluster, from: position },
      copier: new KeyCopier({ ...common, source: reader, writer, match, isOnlySource }),
      send: (words) => writer.run(words),
      latestOffset: () => reader.offset(),
      // A Redis Cluster replaces a master that has failed.
      checkHistory: async (known) => (isOnlySource ? history.check(known) : undefined),
    });
    return this.follower;
  }

  /** Returns how many keys the cluster has evicted since it was created. */
  async evictedKeys(): Promise<number> {
    const info = parseInfo(String(await this.options.writer.ask(['INFO', 'stats'])));
    return Number(info.get('evicted_keys'));
  }

  close(): void {
    this.reader.close();
    this.options.writer.close();
  }
}
