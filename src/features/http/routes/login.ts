/** Logs browsers in and out, with the cookies of login-cookie.ts. */
import { ask } from '../ask.js';
import { type Exchange, parseJsonObject, sendNoContent } from '../exchange.js';
import { HttpError } from '../http-error.js';
import { endLogin, loginCookies } from '../login-cookie.js';
import type { Route } from '../route.js';

async function logIn(exchange: Exchange): Promise<void> {
  const { access, caller, request, response, server } = exchange;
  access.checkAddress(request);
  const { user: name = 'default', password } = await parseJsonObject(exchange);
  if (typeof name !== 'string' || typeof password !== 'string') {
    throw new HttpError(400, 'the body must be a JSON object with the strings user and password');
  }
  await ask(caller, 'AUTH', name, password);
  const { user } = caller.client.session;
  sendNoContent(response, { 'set-cookie': await loginCookies(server, user, request) });
}

async function logOut({ request, response, server }: Exchange): Promise<void> {
  const { isStored, deleted } = await endLogin(server, request);
  const headers = { 'set-cookie': deleted };
  if (!isStored) {
    const text =
      'this browser is logged out, but the cluster could not store the logout: a copy of the ' +
      'cookie remains valid until it expires or the password is changed';
    throw new HttpError(503, text, headers);
  }
  sendNoContent(response, headers);
}

export const loginRoutes: readonly Route[] = [
  {
    method: 'POST',
    path: '/v1/login',
    operation: 'logIn',
    about:
      'Logs a browser in with a cookie. An example of a body is {"user": "ann", "password": ' +
      '"..."}.',
    access: 'anyone',
    body: {
      type: 'application/json',
      schema: {
        type: 'object',
        properties: { user: { type: 'string', default: 'default' }, password: { type: 'string' } },
        required: ['password'],
      },
    },
    answers: {
      204: 'Done.',
      400: 'The body is invalid.',
      401: 'Wrong user name or password.',
      403: 'The default user has no password, and the request came from another machine.',
    },
    handle: logIn,
  },
  {
    method: 'POST',
    path: '/v1/logout',
    operation: 'logOut',
    about: 'Deletes the cookie and ends the login at all nodes.',
    access: 'anyone',
    answers: { 204: 'Done.', 503: 'The cookie is deleted, but a copy of it remains valid.' },
    handle: logOut,
  },
];
