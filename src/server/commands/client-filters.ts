/** The filters of CLIENT LIST and CLIENT KILL: those of Redis, and those that Valkey has added. */
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import { DATABASES_MAX } from '../../statemachine/api/keys.js';
import type { Acl } from '../acl/acl.js';
import type { Client } from '../clients/client.js';
import { flagsOf } from '../clients/describe-client.js';
import { shownMax } from '../command-checks.js';
import type { Tracking } from '../pushes/tracking.js';

export interface ClientFilterParts {
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly clients: ReadonlyMap<number, Client>;
  readonly acl: Acl;
  readonly tracking: Tracking;
}

type Matches = (client: Client) => boolean;
/** Returns an error text if the value is invalid. */
type Filter = (value: string, parts: ClientFilterParts) => Matches | string;

const syntaxError = 'ERR syntax error';
const isInteger = (text: string) => /^-?\d{1,15}$/.test(text);
const shown = (text: string) => text.slice(0, shownMax);

const equal =
  (textOf: (client: Client) => string): Filter =>
  (value) =>
  (client) =>
    textOf(client) === value;

const secondsSince =
  (name: string, sinceMs: (client: Client) => number): Filter =>
  (value, { clock }) => {
    if (!isInteger(value)) return `ERR ${name} is not an integer or out of range`;
    if (Number(value) <= 0) return `ERR ${name} should be greater than 0`;
    return (client) => clock.wallMs() - sinceMs(client) >= Number(value) * 1000;
  };

const ages = new Map<string, Filter>([
  ['MAXAGE', secondsSince('maxage', ({ openedAtMs }) => openedAtMs)],
  ['IDLE', secondsSince('idle', ({ lastActiveMs }) => lastActiveMs)],
]);

/** Only the first two types ever match, because nodes talk to each other on a separate port. */
const types = ['normal', 'pubsub', 'master', 'primary', 'replica', 'slave'];

/** Each of these also has a form with `NOT-`. */
const properties = new Map<string, Filter>(
  Object.entries<Filter>({
    ADDR: equal(({ address }) => address),
    LADDR: equal(({ localAddress }) => localAddress),
    IP: equal(({ address }) => address.replace(/^\[|\]?:\d+$/g, '')),
    NAME: equal(({ session }) => session.name),
    'LIB-NAME': equal(({ session }) => session.libraryName),
    'LIB-VER': equal(({ session }) => session.libraryVersion),
    TYPE(value) {
      const type = value.toLowerCase();
      if (!types.includes(type)) return `ERR Unknown client type '${shown(value)}'`;
      return ({ subscriptions }) => type === (subscriptions.any ? 'pubsub' : 'normal');
    },
    USER(value, { acl }) {
      const user = acl.find(value);
      if (user === null) return `ERR No such user '${shown(value)}'`;
      return ({ session }) => session.user === user;
    },
    DB(value) {
      if (!isInteger(value)) return 'ERR DB is not an integer or out of range';
      if (Number(value) < 0 || Number(value) >= DATABASES_MAX) {
        return `ERR DB number should be between 0 and ${DATABASES_MAX - 1}`;
      }
      return ({ session }) => session.database === Number(value);
    },
    FLAGS(value, { tracking }) {
      // These are the letters for client flags, as in the `flags` field of CLIENT LIST.
      if (!/^[OSMPxbtRBdcuAUreTIiEN]*$/.test(value)) {
        return `ERR Unknown flags found in the provided filter: ${shown(value)}`;
      }
      const wanted = [...new Set(value)];
      return (client) => wanted.every((flag) => flagsOf(client, tracking).includes(flag));
    },
    // No client has a capability, because there is no CLIENT CAPA. `r` is Valkey's `redirect`.
    CAPA: (value) =>
      /^r*$/.test(value)
        ? () => value === ''
        : `ERR Unknown capa found in the provided filter: ${shown(value)}`,
  }),
);

/** The filters in the form of SpecBase.syntax. */
export const filterSyntax = [
  'ID client-id [client-id ...]',
  'NOT-ID client-id [client-id ...]',
  'SKIPME <YES | NO>',
  ...[...ages.keys(), ...[...properties.keys()].flatMap((name) => [name, `NOT-${name}`])].map(
    (name) => `${name} ${name.toLowerCase()}`,
  ),
]
  .map((filter) => `[${filter}]`)
  .join(' ');

/** The two commands differ in what they accept, as they do in Redis. */
const rulesOf = {
  list: { skipsOwn: false, idMin: 0, badId: 'ERR Invalid client ID' },
  kill: { skipsOwn: true, idMin: 1, badId: 'ERR client-id should be greater than 0' },
} as const;

/** Returns the clients that match all filters from argument 2 on, or an error text. */
export function filteredClients(
  parts: ClientFilterParts,
  caller: Client,
  args: Args,
  command: keyof typeof rulesOf,
): readonly Client[] | string {
  const { idMin, badId } = rulesOf[command];
  let skipsOwn: boolean = rulesOf[command].skipsOwn;
  /** If a filter is given twice, the last one wins, except that IDs accumulate. */
  const filters = new Map<string, Matches>();
  const [wanted, unwanted] = [new Set<number>(), new Set<number>()];
  for (let at = 2; at < args.count; at += 2) {
    if (at + 1 >= args.count) return syntaxError;
    const [word, value] = [args.text(at, shownMax).toUpperCase(), args.text(at + 1)];
    if (word === 'SKIPME') {
      if (!args.is(at + 1, 'YES') && !args.is(at + 1, 'NO')) return syntaxError;
      skipsOwn = args.is(at + 1, 'YES');
      continue;
    }
    const name = word.replace(/^NOT-/, '');
    let matches: Matches | string;
    if (name === 'ID') {
      const texts = [value];
      while (at + 2 < args.count && isInteger(args.text(at + 2))) texts.push(args.text(++at + 1));
      const ids = word === 'ID' ? wanted : unwanted;
      for (const text of texts) ids.add(Number(text));
      const isValid = texts.every((text) => isInteger(text) && Number(text) >= idMin);
      matches = isValid ? ({ id }) => ids.has(id) : badId;
    } else matches = (ages.get(word) ?? properties.get(name))?.(value, parts) ?? syntaxError;
    if (typeof matches === 'string') return matches;
    filters.set(word, matches);
  }
  const all = [...filters];
  return [...parts.clients.values()].filter(
    (client) =>
      !(skipsOwn && client === caller) &&
      all.every(([word, matches]) => matches(client) !== word.startsWith('NOT-')),
  );
}
