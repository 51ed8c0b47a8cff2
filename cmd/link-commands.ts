/** Defines the commands `tgcache-node link ...`, which manage links between clusters. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { CommandError } from './command-error.js';
import { askLeader, Unreachable } from './leader-client.js';
import { failure, type MemberOptions, print, question, shared } from './member-commands.js';
import { type Columns, layTable } from './table.js';

interface HomeOptions extends MemberOptions {
  readonly force?: true;
  readonly incomplete?: true;
}

interface AddOptions extends MemberOptions {
  readonly as?: string;
  readonly prefix: readonly string[];
  readonly linkUser?: string;
  readonly linkPassword?: string;
  readonly linkTls?: true;
  readonly rate?: string;
  readonly replace?: true;
  readonly drop?: true;
}

/** A link as TGCACHE LINK LIST describes it. */
interface LinkRow {
  readonly name: string;
  readonly state: string;
  readonly error: string | null;
  readonly servers: string;
  readonly prefixes: readonly string[];
  readonly share: number;
  readonly behindEntries: number | null;
  readonly behindMs: number | null;
  readonly copies: number;
}

interface LinksReport {
  readonly name: string | null;
  readonly links: readonly LinkRow[];
  readonly homes: Readonly<Record<string, string>>;
  readonly readers: readonly string[];
}

/** Maximum time to wait for the first contact of a new link. */
const contactMs = 10_000;
const pauseMs = 200;

/**
 * Time for commands that ask the other cluster: ten seconds to reach it, and ten for its answer. A
 * comparison reads all keys.
 */
const patience: ReadonlyMap<string, number> = new Map([
  ...['ADD', 'HOME', 'REMOVE'].map((word) => [word, 20_000] as const),
  ['COMPARE', 24 * 3_600_000],
]);

export function addLinkCommands(program: Command): void {
  const link = program.command('link').description('links, which copy keys from other clusters');
  shared(link.command('list').description('show all links, and where keys are written')).action(
    list,
  );
  shared(link.command('add').description('copy keys from another cluster, and keep them current'))
    .argument('<NAME=HOST:PORT,...>', 'a name for the other cluster, and client addresses of it')
    .option('--as <NAME>', 'the name of this cluster, needed for its first link')
    .option('--prefix <TEXT...>', 'copy the keys that begin with this text', [])
    .option('--link-user <NAME>', 'an ACL user of the other cluster')
    .option('--link-password <TEXT>', 'its password (default: TGCACHE_LINK_PASSWORD)')
    .option('--link-tls', 'encrypt the connection, with the certificates of the nodes')
    .option('--rate <BYTES>', 'maximum number of bytes per second')
    .option('--replace', 'replace or delete the keys that this cluster has under the prefixes')
    .option('--drop', 'end the copying of prefixes that the link has and that are not named now')
    .action(add);
  addChange(link, 'pause', 'receive no changes until the link is resumed');
  addChange(link, 'resume', 'continue where the link was paused');
  addChange(link, 'copy', 'copy all keys again');
  addChange(link, 'remove', 'end the link; the copied keys stay');
  shared(link.command('home').description('move the cluster in which keys are written'))
    .argument('<PREFIX>', 'the prefix of the keys')
    .argument('<NAME>', 'the new home')
    .option('--force', 'take over from a home that is lost, with what was copied from it')
    .option('--incomplete', 'also if the new home lacks keys that it has evicted or not copied yet')
    .action(moveHome);
  shared(link.command('compare').description('compare copied keys with those of the other cluster'))
    .argument('<NAME>', 'name of the link')
    .argument('<PREFIX>', 'the prefix of the keys')
    .action(compare);
}

function addChange(link: Command, name: string, text: string): void {
  shared(link.command(name).description(text))
    .argument('<NAME>', 'name of the link')
    .action((link: string, options: MemberOptions) => change(options, [name.toUpperCase(), link]));
}

/** The words in errors of TGCACHE LINK, and what they are called here. */
const typedWords: Readonly<Record<string, string>> = {
  ...{ AS: '--as', PREFIX: '--prefix', USER: '--link-user', PASSWORD: '--link-password' },
  ...{ TLS: '--link-tls', RATE: '--rate', REPLACE: '--replace', DROP: '--drop' },
  ...{ FORCE: '--force', INCOMPLETE: '--incomplete' },
  ...{ 'LINK LIST': '`link list`', 'TGCACHE LINK REMOVE': '`link remove`' },
};
/** Quoted texts are names and prefixes, which stay as they are. */
const shownWords = new RegExp(`'[^']*'|\\b(${Object.keys(typedWords).join('|')})\\b`, 'g');

/** Replaces the words of the command by the options that operators type. */
export function asTyped(text: string): string {
  return text.replace(shownWords, (found) => typedWords[found] ?? found);
}

async function ask(options: MemberOptions, words: readonly string[]): Promise<string> {
  const patienceMs = patience.get(words[0]!);
  const asked = question(options, ['LINK', ...words]);
  const reply = await askLeader(patienceMs === undefined ? asked : { ...asked, patienceMs });
  if (!(reply instanceof Error)) return String(reply);
  throw failure(reply instanceof Unreachable ? reply : new Error(asTyped(reply.message)), options);
}

async function change(options: MemberOptions, words: readonly string[]): Promise<void> {
  await ask(options, words);
  print(options.json ? JSON.stringify({ ok: true }) : 'done');
}

function moveHome(prefix: string, to: string, options: HomeOptions): Promise<void> {
  const { force, incomplete } = options;
  const words = [...(force ? ['FORCE'] : []), ...(incomplete ? ['INCOMPLETE'] : [])];
  return change(options, ['HOME', prefix, to, ...words]);
}

async function add(given: string, options: AddOptions): Promise<void> {
  const [, name, servers] = /^([^=]+)=(.+)$/.exec(given) ?? [];
  if (name === undefined || servers === undefined) {
    throw new CommandError(`link add: '${given}' is not NAME=HOST:PORT,...`, 2);
  }
  const { as, prefix, linkUser, rate, replace, drop } = options;
  const password = options.linkPassword ?? process.env.TGCACHE_LINK_PASSWORD;
  const option = (word: string, value: string | undefined) =>
    value === undefined ? [] : [word, value];
  await ask(options, [
    ...['ADD', name, servers, ...option('AS', as)],
    ...prefix.flatMap((text) => ['PREFIX', text]),
    ...[...option('USER', linkUser), ...option('PASSWORD', password), ...option('RATE', rate)],
    ...(options.linkTls ? ['TLS'] : []),
    ...(replace ? ['REPLACE'] : []),
    ...(drop ? ['DROP'] : []),
  ]);
  const row = await firstContact(options, name);
  if (options.json) print(JSON.stringify(row));
  else if (row.state === 'waits') {
    const why = row.error === null ? '' : `: ${asTyped(row.error)}`;
    print(`the link is stored, but has no contact yet${why}`);
  } else
    print(`the link works: it ${row.state === 'idle' ? 'has nothing to copy now' : row.state}`);
}

/** Returns the state of a new link when it has reached the other cluster, or after a while. */
async function firstContact(options: MemberOptions, name: string): Promise<LinkRow> {
  const untilMs = performance.now() + contactMs;
  for (;;) {
    const { links } = JSON.parse(await ask(options, ['LIST'])) as LinksReport;
    const row = links.find((link) => link.name === name);
    if (row === undefined) throw new CommandError(`the link '${name}' was removed meanwhile`);
    if (row.state !== 'waits' || performance.now() > untilMs) return row;
    await sleep(pauseMs);
  }
}

function seconds(ms: number | null): string {
  return ms === null ? '-' : `${(ms / 1000).toFixed(1)} s`;
}

const columns: Columns<LinkRow> = [
  ['from', ({ name }) => name],
  ['state', ({ state, share }) => (state === 'copies' ? `copies ${percent(share)}` : state)],
  ['behind', ({ behindMs }) => seconds(behindMs)],
  ['entries', ({ behindEntries }) => (behindEntries === null ? '-' : String(behindEntries))],
  ['copies', ({ copies }) => String(copies)],
  ['prefixes', ({ prefixes }) => prefixes.join(' ')],
  ['servers', ({ servers }) => servers],
];
const leftColumns = ['from', 'state', 'prefixes', 'servers'];
const percent = (share: number) => `${Math.floor(share * 100)} %`;

async function list(options: MemberOptions): Promise<void> {
  const report = JSON.parse(await ask(options, ['LIST'])) as LinksReport;
  if (options.json) return print(JSON.stringify(report, null, 2));
  const { name, links, homes, readers } = report;
  if (name === null) return print('this cluster has no links');
  print(`this cluster is '${name}'`);
  if (links.length > 0) {
    print(layTable(columns, links, leftColumns, ({ state }) => (state === 'waits' ? 'red' : null)));
  }
  for (const { name: link, error } of links)
    if (error !== null) print(`${link}: ${asTyped(error)}`);
  for (const [prefix, home] of Object.entries(homes)) print(`'${prefix}' is written in '${home}'`);
  if (readers.length > 0) print(`copied by ${readers.join(', ')}`);
}

interface Comparison {
  readonly here: { readonly keys: number; readonly digest: string };
  readonly there: { readonly keys: number; readonly digest: string };
}

async function compare(name: string, prefix: string, options: MemberOptions): Promise<void> {
  const comparison = JSON.parse(await ask(options, ['COMPARE', name, prefix])) as Comparison;
  const { here, there } = comparison;
  const isEqual = here.digest === there.digest;
  if (options.json) print(JSON.stringify({ equal: isEqual, ...comparison }));
  else
    print(`${here.keys} keys here, ${there.keys} in '${name}': ${isEqual ? 'equal' : 'different'}`);
  if (!isEqual) throw new CommandError('the keys differ; while they change, compare again');
}
