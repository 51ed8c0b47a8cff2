/**
 * Shows what happened to a key and who did it, even if the key no longer exists. All nodes know the
 * same changes, but it takes them a moment to learn which client made a new one. So this route asks
 * every node and merges the answers.
 */
import { limits } from '../../../limits.js';
import { commandOf } from '../../../resp/words.js';
import { denialText } from '../../../server/acl/denials.js';
import type { Sender } from '../../../server/clients/senders.js';
import { collect } from '../../http/all-nodes.js';
import { type Exchange, sendJson } from '../../http/exchange.js';
import { HttpError } from '../../http/http-error.js';
import { countParameter, type Route } from '../../http/route.js';
import { databaseParameter, leaderErrors, select } from '../../http/routes/keys.js';
import type { HistoryRequest, PastChange, PastChanges } from '../key-history/key-history.js';
import type { KeyHistoryPage, PastClient, PastKeyChange } from '../shapes/key-history.js';

const countDefault = 20;

const causes: Readonly<Record<string, PastKeyChange['cause']>> = {
  del: 'deleted',
  rename_from: 'renamed',
  move_from: 'renamed',
  expired: 'expired',
  evicted: 'evicted',
  flushall: 'flushed',
  flushdb: 'flushed',
  swapdb: 'swapped',
};
/** Events after which nothing of the previous value is left. */
const replacing: readonly string[] = ['set', 'restore', 'rename_to', 'move_to', 'copy_to'];

function causeOf({ event, isNew, command }: PastChange): PastKeyChange['cause'] {
  if (isNew) return 'created';
  // If a key was deleted without a command, it was a hash whose last field expired.
  if (event === 'del' && command === null) return 'expired';
  return causes[event] ?? (replacing.includes(event) ? 'overwritten' : 'changed');
}

const isThereAfter = (change: PastChange) => !(change.event in causes);

/**
 * Leaves out FLUSHALL and FLUSHDB at times when the key certainly did not exist. `wasThere` is
 * false if the key certainly did not exist before the oldest change.
 */
function withoutOtherFlushes(
  newestFirst: readonly PastChange[],
  wasThere: boolean,
): readonly PastChange[] {
  let isThere = wasThere;
  const kept = [...newestFirst].reverse().filter((change) => {
    const isOfKey = isThere || causeOf(change) !== 'flushed';
    // After SWAPDB the key may be there or not.
    isThere = isThereAfter(change) || change.event === 'swapdb';
    return isOfKey;
  });
  return kept.reverse();
}

/** Returns null if the answer of the node is invalid. */
function changesIn(answer: unknown): PastChanges | null {
  const { changes, since } = Object(answer) as Partial<PastChanges>;
  return Array.isArray(changes) && since !== undefined ? { changes, since } : null;
}

const positionOf = ({ index, place }: PastChange) => `${index}-${place}`;

/** Merges what the nodes know: each change once, with its client if any node knows it. */
function merge(all: readonly PastChanges[], count: number): PastChanges {
  const merged = new Map<string, PastChange>();
  for (const change of all.flatMap(({ changes }) => changes)) {
    const position = positionOf(change);
    const earlier = merged.get(position);
    const isMore = change.sender !== null && !earlier?.client;
    if (earlier === undefined || isMore) merged.set(position, change);
  }
  const newest = [...merged.values()].sort(
    (one, other) => other.index - one.index || other.place - one.place,
  );
  const earliest = (kind: keyof PastChanges['since']) =>
    Math.min(...all.map(({ since }) => since[kind]));
  const since = {
    deleted: earliest('deleted'),
    expired: earliest('expired'),
    changed: earliest('changed'),
  };
  const shown = newest.slice(0, count);
  const isWhole = since.changed === 0 && shown.length < count;
  return { changes: withoutOtherFlushes(shown, !isWhole), since };
}

/** Returns the clients that sent the changes, by node and number, as far as they are known. */
async function clientsOf(
  server: Exchange['server'],
  changes: readonly PastChange[],
): Promise<ReadonlyMap<string, PastClient>> {
  const clients = new Map<string, PastClient>();
  const add = (node: string, number: number, sender: Sender) => {
    const user = Buffer.from(sender.user, 'latin1').toString();
    clients.set(`${node} ${number}`, { node, ...sender, user });
  };
  const numbers = new Map<string, Set<number>>();
  for (const { sender, client } of changes) {
    if (sender === null) continue;
    const [node, number] = sender;
    if (client) add(node, number, client);
    else numbers.set(node, (numbers.get(node) ?? new Set()).add(number));
  }
  const ask = async ([node, some]: readonly [string, ReadonlySet<number>]) => {
    const wanted = [...some];
    const answer = await server.clusterRpc.call(node, 'senders', wanted);
    if (!Array.isArray(answer)) return;
    for (const [at, number] of wanted.entries()) {
      const sender = answer[at];
      if (sender) add(node, number, sender);
    }
  };
  await Promise.all([...numbers].map(ask));
  return clients;
}

async function giveHistory(exchange: Exchange): Promise<void> {
  const { caller, named, query, response, server } = exchange;
  const { user } = caller.client.session;
  const key = named.key!;
  const denial = user.check(server.table.named('type')!, commandOf('TYPE', key));
  if (denial !== null) throw new HttpError(403, denialText(denial, user.name, 'type'));
  await select(exchange);
  const count = query.number('count') ?? countDefault;
  const { database } = caller.client;
  const request: HistoryRequest = { key: key.toString('latin1'), database, count };
  const { byNode, silent } = await collect(server, 'key-history', request, changesIn);
  const { changes, since } = merge([...byNode.values()], count);
  const listing = server.table.named('client|list')!;
  const mayList = user.check(listing, commandOf('CLIENT', 'LIST')) === null;
  const clients = mayList ? await clientsOf(server, changes) : null;
  const page: KeyHistoryPage = {
    changes: changes.map((change) => ({
      position: positionOf(change),
      timeMs: change.timeMs,
      cause: causeOf(change),
      event: change.event,
      command: change.command,
      client: clients?.get(change.sender?.join(' ') ?? '') ?? null,
    })),
    since,
    silent,
  };
  sendJson(response, 200, page);
}

export const keyHistoryRoutes: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/key-history/{key}',
    operation: 'getKeyHistory',
    gives: { shape: 'KeyHistoryPage' },
    about:
      'What happened to a key, also if it no longer exists: the newest changes with their cause, ' +
      'command and client. Users who may not run CLIENT LIST do not get the clients.',
    access: 'user',
    rights: ['type'],
    parameters: [
      countParameter('changes', limits.keyHistoryShownMax, countDefault),
      databaseParameter,
    ],
    answers: {
      200:
        'The changes, the newest first. `since` is the time since which all are known, and ' +
        '`silent` names members that did not answer.',
      ...leaderErrors,
    },
    handle: giveHistory,
  },
];
