/** Commands for the connection itself, such as HELLO, AUTH, PING, SELECT, RESET and QUIT. */

import type { Group } from '../../group/group.js';
import type { GroupReport } from '../../group/group-report.js';
import { selfNode } from '../../group/nodes.js';
import { refusalText } from '../../group/refusals.js';
import type { SharedSettings } from '../../group/shared-settings.js';
import type { Args } from '../../resp/args.js';
import { writeFields } from '../../resp/reply-fields.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { checkDatabase, outOfRange } from '../../statemachine/api/commands.js';
import { DATABASES_MAX } from '../../statemachine/api/keys.js';
import { noKeys } from '../../statemachine/api/specs.js';
import type { Acl, Verdict } from '../acl/acl.js';
import type { Client } from '../clients/client.js';
import type { Maintenance } from '../clients/maintenance.js';
import { shownMax } from '../command-checks.js';
import type { Dispatcher } from '../dispatcher.js';
import type { Extensions } from '../extensions.js';
import { serverLimits } from '../limits.js';
import type { LiveSettings } from '../live-settings.js';
import { type LocalSpec, local, type Outcome } from '../local-spec.js';
import type { Monitors } from '../pushes/monitors.js';
import type { PubSub } from '../pushes/pubsub.js';
import type { Tracking } from '../pushes/tracking.js';
import type { ShownRole } from '../shown-role.js';
import { redisVersion } from './info.js';
import { moduleList } from './modules.js';

export interface ConnectionCommandParts {
  readonly extensions: Extensions;
  readonly group: Group;
  readonly report: Pick<GroupReport, 'loadingInfo'>;
  readonly sharedSettings: SharedSettings;
  readonly dispatcher: Dispatcher;
  readonly acl: Acl;
  readonly shownRole: ShownRole;
  readonly live: Pick<LiveSettings, 'isStandalone'>;
  readonly monitors: Monitors;
  readonly pubsub: PubSub;
  readonly tracking: Tracking;
  readonly maintenance: Maintenance;
}

const noAuth = {
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
} as const;

export function connectionCommands(parts: ConnectionCommandParts): LocalSpec[] {
  return [
    local(
      'ping',
      -1,
      { anytime: true, summary: 'Returns PONG, or the given message.', syntax: '[message]' },
      (client, args, reply) => ping(parts, client, args, reply),
    ),
    local(
      'echo',
      2,
      { anytime: true, summary: 'Replies with its argument.', syntax: 'message' },
      (_client, args, reply) => reply.bulk(args.bytes, args.start(1), args.end(1)),
    ),
    local(
      'select',
      2,
      { summary: 'Switches this connection to another database.', syntax: 'index' },
      (client, args, reply) => select(parts, client, args, reply),
    ),
    local(
      'quit',
      -1,
      { ...noAuth, summary: 'Replies, and then disconnects the client.' },
      (client, _args, reply) => {
        reply.ok();
        client.finish();
      },
    ),
    local(
      'reset',
      1,
      { ...noAuth, since: '6.2.0', summary: 'Puts this connection back in its initial state.' },
      (client) => {
        client.session.reset();
        parts.pubsub.forget(client);
        parts.tracking.disable(client);
        parts.maintenance.turnOff(client);
        parts.acl.assignInitialUser(client);
        parts.monitors.forget(client);
        client.replies.turnOn();
        client.reply.simple('RESET');
        client.replies.protocol = 2;
      },
    ),
    staleReads('readonly', true),
    staleReads('readwrite', false),
    asking,
    local(
      'auth',
      -2,
      { ...noAuth, summary: 'Logs in with a password or token.', syntax: '[username] password' },
      (client, args, reply) => auth(parts, client, args, reply),
    ),
    local(
      'hello',
      -1,
      {
        ...noAuth,
        since: '6.0.0',
        summary: 'Chooses the protocol version, and optionally logs in.',
        syntax: '[protover [AUTH username password] [SETNAME clientname]]',
      },
      (client, args, reply) => hello(parts, client, args, reply),
    ),
  ];
}

/**
 * Selects a database. Their number is a shared setting of the cluster, whatever this node's own
 * setting says.
 */
function select(parts: ConnectionCommandParts, client: Client, args: Args, reply: ReplySink): void {
  const error = checkDatabase(args, 1);
  if (error !== null) return reply.error(error);
  const database = Number(args.text(1));
  const count = Number(parts.sharedSettings.clusterSetting('databases') ?? DATABASES_MAX);
  if (database < 0 || database >= count) return reply.error(outOfRange);
  client.session.database = database;
  reply.ok();
}

const asking = local(
  'asking',
  1,
  {
    since: '3.0.0',
    group: 'cluster',
    flags: ['fast'],
    summary: 'Accepted without effect: slots move atomically, so there is no ASK.',
  },
  (_client, _args, reply) => reply.ok(),
);

/** Creates READONLY and READWRITE. */
function staleReads(name: string, allowed: boolean): LocalSpec {
  const summary = allowed
    ? "Makes followers redirect this connection's writes, and apply replica-reads to its reads."
    : 'Ends READONLY.';
  const described = { since: '3.0.0', group: 'cluster', summary } as const;
  return local(name, 1, described, (client, _args, reply) => {
    client.session.readOnly = allowed;
    reply.ok();
  });
}

/**
 * Proxies check nodes with PING. As in Redis, a node that loads its data returns an error, so that
 * they send clients to the others.
 */
function ping(
  { group, report }: ConnectionCommandParts,
  client: Client,
  args: Args,
  reply: ReplySink,
): void {
  if (args.count > 2) reply.error("ERR wrong number of arguments for 'ping' command");
  else if (client.protocol === 2 && client.subscriptions.any) {
    // As in Redis, the reply to a subscribed RESP2 client has the format of a message.
    reply.array(2);
    reply.text('pong');
    reply.text(args.count === 2 ? args.text(1) : '');
  } else if (report.loadingInfo() !== null && !client.subscriptions.any) {
    reply.error(refusalText('loading', group, { keys: noKeys }, args));
  } else if (args.count === 2) reply.bulk(args.bytes, args.start(1), args.end(1));
  else reply.simple('PONG');
}

const logInErrors = {
  refused: 'WRONGPASS invalid username-password pair or user is disabled.',
  'needs-none':
    'ERR AUTH <password> called without any password configured for the default user. Are you ' +
    'sure your configuration is correct?',
} as const;

function auth(
  parts: ConnectionCommandParts,
  client: Client,
  args: Args,
  reply: ReplySink,
): Outcome {
  if (args.count > 3) return reply.error('ERR syntax error');
  const user = args.count === 3 ? args.text(1) : null;
  const verdict = logIn(parts, client, user, args.text(args.count - 1), args);
  if (verdict === 'wait') return 'wait';
  if (verdict === null) reply.ok();
  else reply.error(verdict.error);
}

/**
 * Logs the client in. A node that has just started lacks recent users and passwords until a leader
 * has sent them, so it may not recognize a valid login yet. The command then waits. Returns null on
 * success.
 */
function logIn(
  parts: ConnectionCommandParts,
  client: Client,
  user: string | null,
  password: string,
  args: Args,
): Verdict {
  const { acl, dispatcher, group } = parts;
  const outcome = acl.authenticate(client, user, password, args);
  if (outcome === 'wait') return 'wait';
  if (outcome === 'done') return null;
  if (outcome === 'refused' || outcome === 'needs-none') return { error: logInErrors[outcome] };
  // Commands inside EXEC cannot wait.
  if (client.session.queued === null && dispatcher.mayWait(client, outcome)) return 'wait';
  return { error: refusalText(outcome, group, { keys: noKeys }, args) };
}

interface HelloOptions {
  protocol: 2 | 3;
  user: string | null;
  password: string;
  name: string | null;
}

/** Returns the options or an error text. */
function helloOptions(client: Client, args: Args): HelloOptions | string {
  const found: HelloOptions = {
    protocol: client.protocol,
    user: null,
    password: '',
    name: null,
  };
  if (args.count > 1) {
    const version = args.text(1);
    if (!/^\d+$/.test(version)) return 'ERR Protocol version is not an integer or out of range';
    if (version !== '2' && version !== '3') return 'NOPROTO unsupported protocol version';
    found.protocol = version === '3' ? 3 : 2;
  }
  for (let at = 2; at < args.count; ) {
    if (args.is(at, 'AUTH') && at + 2 < args.count) {
      found.user = args.text(at + 1);
      found.password = args.text(at + 2);
      at += 3;
    } else if (args.is(at, 'SETNAME') && at + 1 < args.count) {
      found.name = args.text(at + 1);
      at += 2;
    } else return `ERR Syntax error in HELLO option '${args.text(at, shownMax)}'`;
  }
  return found;
}

function hello(
  parts: ConnectionCommandParts,
  client: Client,
  args: Args,
  reply: ReplySink,
): Outcome {
  const { session } = client;
  const options = helloOptions(client, args);
  if (typeof options === 'string') return reply.error(options);
  if (options.user !== null) {
    const { user, password } = options;
    const verdict = logIn(parts, client, user, password, args);
    if (verdict === 'wait') return 'wait';
    if (verdict !== null) return reply.error(verdict.error);
  }
  if (!client.isAuthenticated) {
    return reply.error(
      'NOAUTH HELLO must be called with the client already authenticated. Send AUTH first, ' +
        'or add AUTH with a user name and password to HELLO',
    );
  }
  if (options.name !== null) {
    const fault = nameFault('Client names', options.name);
    if (fault !== null) return reply.error(fault);
    session.name = options.name;
  }
  client.replies.protocol = options.protocol;
  if (options.protocol === 2) parts.maintenance.turnOff(client);
  const zone = selfNode(parts.group)?.zone ?? undefined;
  writeFields(reply, {
    server: 'redis',
    version: redisVersion,
    proto: options.protocol,
    id: client.id,
    mode: parts.live.isStandalone ? 'standalone' : 'cluster',
    role: parts.shownRole.isMasterFor(client) ? 'master' : 'replica',
    modules: moduleList(parts.extensions),
    availability_zone: zone,
  });
}

/**
 * Validates a name that a client gives itself, and returns the error or null (Redis:
 * validateClientAttr). `what` is the subject of the error message. The length is limited because
 * client listings include every client's name.
 */
export function nameFault(what: string, name: string): string | null {
  const { clientNameBytesMax } = serverLimits;
  if (name.length > clientNameBytesMax) {
    return `ERR ${what} cannot have more than ${clientNameBytesMax} bytes.`;
  }
  if (/^[!-~]*$/.test(name)) return null;
  return `ERR ${what} cannot contain spaces, newlines or special characters.`;
}
