/** CLIENT TRACKING, CACHING, TRACKINGINFO and GETREDIR. */
import type { Args } from '../../resp/args.js';
import { setOf, writeFields } from '../../resp/reply-fields.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type { Client } from '../clients/client.js';
import { type LocalSpec, local } from '../local-spec.js';
import type { Tracking, TrackingMode } from '../pushes/tracking.js';

export interface TrackingCommandParts {
  readonly clients: ReadonlyMap<number, Client>;
  readonly tracking: Tracking;
}

/** Subcommands of CLIENT. */
export function trackingCommands(parts: TrackingCommandParts): LocalSpec[] {
  const { tracking } = parts;
  const since = '6.0.0';
  return [
    local(
      'tracking',
      -3,
      {
        since,
        summary: 'Turns invalidation messages on or off for this connection.',
        syntax:
          '<ON | OFF> [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] ' +
          '[OPTOUT] [NOLOOP]',
      },
      (client, args, reply) => track(parts, client, args, reply),
    ),
    local(
      'caching',
      3,
      {
        since,
        summary: 'Sets whether the keys that the next command reads are tracked for invalidation.',
        syntax: '<YES | NO>',
      },
      (client, args, reply) => caching(tracking, client, args, reply),
    ),
    local(
      'trackinginfo',
      2,
      { since: '6.2.0', summary: "Describes this connection's CLIENT TRACKING settings." },
      (client, _args, reply) => describe(tracking, client, reply),
    ),
    local(
      'getredir',
      2,
      {
        since,
        summary:
          "Returns the ID of the client that receives this connection's invalidation messages.",
      },
      (client, _args, reply) => reply.integer(tracking.modeOf(client)?.redirect ?? -1),
    ),
  ];
}

interface Request {
  broadcast: boolean;
  optIn: boolean;
  optOut: boolean;
  noLoop: boolean;
  redirect: number;
  prefixes: string[];
}

function track(parts: TrackingCommandParts, client: Client, args: Args, reply: ReplySink): void {
  const { tracking } = parts;
  const request = parse(parts, args);
  if (typeof request === 'string') return reply.error(request);
  if (args.is(2, 'OFF')) {
    tracking.disable(client);
    return reply.ok();
  }
  if (!args.is(2, 'ON')) return reply.error('ERR syntax error');
  const current = tracking.modeOf(client);
  const error = conflict(request) ?? switched(current, request) ?? overlap(current, request);
  if (error !== null) return reply.error(error);
  const prefixes = [...(current?.prefixes ?? []), ...request.prefixes];
  tracking.enable(client, { ...request, prefixes });
  reply.ok();
}

/** Returns the options or an error text. */
function parse(parts: TrackingCommandParts, args: Args): Request | string {
  const request: Request = {
    broadcast: false,
    optIn: false,
    optOut: false,
    noLoop: false,
    redirect: 0,
    prefixes: [],
  };
  for (let at = 3; at < args.count; at++) {
    const more = at + 1 < args.count;
    if (args.is(at, 'REDIRECT') && more) {
      if (request.redirect !== 0) return 'ERR A client can only redirect to a single other client';
      const text = args.text(++at);
      if (!/^\d{1,15}$/.test(text)) return 'ERR Invalid client ID';
      request.redirect = Number(text);
      if (!parts.clients.has(request.redirect)) {
        return (
          'ERR The client ID you want redirect to does not exist at this node: ' +
          'open both connections to the same node, or use RESP3 without REDIRECT'
        );
      }
    } else if (args.is(at, 'PREFIX') && more) request.prefixes.push(args.text(++at));
    else if (args.is(at, 'BCAST')) request.broadcast = true;
    else if (args.is(at, 'OPTIN')) request.optIn = true;
    else if (args.is(at, 'OPTOUT')) request.optOut = true;
    else if (args.is(at, 'NOLOOP')) request.noLoop = true;
    else return 'ERR syntax error';
  }
  return request;
}

function conflict({ broadcast, optIn, optOut, prefixes }: Request): string | null {
  if (!broadcast && prefixes.length > 0) {
    return 'ERR PREFIX option requires BCAST mode to be enabled';
  }
  if (optIn && optOut) return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  if (broadcast && (optIn || optOut)) return 'ERR OPTIN and OPTOUT are not compatible with BCAST';
  return null;
}

function switched(current: TrackingMode | null, request: Request): string | null {
  if (current === null) return null;
  const how =
    'before disabling tracking for this client, and then re-enabling it with a different mode.';
  if (current.broadcast !== request.broadcast) {
    return `ERR You can't switch BCAST mode on/off ${how}`;
  }
  if ((current.optIn && request.optOut) || (current.optOut && request.optIn)) {
    return `ERR You can't switch OPTIN/OPTOUT mode ${how}`;
  }
  return null;
}

/** Up to this number of new prefixes, comparing each with all others costs less than sorting. */
const comparedPrefixesMax = 16;

/** Returns the prefixes that begin with another one, or with which another one begins. */
function overlapping(prefixes: readonly string[]): ReadonlySet<string> {
  const found = new Set<string>();
  let shortest: string | null = null;
  // After sorting, each prefix is directly followed by all the others that start with it.
  for (const prefix of [...prefixes].sort()) {
    if (shortest !== null && prefix.startsWith(shortest)) found.add(shortest).add(prefix);
    else shortest = prefix;
  }
  return found;
}

function overlap(current: TrackingMode | null, { prefixes }: Request): string | null {
  const tail = 'Prefixes for a single client must not overlap.';
  const overlaps = (a: string, b: string) => a.startsWith(b) || b.startsWith(a);
  const suspects =
    prefixes.length > comparedPrefixesMax
      ? overlapping(prefixes.concat(current?.prefixes ?? []))
      : new Set(prefixes);
  for (const [at, prefix] of prefixes.entries()) {
    if (!suspects.has(prefix)) continue;
    const old = current?.prefixes.find((existing) => overlaps(existing, prefix));
    if (old !== undefined) {
      return `ERR Prefix '${prefix}' overlaps with an existing prefix '${old}'. ${tail}`;
    }
    const other = prefixes.slice(at + 1).find((later) => overlaps(later, prefix));
    if (other !== undefined) {
      return `ERR Prefix '${prefix}' overlaps with another provided prefix '${other}'. ${tail}`;
    }
  }
  return null;
}

function caching(tracking: Tracking, client: Client, args: Args, reply: ReplySink): void {
  const mode = tracking.modeOf(client);
  if (mode === null || !(mode.optIn || mode.optOut)) {
    return reply.error(
      'ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or ' +
        'OPTOUT mode enabled',
    );
  }
  const yes = args.is(2, 'YES');
  if (!yes && !args.is(2, 'NO')) return reply.error('ERR syntax error');
  if (yes && !mode.optIn) {
    return reply.error(
      'ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.',
    );
  }
  if (!yes && !mode.optOut) {
    return reply.error(
      'ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.',
    );
  }
  client.session.caching = 'next';
  reply.ok();
}

function describe(tracking: Tracking, client: Client, reply: ReplySink): void {
  const mode = tracking.modeOf(client);
  const flags = flagsOf(mode, client.session.caching === 'next');
  if (tracking.isRedirectBroken(client)) flags.push('broken_redirect');
  const prefixes = mode?.broadcast === true && mode.prefixes.length === 0 ? [''] : mode?.prefixes;
  writeFields(reply, {
    flags: setOf(flags),
    redirect: mode?.redirect ?? -1,
    prefixes: prefixes ?? [],
  });
}

function flagsOf(mode: TrackingMode | null, cachingAsked: boolean): string[] {
  if (mode === null) return ['off'];
  const flags = ['on'];
  if (mode.broadcast) flags.push('bcast');
  if (mode.optIn) flags.push('optin');
  if (mode.optIn && cachingAsked) flags.push('caching-yes');
  if (mode.optOut) flags.push('optout');
  if (mode.optOut && cachingAsked) flags.push('caching-no');
  if (mode.noLoop) flags.push('noloop');
  return flags;
}
