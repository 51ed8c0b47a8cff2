/**
 * Translates the cluster's changes into commands that the target Redis or Valkey version can run,
 * and keeps track of the keys that the target can't receive.
 */
import { newerParts, releasedConsumer } from '../../statemachine/api/payloads.js';
import { keyIn, LossLedger } from '../losses/loss-ledger.js';
import type { Command } from '../psync/keys-and-changes.js';
import { blessing } from '../rdb/blessings.js';
import { leftOutLine, lostBlessing, payloadOf } from '../rdb/rdb-writer.js';
import {
  expiringFieldsKind,
  expiringMembersKind,
  releasedEntriesKind,
  type Target,
  type TargetName,
  targetNamed,
} from '../rdb/targets.js';
import { repeatableAsReplicated } from '../repeatable-commands.js';
import type { Edit } from './edit-batch.js';
import { laterVersionAdvice, loseParts, partsOfKey } from './left-out.js';

type KeyName = readonly [database: number, key: Buffer];

export class TargetCommands {
  readonly ledger: LossLedger;
  private readonly server: Target;
  /** Keys whose edits are dropped until their whole state arrives. */
  private readonly needed = new Map<string, KeyName>();
  /** Keys that were left out and have changed since, so the target may now be able to read them. */
  private readonly changedLeftOut = new Map<string, KeyName>();

  constructor(
    readonly target: TargetName,
    onLoss: (line: string) => void,
  ) {
    this.ledger = new LossLedger(onLoss);
    this.server = targetNamed(target)!;
  }

  /** The keys whose full state must be requested from the cluster. */
  get wanted(): readonly KeyName[] {
    return [...this.needed.values()];
  }

  /** Call this when all of the target's keys, or those in one database, are deleted or replaced. */
  forgetLosses(database?: number): void {
    this.ledger.resolveAll('key', database);
    this.ledger.resolveAll('part', database);
  }

  /**
   * Adds keys to `wanted` for another try: omitted keys that have changed since, and incomplete
   * keys, whose missing parts may have expired. Returns true if any keys are wanted.
   */
  checkLeftOut(): boolean {
    for (const [database, name] of this.ledger.keys('part')) {
      const key = Buffer.from(name, 'latin1');
      this.needed.set(idOf({ database, key }), [database, key]);
    }
    for (const [id, name] of this.changedLeftOut) this.needed.set(id, name);
    this.changedLeftOut.clear();
    return this.needed.size > 0;
  }

  commandsFor(edit: Edit): readonly Command[] {
    const { form, database, key, due, isBlessed, value } = edit;
    if (form === 'flushall' || form === 'flushdb') {
      this.forgetLosses(form === 'flushdb' ? database : undefined);
      return [[form.toUpperCase()]];
    }
    if (form === 'edit') return this.edited(edit);
    if (this.needed.size > 0) this.needed.delete(idOf(edit));
    const { payload, lost = [] } = form === 'dump' ? payloadOf(this.target, value as Buffer) : {};
    const parts = payload === null ? [] : [...lost, ...lostBlessing(this.server, isBlessed)];
    if (parts.length > 0) loseParts(this.ledger, database, key, parts);
    else this.ledger.resolve(partsOfKey(database, key));
    if (payload === null) {
      this.ledger.lose(
        keyIn(database, key),
        leftOutLine(database, key, value as Buffer),
        laterVersionAdvice,
      );
      return [['DEL', key]];
    }
    this.ledger.resolve(keyIn(database, key));
    if (form === 'gone') return [['DEL', key]];
    const command =
      payload === undefined
        ? ['SET', key, value as Buffer, ...(due === '0' ? [] : ['PXAT', due])]
        : ['RESTORE', key, due, payload, 'REPLACE', 'ABSTTL'];
    // Both commands keep the blessing of the key that they replace, so that may have to be cleared.
    return this.server.hasBless ? [command, blessing(key, isBlessed)] : [command];
  }

  private edited(edit: Edit): readonly Command[] {
    const { database, key, value } = edit;
    const id = idOf(edit);
    if (this.needed.has(id)) return [];
    if (this.ledger.has(keyIn(database, key))) {
      this.changedLeftOut.set(id, [database, key]);
      return [];
    }
    const commands = (value as readonly (readonly Buffer[])[]).map((each) =>
      this.readable(database, each),
    );
    if (!commands.includes(null)) return (commands as (readonly Command[])[]).flat();
    this.needed.set(id, [database, key]);
    return [];
  }

  /** Rewrites a command for the target. Returns null if the target has no equivalent. */
  private readable(database: number, words: readonly Buffer[]): readonly Command[] | null {
    const name = String(words[0]);
    const { isValkey, kindMax } = this.server;
    if (name === 'hsetex') {
      // The cluster always sends `hsetex key PXAT time FIELDS 1 field value`.
      const [, key, , time, , , field, value] = words as readonly Buffer[];
      const expire = ['HPEXPIREAT', key!, time!, 'FIELDS', '1', field!];
      return kindMax >= expiringFieldsKind ? [['HSET', key!, field!, value!], expire] : null;
    }
    if (name === 'saddex' && kindMax < expiringMembersKind) {
      // The cluster always sends `saddex key [PXAT time] MEMBERS 1 member`.
      return String(words[2]) === 'PXAT' ? null : [['SADD', words[1]!, words.at(-1)!]];
    }
    // Downgrade stream commands for older servers that lack idempotent producers and XNACK.
    if ((name === 'xidmprecord' || name === 'xnack') && kindMax < releasedEntriesKind) {
      loseParts(this.ledger, database, words[1]!, [newerParts[name]]);
      if (name === 'xidmprecord') return [];
      // The cluster always sends `xnack key group FAIL IDS 1 id RETRYCOUNT count FORCE`.
      const [, key, group, , , , id, , count] = words as readonly Buffer[];
      const delivery = ['TIME', '1', 'RETRYCOUNT', count!, 'FORCE', 'JUSTID'];
      return [['XCLAIM', key!, group!, releasedConsumer, '0', id!, ...delivery]];
    }
    // Valkey's JSON module interprets paths differently.
    if (isValkey && name.startsWith('json.')) return null;
    return repeatableAsReplicated.has(name) ? [words] : null;
  }
}

const idOf = ({ database, key }: Pick<Edit, 'database' | 'key'>) =>
  `${database} ${key.toString('latin1')}`;
