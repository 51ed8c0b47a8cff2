/**
 * Remembers the signs of a misconfigured relay or application that this node has seen in the log.
 * They are only used for findings, so no command reads them and snapshots leave them out.
 */

/** All texts have one character per byte. */
export type RelayMistake = {
  readonly database: number;
  readonly prefix: string;
  /** The log time at which it last happened. */
  readonly atMs: number;
} & (
  | {
      /** A fill with RELAYED had no deadline. `prefix` is only a guess, based on its key. */
      readonly kind: 'unrelayed-fill';
      readonly key: string;
    }
  | { readonly kind: 'unguarded-write'; readonly command: string }
  | { readonly kind: 'refused-relay'; readonly cause: string; readonly remedy: string }
);

const mistakesMax = 32;

export class RelayMistakes {
  /** The latest mistake of each kind for each prefix, from oldest to newest. */
  private readonly latest = new Map<string, RelayMistake>();

  get all(): RelayMistake[] {
    return [...this.latest.values()];
  }

  note(mistake: RelayMistake): void {
    const { latest } = this;
    this.forget(mistake);
    latest.set(nameOf(mistake), mistake);
    if (latest.size > mistakesMax) latest.delete(latest.keys().next().value!);
  }

  forget(subject: Subject): void {
    this.latest.delete(nameOf(subject));
  }
}

type Subject = Pick<RelayMistake, 'kind' | 'database' | 'prefix'>;

const nameOf = ({ kind, database, prefix }: Subject) => `${kind} ${database} ${prefix}`;
