/** Defines the commands `tgcache-node link ...`, which manage links between clusters. */

import type { Command } from 'commander';
import { CommandError } from '../src/admin/command-error.js';
import {
  addLink,
  changeLink,
  compareLink,
  type HomeOptions,
  type LinkChange,
  type LinkOptions,
  type LinkRow,
  listLinks,
  moveHome,
} from '../src/admin/links/links.js';
import { asTyped } from '../src/admin/links/typed-words.js';
import { type JsonOptions, nodesOf, withNodesAndJson } from './connection-options.js';
import { size } from './option-values.js';
import { type Columns, layTable } from './table.js';
import { print } from './terminal.js';

export function addLinkCommands(program: Command): void {
  const link = program
    .command('link')
    .description('manage links, which copy keys from other clusters');
  withNodesAndJson(
    link.command('list').description('show all links and where keys are written'),
  ).action(list);
  withNodesAndJson(
    link.command('add').description('copy keys from another cluster and keep them up to date'),
  )
    .argument('<NAME=HOST:PORT,...>', 'a name for the other cluster, and its client addresses')
    .option('--as <NAME>', 'a name for this cluster; required for its first link')
    .option('--prefix <TEXT...>', 'copy the keys with this prefix', [])
    .option('--link-user <NAME>', 'ACL user in the other cluster')
    .option('--link-password <TEXT>', "that user's password (default: TGCACHE_LINK_PASSWORD)")
    .option('--link-tls', "encrypt the connection using the nodes' certificates")
    .option(
      '--rate <SIZE>',
      'maximum bytes per second, such as 5mb; 0 for no limit',
      // Nodes accept a rate of up to 12 digits.
      size(0, 1e12 - 1),
    )
    .option('--replace', "replace or delete this cluster's existing keys under the prefixes")
    .option('--drop', "stop copying any of the link's prefixes that this command does not list")
    .action(add);
  addChange(link, 'pause', 'stop receiving changes until the link is resumed');
  addChange(link, 'resume', 'resume a paused link where it left off');
  addChange(link, 'copy', 'copy all keys again');
  addChange(link, 'remove', 'remove a link, but keep the copied keys');
  addHome(link);
  const text = "compare the copied keys with the other cluster's keys";
  withPrefix(link.command('compare').description(text), 'link name').action(
    (name: string, options: PrefixOptions) => compare(name, options.prefix, options),
  );
}

function addHome(link: Command): void {
  const text = 'make a cluster the home of a prefix, where its keys are written';
  withPrefix(link.command('home').description(text), 'the new home')
    .option('--force', 'take over from a lost home, using the keys copied so far')
    .option(
      '--incomplete',
      'proceed even if the new home has evicted some keys or not copied them yet',
    )
    .action((to: string, options: PrefixOptions & HomeOptions) =>
      printDone(options, moveHome(nodesOf(options), options.prefix, to, options)),
    );
}

interface PrefixOptions extends JsonOptions {
  readonly prefix: string;
}

function withPrefix(command: Command, aboutName: string): Command {
  command.argument('<NAME>', aboutName);
  return withNodesAndJson(command.requiredOption('--prefix <TEXT>', 'required: the key prefix'));
}

function addChange(link: Command, name: LinkChange, text: string): void {
  withNodesAndJson(link.command(name).description(text))
    .argument('<NAME>', 'link name')
    .action((link: string, options: JsonOptions) =>
      printDone(options, changeLink(nodesOf(options), name, link)),
    );
}

async function printDone(options: JsonOptions, change: Promise<void>): Promise<void> {
  await change;
  print(options.json ? JSON.stringify({ ok: true }) : 'done');
}

async function add(given: string, options: JsonOptions & LinkOptions): Promise<void> {
  const [, name, servers] = /^([^=]+)=(.+)$/.exec(given) ?? [];
  if (name === undefined || servers === undefined) {
    throw new CommandError(`link add: '${given}' is not NAME=HOST:PORT,...`, 2);
  }
  const password = options.linkPassword ?? process.env.TGCACHE_LINK_PASSWORD;
  const row = await addLink(nodesOf(options), name, servers, {
    ...options,
    linkPassword: password,
  });
  if (options.json) return print(JSON.stringify(row));
  if (row.state === 'waits') {
    const why = row.error === null ? '' : `: ${asTyped(row.error)}`;
    print(
      'the link was saved, but ' +
        `${row.server === null ? "it hasn't connected yet" : 'the other cluster refused it'}${why}`,
    );
  } else print(`the link works: ${activities[row.state] ?? row.state}`);
  for (const prefix of row.pending) print(pendingText(prefix));
}

const activities: Readonly<Record<string, string>> = {
  idle: 'it has nothing to copy now',
  copies: 'it is copying the keys',
  follows: 'it is following changes',
  paused: 'it is paused',
};

const pendingText = (prefix: string) =>
  `'${prefix}' is pending: it can't be written here until a link finds its home`;
/** The warning for a prefix without a lineage. */
const withoutLine =
  'has no lineage, because it was linked below level 7. A new reader with a different home ' +
  "is refused, but don't add a link from such a cluster to this one";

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

async function list(options: JsonOptions): Promise<void> {
  const report = await listLinks(nodesOf(options));
  if (options.json) return print(JSON.stringify(report, null, 2));
  const { name, links, homes, readers, lines, pending } = report;
  if (name === null) return print('this cluster has no links');
  print(`this cluster is '${name}'`);
  if (links.length > 0) {
    print(layTable(columns, links, leftColumns, ({ state }) => (state === 'waits' ? 'red' : null)));
  }
  for (const { name: link, error } of links)
    if (error !== null) print(`${link}: ${asTyped(error)}`);
  for (const [prefix, home] of Object.entries(homes)) {
    print(`'${prefix}' is written in '${home}'`);
    if (lines[prefix] === null) print(`'${prefix}' ${withoutLine}`);
  }
  for (const prefix of pending) print(pendingText(prefix));
  if (readers.length > 0) print(`copied by ${readers.join(', ')}`);
}

async function compare(name: string, prefix: string, options: JsonOptions): Promise<void> {
  const comparison = await compareLink(nodesOf(options), name, prefix);
  const { here, there } = comparison;
  const isEqual = here.digest === there.digest;
  if (options.json) print(JSON.stringify({ equal: isEqual, ...comparison }));
  else
    print(`${here.keys} keys here, ${there.keys} in '${name}': ${isEqual ? 'equal' : 'different'}`);
  if (!isEqual)
    throw new CommandError(
      'the keys differ; if they were changing during the comparison, run it again',
    );
}
