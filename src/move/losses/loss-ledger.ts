/**
 * Keeps track of everything that an import, export or comparison left out or couldn't verify. A
 * command may only claim success, and exit with code 0, if its ledger is empty.
 */

import { createHash } from 'node:crypto';
import { z } from 'zod';
import { CommandError } from '../../admin/command-error.js';
import { moveLimits } from '../limits.js';

/**
 * The kinds of loss. `part` means that a key was copied without some of its content. `other` covers
 * everything else, such as evictions and search indexes.
 */
const kinds = ['key', 'part', 'functions', 'user', 'database', 'other'] as const;
export type Kind = (typeof kinds)[number];

/** Identifies a loss, so that it is only counted once and can be cleared later. */
export interface LossId {
  readonly kind: Kind;
  /** The database of a key. */
  readonly database?: number;
  /** A key's name is a latin1 string, with one character per byte. */
  readonly name?: string;
}

export function keyIn(database: number, key: Uint8Array | string): LossId {
  const name = typeof key === 'string' ? key : Buffer.from(key).toString('latin1');
  return { kind: 'key', database, name };
}

const lossSchema = z.object({ line: z.string(), advice: z.string() });
type Loss = Readonly<z.infer<typeof lossSchema>>;

/** The losses of one kind in one database. */
interface Group {
  readonly kind: Kind;
  readonly database: number;
  readonly named: Map<string, Loss>;
  /** The number of losses whose names are not kept. Only resolveAll() forgets them. */
  unnamed: number;
}

export const savedLossesSchema = z.array(
  z.object({
    kind: z.enum(kinds),
    database: z.number(),
    named: z.array(z.tuple([z.string(), lossSchema])),
    unnamed: z.number(),
  }),
);
export type SavedLosses = z.infer<typeof savedLossesSchema>;

export class LossLedger {
  private readonly groups = new Map<string, Group>();
  private readonly parts: LossLedger[] = [];
  /** The total number of entries in the groups' `named` maps. */
  private names = 0;

  /** `onLoss` receives the line of each loss when it becomes known. */
  constructor(private readonly onLoss: (line: string) => void = () => {}) {}

  /**
   * Returns a child ledger. Its losses count toward this one, but are cleared and saved
   * separately.
   */
  part(onLoss = this.onLoss): LossLedger {
    const part = new LossLedger(onLoss);
    this.parts.push(part);
    return part;
  }

  /** Records a loss. `line` says what is missing and why, and `advice` what to do, if anything. */
  lose({ kind, database = 0, name = '' }: LossId, line: string, advice = ''): void {
    const group = this.groupOf(kind, database);
    const id = idOf(name);
    const earlierLoss = group.named.get(id);
    const isOfKey = kind === 'key' || kind === 'part';
    if (earlierLoss === undefined && this.names >= moveLimits.ledgerNamesMax && isOfKey) {
      group.unnamed++;
    } else {
      if (earlierLoss === undefined) this.names++;
      group.named.set(id, { line: line.slice(0, moveLimits.ledgerLineLengthMax), advice });
    }
    if (earlierLoss === undefined) this.onLoss(line);
  }

  /** Clears a loss, if it was recorded, because the item has since been copied or deleted. */
  resolve({ kind, database = 0, name = '' }: LossId): void {
    if (this.names === 0) return;
    if (this.groups.get(`${kind} ${database}`)?.named.delete(idOf(name))) this.names--;
  }

  /** Returns whether this loss has been recorded. */
  has({ kind, database = 0, name = '' }: LossId): boolean {
    return this.names > 0 && this.groups.get(`${kind} ${database}`)?.named.has(idOf(name)) === true;
  }

  /** Clears all losses of a kind, optionally in one database, before everything is copied again. */
  resolveAll(kind: Kind, database?: number): void {
    for (const [id, group] of this.groups) {
      if (group.kind !== kind || group.database !== (database ?? group.database)) continue;
      this.names -= group.named.size;
      this.groups.delete(id);
    }
  }

  get isEmpty(): boolean {
    return this.count() === 0;
  }

  /** Returns the lost keys whose names were kept, excluding those in child ledgers. */
  keys(wanted: Kind = 'key'): [database: number, name: string][] {
    return [...this.groups.values()]
      .filter(({ kind }) => kind === wanted)
      .flatMap(({ database, named }) => [...named.keys()].map((id) => [database, id] as const))
      .filter(([, id]) => id.startsWith('='))
      .map(([database, id]) => [database, id.slice(1)]);
  }

  /** Returns the number of losses of a kind, or of all. */
  count(kind?: Kind): number {
    return this.allGroups()
      .filter((group) => group.kind === (kind ?? group.kind))
      .reduce((sum, { named, unnamed }) => sum + named.size + unnamed, 0);
  }

  /** Returns the advice for all losses, without duplicates. */
  advice(): string[] {
    const all = this.allGroups().flatMap(({ named }) => [...named.values()]);
    return [...new Set(all.map(({ advice }) => advice))].filter((advice) => advice !== '');
  }

  /** Returns indented lines: the first losses of each kind, and then what to do. */
  report(): string[] {
    const lines = kinds.flatMap((kind) => {
      const shown = this.allGroups()
        .filter((group) => group.kind === kind)
        .flatMap(({ named }) => [...named.values()])
        .slice(0, moveLimits.ledgerShownMax)
        .map(({ line }) => line);
      const more = this.count(kind) - shown.length;
      return more === 0 ? shown : [...shown, `and ${more} more`];
    });
    const hasUnnamed = this.allGroups().some(({ unnamed }) => unnamed > 0);
    const recount = hasUnnamed
      ? ['With this many keys, only a new full copy updates this count.']
      : [];
    return [...lines, ...this.advice(), ...recount].map((line) => `  ${line}`);
  }

  /**
   * Call it before a command claims success. Unless the ledger is empty, it throws CommandError
   * with this headline and the report. With `isListed`, only the advice follows the headline.
   */
  check(headline: string, { isListed = false } = {}): void {
    if (this.isEmpty) return;
    const lines = isListed ? this.advice().map((line) => `  ${line}`) : this.report();
    throw new CommandError([headline, ...lines].join('\n'));
  }

  /** Returns the losses in a form that can be saved as JSON, excluding those in child ledgers. */
  save(): SavedLosses {
    return [...this.groups.values()]
      .filter(({ named, unnamed }) => named.size + unnamed > 0)
      .map((group) => ({ ...group, named: [...group.named] }));
  }

  /** Restores an earlier run's losses. Call it before recording any new ones. */
  restore(saved: SavedLosses): void {
    for (const { kind, database, named, unnamed } of saved) {
      this.groups.set(`${kind} ${database}`, { kind, database, named: new Map(named), unnamed });
      this.names += named.length;
    }
  }

  private groupOf(kind: Kind, database: number): Group {
    const id = `${kind} ${database}`;
    const group = this.groups.get(id) ?? { kind, database, named: new Map(), unnamed: 0 };
    this.groups.set(id, group);
    return group;
  }

  private allGroups(): Group[] {
    return [...this.groups.values(), ...this.parts.flatMap((part) => part.allGroups())];
  }
}

/**
 * Returns the ID under which a name is stored. Long names are hashed, as a key can be megabytes.
 */
function idOf(name: string): string {
  if (name.length <= moveLimits.ledgerLineLengthMax) return `=${name}`;
  return `#${createHash('sha256').update(name).digest('base64url')}`;
}
