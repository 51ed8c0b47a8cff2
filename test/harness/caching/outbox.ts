/** A model of the outbox in a database. Its cursor is the number of commits. */
import type {
  Invalidation,
  InvalidationSource,
  Origin,
  Outbox,
  Progress,
} from '../../../src/client/source/source.js';
import type { PairedDatabase } from '../../../src/relay/pairing.js';
import { now, pass } from '../scenario/index.js';

const holdMs = 5000;

export class ModelOutbox implements PairedDatabase {
  rows: { readonly commit: number; readonly invalidation: Invalidation }[] = [];
  /** Null before the first claim, and after the database has lost commits. */
  stored: Progress | null = null;
  isDown = false;
  queries = 0;
  claims = 0;
  /** Stands for the identity of the server and the database. */
  database = 'production';
  /** What a physical copy of the database would share with it, and where a relay reaches it. */
  id = '1/1';
  address = 'db:5432';
  isStandby = false;
  private templates: readonly string[] = [];
  private watchChanges = 0;
  private commits = 0;
  private relayedAtMs = 0;
  private holder = '';

  commit(invalidation: Invalidation): void {
    this.rows.push({ commit: ++this.commits, invalidation });
  }

  watch(...templates: string[]): void {
    this.templates = templates;
    this.watchChanges++;
    this.stored = null;
  }

  /**
   * Returns the source for one process. `travel` delays or fails each request and each answer.
   * `needed` lists the templates that the process has asked for.
   */
  source(
    travel: (step: string) => Promise<unknown> = () => pass(1),
    needed: readonly string[] = [],
  ): InvalidationSource {
    const call = async <Result>(name: string, run: () => Result): Promise<Result> => {
      this.queries++;
      await travel(`before ${name}`);
      if (this.isDown) throw new Error('the database is down');
      const result = run();
      await travel(`after ${name}`);
      return result;
    };
    const findOrigin = () => this.origin;
    const findMissing = () => needed.find((each) => !this.templates.includes(each)) ?? null;
    const outbox: Outbox & { origin: Origin | null } = {
      origin: null,
      check: {
        revision: needed.length,
        run: () => call('check', () => ({ ...findOrigin(), missing: findMissing() })),
        close: () => {},
      },
      read: ({ after, rowsMax, isForProof }) =>
        call(isForProof ? 'read' : 'poll', () => {
          if (isForProof) outbox.origin = findOrigin();
          if (this.stored === null) return null;
          const { receipt, cursor } = after?.receipt === this.stored.receipt ? after : this.stored;
          const rows = this.rows.filter(({ commit }) => commit > Number(cursor));
          const invalidations: Invalidation[] =
            rows.length > rowsMax ? [['clear', '']] : rows.map((row) => row.invalidation);
          return { receipt, cursor: String(this.commits), invalidations };
        }),
      claim: ({ receipt, ownReceipts, holder }) =>
        call('claim', () => {
          const isOthers = this.stored !== null && !ownReceipts.includes(this.stored.receipt);
          if (isOthers && now() - this.relayedAtMs < holdMs) {
            throw new Error(`the invalidations go to another cache (${this.holder})`);
          }
          outbox.origin = findOrigin();
          this.claims++;
          this.holder = holder;
          this.store({ receipt, cursor: String(this.commits) });
          return String(this.commits);
        }),
      settle: (before, progress) =>
        call('settle', () => {
          if (this.stored?.receipt !== before) return 'refused';
          this.store(progress);
          this.rows = this.rows.filter(({ commit }) => commit > Number(progress.cursor));
          return 'done';
        }),
      disconnect: () => {},
    };
    return { openOutbox: () => outbox };
  }

  async identify() {
    if (this.isDown) throw new Error('the database is down');
    const { id, address, isStandby, origin } = this;
    return { id, name: 'shop', address, isStandby, origin };
  }

  async findHolder(): Promise<string | null> {
    return this.holder || null;
  }

  private get origin(): Origin {
    return { database: this.database, watches: String(this.watchChanges) };
  }

  private store(progress: Progress): void {
    this.stored = progress;
    this.relayedAtMs = now();
  }
}
