/**
 * Tracks the set of keys that a source has changed. The import later copies each key's current
 * state, so a key that changed many times is only copied once. For large values the commands
 * themselves are also kept, so that they can be replayed.
 */

import type { Args } from '../../resp/args.js';
import { moveLimits } from '../limits.js';
import type { CommandKeys } from './command-keys.js';
import { commandsFor, type Step } from './steps.js';

/** If more keys than this change in a database, all of its keys are copied again instead. */
const namesMax = 1_000_000;
/** The approximate memory overhead per argument of a kept command. */
const stepOverheadBytes = 100;

/** A position in the source's replication stream. */
export interface Position {
  /** The source's replication ID. */
  readonly id: string;
  /** The replication offset in bytes. With keyspace events, it is only a counter. */
  readonly offset: number;
  /** The database that the stream has selected here. */
  readonly database: number;
}

/** Which keys of the source are copied, and where to. */
export interface Scope {
  /** The databases of the source whose keys are copied. */
  readonly databases: readonly number[];
  /** Returns the cluster's database for a source database, or null if it isn't imported. */
  readonly databaseOf: (database: number) => number | null;
  readonly isWanted: (key: Uint8Array) => boolean;
}

/** What has changed in one database. A flush is applied first, and individual keys last. */
export interface DatabaseChanges {
  /** All keys were deleted. */
  isEmptied: boolean;
  /** Any key may have changed. */
  isUnknown: boolean;
  /** The names of changed keys, with one character for each byte. */
  readonly names: Set<string>;
  /** For the changed keys that have large values, all the commands to replay. */
  readonly steps: Map<string, Step[]>;
}

export class Changes {
  readonly databases = new Map<number, DatabaseChanges>();
  haveFunctionsChanged = false;
  /** The commands of modules that have changed something that is not a key, such as an index. */
  readonly moduleCommands = new Set<string>();
  /** Whether there were changes that the source has not reported. */
  areSomeMissed = false;
  private stepBytes = 0;

  constructor(
    /** All changes up to here are included. */
    public position: Position,
    private readonly keys: CommandKeys,
    private readonly scope: Scope,
    /** Called when there are new changes. */
    private readonly onChange: () => void,
    private readonly isLarge: (database: number, key: string) => boolean = () => false,
  ) {}

  /** Returns an empty object for what changes from now on. */
  next(): Changes {
    return new Changes(this.position, this.keys, this.scope, this.onChange, this.isLarge);
  }

  /** The number of changed keys. */
  get count(): number {
    let count = 0;
    for (const { names } of this.databases.values()) count += names.size;
    return count;
  }

  /** Whether all keys of a database must be compared. */
  get isUnknown(): boolean {
    return [...this.databases.values()].some((database) => database.isUnknown);
  }

  /** Records a command from the replication stream. `offset` is the position after the command. */
  take(args: Args, offset: number): void {
    const name = args.text(0).toLowerCase();
    let { database } = this.position;
    if (name === 'select') database = Number(args.text(1));
    else this.add(name, args, database, offset);
    this.position = { ...this.position, offset, database };
    this.onChange();
  }

  /** Records a changed key that a keyspace event reported. */
  takeKey(database: number, key: string): void {
    this.note(database, key);
    this.advance();
  }

  /** Marks every key as possibly changed, usually because events were missed. */
  suspectAll({ areSomeMissed } = { areSomeMissed: true }): void {
    this.areSomeMissed ||= areSomeMissed;
    for (const database of this.scope.databases) this.suspect(database);
    this.suspectFunctions();
  }

  suspectFunctions(): void {
    this.haveFunctionsChanged = true;
    this.advance();
  }

  /** Advances the position when there is no replication stream, so that a new round gets copied. */
  private advance(): void {
    this.position = { ...this.position, offset: this.position.offset + 1 };
    this.onChange();
  }

  private add(name: string, args: Args, database: number, offset: number): void {
    if (ignored.has(name)) return;
    if (name === 'flushdb') return this.empty(database);
    if (name === 'flushall') return this.emptyAll();
    if (name === 'function') {
      this.haveFunctionsChanged = true;
      return;
    }
    if (name === 'swapdb') {
      for (const at of [1, 2]) this.suspect(Number(args.text(at)));
      return;
    }
    // MOVE and COPY can also change another database, which their key positions don't reveal.
    if (name === 'move') this.note(Number(args.text(2)), args.text(1));
    if (name === 'copy') this.noteCopy(args);
    // A dot in the name indicates a module's command.
    const keys = this.keys.changedBy(args, name);
    if (keys === null) this.suspect(database);
    else if (keys.length === 0 && name.includes('.')) this.moduleCommands.add(name);
    else {
      for (const key of new Set(keys)) {
        const steps = this.stepsOf(database, key);
        steps?.push(...commandsFor(name, args, key, this.keys).map((words) => ({ offset, words })));
        if (steps !== undefined) this.stepBytes += args.byteLength + stepOverheadBytes * args.count;
      }
    }
  }

  private noteCopy(args: Args): void {
    for (let at = 3; at < args.count - 1; at++) {
      if (args.is(at, 'DB')) this.note(Number(args.text(at + 1)), args.text(2));
    }
  }

  private of(database: number): DatabaseChanges {
    const existing = this.databases.get(database);
    if (existing !== undefined) return existing;
    const added = {
      isEmptied: false,
      isUnknown: false,
      names: new Set<string>(),
      steps: new Map(),
    };
    this.databases.set(database, added);
    return added;
  }

  /** Marks a key to be copied in full rather than replayed, unless it is outside the scope. */
  note(database: number, key: string): void {
    this.stepsOf(database, key);
    this.databases.get(database)?.steps.delete(key);
  }

  /** Marks a key as changed. Returns its list of commands to replay, if it has one. */
  private stepsOf(database: number, key: string): Step[] | undefined {
    const { databaseOf, isWanted } = this.scope;
    if (databaseOf(database) === null || !isWanted(Buffer.from(key, 'latin1'))) return undefined;
    const { isUnknown, names, steps } = this.of(database);
    if (isUnknown) return undefined;
    if (!names.has(key) && this.isLarge(database, key)) steps.set(key, []);
    if (this.stepBytes > moveLimits.importStepBytesMax) steps.delete(key);
    names.add(key);
    if (names.size > namesMax) this.suspect(database);
    return steps.get(key);
  }

  private suspect(database: number): void {
    if (this.scope.databaseOf(database) === null) return;
    const changes = this.of(database);
    changes.isUnknown = true;
    changes.names.clear();
    changes.steps.clear();
  }

  private empty(database: number): void {
    if (this.scope.databaseOf(database) === null) return;
    this.databases.delete(database);
    this.of(database).isEmptied = true;
  }

  private emptyAll(): void {
    for (const database of this.scope.databases) this.empty(database);
  }
}

/**
 * Replicated commands that change no keys. They are skipped before we look for keys, because an
 * argument such as SPUBLISH's channel could be mistaken for one.
 */
const ignored = new Set(['ping', 'replconf', 'multi', 'exec', 'publish', 'spublish', 'script']);
