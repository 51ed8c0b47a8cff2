/**
 * Describes the current user and the commands that this user may run, so that a web page such as
 * the console only offers actions that are permitted.
 */

import { commandOf } from '../../../resp/words.js';
import type { CheckedSpec } from '../../../server/acl/selector.js';
import { subcommandsOf } from '../../../server/command-table.js';
import { fullName } from '../../../statemachine/api/specs.js';
import { valueTypes } from '../../../statemachine/api/values.js';
import { type Exchange, sendJson } from '../exchange.js';
import type { Route } from '../route.js';
import type { Me } from '../shapes/me.js';

function giveMe({ caller, response, server }: Exchange): void {
  const { user } = caller.client.session;
  const mayRun = (spec: CheckedSpec) => {
    const [name = '', ...rest] = fullName(spec).split('|');
    return user.check(spec, commandOf(name, ...rest))?.reason !== 'command';
  };
  const specs = server.table.all.flatMap((spec) => [spec, ...subcommandsOf(spec)]);
  const me: Me = {
    user: Buffer.from(user.name, 'latin1').toString(),
    hasPassword: !server.acl.defaultIsOpen || user.name !== 'default',
    commands: specs.filter(mayRun).map(fullName),
    types: valueTypes.map(({ name }) => name),
  };
  sendJson(response, 200, me);
}

export const meRoutes: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/me',
    operation: 'getCurrentUser',
    allowsProvisional: true,
    gives: { shape: 'Me' },
    about: 'The current user, and the commands that this user may run.',
    access: 'user',
    parameters: [],
    answers: {
      200: 'The user.',
      403: 'Only local requests are accepted.',
    },
    handle: giveMe,
  },
];
