/** Bugs in the server for clients: in the tracking of cached keys, and in the checks of rights. */
import { Acl } from '../../../../src/server/acl/acl.js';
import { Client } from '../../../../src/server/clients/client.js';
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
} satisfies Record<string, Plant>;
