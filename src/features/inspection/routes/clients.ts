/** Lists the clients of all nodes, the busiest first, and closes one of them. */

import type { ClientWait } from '../../../group/node-reports.js';
import { limits } from '../../../limits.js';
import { collect } from '../../http/all-nodes.js';
import { ask } from '../../http/ask.js';
import { type Exchange, sendJson, sendNoContent } from '../../http/exchange.js';
import { HttpError } from '../../http/http-error.js';
import { countParameter, type Route } from '../../http/route.js';
import { type BusiestClients, ClientGroups } from '../busiest-clients.js';
import { inspectionLimits } from '../limits.js';
import { encodeName, QueueRights } from '../queues/queue-names.js';
import type { ClientPage, ClientRow } from '../shapes/clients.js';

const countDefault = 100;
const texts = ['name', 'address', 'user', 'library'] as const;
const numbers = ['id', 'since', 'perSecond', 'database', 'subscriptions'] as const;

function isClient(value: unknown): value is BusiestClients['clients'][number] {
  const row = Object(value) as Readonly<Record<string, unknown>>;
  const isWhole = texts.every((name) => typeof row[name] === 'string');
  return isWhole && numbers.every((name) => typeof row[name] === 'number');
}

/** Parses a node's answer, or returns null if it isn't a list of clients. */
function clientsIn(answer: unknown): BusiestClients | null {
  const { total, found, clients, groups, memory } = Object(answer) as BusiestClients;
  if (typeof total !== 'number' || typeof found !== 'number') return null;
  if (!Array.isArray(clients) || !Array.isArray(groups)) return null;
  return { total, found, clients: clients.filter(isClient), groups, memory };
}

/** Leaves out the names that the user may not read, and encodes the others. */
function shownWait(wait: ClientWait, rights: QueueRights): ClientWait {
  const keys = wait.keys.filter((key) => rights.maySee(key));
  const showsGroup = wait.group !== null && keys.some((key) => rights.maySeeGroups(key));
  return {
    ...wait,
    keys: keys.map(encodeName),
    moreKeys: wait.moreKeys + wait.keys.length - keys.length,
    group: showsGroup ? encodeName(wait.group) : null,
  };
}

async function giveClients(exchange: Exchange): Promise<void> {
  const { query, response, server } = exchange;
  const count = query.number('count') ?? countDefault;
  const match = query.text('match') ?? '';
  const { byNode, silent } = await collect(server, 'clients', { count, match }, clientsIn);
  const rights = new QueueRights(exchange.caller.client, exchange.server);
  const rows: ClientRow[] = [];
  const groups = new ClientGroups();
  let [total, found] = [0, 0];
  for (const [node, some] of byNode) {
    total += some.total;
    found += some.found;
    for (const group of some.groups) groups.add(group);
    for (const row of some.clients) {
      rows.push({ node, ...row, ...(row.waits && { waits: shownWait(row.waits, rights) }) });
    }
  }
  const page: ClientPage = {
    total,
    found,
    clients: rows.sort((a, b) => b.perSecond - a.perSecond).slice(0, count),
    most: groups.largest[0] ?? null,
    memory: [...byNode].flatMap(([node, { memory }]) => (memory ? [{ node, ...memory }] : [])),
    silent,
  };
  sendJson(response, 200, page);
}

async function endClient(exchange: Exchange): Promise<void> {
  const { caller, named, response, server } = exchange;
  const [node, id] = [String(named.node), String(named.id)];
  const noSuchClient = () => new HttpError(404, 'no such client, or it has disconnected');
  if (!/^[1-9]\d{0,14}$/.test(id)) throw new HttpError(400, 'the client id must be a number');
  if (node === server.nodeId) {
    if (Number(await ask(caller, 'CLIENT', 'KILL', 'ID', id)) === 0) throw noSuchClient();
    return sendNoContent(response);
  }
  const member = server.group.nodes().find((each) => each.id === node);
  if (member === undefined) throw new HttpError(404, 'no such node');
  if (!member.connected) throw new HttpError(503, `${node} cannot be reached; nothing was done`);
  // The other node may itself wait for the leader.
  const msMax = limits.waitMsMax + limits.rpcTimeoutMs;
  const ended = await server.peerRpc.call(node, 'end-client', Number(id), msMax);
  if (ended === false) throw noSuchClient();
  if (ended !== true)
    throw new HttpError(504, `${node} did not answer: the client may or may not be closed`);
  sendNoContent(response);
}

export const clientRoutes: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/clients',
    operation: 'listClients',
    gives: { shape: 'ClientPage' },
    about:
      'The clients of all nodes, those with the most commands per second first, and their ' +
      'number. The web console itself is not listed.',
    access: 'user',
    rights: ['client|list'],
    parameters: [
      countParameter('clients', inspectionLimits.clientsShownMax, countDefault),
      {
        name: 'match',
        type: 'string',
        about: 'Only clients with this text in their name, address, user or library.',
      },
    ],
    answers: {
      200:
        'The clients. `waits` says for which keys a client waits, and since when. `memory` has ' +
        'the budget of each node. `silent` names members that did not answer.',
    },
    handle: giveClients,
  },
  {
    method: 'DELETE',
    path: '/v1/clients/{node}/{id}',
    operation: 'closeClient',
    about: 'Closes the connection of a client at any node.',
    access: 'user',
    rights: ['client|kill'],
    parameters: [],
    answers: {
      204: 'The connection is closed.',
      404: 'There is no such client or node.',
      503: 'Not done: the node of the client cannot be reached.',
      504: 'The node of the client did not answer. The connection may or may not be closed.',
    },
    handle: endClient,
  },
];
