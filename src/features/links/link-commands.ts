/**
 * The commands for links. Operators manage links with `TGCACHE LINK`, clients wait for their writes
 * to be copied with `TGCACHE LINK-WAIT`, and other clusters copy our keys with `TGCACHE LINK-READ`.
 */

import type { Group } from '../../group/group.js';
import type { GroupReport } from '../../group/group-report.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { noTimeout, whileWaiting } from '../../server/clients/blocked.js';
import type { Client } from '../../server/clients/client.js';
import type { CommandTable } from '../../server/command-table.js';
import { type LocalSpec, local } from '../../server/local-spec.js';
import { DATABASES_MAX } from '../../statemachine/api/keys.js';
import { decodePrefix, isPrefixText, startsWith } from '../../statemachine/api/links.js';
import { oldReleaseError, requestIn } from './link-messages.js';
import type { KeyName, LinkReader } from './link-reader.js';
import type { LinkReaders } from './link-readers.js';
import { comparisonEnded, type Links, type NewLink, prefixText } from './links.js';
import { denialOf } from './prefix-rights.js';

export interface LinkCommandParts {
  readonly group: Group;
  readonly report: GroupReport;
  readonly clock: Clock;
  readonly table: CommandTable;
  readonly links: Links;
  readonly linkReaders: LinkReaders;
}

/** `since` is a Redis version. Redis lacks these commands, so the value is only nominal. */
const shared = { group: 'cluster', since: '7.2.4' } as const;
const syntaxError = 'ERR syntax error. Try TGCACHE HELP.';

export function linkCommands(parts: LinkCommandParts): LocalSpec[] {
  return [
    local(
      'link',
      -3,
      {
        ...shared,
        acl: ['admin', 'slow', 'dangerous'],
        flags: ['admin', 'noscript', 'no_multi'],
        allowsProvisional: (args) => args.is(2, 'LIST'),
        // The password is a secret, so it is hidden wherever arguments are shown.
        isSecret: (args, at) => at >= 4 && args.is(at - 1, 'PASSWORD'),
        summary: 'Manages links, which copy keys from other clusters.',
        syntax:
          '<LIST | ADD name servers [AS own-name] PREFIX prefix [PREFIX prefix ...] [USER user] ' +
          '[PASSWORD password] [TLS] [RATE bytes-per-second] [REPLACE] [DROP] | PAUSE name | ' +
          'RESUME name | COPY name | REMOVE name | HOME prefix name [FORCE] [INCOMPLETE] | ' +
          'COMPARE name prefix>',
      },
      (client, args) => link(parts, client, args.clone()),
    ),
    local(
      'link-wait',
      4,
      {
        ...shared,
        acl: ['slow', 'connection', 'blocking'],
        flags: ['noscript', 'blocking', 'no_multi'],
        summary: 'Waits for a linked cluster to copy all earlier writes (timeout in milliseconds).',
        syntax: 'name milliseconds',
      },
      (client, args) => waitForLink(parts, client, args.text(2), args.text(3)),
    ),
    local(
      'link-read',
      -3,
      {
        ...shared,
        // Not in the `read` category, because permission to read keys shouldn't allow opening a
        // link.
        acl: ['slow', 'blocking', 'dangerous'],
        flags: ['noscript', 'blocking', 'no_multi'],
        summary: 'Sends keys and their changes to another cluster.',
        syntax:
          '<OPEN request | NEXT position [EVICTED count] [database key ...] | ' +
          'HOME prefix name [INCOMPLETE] | HOMES prefix [prefix ...] | DIGEST prefix | CLOSE name>',
      },
      (client, args) => read(parts, client, args.clone()),
    ),
  ];
}

/** Replies with the error message that `change` resolves to, or with OK if it resolves to null. */
async function answer(client: Client, change: Promise<string | null>): Promise<void> {
  const error = await change;
  if (error === null) client.reply.ok();
  else client.reply.error(error);
}

/** Runs TGCACHE LINK. */
async function link(parts: LinkCommandParts, client: Client, args: Args): Promise<void> {
  const { links, clock } = parts;
  const what = args.text(2).toLowerCase();
  const name = args.count > 3 ? args.text(3) : '';
  const isForced = args.count > 5 && args.is(5, 'FORCE');
  const isIncomplete = args.count > 5 && args.is(args.count - 1, 'INCOMPLETE');
  if (what === 'list' && args.count === 3) {
    return client.reply.text(latin1(JSON.stringify(await links.report())));
  }
  if (what === 'add' && args.count > 4) {
    const added = newLinkIn(args);
    if (typeof added === 'string') return client.reply.error(added);
    return changeLink(parts, client, name, added.prefixes, () => links.add(added));
  }
  if (what === 'home' && args.count === 5 + Number(isForced) + Number(isIncomplete)) {
    const prefix = prefixText(args.view(3));
    const to = args.text(4);
    const error = denial(parts, client, 'write', [prefix]);
    if (error !== null) return client.reply.error(error);
    if (isForced) return answer(client, links.takeHome(prefix, to, isIncomplete));
    return answer(client, links.moveHome(prefix, to, isIncomplete));
  }
  if (what === 'compare' && args.count === 5) {
    const prefix = prefixText(args.view(4));
    const error = denial(parts, client, 'read', [prefix]);
    if (error !== null) return client.reply.error(error);
    return whileWaiting(client, { clock, ms: noTimeout }, async (wait) =>
      replyJson(client.reply, await links.compare(name, prefix, wait.signal())),
    );
  }
  if (args.count !== 4) return client.reply.error(syntaxError);
  const change = changes.get(what);
  if (change === undefined) return client.reply.error(syntaxError);
  return changeLink(parts, client, name, [], () => change(links, name));
}

/** The subcommands whose only argument is the link's name. */
const changes = new Map<string, (links: Links, name: string) => Promise<string | null>>([
  ['pause', (links, name) => links.pause(name, true)],
  ['resume', (links, name) => links.pause(name, false)],
  ['copy', (links, name) => links.copyAgain(name)],
  ['remove', (links, name) => links.remove(name)],
]);

/**
 * Changes a link, provided that the user may write all its keys, because a link overwrites and
 * deletes them. `prefixes` are the ones that the change adds.
 */
async function changeLink(
  parts: LinkCommandParts,
  client: Client,
  name: string,
  prefixes: readonly string[],
  change: () => Promise<string | null>,
): Promise<void> {
  const presentPrefixes = await parts.links.linkedPrefixes(name);
  if (typeof presentPrefixes === 'string') return client.reply.error(presentPrefixes);
  const error = denial(parts, client, 'write', [...presentPrefixes, ...prefixes]);
  return error === null ? answer(client, change()) : client.reply.error(error);
}

/** Returns an error if a TGCACHE LINK user may not read or write every key under these prefixes. */
function denial(
  { table }: LinkCommandParts,
  { user }: Client,
  use: 'read' | 'write',
  prefixes: readonly string[],
): string | null {
  return denialOf(user, table.named('tgcache|link')!, use, prefixes);
}

/** Returns the text's UTF-8 bytes with one character per byte, as reply.text() expects. */
const latin1 = (text: string) => Buffer.from(text).toString('latin1');
const utf8 = (args: Args, at: number) => Buffer.from(args.view(at)).toString();

/** `text` is either a JSON object or an error message. */
function replyJson(reply: ReplySink, text: string): void {
  if (text.startsWith('{')) reply.text(latin1(text));
  else reply.error(text);
}

/** The options of ADD that take no value, and the fields of NewLink that they set. */
const flags = [
  ['TLS', 'tls'],
  ['REPLACE', 'replaces'],
  ['DROP', 'drops'],
] as const;

function newLinkIn(args: Args): NewLink | string {
  const found = {
    name: args.text(3),
    ownName: null as string | null,
    servers: args.text(4),
    user: '',
    password: '',
    tls: false,
    prefixes: [] as string[],
    bytesPerSecond: 0,
    replaces: false,
    drops: false,
  };
  for (let at = 5; at < args.count; at += 2) {
    const flag = flags.find(([word]) => args.is(at, word));
    if (flag !== undefined) {
      found[flag[1]] = true;
      at--;
      continue;
    }
    if (at + 1 >= args.count) return syntaxError;
    if (args.is(at, 'AS')) found.ownName = args.text(at + 1);
    else if (args.is(at, 'PREFIX')) found.prefixes.push(prefixText(args.view(at + 1)));
    else if (args.is(at, 'USER')) found.user = utf8(args, at + 1);
    else if (args.is(at, 'PASSWORD')) found.password = utf8(args, at + 1);
    else if (args.is(at, 'RATE')) {
      if (!/^\d{1,12}$/.test(args.text(at + 1))) return 'ERR RATE is a number of bytes per second';
      found.bytesPerSecond = Number(args.text(at + 1));
    } else return syntaxError;
  }
  return found;
}

function waitForLink(
  { report, linkReaders, clock }: LinkCommandParts,
  client: Client,
  name: string,
  timeout: string,
): Promise<void> {
  if (!isCount(timeout)) {
    client.reply.error('ERR timeout is not an integer or out of range');
    return Promise.resolve();
  }
  // The client's earlier writes have all been answered, so the commit index covers them.
  const committed = report.raftNumbers().commitIndex;
  const ms = Number(timeout);
  const untilMs = ms === 0 ? Infinity : clock.monotonicMs() + ms;
  return whileWaiting(client, { clock, ms }, async (wait) => {
    const outcome = await linkReaders.wait(name, committed, untilMs, () => wait.isOver);
    if (wait.hasFailed(client.reply)) return;
    if (typeof outcome === 'string') client.reply.error(outcome);
    else client.reply.integer(outcome === null ? 0 : 1);
  });
}

async function read(parts: LinkCommandParts, client: Client, args: Args): Promise<void> {
  const { links, clock } = parts;
  const what = args.text(2).toLowerCase();
  if (what === 'next' && args.count % 2 === 0) return next(parts, client, args);
  if (what === 'open' && args.count === 4) return open(parts, client, utf8(args, 3));
  if (what === 'homes' && args.count > 3) return answerHomes(parts, client, args);
  const isIncomplete = args.count === 6 && args.is(5, 'INCOMPLETE');
  const isHome = what === 'home' && (args.count === 5 || isIncomplete);
  const isDigest = what === 'digest' && args.count === 4;
  const isClose = what === 'close' && args.count === 4;
  if (!isHome && !isDigest && !isClose) return client.reply.error(syntaxError);
  // This is the reading cluster's name for CLOSE, and otherwise an encoded prefix.
  const about = args.text(3);
  if (!isClose && !isPrefixText(about)) {
    return client.reply.error(`ERR '${about}' is not an encoded prefix`);
  }
  const error = unreadable(parts, client, isClose ? links.copiedBy(about) : [about]);
  if (error !== null) return client.reply.error(error);
  if (isHome) return answer(client, links.giveHome(about, args.text(4), isIncomplete));
  if (isClose) return answer(client, links.forgetReader(about));
  return whileWaiting(client, { clock, ms: noTimeout }, async (wait) => {
    const digest = await links.digest(about, wait.signal());
    if (digest === null) client.reply.error(comparisonEnded);
    else client.reply.text(JSON.stringify(digest));
  });
}

/**
 * Tells a cluster that is about to link to us which cluster is the home of each prefix. It uses
 * that to check its new link for conflicts. For example, if we both copy the same home, then
 * overwriting its existing keys with ours loses nothing.
 */
async function answerHomes(parts: LinkCommandParts, client: Client, args: Args): Promise<void> {
  const prefixes = args.texts(3);
  const error = unreadable(parts, client, prefixes);
  const answer = error ?? (await parts.links.homesOf(prefixes));
  if (typeof answer === 'string') client.reply.error(answer);
  else client.reply.text(JSON.stringify(answer));
}

async function open(parts: LinkCommandParts, client: Client, text: string): Promise<void> {
  const asked = requestIn(text);
  if (typeof asked === 'string') {
    const tooOld = oldReleaseError(text, 'takesRefused');
    return client.reply.error(`ERR ${tooOld ?? `the request of the link is wrong: ${asked}`}`);
  }
  const error = unreadable(parts, client, asked.linked);
  if (error !== null) return client.reply.error(error);
  const reader = await parts.linkReaders.open(client, asked);
  if (typeof reader === 'string') return client.reply.error(reader);
  const { group, report } = parts;
  const opened = { cluster: report.clusterId, isLeader: group.isLeader, ...reader.offer };
  client.reply.text(JSON.stringify(opened));
}

/** Returns an error if a link's user may not read every key under these prefixes. */
function unreadable(
  { table }: LinkCommandParts,
  { user }: Client,
  prefixes: readonly string[],
): string | null {
  return denialOf(user, table.named('tgcache|link-read')!, 'read', prefixes);
}

function next(parts: LinkCommandParts, client: Client, args: Args): Promise<void> {
  const { linkReaders, clock } = parts;
  const reader = linkReaders.find(client);
  if (reader === null) {
    client.reply.error('ERR send TGCACHE LINK-READ OPEN first');
    return Promise.resolve();
  }
  const hasEvicted = args.count > 5 && args.is(4, 'EVICTED') && isCount(args.text(5));
  const missing = missingIn(reader, args, hasEvicted ? 6 : 4);
  if (missing === null) {
    client.reply.error('ERR NEXT needs a position, and keys under the prefixes that are sent here');
    return Promise.resolve();
  }
  reader.acknowledged = Math.max(reader.acknowledged, Number(args.text(3)));
  if (hasEvicted) reader.evicted = Number(args.text(5));
  return whileWaiting(client, { clock, ms: noTimeout }, async (wait) => {
    wait.onEnd(() => reader.end());
    const batch = await reader.next(missing);
    if (typeof batch === 'string') return client.reply.error(batch);
    // The user may have lost the permission since the link was opened.
    const error = unreadable(parts, client, reader.asked.linked);
    if (error === null) return batch.keys.writeTo(client.reply, JSON.stringify(batch.head));
    batch.keys.drop();
    linkReaders.forget(client);
    client.reply.error(error);
  });
}

const isCount = (text: string) => /^\d{1,15}$/.test(text);

/** Parses the keys whose whole values NEXT asks for. Returns null if the arguments are invalid. */
function missingIn({ served }: LinkReader, args: Args, first: number): readonly KeyName[] | null {
  if (!isCount(args.text(3))) return null;
  const prefixes = served.map(decodePrefix);
  const missing: KeyName[] = [];
  for (let at = first; at + 1 < args.count; at += 2) {
    const bytes = Buffer.from(args.view(at + 1));
    const isServed = prefixes.some((prefix) => startsWith(bytes, 0, bytes.length, prefix));
    const database = /^\d{1,2}$/.test(args.text(at)) ? Number(args.text(at)) : DATABASES_MAX;
    if (!isServed || database >= DATABASES_MAX) return null;
    missing.push({ database, bytes });
  }
  return missing;
}
