/**
 * Brings the verdict of a live import up to date about all that is not a single key: functions,
 * users, databases, search indexes, evictions, and the slots of a Redis Cluster.
 */

import { z } from 'zod';
import { CommandError } from '../../admin/command-error.js';
import { Choice } from '../import/choice.js';
import type { ClusterWriter } from '../import/cluster-writer.js';
import type { ImportOrder } from '../import/import-order.js';
import type { Sources } from '../source/both-sides.js';
import type { Scope } from '../source/changes.js';
import { databasesOutside } from '../source/databases.js';
import type { SourceReader } from '../source/source-reader.js';
import { slotsOf } from '../source/source-server.js';
import { Evictions } from '../verdict/evictions.js';
import type { Verdict } from '../verdict/verdict.js';
import { FunctionCopier } from './functions.js';
import { IndexCopier } from './search-indexes.js';
import { UserCopier } from './users.js';

/** What the next import must know. It finds all else again. */
export const savedAuditSchema = z.object({
  /** The evictions of the cluster and the slots of the sources when the keys were copied. */
  basis: z.string(),
  libraries: z.array(z.string()),
  indexes: z.array(z.tuple([z.string(), z.string()])).default([]),
  users: z.array(z.tuple([z.string(), z.string()])),
});
export type SavedAudit = z.infer<typeof savedAuditSchema>;

const again = 'press Ctrl-C, and run the same command again.';

export interface AuditOptions extends Sources {
  readonly order: ImportOrder;
  readonly writer: ClusterWriter;
  /** One for each source. */
  readonly readers: readonly SourceReader[];
  readonly scope: Scope;
  readonly verdict: Verdict;
}

export class Audit {
  /** Each shard has users and functions of its own. */
  private readonly users: readonly UserCopier[];
  private readonly functions: readonly FunctionCopier[];
  private readonly indexes: readonly IndexCopier[];
  private readonly evictions: Evictions;
  /** Functions and users belong to no database, so they are only copied with all keys. */
  private readonly isWhole: boolean;
  private slots = '';
  private basis = '';
  private databases: readonly number[] = [];
  private last: Promise<unknown> = Promise.resolve();

  constructor(private readonly options: AuditOptions) {
    const { order, sources, verdict, writer } = options;
    this.isWhole = new Choice(order).isAll;
    const { shards } = writer;
    const [{ user }, replaces] = [sources[0]!.login, order.replace === true];
    this.users = shards.map((shard) => new UserCopier(shard, verdict.part(), user));
    this.functions = shards.map((shard) => new FunctionCopier(shard, verdict.part(), replaces));
    this.indexes = shards.map((shard, at) => {
      const isOwn = (name: Buffer) => writer.destination.ownerOf(name) === at;
      return new IndexCopier(() => shard.another(), verdict.part(), isOwn);
    });
    this.evictions = new Evictions(shards, verdict, `Raise maxmemory and maxkeys, ${again}`);
  }

  /** What the operator has to know about users. */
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

  /** Returns false if keys may have been lost since they were copied. */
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

  /** The followers call it, because they learn when functions change. */
  async copyFunctions(source: string, reader: SourceReader): Promise<void> {
    if (!this.isWhole) return;
    await this.inTurn(async () => {
      for (const copier of this.functions) await copier.copy(source, reader);
    });
  }

  /** Call it regularly, and before each claim of success. */
  run(): Promise<void> {
    return this.inTurn(async () => {
      const { order, readers } = this.options;
      const copying = this.isWhole ? this.users.map((copier) => copier.copy(readers)) : [];
      const names = [...new Set((await Promise.all(copying)).flat())];
      if (names.length > 0) order.operator.say(`Users copied: ${names.join(', ')}`);
      const indexing = this.isWhole ? this.indexes.map((copier) => copier.copy(readers)) : [];
      const indexes = (await Promise.all(indexing)).flat();
      if (indexes.length > 0) {
        order.operator.say(`Indexes copied, without aliases and synonyms: ${indexes.join(', ')}`);
      }
      await Promise.all([this.checkDatabases(), this.checkSlots(), this.evictions.check()]);
      const { destination } = this.options.writer;
      if (destination.isSharded) await destination.checkUnchanged();
    });
  }

  /** Runs the work after all earlier work. A failure belongs to the caller whose work it was. */
  private inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.last.then(work, work);
    this.last = done;
    return done;
  }

  private async otherDatabases(): Promise<number[]> {
    const { order, readers, scope } = this.options;
    const found = await Promise.all(readers.map((each) => databasesOutside(each, scope, order)));
    return [...new Set(found.flat())];
  }

  private async checkDatabases(): Promise<void> {
    const { verdict } = this.options;
    const databases = await this.otherDatabases();
    for (const database of this.databases) {
      if (!databases.includes(database)) verdict.mend({ kind: 'database', database });
    }
    for (const database of databases) {
      verdict.lose(
        { kind: 'database', database },
        `the keys in database ${database} are left out, because the cluster has no such database`,
        'Move these keys to other databases at the source, or select databases with --db.',
      );
    }
    this.databases = databases;
  }

  /** Changes of a key that is between two masters are lost, and new masters are not followed. */
  private async checkSlots(): Promise<void> {
    const slots = await this.readSlots();
    if (slots === this.slots && !slots.includes('[')) return;
    this.options.verdict.lose(
      { kind: 'other', name: 'slots' },
      "slots have moved between the source's masters, so keys in those slots may be out of date",
      `Once all slot migrations have finished, ${again} Add --replace if it asks for that.`,
    );
  }

  private async readSlots(): Promise<string> {
    const { readers, server } = this.options;
    // Each master knows its own slots before the others do.
    const slots = server.isCluster ? await Promise.all(readers.map(slotsOf)) : [];
    return [...new Set(slots.flat())].sort().join();
  }
}
