/**
 * The relay's connection to PostgreSQL. It is none of the pool's, where it would queue behind
 * loaders. Each call is one statement without state in the session, as PgBouncer needs it.
 */
import { elapsedMs } from '../clock.js';
import type { Batch, Claim, Outbox, Progress, ReadRequest } from '../source/source.js';
import { bounded, timedOut } from '../waiting.js';

/** The members of a `Client` of the package `pg` that the relay uses. */
export interface PostgresClient {
  connect(): Promise<unknown>;
  query(text: string, values: unknown[]): Promise<{ rows: { result: string | null }[] }>;
  end(): Promise<unknown>;
  on(event: 'error', listener: () => void): unknown;
  unref?(): void;
  readonly connection?: { readonly stream?: { destroy(): void } };
}

interface Connection {
  readonly client: PostgresClient;
  readonly opened: Promise<unknown>;
  readonly openedAtMs: number;
}

/** The time limit of a function doubles each time it is reached, so that slow work still ends. */
const timeoutMs = { min: 2000, max: 64_000 };
/** A connection is replaced after this time in ms, in case its address has a new server. */
const connectionMsMax = 60_000;

const notInstalled = 'call install() of the source, or run its SQL in a migration';
const adviceByCode: ReadonlyMap<unknown, string> = new Map([
  ['3F000', notInstalled],
  ['42883', notInstalled],
  ['42501', "let the owner of the outbox run SELECT tgcache.allow('ROLE')"],
]);

export class PostgresOutbox implements Outbox {
  private connection: Connection | null = null;
  private readonly timeoutsMs = new Map<string, number>();

  constructor(
    private readonly newClient: () => PostgresClient,
    private readonly prefix: string,
  ) {}

  async read({ after, rowsMax, isForProof }: ReadRequest): Promise<Batch | null> {
    const text = await this.call('read', after?.receipt, after?.cursor, rowsMax, isForProof);
    return text === null ? null : JSON.parse(text);
  }

  async claim({ receipt, ownReceipts, holder }: Claim): Promise<string> {
    return String(await this.call('claim', receipt, ownReceipts, holder));
  }

  settle(before: string, { receipt, cursor }: Progress): ReturnType<Outbox['settle']> {
    return this.call('settle', before, receipt, cursor) as ReturnType<Outbox['settle']>;
  }

  disconnect(): void {
    if (this.connection === null) return;
    const { client } = this.connection;
    this.connection = null;
    // A server that is silent would never confirm the end.
    const destroy = () => client.connection?.stream?.destroy();
    bounded(client.end(), { ms: timeoutMs.min }).then(destroy, destroy);
  }

  private async call(name: string, ...args: unknown[]): Promise<string | null> {
    const values = [this.prefix, ...args];
    const text = `SELECT tgcache.${name}(${values.map((_, at) => `$${at + 1}`)}) AS result`;
    const limitMs = this.timeoutsMs.get(name) ?? timeoutMs.min;
    const { client, opened } = this.connect();
    const startMs = elapsedMs();
    const sent = opened.then(() => client.query(text, values));
    const answer = await bounded(sent.catch(explain), { ms: limitMs });
    if (answer === timedOut) {
      this.timeoutsMs.set(name, Math.min(2 * limitMs, timeoutMs.max));
      this.disconnect();
      throw new Error('PostgreSQL does not answer the relay in time');
    }
    if (elapsedMs() - startMs < timeoutMs.min / 2) this.timeoutsMs.delete(name);
    return answer.rows[0]!.result;
  }

  private connect(): Connection {
    const openedAtMs = elapsedMs();
    if (openedAtMs - (this.connection?.openedAtMs ?? 0) > connectionMsMax) this.disconnect();
    if (this.connection !== null) return this.connection;
    const client = this.newClient();
    // A running query gets the error too. If the server stays away, the next one reports that.
    client.on('error', () => this.connection?.client === client && this.disconnect());
    this.connection = { client, opened: client.connect(), openedAtMs };
    client.unref?.();
    return this.connection;
  }
}

function explain(cause: Error & { readonly code?: string }): never {
  // The error for a name with several addresses has no message.
  const parts = ['PostgreSQL', cause.message || cause.code, adviceByCode.get(cause.code)];
  throw new Error(parts.filter((part) => part !== undefined).join(': '), { cause });
}
