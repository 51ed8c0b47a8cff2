/**
 * The SENTINEL commands with which clients find a master. Each node answers for the only master,
 * which is the leader. The other nodes are the sentinels.
 */

import type { ClusterNode } from '../../group/cluster-node.js';
import type { Group } from '../../group/group.js';
import { canStore } from '../../group/node-status.js';
import {
  canServe,
  type GroupView,
  leaderNode,
  redisNodeId,
  replicaNodes,
  seenBy,
} from '../../group/nodes.js';
import { type Fields, type FieldValue, fieldsOf, writeValue } from '../../resp/reply-fields.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type { Client } from '../clients/client.js';
import type { LiveSettings } from '../live-settings.js';
import { container, type LocalSpec, local, type Outcome } from '../local-spec.js';
import type { ShownRole } from '../shown-role.js';

export interface SentinelCommandParts {
  readonly nodeId: string;
  readonly group: Group;
  readonly shownRole: ShownRole;
  readonly live: Pick<LiveSettings, 'isStandalone' | 'masterName'>;
}

const shared = {
  group: 'server',
  acl: ['admin', 'slow', 'dangerous'],
  flags: ['admin', 'loading', 'stale'],
  since: '2.8.4',
} as const;

export function sentinelCommands(parts: SentinelCommandParts): LocalSpec[] {
  const { group, live } = parts;
  /** Creates a subcommand that has the name of the master as its argument. */
  const about = (
    name: string,
    summary: string,
    unknown: (reply: ReplySink) => void,
    run: (reply: ReplySink, seen: GroupView, client: Client) => Outcome,
  ) =>
    local(name, 3, { ...shared, summary, syntax: 'master-name' }, (client, args, reply) =>
      args.text(2) === live.masterName ? run(reply, seenBy(client, group), client) : unknown(reply),
    );
  const replicas = (name: string) =>
    about(name, "Lists a master's replicas, given its name.", noSuchMaster, (reply, seen, client) =>
      listReplicas(parts, client, seen, reply),
    );
  return [
    container('sentinel', { ...shared, summary: 'Tells Sentinel clients where the leader is.' }, [
      about(
        'get-master-addr-by-name',
        'Returns the address of a master.',
        (reply) => reply.nilArray(),
        (reply, seen) => address(seen, reply),
      ),
      local(
        'masters',
        2,
        { ...shared, summary: 'Lists the monitored masters.' },
        (client, _args, reply) => {
          const seen = seenBy(client, group);
          const leader = leaderNode(seen);
          writeValue(
            reply,
            leader === null ? [] : [description(leader, 'master', seen, live.masterName)],
          );
        },
      ),
      about('master', 'Describes a master.', noSuchMaster, (reply, seen) => {
        const leader = leaderNode(seen);
        if (leader === null) noSuchMaster(reply);
        else writeValue(reply, description(leader, 'master', seen, live.masterName));
      }),
      replicas('replicas'),
      replicas('slaves'),
      about('sentinels', 'Lists the other sentinels.', noSuchMaster, (reply, seen) =>
        list(
          seen.nodes().filter((node) => !node.self),
          'sentinel',
          seen,
          reply,
        ),
      ),
      about('ckquorum', 'Checks whether a majority can be reached.', noSuchMaster, (reply) =>
        checkQuorum(group, reply),
      ),
      local(
        'myid',
        2,
        { ...shared, summary: "Returns this node's ID as a sentinel." },
        (_client, _args, reply) => reply.text(redisNodeId(parts.nodeId)),
      ),
    ]),
  ];
}

/** Leaves out nodes that would call themselves masters, because clients refuse such replicas. */
function listReplicas(
  { live, shownRole }: SentinelCommandParts,
  client: Client,
  seen: GroupView,
  reply: ReplySink,
): Outcome {
  if (!live.isStandalone) return list(replicaNodes(seen), 'slave', seen, reply);
  // A transaction cannot wait for other nodes.
  if (client.session.queued !== null) return reply.array(0);
  return shownRole.announce(client).then((ids) => {
    const ready = replicaNodes(seen).filter(({ id }) => ids.has(id));
    list(ready, 'slave', seen, client.reply);
  });
}

function noSuchMaster(reply: ReplySink): void {
  reply.error('ERR No such master with that name');
}

function address(group: GroupView, reply: ReplySink): void {
  const leader = leaderNode(group);
  if (leader === null) return reply.nilArray();
  reply.array(2);
  reply.text(leader.host);
  reply.text(String(leader.port));
}

/** The voting members are the sentinels, and their majority is the quorum. */
function checkQuorum(group: GroupView, reply: ReplySink): void {
  const voters = group.nodes().filter(({ role }) => role !== 'learner');
  const usable = voters.filter(({ connected, health }) => connected && canStore(health)).length;
  if (usable > voters.length / 2) {
    const reached = 'Quorum and failover authorization can be reached';
    return reply.simple(`OK ${usable} usable Sentinels. ${reached}`);
  }
  const missed = 'Not enough available Sentinels to reach the';
  reply.error(
    `NOQUORUM ${usable} usable Sentinels. ${missed} specified quorum for this master. ` +
      `${missed} majority and authorize a failover`,
  );
}

type Kind = 'master' | 'slave' | 'sentinel';

function list(nodes: readonly ClusterNode[], kind: Kind, group: GroupView, reply: ReplySink): void {
  writeValue(
    reply,
    nodes.map((node) => description(node, kind, group)),
  );
}

function description(
  node: ClusterNode,
  kind: Kind,
  group: GroupView,
  name = `${node.host}:${node.port}`,
): FieldValue {
  const flags = canServe(node) ? kind : `${kind},s_down,disconnected`;
  return fieldsOf({
    name,
    ip: node.host,
    port: String(node.port),
    runid: redisNodeId(node.id),
    flags,
    ...(kind === 'master' ? masterFields(group) : {}),
    ...(kind === 'slave' ? slaveFields(node, group) : {}),
  });
}

function masterFields(group: GroupView): Fields {
  const members = group.nodes().length;
  return {
    'role-reported': 'master',
    'num-slaves': String(members - 1),
    'num-other-sentinels': String(members - 1),
    quorum: String(Math.floor(members / 2) + 1),
  };
}

function slaveFields(node: ClusterNode, group: GroupView): Fields {
  const leader = leaderNode(group);
  return {
    'role-reported': 'slave',
    'master-link-status': node.connected ? 'ok' : 'err',
    'master-host': leader?.host ?? '?',
    'master-port': String(leader?.port ?? 0),
    'slave-repl-offset': String(node.offset),
  };
}
