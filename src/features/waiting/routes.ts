/** Lists the keys on which clients are blocked, with the number of clients across all nodes. */

import { ReadableKeys } from '../../server/acl/readable-keys.js';
import { collect } from '../http/all-nodes.js';
import { type Exchange, sendJson } from '../http/exchange.js';
import { encodePart } from '../http/percent.js';
import { countParameter, type Route } from '../http/route.js';
import { waitingLimits } from './limits.js';
import type { WaitedKeyPage, WaitedKeyRow } from './shapes/waited-keys.js';
import { parseWaitedKeys } from './waited-keys.js';

const countDefault = 100;

async function giveWaitedKeys(exchange: Exchange): Promise<void> {
  const { caller, query, response, server } = exchange;
  const { byNode, silent } = await collect(server, 'waited-keys', null, parseWaitedKeys);
  const merged = new Map<string, WaitedKeyRow>();
  const readable = new ReadableKeys(caller.client.session.user, server.table.named('type')!);
  const hidden = new Set<string>();
  for (const { key: text, db, clients } of [...byNode.values()].flatMap(({ keys }) => keys)) {
    const name = `${db} ${text}`;
    const key = Buffer.from(text, 'latin1');
    if (!readable.has(key, 0, key.length)) hidden.add(name);
    else {
      const others = merged.get(name)?.clients ?? 0;
      merged.set(name, { key: encodePart(key), db, clients: clients + others });
    }
  }
  const keys = [...merged.values()].sort((one, other) => other.clients - one.clients);
  const page: WaitedKeyPage = {
    keys: keys.slice(0, query.number('count') ?? countDefault),
    hidden: hidden.size,
    silent,
  };
  sendJson(response, 200, page);
}

export const waitedKeyRoutes: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/waited-keys',
    operation: 'listWaitedKeys',
    gives: { shape: 'WaitedKeyPage' },
    about: 'The keys for which clients wait, as with BLPOP or XREAD, and how many do.',
    access: 'user',
    rights: ['type'],
    parameters: [countParameter('keys', waitingLimits.waitedKeysShownMax, countDefault)],
    answers: {
      200:
        'The keys, those with most clients first. `hidden` counts keys that the user may not ' +
        'read, and `silent` names members that did not answer.',
    },
    handle: giveWaitedKeys,
  },
];
