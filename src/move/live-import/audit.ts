/**
 * Covers everything in a live import that isn't an individual key. It copies functions, users and
 * search indexes, checks for unsupported databases, evictions and slot migrations in a source Redis
 * Cluster, and records any resulting losses in the ledger.
 */

import { z } from 'zod';
import { CommandError } from '../../admin/command-error.js';
import { Choice } from '../import/choice.js';
import type { ClusterWriter } from '../import/cluster-writer.js';
import type { ImportOptions } from '../import/import-options.js';
import { Evictions } from '../losses/evictions.js';
import type { LossLedger } from '../losses/loss-ledger.js';
import type { Sources } from '../source/both-sides.js';
import type { Scope } from '../source/changes.js';
import { databasesOutside } from '../source/databases.js';
import type { SourceReader } from '../source/source-reader.js';
import { slotsOf } from '../source/source-server.js';
import { FunctionCopier } from './functions.js';
import { IndexCopier } from './search-indexes.js';
import { UserCopier } from './users.js';

/** The state that a resumed import needs. Everything else is rediscovered. */
export const savedAuditSchema = z.object({
  /** The cluster's eviction count and the sources' slot assignment when the import began. */
  basis: z.string(),
  /**
   * What has been copied so far: library names, each index's name and definition, and each user's
   * name and a digest of its rules.
   */
  libraries: z.array(z.string()),
  indexes: z.array(z.tuple([z.string(), z.string()])).default([]),
  users: z.array(z.tuple([z.string(), z.string()])),
});
export type SavedAudit = z.infer<typeof savedAuditSchema>;

const again = 'press Ctrl-C, and run the same command again.';

export interface AuditOptions extends Sources {
  readonly request: ImportOptions;
  readonly writer: ClusterWriter;
  /** One for each source. */
  readonly readers: readonly SourceReader[];
  readonly scope: Scope;
  readonly ledger: LossLedger;
}

export class Audit {
  /** Each shard has users and functions of its own. */
  private readonly users: readonly UserCopier[];
  private readonly functions: readonly FunctionCopier[];
  private readonly indexes: readonly IndexCopier[];
  private readonly evictions: Evictions;
  /** True without `--match` and `--db`. Only then are functions, users and indexes copied. */
  private readonly isWhole: boolean;
  /** The source cluster's slot assignment when the import began. */
  private slots = '';
  /** The eviction count and `slots` at that time. If either differs later, keys may be missing. */
  private basis = '';
  /** The source's databases that the cluster lacked at the last check. */
  private databases: readonly number[] = [];
  private last: Promise<unknown> = Promise.resolve();

  constructor(private readonly options: AuditOptions) {
    const { request, sources, ledger, writer } = options;
    this.isWhole = new Choice(request).isAll;
    const { shards } = writer;
    const [{ user }, replaces] = [sources[0]!.login, request.replace === true];
    this.users = shards.map((shard) => new UserCopier(shard, ledger.part(), user));
    this.functions = shards.map((shard) => new FunctionCopier(shard, ledger.part(), replaces));
    this.indexes = shards.map((shard, at) => {
      const isOwn = (name: Buffer) => writer.destination.ownerOf(name) === at;
      return new IndexCopier(() => shard.another(), ledger.part(), isOwn);
    });
    this.evictions = new Evictions(shards, ledger, `Raise maxmemory and maxkeys, ${again}`);
  }

  /** Messages about users and passwords that the operator must act on before the switch. */
  get notes(): string[] {
    return [...new Set(this.users.flatMap(({ note }) => note ?? []))];
  }

  /** Call it before any key is copied. */
  async begin(): Promise<void> {
    this.slots = await this.readSlots();
    this.basis = `${await this.evictions.begin()} ${this.slots}`;
  }

  save(): SavedAudit {
    const { basis, functions, users } = this;
    const libraries = [...new Set(functions.flatMap(({ copied }) => [...copied]))];
    return {
      basis,
      libraries,
      indexes: this.indexes.flatMap(({ copied }) => [...copied]),
      users: [...new Map(users.flatMap(({ copied }) => [...copied]))],
    };
  }

  /**
   * Restores the saved state. Returns false if evictions or slot migrations since then may have
   * lost keys.
   */
  restore({ basis, libraries, users, indexes }: SavedAudit): boolean {
    for (const { copied } of this.indexes) {
      for (const [name, definition] of indexes) copied.set(name, definition);
    }
    for (const { copied } of this.functions) for (const name of libraries) copied.add(name);
    for (const { copied } of this.users)
      for (const [name, digest] of users) copied.set(name, digest);
    return basis === this.basis;
  }

  /** Throws CommandError if a source has keys in databases that the cluster lacks. */
  async refuseOtherDatabases(): Promise<void> {
    const missing = await this.otherDatabases();
    if (missing.length === 0) return;
    throw new CommandError(
      `the cluster has no database ${missing.join(', ')}: choose others with --db, as in --db ` +
        `${missing[0]}:1`,
    );
  }

  /** Called by a source's `Follower`, which is what learns that functions have changed. */
  async copyFunctions(source: string, reader: SourceReader): Promise<void> {
    if (!this.isWhole) return;
    await this.inTurn(async () => {
      for (const copier of this.functions) await copier.copy(source, reader);
    });
  }

  /** Call it regularly, and before each claim of success. */
  run(): Promise<void> {
    return this.inTurn(async () => {
      const { request, readers } = this.options;
      const copying = this.isWhole ? this.users.map((copier) => copier.copy(readers)) : [];
      const names = [...new Set((await Promise.all(copying)).flat())];
      if (names.length > 0) request.operator.say(`Users copied: ${names.join(', ')}`);
      const indexing = this.isWhole ? this.indexes.map((copier) => copier.copy(readers)) : [];
      const indexes = (await Promise.all(indexing)).flat();
      if (indexes.length > 0) {
        request.operator.say(`Indexes copied, without aliases and synonyms: ${indexes.join(', ')}`);
      }
      await Promise.all([this.checkDatabases(), this.checkSlots(), this.evictions.check()]);
      const { destination } = this.options.writer;
      if (destination.isSharded) await destination.checkUnchanged();
    });
  }

  /** Runs `work` once all earlier work has finished. A failure only affects its own caller. */
  private inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.last.then(work, work);
    this.last = done;
    return done;
  }

  private async otherDatabases(): Promise<number[]> {
    const { request, readers, scope } = this.options;
    const found = await Promise.all(readers.map((each) => databasesOutside(each, scope, request)));
    return [...new Set(found.flat())];
  }

  private async checkDatabases(): Promise<void> {
    const { ledger } = this.options;
    const databases = await this.otherDatabases();
    for (const database of this.databases) {
      if (!databases.includes(database)) ledger.resolve({ kind: 'database', database });
    }
    for (const database of databases) {
      ledger.lose(
        { kind: 'database', database },
        `the keys in database ${database} are left out, because the cluster has no such database`,
        'Move these keys to other databases at the source, or select databases with --db.',
      );
    }
    this.databases = databases;
  }

  /**
   * Records a loss if the source's slots have migrated. Changes to a key in transit between two
   * masters are missed, and new masters aren't followed.
   */
  private async checkSlots(): Promise<void> {
    const slots = await this.readSlots();
    if (slots === this.slots && !slots.includes('[')) return;
    this.options.ledger.lose(
      { kind: 'other', name: 'slots' },
      "slots have moved between the source's masters, so keys in those slots may be out of date",
      `Once all slot migrations have finished, ${again} Add --replace if it asks for that.`,
    );
  }

  private async readSlots(): Promise<string> {
    const { readers, server } = this.options;
    // Ask every master, because each learns about changes to its own slots before the others do.
    const slots = server.isCluster ? await Promise.all(readers.map(slotsOf)) : [];
    return [...new Set(slots.flat())].sort().join();
  }
}
