/**
 * Assembles the components that copy keys from one source, and resumes their saved progress. An
 * import from a Redis Cluster has one of these per master.
 */

import path from 'node:path';
import type { ClusterWriter } from '../import/cluster-writer.js';
import type { LossLedger } from '../losses/loss-ledger.js';
import type { Position, Scope } from '../source/changes.js';
import { CommandKeys } from '../source/command-keys.js';
import type { Source } from '../source/source.js';
import type { SourceReader } from '../source/source-reader.js';
import type { SourceServer } from '../source/source-server.js';
import { UnreportedChanges } from '../source/unreported-changes.js';
import type { Audit } from './audit.js';
import { Follower, type FollowerOptions } from './follower.js';
import { KeyCopier } from './key-copier.js';
import { LargeValues } from './large-values.js';
import { type Saved, SavedProgress } from './saved-progress.js';
import { SourceHistory } from './source-history.js';

export interface SourceImportOptions {
  readonly source: Source;
  readonly server: SourceServer;
  readonly reader: SourceReader;
  readonly writer: ClusterWriter;
  readonly scope: Scope;
  readonly match: string | null;
  /** The `--db` options. Here they only serve to identify the import in its progress file. */
  readonly db: readonly unknown[];
  /** The path of the progress file, or undefined for the default. */
  readonly state: string | undefined;
  /** False if the source is one of the masters of a Redis Cluster. */
  readonly isOnlySource: boolean;
  /** True with `--replace`, which makes the cluster a copy of the source whatever either holds. */
  readonly replaces: boolean;
  /** Calls mayContinue() in foreign-changes.ts. */
  readonly mayContinue: (saved: Saved) => Promise<boolean>;
  readonly ledger: LossLedger;
  readonly audit: Audit;
  readonly onWarning: (message: string) => void;
}

type FollowingOptions = Pick<FollowerOptions, 'announce' | 'check' | 'hasOthers' | 'rate'>;

export class SourceImport {
  readonly source: Source;
  readonly reader: SourceReader;
  readonly progress: SavedProgress;
  follower: Follower | null = null;
  /** The value for `Saved.cluster`. */
  private cluster = '';
  private position: Position | null = null;

  constructor(private readonly options: SourceImportOptions) {
    const { audit, db, isOnlySource, match, reader, source, state, ledger } = options;
    this.source = source;
    this.reader = reader;
    const name = source.name.replaceAll(/[^\w.-]/g, '-');
    const usual = `tgcache-import-${name}.json`;
    const file = state === undefined ? usual : isOnlySource ? state : `${state}-${name}`;
    const what = JSON.stringify([source.name, match, db]);
    const findings = () => ({ ...audit.save(), losses: ledger.save() });
    this.progress = new SavedProgress(path.resolve(file), what, findings);
  }

  /** Loads the saved progress. Returns true if the cluster is as an earlier import left it. */
  async resume(): Promise<boolean> {
    const { mayContinue, replaces, writer } = this.options;
    const saved = this.progress.read();
    const isKnown =
      saved !== null && (await writer.knows(saved.cluster)) && (await mayContinue(saved));
    this.cluster = isKnown ? saved.cluster : await writer.newSessions();
    this.position = isKnown && this.restore(saved) ? saved.position : null;
    // With --replace, we leave the source unset, which skips the check for a restart.
    if (isKnown && !replaces) this.progress.source = saved.source;
    return isKnown;
  }

  /**
   * Restores an earlier import's losses and audit. Returns false if all keys must be copied again.
   */
  private restore({ findings }: Saved): boolean {
    const { audit, replaces, ledger } = this.options;
    if (findings === undefined || !audit.restore(findings)) return false;
    if (replaces && findings.losses.length > 0) return false;
    ledger.restore(findings.losses);
    return true;
  }

  async commandKeys(): Promise<CommandKeys> {
    return new CommandKeys(await this.reader.must(0, ['COMMAND']));
  }

  begin(keys: CommandKeys, options: FollowingOptions): Follower {
    const { cluster, position, progress, reader, source } = this;
    const { audit, isOnlySource, match, onWarning, scope, server, ledger, writer } = this.options;
    const large = new LargeValues(reader, writer, server.isValkey, writer.destination.hashTagFor);
    const common = { source, scope, onWarning, ledger, large };
    const copyFunctions = () => audit.copyFunctions(source.name, reader);
    const { canScanTypes } = server;
    const history = new SourceHistory(reader, source.name, progress);
    this.follower = new Follower({
      ...common,
      ...options,
      keys,
      progress,
      cluster,
      from: position,
      copier: new KeyCopier({
        ...common,
        source: reader,
        writer,
        match,
        isOnlySource,
        copyFunctions,
      }),
      unreported: new UnreportedChanges({ reader, keys, scope, match, canScanTypes }),
      send: (words) => writer.run(words),
      latestOffset: () => reader.offset(),
      // A Redis Cluster replaces a failed master by itself, so its history isn't checked.
      checkHistory: async (known) => (isOnlySource ? history.check(known) : undefined),
    });
    return this.follower;
  }

  close(): void {
    this.options.writer.close();
  }
}
