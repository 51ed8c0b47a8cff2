/**
 * Finds the keys in a multi-key write's arguments, so that the write doesn't evict one of them
 * before getting to it. They are only looked up if the write has to evict something.
 */
import type { Args } from '../../resp/args.js';
import { specByName } from '../commands/client-commands.js';
import { execOpcode, forEachQueued } from '../commands/transaction.js';
import type { Keyspace } from '../keyspace/keyspace.js';
import type { NamedRecords } from '../keyspace/orders/own-keys.js';
import type { KeyspaceSpec } from '../specs/command-spec.js';
import { hasOneKey, keyPositions } from '../specs/key-arguments.js';
import { specByOpcode } from './logged-commands.js';

export class NamedKeys implements NamedRecords {
  private spec: KeyspaceSpec | null = null;
  private database = 0;
  private records: Set<number> | null = null;

  /** `args` always has the arguments of the command that is being applied. */
  constructor(
    private readonly keyspace: Pick<Keyspace, 'find'>,
    private readonly args: Args,
  ) {}

  /** Call before each write. The result is valid until the next call. */
  of(spec: KeyspaceSpec, database: number): NamedRecords {
    this.spec = spec;
    this.database = database;
    this.records = null;
    return this;
  }

  /** Returns true if the write names the key with this record number, so it must not be evicted. */
  has(record: number): boolean {
    const spec = this.spec!;
    // The keyspace itself protects the key that it is changing.
    if (spec.opcode !== execOpcode && hasOneKey(spec)) return false;
    this.records ??= this.find(spec);
    return this.records.has(record);
  }

  private find(spec: KeyspaceSpec): Set<number> {
    const records = new Set<number>();
    const add = (opcode: number, args: Args, database: number) => {
      for (const key of keyPositions(specByOpcode(opcode), args)) {
        records.add(this.keyspace.find(args.bytes, args.start(key), args.end(key), database));
      }
    };
    if (spec.opcode === execOpcode) forEachQueued(this.args, add);
    else if (spec.kind === 'write' && spec.commandAt !== undefined) {
      const command = this.args.from(spec.commandAt);
      add(specByName(command.text(0))!.opcode, command, this.database);
    } else add(spec.opcode, this.args, this.database);
    return records;
  }
}
