/**
 * Adds, removes and promotes members and transfers the leadership. Any node accepts these requests,
 * and the leader executes them. A request that was certainly not executed is retried for a moment,
 * because the leader may have changed.
 */

import type { ClusterNode } from '../../../group/cluster-node.js';
import { ask } from '../ask.js';
import { confirmAt } from '../confirm-login.js';
import { type Exchange, parseJsonObject, sendNoContent } from '../exchange.js';
import { busy, errorOfReply, HttpError, movedStatus } from '../http-error.js';
import { commandFor, type MemberRequest, sendMemberRequest } from '../member-requests.js';
import type { Route } from '../route.js';

/**
 * How long a refused request is retried, in ms. A newly elected leader may refuse a change until it
 * has found out which voters it can reach, and this leaves it enough time for that.
 */
const retryMsMax = 3000;
const pauseMs = 100;

function wordsOf(order: MemberRequest): readonly string[] {
  switch (order.what) {
    case 'add':
      return ['MEMBER', 'ADD', order.id, order.address, ...(order.learner ? ['LEARNER'] : [])];
    case 'transfer':
      return ['TRANSFER-LEADER', ...(order.id === null ? [] : [order.id])];
    default:
      return ['MEMBER', order.what, order.id];
  }
}

/** Returns null if the request was executed. Errors with status 503 can be retried. */
async function tryAt(
  exchange: Exchange,
  leader: ClusterNode,
  order: MemberRequest,
): Promise<HttpError | null> {
  const { caller, request, server } = exchange;
  const refusal = await confirmAt(exchange, leader.id, commandFor(order));
  if (refusal !== null) return refusal;
  const outcome = await sendMemberRequest(
    server,
    leader.id,
    caller.client.session.user.name,
    order,
  );
  if (outcome === null) {
    const location = `http://${leader.httpAddress}${request.url}`;
    const headers = leader.httpAddress === null ? {} : { location };
    return new HttpError(
      movedStatus,
      `${leader.id} is the leader, but this node cannot forward requests to it`,
      headers,
    );
  }
  if (outcome === undefined) {
    return new HttpError(
      504,
      `UNCERTAIN ${leader.id} has not answered: the change may or may not take effect`,
    );
  }
  if (outcome.kind === 'error') return errorOfReply(new Error(outcome.text));
  if (outcome.kind !== 'done') return noLeader;
  // The leader doesn't know the client's address, so this node logs the change.
  if (order.what !== 'transfer') {
    const address = order.what === 'add' && { address: order.address };
    const details = { change: order.what, member: order.id, ...address };
    server.securityLog.record('members-changed', caller.client, details);
  }
  return null;
}

const noLeader = busy('no leader is known');

async function change(exchange: Exchange, order: MemberRequest): Promise<void> {
  const { caller, response, server } = exchange;
  const { clock, group } = server;
  const here = () =>
    ask(caller, 'TGCACHE', ...wordsOf(order)).then(
      () => null,
      (error: unknown) => {
        if (error instanceof HttpError) return error;
        throw error;
      },
    );
  const untilMs = clock.monotonicMs() + retryMsMax;
  // This also checks the permissions of the user, whichever node is the leader.
  let error = await here();
  let isRefused = error?.status === movedStatus || error?.status === 503;
  while (isRefused && clock.monotonicMs() < untilMs) {
    const leader = group.nodes().find(({ role }) => role === 'leader');
    if (leader === undefined) error = noLeader;
    else error = await (leader.self ? here() : tryAt(exchange, leader, order));
    isRefused = error?.status === 503 || (error?.status === movedStatus && leader?.self === true);
    if (isRefused) await new Promise<void>((resolve) => clock.after(pauseMs, resolve));
  }
  if (error !== null) throw error;
  sendNoContent(response);
}

async function addMember(exchange: Exchange): Promise<void> {
  const { id, address, learner = false } = await parseJsonObject(exchange);
  if (typeof id !== 'string' || typeof address !== 'string' || typeof learner !== 'boolean') {
    throw new HttpError(
      400,
      'the body must contain id and address (HOST:PEERPORT), and can contain learner',
    );
  }
  await change(exchange, { what: 'add', id, address, learner });
}

async function transfer(exchange: Exchange): Promise<void> {
  const { id = null } = await parseJsonObject(exchange);
  if (id !== null && typeof id !== 'string') throw new HttpError(400, 'id must be a string');
  await change(exchange, { what: 'transfer', id });
}

const changed = {
  204: 'Done, or nothing had to be changed.',
  400: 'Not done: the request is invalid.',
  403: 'The user has no permission.',
  421:
    'Not done: this node cannot forward the request to the leader. `Location` contains the ' +
    "leader's address, if it is known.",
  503: 'Not done: try again.',
  504: 'The leader was lost in the meantime. The change may or may not take effect.',
} as const;

export const memberRoutes: readonly Route[] = [
  {
    method: 'POST',
    path: '/v1/cluster/members',
    operation: 'addMember',
    allowsProvisional: true,
    about: 'Adds a member. An example of a body is {"id": "n4", "address": "10.0.0.4:17001"}.',
    access: 'user',
    body: {
      type: 'application/json',
      schema: {
        type: 'object',
        properties: {
          id: { type: 'string' },
          address: { type: 'string', description: 'Host and peer port.' },
          learner: {
            type: 'boolean',
            description: 'The member gets no vote until it is promoted.',
          },
        },
        required: ['id', 'address'],
      },
    },
    answers: changed,
    handle: addMember,
  },
  {
    method: 'POST',
    path: '/v1/cluster/members/{id}/promote',
    operation: 'promoteMember',
    allowsProvisional: true,
    about: 'Makes a learner a voting member.',
    access: 'user',
    answers: changed,
    handle: (exchange) => change(exchange, { what: 'promote', id: String(exchange.named.id) }),
  },
  {
    method: 'DELETE',
    path: '/v1/cluster/members/{id}',
    operation: 'removeMember',
    allowsProvisional: true,
    about: 'Removes a member.',
    access: 'user',
    answers: changed,
    handle: (exchange) => change(exchange, { what: 'remove', id: String(exchange.named.id) }),
  },
  {
    method: 'POST',
    path: '/v1/cluster/leader',
    operation: 'transferLeadership',
    allowsProvisional: true,
    about:
      'Transfers the leadership to the node that the body names, as in {"id": "n2"}, or to the ' +
      'most suitable one.',
    access: 'user',
    body: {
      type: 'application/json',
      schema: { type: 'object', properties: { id: { type: 'string' } } },
      isOptional: true,
    },
    answers: changed,
    handle: transfer,
  },
];
