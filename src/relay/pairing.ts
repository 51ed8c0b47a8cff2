/**
 * The relay's side of a prefix's pairing (README.md). It tells each shard which database it reads,
 * and pairs the prefix where there is nothing to lose.
 */
import type { RedisClient } from '../client/driver/driver-of.js';
import type { Keyspace } from '../client/keyspace.js';
import { recordMs } from '../client/source/records.js';
import { noWatches, type Origin } from '../client/source/source.js';
import { relayErrors } from '../errors.js';
import { checkKey, findKeysToLose, firstRecords, openPrefix } from './prefix.js';
import { explainPrefixError, isRelayError, Refusal } from './refusal.js';

/** The database that DATABASE_URL leads to right now. */
export interface Identity {
  /** The system identifier and the database's oid, which a physical copy has too. */
  readonly id: string;
  readonly name: string;
  readonly address: string;
  readonly isStandby: boolean;
  /** What a pass of this prefix would report. */
  readonly origin: Origin;
}

export interface PairedDatabase {
  identify(prefix: string): Promise<Identity>;
  /** Describes the cluster to which the prefix's invalidations last went, if there is one. */
  findHolder(prefix: string): Promise<string | null>;
}

export interface PairingParts {
  readonly database: PairedDatabase;
  /** True if the application invalidates the prefix without watches. */
  readonly isManual: boolean;
}

/** A shard's answer to a report, which a renewal sends back. */
export interface Stamp {
  readonly text: string;
  /** Returns true if a proof with this origin is about what the report described. */
  covers(origin: Origin): boolean;
}

const shownCharactersMax = 100;

const hasWatches = ({ watches }: Origin) => watches !== noWatches;
const isAlike = (one: Origin, other: Origin) =>
  one.database === other.database && hasWatches(one) === hasWatches(other);
const describe = ({ name, id, address }: Identity) => `'${name}' (ID ${id}) at ${address}`;

export class Pairing {
  /** The shards share one search for keys that the prefix could lose. */
  private search: Promise<void> | null = null;
  /** The cause in the last report. */
  private cause = '';

  /** Throws if the database is a standby, whose address must not be paired. */
  static async open(client: RedisClient, prefix: string, parts: PairingParts): Promise<Pairing> {
    const keyspace = await openPrefix(client, prefix);
    const pairing = new Pairing(keyspace, parts, await parts.database.identify(prefix));
    const { isStandby, address } = pairing.identity;
    if (!isStandby) return pairing;
    const [reason, remedy] = [`${address} is a standby`, 'Point DATABASE_URL at the primary.'];
    // It may be about to be promoted, so a service manager should try again.
    return pairing.refuse(new Refusal(prefix, reason, remedy, { exitCode: 1 }));
  }

  private constructor(
    readonly keyspace: Keyspace,
    private readonly parts: PairingParts,
    private identity: Identity,
  ) {}

  get description(): string {
    return describe(this.identity);
  }

  /** Gives the prefix a deadline in each shard, or throws if the cluster doesn't consent. */
  async begin(): Promise<void> {
    const { keyspace } = this;
    const isUnknownAtOldLevel = async (record: string) =>
      !(await this.hasPairings(record)) &&
      (await keyspace.read(['GET', keyspace.fullKey(record)])) === null;
    if ((await this.inEachShard(isUnknownAtOldLevel)).includes(true)) await this.checkKeys();
    await this.inEachShard((record) => this.report(record, ''));
  }

  /** Call before clearing the prefix, because either address may lead somewhere else by now. */
  async confirm(): Promise<void> {
    await this.identify();
    await this.inEachShard((record) => this.report(record, this.cause));
  }

  /**
   * Pairs the prefix on an operator's orders. Returns false if that only added an address.
   * Otherwise, the prefix's values are now hidden, and the caller must clear it.
   */
  async choose({ mayLoseKeys }: { readonly mayLoseKeys: boolean }): Promise<boolean> {
    const { keyspace } = this;
    const refusal = mayLoseKeys ? null : await this.findRefusal();
    if (refusal !== null) throw refusal;
    const words = this.wordsFor(this.identity);
    const areNew = await this.inEachShard(async (record) => {
      if (await this.hasPairings(record))
        return Number(await this.send('RELAY-PAIR', record, 'FORCE', ...words)) === 1;
      await this.send('RELAY-REPORT', record, '');
      await keyspace.write(['SET', keyspace.fullKey(record), '{}', 'NX', 'PX', String(recordMs)]);
      return true;
    });
    return areNew.includes(true);
  }

  /**
   * Tells a shard that this relay is running, and why it has no proof. If it has one, `proven` is
   * that proof's origin.
   */
  async report(record: string, cause: string, proven: Origin | null = null): Promise<Stamp> {
    this.cause = cause;
    if (proven !== null && !isAlike(proven, this.identity.origin)) await this.identify();
    const { identity } = this;
    const text = (await this.hasPairings(record))
      ? await this.reportAs(identity, record, cause)
      : await this.send('RELAY-REPORT', record, cause);
    return { text, covers: (origin) => isAlike(origin, identity.origin) };
  }

  private async identify(): Promise<void> {
    this.identity = await this.parts.database.identify(this.keyspace.prefix);
  }

  private async reportAs(identity: Identity, record: string, cause: string): Promise<string> {
    const words = this.wordsFor(identity);
    const send = () => this.send('RELAY-REPORT', record, cause, ...words);
    try {
      return await send().catch(async (error: unknown) => {
        if (!isRelayError(error, 'unpaired')) throw error;
        await this.checkKeys();
        await this.send('RELAY-PAIR', record, 'AUTO', ...words);
        return send();
      });
    } catch (error) {
      if (!isRelayError(error, 'mispaired')) throw error;
      const paired = error.message.slice(relayErrors.mispaired.length + 1);
      const reason = `it reads ${describe(identity)}, but the prefix is paired with ${paired}`;
      const remedy =
        "Check the relay's DATABASE_URL and --connect. If they are right, run tgcache-node relay " +
        'pair with them once, and start the relay again.';
      return this.refuse(new Refusal(this.keyspace.prefix, reason, remedy));
    }
  }

  private wordsFor({ id, name, address, origin }: Identity): string[] {
    const watches = this.parts.isManual ? 'MANUAL' : hasWatches(origin) ? 'SOME' : 'NONE';
    return [id, name, address, origin.database, watches];
  }

  private async hasPairings(record: string): Promise<boolean> {
    return (await checkKey(this.keyspace, this.keyspace.fullKey(record))) !== null;
  }

  private checkKeys(): Promise<void> {
    this.search ??= this.findRefusal()
      .then((refusal) => (refusal === null ? undefined : this.refuse(refusal)))
      .finally(() => {
        this.search = null;
      });
    return this.search;
  }

  /** Returns null if the prefix has nothing to lose. */
  private async findRefusal(): Promise<Refusal | null> {
    const { keyspace, parts } = this;
    const keys = await findKeysToLose(keyspace);
    if (keys.length === 0) return null;
    const holder = await parts.database.findHolder(keyspace.prefix);
    const details = [
      ...keys.map((key) => `  ${JSON.stringify(key.toString().slice(0, shownCharactersMax))}`),
      ...(holder === null ? [] : [`The database expected the ${holder}.`]),
    ];
    const reason =
      "the prefix isn't paired in this cluster, and has keys that a relay would delete";
    const remedy =
      "Check the relay's --connect, --prefix and --db. If all keys under the prefix can be " +
      'loaded again, run tgcache-node relay pair --clear once.';
    return new Refusal(keyspace.prefix, reason, remedy, { details });
  }

  /** Has the cluster show the refusal as a finding, and then throws it. */
  private async refuse(refusal: Refusal): Promise<never> {
    const record = firstRecords(this.keyspace)[0]!.key;
    if (await this.hasPairings(record))
      await this.send('RELAY-QUIT', record, refusal.reason, refusal.remedy);
    throw refusal;
  }

  private inEachShard<Result>(run: (record: string) => Promise<Result>): Promise<Result[]> {
    return Promise.all(firstRecords(this.keyspace).map(({ key }) => run(key)));
  }

  private send(command: string, record: string, ...words: string[]): Promise<string> {
    const { prefix, fullKey, write } = this.keyspace;
    return write(['TGCACHE', command, fullKey(record), prefix, ...words]).then(String, (error) =>
      explainPrefixError(error, prefix),
    );
  }
}
