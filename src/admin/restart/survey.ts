/** Finds out which members are ready, as far as this machine and its node can tell. */
import type { HostPort } from '../../net/host-port.js';
import type { Login } from '../client/login.js';
import { type MemberRow, memberRowsAt } from '../client/member-rows.js';
import { clusterStatus, type NodeStatus, statusOfMembers } from '../client/status.js';

const answerMs = 2500;

/** This machine's node. */
export interface OwnNode {
  readonly id: string;
  readonly address: HostPort;
  readonly http: HostPort | null;
  readonly login: Login;
}

export interface Member {
  readonly id: string;
  /** The client address. Empty if it isn't known. */
  readonly address: string;
  readonly isVoter: boolean;
  readonly isLeader: boolean;
  readonly state: 'ready' | 'loading' | 'behind' | 'down';
  /** Changes while a member that is behind makes progress. */
  readonly position: string;
}

export interface Survey {
  readonly own: Member;
  /** The other members of the node's cluster or shard. Null unless it lists itself as one. */
  readonly others: readonly Member[] | null;
  /** True if the node is running, but hasn't formed or joined a cluster. */
  readonly hasNoCluster: boolean;
  /** The reason why the node refused our connection or login, if it did. */
  readonly refusal: string | null;
}

export async function survey({ id, address, http, login }: OwnNode): Promise<Survey> {
  const rows = await memberRowsAt(address, login, answerMs);
  // Each status comes over a new connection, which a node that has begun to stop no longer accepts.
  const statuses =
    rows === null
      ? await clusterStatus([{ id, address, http, process: null }], login)
      : await statusOfMembers([address], login);
  const statusOf = (member: string) => statuses.find(({ node }) => node === member);
  const status = statusOf(id);
  const ownRow = rows?.find((row) => row.id === id);
  const otherRows = ownRow && rows?.filter((row) => row !== ownRow);
  return {
    own: memberOf(id, ownRow, status),
    others: otherRows?.map((row) => memberOf(row.id, row, statusOf(row.id))) ?? null,
    hasNoCluster: rows === null && status?.term === 0 && status.loading === null,
    refusal: status?.refusal ?? null,
  };
}

function memberOf(id: string, row: MemberRow | undefined, status: NodeStatus | undefined): Member {
  return {
    id,
    address: status?.address ?? '',
    isVoter: row?.role !== 'learner',
    isLeader: row?.role === 'leader',
    state: stateOf(row, status),
    position: `${status?.read} ${status?.applied}`,
  };
}

function stateOf(row: MemberRow | undefined, status: NodeStatus | undefined): Member['state'] {
  // A `starting` node opens its client port as soon as it stops making progress.
  const isLoading =
    row?.readiness === 'loading' ||
    status?.role === 'starting' ||
    status?.loading != null ||
    status?.refusal?.startsWith('LOADING');
  if (isLoading) return 'loading';
  if (status === undefined || status.term === null) return 'down';
  return row?.readiness === 'ready' && status.leader !== null ? 'ready' : 'behind';
}
