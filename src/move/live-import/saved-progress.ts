/**
 * Saves a live import's progress in a JSON file, so that it can resume after a restart instead of
 * copying all keys again.
 */
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { z } from 'zod';
import { CommandError } from '../../admin/command-error.js';
import { savedLossesSchema } from '../losses/loss-ledger.js';
import type { Position } from '../source/changes.js';
import { savedAuditSchema } from './audit.js';

const findingsSchema = savedAuditSchema.extend({ losses: savedLossesSchema });
type Findings = z.infer<typeof findingsSchema>;

const schema = z.object({
  /** A note for people who come across the file. */
  about: z.string(),
  /** The source, and which of its keys are copied. */
  what: z.string(),
  /**
   * Identifies the target cluster by the sessions that the import opened there to deduplicate its
   * writes (TGCACHE ONCE), one per shard. No other cluster would recognize them.
   */
  cluster: z.string(),
  /** The replication position that the cluster has reached. Null if all keys must be copied. */
  position: z.object({ id: z.string(), offset: z.number(), database: z.number() }).nullable(),
  /** The source's `run_id`, which source-history.ts uses to detect a restart. */
  source: z.string().nullable(),
  /**
   * Each shard's change feed ID up to which no client has written, joined with spaces. Null if
   * unknown.
   */
  lastChange: z.string().nullable(),
  /** False if the import was interrupted, so that it may have written more since `lastChange`. */
  isEnded: z.boolean(),
  /** What was left out, and the audit's state. Files written by release 0.4.0 lack this field. */
  findings: findingsSchema.optional(),
});
export type Saved = Readonly<z.infer<typeof schema>>;

const about = 'Progress of tgcache-node import. Delete it to copy all keys again.';

export class SavedProgress {
  private saved: Saved | null = null;
  private lastChange: string | null = null;
  /** The `run_id` of the source process that was followed last. Null if it isn't known. */
  source: string | null = null;

  constructor(
    readonly file: string,
    private readonly what: string,
    private readonly findings: () => Findings,
  ) {}

  /** Returns the progress of an earlier import of the same keys, or null if there is none. */
  read(): Saved | null {
    let text: string;
    try {
      text = readFileSync(this.file, 'utf8');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
      throw this.unusable(error);
    }
    const { data } = schema.safeParse(parseJson(text));
    if (data === undefined) {
      throw new CommandError(
        `${this.file} is not an import progress file: specify another file with --state`,
      );
    }
    return data.what === this.what ? data : null;
  }

  /** Throws CommandError if the file cannot be written. */
  write(cluster: string, position: Position | null, isEnded = false): void {
    const { lastChange, source, what } = this;
    const findings = this.findings();
    const next = { about, what, cluster, position, source, lastChange, isEnded, findings };
    if (JSON.stringify(next) === JSON.stringify(this.saved)) return;
    try {
      writeFileSync(`${this.file}.new`, `${JSON.stringify(next, null, 2)}\n`);
      renameSync(`${this.file}.new`, this.file);
    } catch (error) {
      throw this.unusable(error);
    }
    this.saved = next;
  }

  /** Updates `Saved.lastChange`, and rewrites the file if this run has already written it. */
  seen(lastChange: string | null): void {
    this.lastChange = lastChange;
    if (this.saved !== null) this.write(this.saved.cluster, this.saved.position);
  }

  /** Records that the import stopped cleanly and won't write anything more. */
  end(): void {
    if (this.saved !== null) this.write(this.saved.cluster, this.saved.position, true);
  }

  /** After the switch there is nothing to continue. */
  delete(): void {
    this.saved = null;
    rmSync(this.file, { force: true });
  }

  private unusable(error: unknown): CommandError {
    const { message } = error as Error;
    return new CommandError(
      `cannot save the import's progress: ${message}. Specify a file with --state`,
    );
  }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
