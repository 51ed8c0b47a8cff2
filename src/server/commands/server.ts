/** TIME, ROLE, LOLWUT, SHUTDOWN, TGCACHE and MODULE. */

import type { Group } from '../../group/group.js';
import type { GroupReport } from '../../group/group-report.js';
import { leaderNode, replicaNodes, seenBy, selfNode } from '../../group/nodes.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import { writeValue } from '../../resp/reply-fields.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { fenceSpec, raiseLevelSpec, relayCommands } from '../../statemachine/api/commands.js';
import type { Client } from '../clients/client.js';
import type { Extensions } from '../extensions.js';
import type { LiveSettings } from '../live-settings.js';
import { container, type LocalSpec, local } from '../local-spec.js';
import type { ShownRole } from '../shown-role.js';
import { type ClusterCommandParts, slotsForTools } from './cluster.js';
import { identityCommand } from './identity.js';
import { redisVersion } from './info.js';
import { type InputCommandParts, inputCommand } from './input.js';
import { type MemberCommandParts, memberCommands } from './member.js';
import { moduleList } from './modules.js';
import { type OnceCommandParts, onceCommands } from './once.js';
import { type TokenCommandParts, tokenCommands } from './token.js';

export interface ServerCommandParts
  extends Pick<ClusterCommandParts, 'clusterMap'>,
    InputCommandParts,
    MemberCommandParts,
    OnceCommandParts,
    TokenCommandParts {
  readonly extensions: Extensions;
  readonly shownRole: ShownRole;
  readonly live: Pick<LiveSettings, 'isStandalone'>;
  readonly onShutdown: () => void;
  readonly group: Group;
  readonly report: GroupReport;
  readonly clock: Clock;
}

const server = {
  group: 'server',
  acl: ['admin', 'slow', 'dangerous'],
  flags: ['admin', 'noscript', 'loading', 'stale'],
} as const;
/** For commands with an asynchronous reply, which cannot be part of a transaction. */
const alone = { ...server, flags: [...server.flags, 'no_multi'] } as const;

export function serverCommands(parts: ServerCommandParts): LocalSpec[] {
  return [
    local(
      'time',
      1,
      {
        group: 'server',
        acl: ['fast'],
        since: '2.6.0',
        summary: "Returns this node's Unix time, as seconds and microseconds.",
      },
      (_client, _args, reply) => {
        const now = parts.clock.wallMs();
        reply.array(2);
        reply.text(String(Math.floor(now / 1000)));
        reply.text(String(Math.floor((now % 1000) * 1000)));
      },
    ),
    local(
      'role',
      1,
      {
        ...server,
        acl: ['admin', 'fast', 'dangerous'],
        flags: ['noscript', 'loading', 'stale', 'fast'],
        since: '2.8.12',
        summary: 'Reports whether clients see this node as a master or a replica.',
      },
      (client, _args, reply) => role(parts, client, reply),
    ),
    local(
      'lolwut',
      -1,
      {
        ...server,
        since: '5.0.0',
        acl: ['read', 'fast'],
        flags: ['readonly', 'fast'],
        summary: 'Displays computer art and the version.',
        syntax: '[VERSION version]',
      },
      (_client, _args, reply) => reply.verbatim('txt', art()),
    ),
    following('replicaof', '5.0.0'),
    following('slaveof', '1.0.0'),
    ...stateCommands(parts),
    container(
      'module',
      { ...server, since: '4.0.0', summary: 'Reports on the built-in modules.' },
      [
        local(
          'list',
          2,
          { ...server, since: '4.0.0', summary: 'Returns the modules that are built in.' },
          (_client, _args, reply) => writeValue(reply, moduleList(parts.extensions)),
        ),
      ],
    ),
    local(
      'shutdown',
      -1,
      {
        ...alone,
        flags: [...alone.flags, 'allow_busy'],
        summary: 'Shuts the node down gracefully.',
        syntax: '[NOSAVE | SAVE] [NOW] [FORCE] [ABORT]',
      },
      (client, args, reply) => shutdown(parts, client, args, reply),
    ),
  ];
}

/** Creates REPLICAOF and SLAVEOF, which are refused because the nodes elect their leader. */
function following(name: string, since: string): LocalSpec {
  return local(
    name,
    3,
    {
      ...server,
      flags: ['admin', 'noscript', 'stale', 'no_async_loading'],
      since,
      summary: 'Always fails, as in Redis Cluster, because the cluster elects its own leader.',
      syntax: '<host port | NO ONE>',
    },
    (_client, _args, reply) => reply.error('ERR REPLICAOF not allowed in cluster mode.'),
  );
}

/** TGCACHE FORWARD, for clients that choose the nearest node. */
const forward = local(
  'forward',
  2,
  {
    group: 'server',
    // It is in the ACL category `write`, so that a user with `+@write` may run it too.
    acl: ['connection', 'write', 'fast'],
    flags: ['fast', 'loading', 'stale', 'noscript'],
    since: '7.2.4',
    summary: "Forwards this connection's writes to the leader, regardless of follower-writes.",
  },
  (client, _args, reply) => {
    client.session.goesToLeader = true;
    reply.ok();
  },
);

/** TGCACHE and its subcommands. */
function stateCommands(parts: ServerCommandParts): LocalSpec[] {
  return [
    container('tgcache', { ...alone, since: '7.2.4', summary: 'Commands of tgcache itself.' }, [
      local(
        'applied',
        2,
        {
          ...alone,
          summary:
            "Returns this node's last applied log position, and the digest of its state there.",
        },
        async (client) => {
          const { index, digest } = await parts.report.digest();
          client.reply.array(2);
          client.reply.integer(index);
          client.reply.text(digest);
        },
      ),
      ...onceCommands(parts),
      forward,
      identityCommand(parts),
      inputCommand(parts),
      slotsForTools(parts),
      ...memberCommands(parts),
      raiseLevelSpec,
      fenceSpec,
      ...relayCommands,
      ...tokenCommands(parts),
      ...parts.extensions.all.flatMap(({ subcommands = [] }) => subcommands),
    ]),
  ];
}

/** Draws three nodes, one of which is the leader. */
function art(): string {
  const rows = ['   (o)', '   / \\', ' (*)-(o)'];
  return `${rows.join('\n')}\n\nRedis ver. ${redisVersion}\n`;
}

/** Implements ROLE. */
function role(parts: ServerCommandParts, client: Client, reply: ReplySink): void {
  const group = seenBy(client, parts.group);
  const offset = selfNode(group)?.offset ?? 0;
  if (!parts.shownRole.isMasterFor(client)) {
    const leader = leaderNode(group);
    const state = leader === null ? 'connect' : 'connected';
    return writeValue(reply, ['slave', leader?.host ?? '', leader?.port ?? 0, state, offset]);
  }
  if (parts.live.isStandalone) return writeValue(reply, ['master', offset, []]);
  const replicas = replicaNodes(group).filter((node) => node.connected);
  const rows = replicas.map((node) => [node.host, String(node.port), String(node.offset)]);
  writeValue(reply, ['master', offset, rows]);
}

/** Stops the node. As in Redis, the connection is closed without a reply. */
function shutdown(parts: ServerCommandParts, client: Client, args: Args, reply: ReplySink): void {
  for (let index = 1; index < args.count; index++) {
    const isOption = ['NOSAVE', 'SAVE', 'NOW', 'FORCE', 'ABORT'].some((word) =>
      args.is(index, word),
    );
    if (!isOption) return reply.error('ERR syntax error');
    if (args.is(index, 'ABORT')) return reply.error('ERR No shutdown in progress.');
  }
  client.finish();
  parts.onShutdown();
}
