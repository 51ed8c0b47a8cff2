/** Bugs in the server for clients: in the tracking of cached keys, in rights, and in the budget. */
import { Acl } from '../../../../src/server/acl/acl.js';
import { Client } from '../../../../src/server/clients/client.js';
import { ClientMemory } from '../../../../src/server/clients/memory/client-memory.js';
import { Pool } from '../../../../src/server/clients/memory/pool.js';
import { Tracking } from '../../../../src/server/pushes/tracking.js';
import { type Inside, type Plant, replace } from './plant.js';

const nothing = () => () => {};

const loginNotConfirmed = replace(
  Acl,
  'authenticate',
  (authenticate: Inside) =>
    function (this: Inside, client: Inside, ...rest: unknown[]) {
      client.session.secondCheck = 'sure';
      return authenticate.call(this, client, ...rest);
    },
);

export const serverBugs = {
  'deleted keys are not invalidated': replace(Tracking, 'removed', nothing),
  'a snapshot invalidates nothing': replace(Tracking, 'flushed', nothing),
  'a node that is cut off invalidates nothing': replace(Tracking, 'keepFresh', nothing),
  'a read that waited keeps its rights': replace(Client, 'denied', () => () => null),
  'a forwarded write keeps its rights': replace(Client, 'deniedSince', () => () => null),
  'a login is not confirmed': loginNotConfirmed,
  'a client that has stopped keeps its turn': replace(Pool, 'check', nothing),
  'a closed client keeps its memory': replace(ClientMemory, 'close', nothing),
} satisfies Record<string, Plant>;
