/**
 * Checks that are the same for all routes and come before their handlers: first the parameters of
 * the query, then the permissions of the user.
 */

import { unconfirmedLogin } from '../../group/refusals.js';
import { commandOf } from '../../resp/words.js';
import { denialText } from '../../server/acl/denials.js';
import { ask } from './ask.js';
import type { Exchange } from './exchange.js';
import { errorOfReply, HttpError } from './http-error.js';
import type { Query } from './percent.js';
import { type Parameter, queryParametersOf, type Route } from './route.js';

/** An id that no client has. */
const unusedId = '999999999999999';

/**
 * For some commands without keys, a form that changes nothing. checkRight() runs this form after
 * checking the permission, because a real command waits until a starting node has loaded its users,
 * whereas user.check() only consults the ones that it has now.
 */
const harmless: ReadonlyMap<string, readonly string[]> = new Map([
  ['client|kill', ['CLIENT', 'KILL', 'ID', unusedId]],
  ['client|list', ['CLIENT', 'LIST', 'ID', '0']],
  ['cluster|nodes', ['CLUSTER', 'NODES']],
  ['info', ['INFO', 'server']],
  ['slowlog|get', ['SLOWLOG', 'GET', '0']],
]);

/** Throws HttpError 400, 403 or 503. */
export async function checkRequest(exchange: Exchange, route: Route): Promise<void> {
  const parameters = queryParametersOf(route);
  if (parameters !== null) checkQuery(exchange.query, parameters);
  if (needsConfirmation(exchange, route) && exchange.caller.client.session.isProvisional)
    throw errorOfReply(new Error(unconfirmedLogin));
  for (const name of route.rights ?? []) await checkRight(exchange, name);
}

/** Returns true if the route refuses a provisional login. */
function needsConfirmation({ server }: Exchange, route: Route): boolean {
  if (route.access === 'anyone' || route.onlyCommands || route.allowsProvisional) return false;
  return !route.beginsWithRead || server.group.status.logins !== 'local';
}

function checkQuery(query: Query, parameters: readonly Parameter[]): void {
  query.allow(...parameters.map(({ name }) => name));
  for (const { name, type, least, most, values, fault } of parameters) {
    if (type === 'integer') query.number(name, least, most);
    else if (type === 'boolean') query.flag(name);
    else if (values !== undefined) query.choice(name, values);
    const text = query.text(name);
    const error = text === null ? null : (fault?.(text) ?? null);
    if (error !== null) throw new HttpError(400, error);
  }
}

/**
 * Throws HttpError 403 unless the user may run the command, at least on some keys. Routes whose
 * needs depend on the request call it themselves.
 */
export async function checkRight(
  { caller, server }: Pick<Exchange, 'caller' | 'server'>,
  name: string,
): Promise<void> {
  // This refusal isn't recorded in ACL LOG, because the web console often requests routes whether
  // or not its user has permission for them.
  const { user } = caller.client;
  // The real key isn't known here, so only a denial of the command itself counts.
  const placeholderKey = '';
  const denial = user.check(
    server.table.named(name)!,
    commandOf(...name.split('|'), placeholderKey),
  );
  if (denial?.reason === 'command') throw new HttpError(403, denialText(denial, user.name, name));
  const command = harmless.get(name);
  if (command !== undefined) await ask(caller, ...command);
}
