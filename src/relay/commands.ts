/** The work behind `tgcache-node relay install`, `run`, `pair` and `retire`. */
import type { Nodes } from '../admin/client/nodes.js';
import { CommandError } from '../admin/command-error.js';
import { agreedLimits } from '../agreed-limits.js';
import { connect } from '../client/connect/connect.js';
import { reasonText, refusesLogin } from '../client/connect/outcome.js';
import { milliseconds } from '../client/duration.js';
import { clearInterval, setInterval } from '../client/timers.js';
import { formatHostPort } from '../net/host-port.js';
import { Database } from './database.js';
import { Pairing } from './pairing.js';
import { clearPrefix } from './prefix.js';
import { PrefixRelay } from './prefix-relay.js';
import { retirePrefix } from './retire.js';

export { installSql } from '../client/postgres/install-sql.js';

/** Where the prefixes are. */
export interface Target {
  readonly nodes: Nodes;
  readonly database: number;
  readonly prefixes: readonly string[];
  readonly say: (line: string) => void;
}

export interface RunOptions extends Target {
  readonly databaseUrl: string;
  readonly maxLag: string;
  /** True if the application invalidates the prefixes without watches. */
  readonly isManual: boolean;
}

export interface PairOptions extends Target {
  readonly databaseUrl: string;
  /** True if the operator has agreed to delete the keys that a new prefix already has. */
  readonly mayLoseKeys: boolean;
}

type Client = Awaited<ReturnType<typeof connectTo>>;

const maxLagMs = { min: 1000, max: 86_400_000 };
const watchCheckMs = 60_000;

export function install(databaseUrl: string): Promise<void> {
  return withDatabase(databaseUrl, (database) => database.install());
}

/** Resolves after `whenStopped` does. That is only called once the checks have passed. */
export async function run(options: RunOptions, whenStopped: () => Promise<unknown>): Promise<void> {
  checkPrefixes(options.prefixes);
  const lagMs = parseMaxLag(options.maxLag);
  const { prefixes, say, isManual } = options;
  await withDatabase(options.databaseUrl, (database) =>
    withClient(options, async (client) => {
      await database.checkInstalled();
      const pairings = await Promise.all(
        prefixes.map((prefix) => Pairing.open(client, prefix, { database, isManual })),
      );
      for (const pairing of pairings) await pairing.begin();

      let onRefusal!: (error: Error) => void;
      const ended = new Promise<Error | null>((resolve) => {
        onRefusal = resolve;
        void whenStopped().then(() => resolve(null));
      });
      const parts = {
        source: database.source,
        databaseNumber: options.database,
        maxLagMs: lagMs,
        say,
        onRefusal,
      };
      const relays: PrefixRelay[] = [];
      const stopWarnings = warnAboutWatches(database, options);
      try {
        for (const each of pairings) relays.push(new PrefixRelay(client, each, parts));
        say(`relaying '${prefixes.join("', '")}' in database ${options.database}`);
        const refusal = await ended;
        if (refusal !== null) throw refusal;
      } finally {
        stopWarnings();
        await Promise.all(relays.map((relay) => relay.close()));
      }
    }),
  );
}

export async function pair(options: PairOptions): Promise<void> {
  checkPrefixes(options.prefixes);
  await withDatabase(options.databaseUrl, (database) =>
    withClient(options, async (client) => {
      await database.checkInstalled();
      for (const prefix of options.prefixes) {
        const pairing = await Pairing.open(client, prefix, { database, isManual: false });
        const mustClear = await pairing.choose(options);
        if (mustClear) await clearPrefix(client, prefix);
        const cleared = mustClear ? ', and cleared it' : '';
        options.say(`paired '${prefix}' with ${pairing.description}${cleared}`);
      }
    }),
  );
}

export async function retire(target: Target): Promise<void> {
  checkPrefixes(target.prefixes);
  await withClient(target, async (client) => {
    for (const prefix of target.prefixes) {
      await retirePrefix(client, prefix);
      target.say(`cleared '${prefix}' and removed its deadline`);
    }
  });
}

function checkPrefixes(prefixes: readonly string[]): void {
  const { relayedPrefixBytesMax } = agreedLimits;
  for (const [nth, prefix] of prefixes.entries()) {
    if (prefix === '')
      throw new CommandError("--prefix can't be empty, because a relay deletes all its keys", 2);
    if (Buffer.byteLength(prefix) > relayedPrefixBytesMax)
      throw new CommandError(`a prefix can have at most ${relayedPrefixBytesMax} bytes`, 2);
    const other = prefixes.find((each, at) => at !== nth && each.startsWith(prefix));
    if (other !== undefined)
      throw new CommandError(`the prefixes '${prefix}' and '${other}' overlap`, 2);
  }
}

function parseMaxLag(text: string): number {
  const refusal = new CommandError('--max-lag must be a duration from 1s to 1d, such as 5s', 2);
  let ms: number;
  try {
    ms = milliseconds(text, '--max-lag');
  } catch {
    throw refusal;
  }
  if (ms < maxLagMs.min || ms > maxLagMs.max) throw refusal;
  return ms;
}

/** Checks the watches regularly, and prints each new warning. Returns a function that stops it. */
function warnAboutWatches(database: Database, { prefixes, say, isManual }: RunOptions): () => void {
  let said: readonly string[] = [];
  let isChecking = false;
  const check = async () => {
    if (isChecking) return;
    isChecking = true;
    const lists = await Promise.all(
      prefixes.map((prefix) => database.checkWatches(prefix, { isManual })),
    ).catch((error: Error) => [[`can't check the watches: ${error.message}`]]);
    for (const warning of lists.flat()) if (!said.includes(warning)) say(`warning: ${warning}`);
    said = lists.flat();
    isChecking = false;
  };
  void check();
  const timer = setInterval(() => void check(), watchCheckMs);
  return () => clearInterval(timer);
}

async function withDatabase(url: string, work: (database: Database) => Promise<void>) {
  const database = await Database.connect(url).catch(throwForOperator);
  await work(database)
    .catch(throwForOperator)
    .finally(() => database.close());
}

async function withClient(target: Target, work: (client: Client) => Promise<void>) {
  const { password, otherPassword = password } = target.nodes;
  const client = await connectTo(target, password)
    .catch((error: unknown) => {
      if (otherPassword === password || !refusesLogin(error)) throw error;
      return connectTo(target, otherPassword);
    })
    .catch(throwForOperator);
  await work(client)
    .catch(throwForOperator)
    .finally(() => client.destroy());
}

function connectTo({ nodes: { addresses, user, tls }, database }: Target, password: string) {
  return connect({
    servers: addresses.map((address) => `redis://${formatHostPort(address)}`),
    database,
    name: 'tgcache-relay',
    ...(user !== undefined && { username: user }),
    ...(password !== '' && { password }),
    ...(tls && { socket: { ...tls, tls: true } }),
  });
}

/** Errors from the cluster and the database are expected, so they are shown without a stack. */
function throwForOperator(cause: unknown): never {
  if (cause instanceof CommandError || cause instanceof TypeError) throw cause;
  throw new CommandError(reasonText(cause), 1, { cause });
}
