/** Lists, adds and changes the links of a running cluster, with the command TGCACHE LINK. */

import { setTimeout as sleep } from 'node:timers/promises';
import { askLeader, failure, leaderRequest, Unreachable } from '../client/leader-client.js';
import type { NodeFinder } from '../client/nodes.js';
import { CommandError } from '../command-error.js';
import { asTyped } from './typed-words.js';

/**
 * The flags of `link add`. `as` names this cluster, `replace` allows overwriting its keys under the
 * prefixes, and `drop` stops copying the link's prefixes that aren't listed.
 */
export interface LinkOptions {
  readonly as?: string;
  readonly prefix: readonly string[];
  readonly linkUser?: string;
  readonly linkPassword?: string | undefined;
  readonly linkTls?: true;
  /** Bytes per second. */
  readonly rate?: number;
  readonly replace?: true;
  readonly drop?: true;
}

/**
 * The flags of `link home`. `force` takes over from a lost home, and `incomplete` proceeds even if
 * the new home lacks some keys.
 */
export interface HomeOptions {
  readonly force?: true;
  readonly incomplete?: true;
}

export type LinkChange = 'pause' | 'resume' | 'copy' | 'remove';

/** The keys under a prefix in this cluster (`here`) and in the linked one (`there`). */
export interface LinkComparison {
  readonly here: { readonly keys: number; readonly digest: string };
  readonly there: { readonly keys: number; readonly digest: string };
}

/** A link as TGCACHE LINK LIST describes it. */
export interface LinkRow {
  readonly name: string;
  /**
   * `waits` if the link isn't connected or has an error. Otherwise, it `copies` all keys, `follows`
   * their changes, is `paused`, or is `idle` because no prefix's keys come through it.
   */
  readonly state: string;
  readonly error: string | null;
  /** The address that the link is connected to, or null. `servers` lists the configured ones. */
  readonly server: string | null;
  readonly servers: string;
  readonly prefixes: readonly string[];
  /** The fraction of the full copy that is done, from 0 to 1. */
  readonly share: number;
  /** How far the copy lags behind the other cluster, in log entries and in time. */
  readonly behindEntries: number | null;
  readonly behindMs: number | null;
  /** The number of full copies that have been started. */
  readonly copies: number;
}

export interface AddedLink extends LinkRow {
  /** The link's prefixes whose home cluster isn't known yet. */
  readonly pending: readonly string[];
}

export interface LinksReport {
  /** This cluster's own name among the linked clusters, or null if it doesn't have one. */
  readonly name: string | null;
  readonly links: readonly LinkRow[];
  /** Maps each prefix to the name of its home. */
  readonly homes: Readonly<Record<string, string>>;
  /**
   * Maps each prefix to its lineage: a random ID that clusters share if their keys under that
   * prefix stem from the same original home.
   */
  readonly lines: Readonly<Record<string, string | null>>;
  /** The prefixes whose home cluster isn't known yet. */
  readonly pending: readonly string[];
  /** The clusters that copy from this one. */
  readonly readers: readonly string[];
}

/** Maximum time to wait for the first contact of a new link. */
const contactMs = 10_000;
const pauseMs = 200;

/**
 * Extra time for subcommands that contact the other cluster: ten seconds to reach it, and ten for
 * its reply. COMPARE gets much longer, because it reads all keys.
 */
const extraTimes: ReadonlyMap<string, number> = new Map([
  ...['ADD', 'HOME', 'REMOVE'].map((word) => [word, 20_000] as const),
  ['COMPARE', 24 * 3_600_000],
]);

export async function listLinks(nodes: NodeFinder): Promise<LinksReport> {
  return JSON.parse(await ask(nodes, ['LIST']));
}

/** Adds a link, and returns its state once it has reached the other cluster or timed out. */
export async function addLink(
  nodes: NodeFinder,
  name: string,
  servers: string,
  options: LinkOptions,
): Promise<AddedLink> {
  const { as, prefix, linkUser, linkPassword: password, rate, replace, drop } = options;
  const option = (word: string, value: string | undefined) =>
    value === undefined ? [] : [word, value];
  await ask(nodes, [
    'ADD',
    name,
    servers,
    ...option('AS', as),
    ...prefix.flatMap((text) => ['PREFIX', text]),
    ...option('USER', linkUser),
    ...option('PASSWORD', password),
    ...option('RATE', rate?.toString()),
    ...(options.linkTls ? ['TLS'] : []),
    ...(replace ? ['REPLACE'] : []),
    ...(drop ? ['DROP'] : []),
  ]);
  return firstContact(nodes, name);
}

async function firstContact(nodes: NodeFinder, name: string): Promise<AddedLink> {
  const untilMs = performance.now() + contactMs;
  for (;;) {
    const { links, pending } = await listLinks(nodes);
    const row = links.find((link) => link.name === name);
    if (row === undefined) throw new CommandError(`the link '${name}' was removed in the meantime`);
    if (row.state !== 'waits' || performance.now() > untilMs) {
      return { ...row, pending: pending.filter((prefix) => row.prefixes.includes(prefix)) };
    }
    await sleep(pauseMs);
  }
}

export async function changeLink(
  nodes: NodeFinder,
  change: LinkChange,
  name: string,
): Promise<void> {
  await ask(nodes, [change.toUpperCase(), name]);
}

export async function moveHome(
  nodes: NodeFinder,
  prefix: string,
  to: string,
  { force, incomplete }: HomeOptions,
): Promise<void> {
  const words = [...(force ? ['FORCE'] : []), ...(incomplete ? ['INCOMPLETE'] : [])];
  await ask(nodes, ['HOME', prefix, to, ...words]);
}

export async function compareLink(
  nodes: NodeFinder,
  name: string,
  prefix: string,
): Promise<LinkComparison> {
  return JSON.parse(await ask(nodes, ['COMPARE', name, prefix]));
}

async function ask(nodes: NodeFinder, words: readonly string[]): Promise<string> {
  const extraTimeMs = extraTimes.get(words[0]!);
  const asked = leaderRequest(nodes, ['LINK', ...words]);
  const reply = await askLeader(extraTimeMs === undefined ? asked : { ...asked, extraTimeMs });
  if (!(reply instanceof Error)) return String(reply);
  throw failure(reply instanceof Unreachable ? reply : new Error(asTyped(reply.message)), nodes);
}
