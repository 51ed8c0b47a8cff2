/**
 * Collects each node's status, for `cluster status` and for commands that have to choose a node.
 * Every request has a timeout, so nodes that are down, paused or stuck are reported as such.
 */

import type { Finding, NoticeReport } from '../../group/node-reports.js';
import { nodeOfShard, redisNodeId } from '../../group/nodes.js';
import { formatHostPort, type HostPort, readHostPort } from '../../net/host-port.js';
import { defaultClientPort, httpPortOffset } from '../../settings/node-config.js';
import { CommandError } from '../command-error.js';
import { ask, converse } from './ask.js';
import { parseInfo } from './info.js';
import { avoidsLostMembers, type Login } from './login.js';
import { memberRowsAt } from './member-rows.js';
import { askProgress } from './starting-progress.js';
import { TlsError } from './tls-options.js';

export type ProcessState = 'running' | 'paused' | 'down';

export interface Endpoint {
  readonly id: string;
  readonly address: HostPort;
  /** Null if it is not known, as for nodes that were given by address only. */
  readonly http: HostPort | null;
  /** Null for nodes that are known only by their address. */
  readonly process: ProcessState | null;
  /** The node's ID in `CLUSTER NODES`, which identifies the member even if it doesn't respond. */
  readonly redisId?: string;
  /** True if a node gave us this address, which may lead elsewhere from this machine. */
  readonly isDiscovered?: boolean;
  /** True if the login mustn't be sent to this address (see `avoidsLostMembers`). */
  readonly isAvoided?: boolean;
}

/** A `spare` is a learner that replaces a lost member. */
export type NodeRole = 'leader' | 'follower' | 'candidate' | 'learner' | 'spare';
/**
 * `refused` means that the node answers but refuses the request, for example because of a password,
 * a permission or too many clients. `removed` means that it is down and no longer a member of the
 * cluster, and `replaced` that a spare stands in for it until it returns. A `starting` node hasn't
 * opened its client port yet. An `unjoined` member was added but has never connected.
 */
export type UnknownRole =
  | 'down'
  | 'removed'
  | 'replaced'
  | 'paused'
  | 'no answer'
  | 'refused'
  | 'starting'
  | 'unjoined';

export interface NodeStatus {
  readonly node: string;
  /** Empty for an `unjoined` member, because a node announces its address when it connects. */
  readonly address: string;
  /** Where the node serves HTTP and the console; null if this is not known. */
  readonly http: string | null;
  readonly role: NodeRole | UnknownRole;
  /** The leader that this node knows, or null if it knows none. */
  readonly leader: string | null;
  /** Null if the node didn't report its status. */
  readonly term: number | null;
  /** The last log indexes that are committed and applied. */
  readonly commit: number | null;
  readonly applied: number | null;
  /** Entries that are committed but not yet applied on this node. */
  readonly lag: number | null;
  /** The number of keys in all databases. */
  readonly keys: number | null;
  /** Bytes of keys and values. */
  readonly memory: number | null;
  /** Present if the node has a warning about its `memory-limit`. */
  readonly memoryWarning?: string;
  /** Present if the node reports any problems. */
  readonly findings?: readonly Finding[];
  /** Present if a setting needs attention. */
  readonly notices?: readonly NoticeReport[];
  /** The result of the last consistency check across the nodes, if there has been one. */
  readonly verification?: { readonly result: string; readonly ageMs: number };
  readonly clients: number | null;
  /** Progress in percent while the node loads its data at the start, otherwise null. */
  readonly loading: number | null;
  /** Progress in bytes, while the node loads its data or a snapshot from the leader. */
  readonly read: number | null;
  /** The error reply of a node that is `refused`, or why the TLS connection failed. */
  readonly refusal: string | null;
  /** Why there is `no answer`, such as "connection refused". */
  readonly connectionError?: string;
  /** Absent if the node didn't respond. */
  readonly version?: string;
  /** Whether clients must log in. Absent if that isn't known. */
  readonly requiresPassword?: boolean;
}

/** The reply timeout. A node on a busy machine can take longer than a second. */
const answerMs = 2500;

const sections = [
  'raft',
  'memory',
  'keyspace',
  'clients',
  'persistence',
  'replication',
  'findings',
  'notices',
  'cluster',
];
/**
 * ACL rules can allow individual sections, so `server` may be refused. It only adds the version.
 */
const questions = [...sections, 'server'].map((section) => ['INFO', section]);

/** The answer of one node. */
interface Answer {
  readonly status: NodeStatus;
  /** The members that the node knows. Empty if it knows none yet. */
  readonly members: readonly string[];
  /** Former members that a spare has replaced. */
  readonly replaced: readonly string[];
  readonly shardId: string | null;
  /** Absent if the node didn't report one. */
  readonly clusterId?: string | undefined;
  /** ID=HOST:PORT for the HTTP ports of the node's peers. */
  readonly peerHttp?: readonly string[];
  /**
   * If the connection failed, how much of the timeout is left for asking the node's HTTP port
   * whether it is still starting.
   */
  readonly leftMs?: number;
}

function withoutAnswer(
  { id, address, http }: Pick<Endpoint, 'id' | 'http'> & { readonly address: HostPort | null },
  role: UnknownRole,
  details: Partial<NodeStatus> = {},
): Answer {
  const status: NodeStatus = {
    node: id,
    address: address === null ? '' : formatHostPort(address),
    http: http && formatHostPort(http),
    role,
    leader: null,
    term: null,
    commit: null,
    applied: null,
    lag: null,
    keys: null,
    memory: null,
    clients: null,
    loading: null,
    read: null,
    refusal: null,
    ...details,
  };
  return { status, members: [], replaced: [], shardId: null };
}

async function answerOf(endpoint: Endpoint, login: Login, asksClusterId = false): Promise<Answer> {
  if (endpoint.process === 'down' || endpoint.process === 'paused') {
    return withoutAnswer(endpoint, endpoint.process);
  }
  if (endpoint.isAvoided) {
    const connectionError = 'not tried, because the cluster has lost contact with it';
    return { ...withoutAnswer(endpoint, 'no answer', { connectionError }), leftMs: answerMs };
  }
  const { address } = endpoint;
  const untilMs = performance.now() + answerMs;
  const commands = asksClusterId ? [...questions, ['TGCACHE', 'IDENTITY']] : questions;
  const request = { ...login, address, commands, timeoutMs: answerMs };
  const result = await converse(request).catch((error: Error) => error);
  if (result instanceof TlsError)
    return withoutAnswer(endpoint, 'refused', { refusal: result.message });
  if (result instanceof Error) {
    const answer = withoutAnswer(endpoint, 'no answer', { connectionError: reasonOf(result) });
    return { ...answer, leftMs: untilMs - performance.now() };
  }
  const { replies, requiresPassword } = result;
  const access = requiresPassword === null ? {} : { requiresPassword };
  const required = replies.slice(0, sections.length);
  const refusal = required.find((reply) => reply instanceof Error)?.message;
  if (refusal !== undefined) return withoutAnswer(endpoint, 'refused', { refusal, ...access });
  const info = parseInfo(replies.filter((reply) => typeof reply === 'string').join('\r\n'));
  const members = [...idsIn(info, 'voters'), ...idsIn(info, 'learners')];
  const shardId = info.get('shard_id') ?? null;
  const replaced = idsIn(info, 'replaced');
  const peerHttp = idsIn(info, 'peer_http_addresses');
  const status = { ...fromInfo(endpoint, info), ...access };
  const identity = replies[questions.length];
  const clusterId = Array.isArray(identity) && identity[0] ? String(identity[0]) : undefined;
  return { status, members, replaced, shardId, clusterId, peerHttp };
}

/**
 * Discards answers from other clusters. Behind a tunnel or a mapped port, a member's own address
 * may lead to an unrelated node, whose ID is often the same.
 */
function withoutStrangers(endpoints: readonly Endpoint[], answers: readonly Answer[]): Answer[] {
  const meant = answers.flatMap(({ clusterId }, at) =>
    endpoints[at]!.isDiscovered ? [] : (clusterId ?? []),
  );
  return answers.map((answer, at) => {
    const { clusterId, status } = answer;
    if (clusterId === undefined || meant.length === 0 || meant.includes(clusterId)) return answer;
    const refusal = `${status.address} leads to another cluster from this machine`;
    return withoutAnswer(endpoints[at]!, 'refused', { refusal });
  });
}

function reasonOf(error: NodeJS.ErrnoException): string {
  return error.code === 'ECONNREFUSED' ? 'connection refused' : error.message;
}

function idsIn(info: ReadonlyMap<string, string>, field: string): readonly string[] {
  return (info.get(field) ?? '').split(',').filter((id) => id !== '');
}

function keysIn(info: ReadonlyMap<string, string>): number {
  const databases = [...info].filter(([name]) => /^db\d+$/.test(name));
  return databases.reduce((sum, [, text]) => sum + Number(/keys=(\d+)/.exec(text)?.[1] ?? 0), 0);
}

function roleIn(info: ReadonlyMap<string, string>): NodeStatus['role'] {
  const role = (info.get('state') ?? 'no answer') as NodeRole;
  const isSpare = idsIn(info, 'spares').includes(info.get('node_id') ?? '');
  return role === 'learner' && isSpare ? 'spare' : role;
}

function fromInfo(endpoint: Endpoint, info: ReadonlyMap<string, string>): NodeStatus {
  const number = (name: string) => Number(info.get(name) ?? 0);
  const ageMs = 1000 * Number(info.get('verify_age_seconds') ?? -1);
  const listed = <Item>(field: RegExp) =>
    [...info].filter(([name]) => field.test(name)).map(([, text]) => JSON.parse(text) as Item);
  const findings = listed<Finding>(/^finding\d+$/);
  const notices = listed<NoticeReport>(/^notice\d+$/);
  return {
    node: info.get('node_id') || endpoint.id,
    address: formatHostPort(endpoint.address),
    http: endpoint.http ? formatHostPort(endpoint.http) : info.get('http_address') || null,
    role: roleIn(info),
    leader: info.get('leader_id') || null,
    term: number('term'),
    commit: number('commit_index'),
    applied: number('last_applied'),
    lag: null,
    keys: keysIn(info),
    memory: number('used_memory'),
    ...(info.get('memory_warning') ? { memoryWarning: info.get('memory_warning')! } : {}),
    ...(findings.length > 0 ? { findings } : {}),
    ...(notices.length > 0 ? { notices } : {}),
    ...(ageMs >= 0 ? { verification: { result: info.get('verify_result')!, ageMs } } : {}),
    clients: number('connected_clients'),
    loading: info.get('loading') === '1' ? number('loading_loaded_perc') : null,
    read:
      number('loading_loaded_bytes') ||
      number('master_sync_loaded_bytes') ||
      number('master_sync_read_bytes') ||
      null,
    refusal: null,
    ...(info.has('tgcache_version') ? { version: info.get('tgcache_version')! } : {}),
  };
}

/** Requests the status of all nodes at the same time. Returns it in the given order. */
export async function clusterStatus(
  endpoints: readonly Endpoint[],
  login: Login,
): Promise<NodeStatus[]> {
  const mayHaveStrangers = endpoints.some(({ isDiscovered }) => isDiscovered);
  const received = await Promise.all(
    endpoints.map((each) => answerOf(each, login, mayHaveStrangers)),
  );
  const answers = withoutStrangers(endpoints, received);
  const committed = Math.max(0, ...answers.map(({ status }) => status.commit ?? 0));
  const newest = newestAnswer(answers);
  const members = newest?.members ?? [];
  const shardId = newest?.shardId ?? null;
  const peerHttp = answers.flatMap((answer) => answer.peerHttp ?? []);
  const statuses = answers.map(async ({ status, leftMs = 0 }, at): Promise<NodeStatus> => {
    const member = members.find((id) => redisIdOf(id, shardId) === endpoints[at]!.redisId);
    const node = status.term === null ? (member ?? status.node) : status.node;
    const http = leftMs >= 1 ? httpAddressOf(endpoints[at]!, node, peerHttp) : null;
    const progress = http && (await askProgress(http, login.tls, Math.floor(leftMs)));
    if (progress) {
      const { connectionError: _, ...statusWithoutError } = status;
      return { ...statusWithoutError, ...progress, role: 'starting', http: formatHostPort(http) };
    }
    const isOut = status.role === 'down' && members.length > 0 && !members.includes(status.node);
    const lag = status.applied === null ? null : committed - status.applied;
    const outside = newest?.replaced.includes(status.node) ? 'replaced' : 'removed';
    return { ...status, node, role: isOut ? outside : status.role, lag };
  });
  return Promise.all(statuses);
}

function redisIdOf(member: string, shardId: string | null): string {
  return redisNodeId(shardId ? nodeOfShard(shardId, member) : member);
}

/** Finds a node's HTTP address. If no peer knows it, we can only guess for the default ports. */
function httpAddressOf(
  { http, address }: Endpoint,
  node: string,
  peerHttp: readonly string[],
): HostPort | null {
  if (http !== null) return http;
  const announced = peerHttp.find((each) => each.startsWith(`${node}=`));
  if (announced !== undefined) return readHostPort(announced.slice(node.length + 1));
  const { host, port } = address;
  return port === defaultClientPort ? { host, port: port + httpPortOffset } : null;
}

/** Returns the answer of the leader, or else of the node with the highest commit index. */
function newestAnswer(answers: readonly Answer[]): Answer | undefined {
  const leader = leaderOf(answers.map(({ status }) => status));
  const withMembers = answers.filter(({ members }) => members.length > 0);
  const rank = ({ status }: Answer) =>
    status.node === leader?.node ? Number.POSITIVE_INFINITY : (status.commit ?? 0);
  return withMembers.sort((a, b) => rank(b) - rank(a))[0];
}

/** If several nodes claim to be the leader, the one with the highest term counts. */
export function leaderOf(nodes: readonly NodeStatus[]): NodeStatus | null {
  const leaders = nodes.filter(({ role }) => role === 'leader');
  return leaders.sort((a, b) => (b.term ?? 0) - (a.term ?? 0))[0] ?? null;
}

/** Returns whether the node knows the leader and has applied almost all committed entries. */
export function isCaughtUp(node: NodeStatus, leader: NodeStatus): boolean {
  return node.leader === leader.node && node.lag !== null && node.lag <= caughtUpEntries;
}

/** Under load some entries are always in flight. */
const caughtUpEntries = 16;

/** Returns whether the node is known to have a vote. */
export function isVoter({ role }: NodeStatus): boolean {
  return role === 'leader' || role === 'follower';
}

/** Returns whether there is a leader, and all members know it and have caught up. */
export function isReady(nodes: readonly NodeStatus[]): boolean {
  const leader = leaderOf(nodes);
  const members = nodes.filter(({ role }) => role !== 'removed' && role !== 'replaced');
  return leader !== null && members.every((node) => isCaughtUp(node, leader));
}

/** Returns the status of the given nodes and of all members that they know. */
export async function statusOfMembers(
  given: readonly HostPort[],
  login: Login,
): Promise<NodeStatus[]> {
  return (await discover(given, login)).nodes;
}

/** Implements statusOfMembers(), and also returns the addresses that the login mustn't go to. */
async function discover(given: readonly HostPort[], login: Login) {
  const listings = await Promise.all(given.map((address) => membersOf(address, login)));
  const shards = [...new Set(listings.flatMap(({ shard }) => shard ?? []))];
  if (shards.length > 1) {
    const names = shards.join(' and ');
    throw new CommandError(`this command works on one shard, but the nodes belong to ${names}`, 2);
  }
  const nodes = [
    ...given.map((address) => ({ address })),
    ...listings.flatMap(({ members }) => members),
  ];
  const all = new Map(nodes.map((node) => [formatHostPort(node.address), node]));
  const named = given.map(formatHostPort);
  const avoided = listings.flatMap(({ avoided }) => avoided).filter((id) => !named.includes(id));
  const endpoints = [...all].map(([id, node]) => {
    const [isDiscovered, isAvoided] = [!named.includes(id), avoided.includes(id)];
    return { ...node, id, http: null, process: null, isDiscovered, isAvoided };
  });
  const listed = listings.flatMap(({ members }) =>
    members.map(({ address }) => formatHostPort(address)),
  );
  return { nodes: withoutAliases(await clusterStatus(endpoints, login), new Set(listed)), avoided };
}

/**
 * Keeps one row for a node that was also reached through a proxy or under another name. That is the
 * row for its own address, unless the node only responds at the other one.
 */
function withoutAliases(rows: readonly NodeStatus[], listed: ReadonlySet<string>): NodeStatus[] {
  const rank = ({ term, address }: NodeStatus) => (term === null ? 0 : listed.has(address) ? 2 : 1);
  const best = (id: string) =>
    rows.filter(({ node }) => node === id).sort((a, b) => rank(b) - rank(a))[0];
  // Two members' own addresses can only respond with the same ID if they are in different clusters.
  return rows.filter((row) => rank(row) === 2 || row === best(row.node));
}

/**
 * Returns a row for each member that has never connected. The leader includes such a member in
 * INFO, but can't list it in CLUSTER NODES. Returns no rows unless the user may run both commands.
 */
export async function unjoinedMembers(
  nodes: readonly NodeStatus[],
  login: Login,
): Promise<NodeStatus[]> {
  const asked = leaderOf(nodes) ?? nodes.find(({ term }) => term !== null);
  if (asked === undefined) return [];
  const address = readHostPort(asked.address)!;
  const endpoint = { id: asked.node, address, http: null, process: null };
  const { members, shardId } = await answerOf(endpoint, login);
  const missing = members.filter((id) => !nodes.some(({ node }) => node === id));
  if (missing.length === 0) return [];
  const { listedIds } = await membersOf(address, login);
  if (listedIds.length === 0) return [];
  return missing
    .filter((id) => !listedIds.includes(redisIdOf(id, shardId)))
    .map((id) => withoutAnswer({ id, address: null, http: null }, 'unjoined').status);
}

/** Captures the ID, host, port, flags and master's ID from a line of CLUSTER NODES. */
const nodeLine = /(\S+) (\S+):(\d+)@\S* ?(\S*) ?(\S*)/g;

/**
 * Returns the members that this node knows, or none if it doesn't respond. Nodes of other shards
 * are excluded, and if there are any, `shard` is the name of this node's shard.
 */
async function membersOf(address: HostPort, login: Login) {
  // Wait for the close, so that the status request that follows doesn't count this connection.
  const request = { ...login, address, timeoutMs: answerMs, awaitsClose: true };
  const lastReply = async (...commands: string[][]) =>
    (await ask({ ...request, commands }).catch(() => [])).at(-1);
  const nodes = ['CLUSTER', 'NODES'];
  const first = await lastReply(nodes);
  // With `cluster-enabled no`, a node only shows the cluster after READONLY. We don't send READONLY
  // otherwise, because it would add an ACL LOG entry if the user lacks permission.
  const isHidden = first instanceof Error && first.message.includes('cluster support disabled');
  const reply = isHidden ? await lastReply(['READONLY'], nodes) : first;
  const lines = typeof reply === 'string' ? reply.matchAll(nodeLine) : [];
  const found = [...lines].map(([, id, host, port, flags, master]) => ({
    address: { host: host!, port: Number(port) },
    redisId: id!,
    isSelf: flags!.includes('myself'),
    isFailing: flags!.includes('fail'),
    master: master === '-' ? id : master,
  }));
  const self = found.find(({ isSelf }) => isSelf);
  const sameMaster = found.filter(({ master }) => self === undefined || master === self.master);
  // `sameMaster` has this node's master and its replicas. Any other master belongs to another
  // shard, unless the cluster has no shards and presents each of its members as a master.
  const info = sameMaster.length < found.length ? await lastReply(['INFO', 'cluster']) : '';
  const shard = parseInfo(String(info)).get('shard_name') ?? null;
  const members = typeof info === 'string' && shard === null ? found : sameMaster;
  const listedIds = typeof reply === 'string' ? (reply.match(/^\S+/gm) ?? []) : [];
  const failing = members.filter(({ isFailing }) => isFailing && avoidsLostMembers(login));
  // An unhealthy member has the same flag as a lost one, but is still connected.
  const rows = failing.length > 0 ? await memberRowsAt(address, login, answerMs) : null;
  const connected = (rows ?? []).filter((row) => row.connected).map((row) => row.clientAddress);
  return {
    shard,
    avoided: failing
      .map((member) => formatHostPort(member.address))
      .filter((each) => !connected.includes(each)),
    listedIds: listedIds as readonly string[],
    members: members.map(({ address, redisId }) => ({ address, redisId })),
  };
}

/**
 * Returns these nodes and all members that they know. Those with the lowest rank come first.
 */
export async function rankedNodes(
  given: readonly HostPort[],
  login: Login,
  rank: (node: NodeStatus, leader: NodeStatus | null) => number,
): Promise<HostPort[]> {
  const { nodes, avoided } = await discover(given, login);
  const leader = leaderOf(nodes);
  const sorted = nodes
    .filter(({ address }) => !avoided.includes(address))
    .sort((a, b) => rank(a, leader) - rank(b, leader));
  return sorted.map(({ address }) => readHostPort(address)!);
}

/**
 * The problems that make a node a poor choice to connect to. A node checks each login against the
 * current passwords, for which it must catch up with the leader. With one of these findings it may
 * be unable to, and then it only allows that login some commands.
 */
const sickChecks = ['hung-disk', 'wrong-data', 'unrepaired-data', 'lagging'];

/** Ranks healthy followers first, then the leader, and then unhealthy, lagging or silent nodes. */
export function followersFirst(node: NodeStatus, leader: NodeStatus | null): number {
  if (node === leader) return 1;
  if (node.findings?.some(({ check }) => sickChecks.includes(check))) return 2;
  return leader !== null && isCaughtUp(node, leader) ? 0 : 2;
}
