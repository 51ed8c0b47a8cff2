/**
 * Issues and verifies login cookies. A cookie contains the user, the expiry time and an HMAC
 * signature that only this cluster's nodes can create. It is valid on every node until it expires,
 * the user logs out or is disabled, or the user's passwords change. A login sets three cookies:
 *
 * - `tgcache-login` has a fixed name, which the OpenAPI description gives to programs.
 * - `tgcache-login-CLUSTER` is a copy. Browsers share cookies among all ports of a host, so several
 *   clusters on one host would overwrite each other's first cookie.
 * - `tgcache-page-CLUSTER` is sent even when a link on another site opens the console, unlike the
 *   others. It only decides which page may be served (routes/web-files.ts), and doesn't log anyone
 *   in.
 */

import { createHmac, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isEncrypted } from '../../net/tls/is-encrypted.js';
import type { Login } from '../../server/acl/login.js';
import { cookieLoginMs, logoutId } from '../../server/acl/logouts.js';
import type { User } from '../../server/acl/user.js';
import type { Server } from '../../server/server.js';
import { busy } from './http-error.js';

export type LoginParts = Pick<Server, 'acl' | 'sharedSettings' | 'random' | 'clock' | 'report'>;

const cookieName = 'tgcache-login';
const ownName = ({ report }: LoginParts) => `${cookieName}-${report.clusterId ?? ''}`;
const pageName = ({ report }: LoginParts) => `tgcache-page-${report.clusterId ?? ''}`;
/** The shared setting that contains the signing key. */
const keyName = 'login-key';

/** Returns the part of the signed text that is not in the cookie. If it changes, the login ends. */
function credentialsOf({ acl }: LoginParts, user: User): string {
  const { noPassword, passwords } = acl.passwordsOf(user);
  return [user.enabled, noPassword, ...passwords].join('\n');
}

function sealOf(key: string, text: string, credentials: string): string {
  return createHmac('sha256', key).update(`${text}\n${credentials}`).digest('base64url');
}

/**
 * Derives the `tgcache-page` cookie's signature from the login's. It is a one-way function, so the
 * page cookie can't be turned into a login cookie.
 */
const pageSealOf = (seal: string) => createHmac('sha256', 'page').update(seal).digest('base64url');

interface Cookie {
  /** True for the `tgcache-page` cookie. */
  readonly isForPage: boolean;
  /** The user and the expiry time: the signed part of the cookie. */
  readonly text: string;
  /** The user name as latin1, with one character for each byte. */
  readonly userName: string;
  readonly untilMs: number;
  /** The HMAC signature. */
  readonly seal: string;
}

function cookieIn({ headers }: IncomingMessage, name: string, isForPage = false): Cookie | null {
  const form = new RegExp(`(?:^|; *)${name}=(([\\w-]+)\\.(\\d+))\\.([\\w-]+)`);
  const found = form.exec(headers.cookie ?? '');
  if (found === null) return null;
  const [, text, user, until, seal] = found as unknown as readonly string[];
  const userName = Buffer.from(user!, 'base64url').toString('latin1');
  return { isForPage, text: text!, userName, untilMs: Number(until), seal: seal! };
}

/** `isForPage` adds the cookie that only shows which page may be served. */
export function cookiesIn(
  server: LoginParts,
  request: IncomingMessage,
  isForPage: boolean,
): readonly Cookie[] {
  const cookies = [cookieIn(request, ownName(server)), cookieIn(request, cookieName)];
  if (isForPage) cookies.push(cookieIn(request, pageName(server), true));
  return cookies.filter((cookie) => cookie !== null);
}

/** Returns the login of the first valid cookie, or null if there is none. */
export function loginOfCookies(server: LoginParts, cookies: readonly Cookie[]): Login | null {
  for (const cookie of cookies) {
    const login = loginOfCookie(server, cookie);
    if (login !== null) return login;
  }
  return null;
}

/** Returns null if the cookie is invalid or the login has ended. */
function loginOfCookie(server: LoginParts, cookie: Cookie): Login | null {
  const { acl, sharedSettings, clock } = server;
  const key = sharedSettings.clusterSetting(keyName);
  const user = acl.find(cookie.userName);
  if (user === null || key === null) return null;
  const credentials = credentialsOf(server, user);
  const seal = sealOf(key, cookie.text, credentials);
  const [given, made] = [cookie.seal, cookie.isForPage ? pageSealOf(seal) : seal].map((text) =>
    Buffer.from(text),
  );
  if (given!.length !== made!.length || !timingSafeEqual(given!, made!)) return null;
  const id = logoutId(seal);
  const holds = () =>
    user.enabled &&
    !user.deleted &&
    cookie.untilMs >= clock.wallMs() &&
    sharedSettings.clusterSetting(keyName) === key &&
    !acl.logouts.has(id) &&
    credentialsOf(server, user) === credentials;
  const ends = { untilMs: cookie.untilMs, ids: [id, logoutId(key)] };
  return holds() ? { user, isOpen: false, holds, cookie: ends } : null;
}

/** Returns the signing key. The first login creates it. */
async function keyOf({ acl, random, sharedSettings }: LoginParts): Promise<string> {
  const keyNow = () => sharedSettings.clusterSetting(keyName);
  const storedKey = keyNow();
  if (storedKey !== null) return storedKey;
  const newKey = [keyName, random.bytes(32).toString('base64url')] as const;
  await acl.share(() => (keyNow() === null ? [newKey] : []));
  // Another node may have stored its key first.
  const made = keyNow();
  if (made === null) throw busy('the login could not be stored');
  return made;
}

/**
 * Returns the values of the header `Set-Cookie` that log a browser in as this user. If the request
 * came with TLS, the browser never sends them without it.
 */
export async function loginCookies(
  server: LoginParts,
  user: User,
  { socket }: IncomingMessage,
): Promise<string[]> {
  const who = Buffer.from(user.name, 'latin1').toString('base64url');
  const signedText = `${who}.${server.clock.wallMs() + cookieLoginMs}`;
  const seal = sealOf(await keyOf(server), signedText, credentialsOf(server, user));
  const login = `${signedText}.${seal}`;
  const cookies = [
    setCookie(cookieName, login),
    setCookie(ownName(server), login),
    setCookie(pageName(server), `${signedText}.${pageSealOf(seal)}`, 'Lax'),
  ];
  return isEncrypted(socket) ? cookies.map((cookie) => `${cookie}; Secure`) : cookies;
}

/**
 * Ends the login of the request at all nodes, also for anyone who has a copy of its cookie.
 * `isStored` is false if the cluster could not store that. `deleted` are the values of `Set-Cookie`
 * that delete the cookies.
 */
export async function endLogin(server: LoginParts, request: IncomingMessage) {
  const [clusterCookie, common] = [
    cookieIn(request, ownName(server)),
    cookieIn(request, cookieName),
  ];
  // The common cookie may be the login of another cluster on this host.
  const isOther = clusterCookie !== null && common !== null && clusterCookie.seal !== common.seal;
  const names = [...(isOther ? [] : [cookieName]), ownName(server), pageName(server)];
  const deleted = names.map((name) => setCookie(name, ''));
  const given = clusterCookie ?? common;
  return { deleted, isStored: given === null || (await forget(server, given)) };
}

/** Stores a logout for all nodes and shards. Returns false if it couldn't be stored. */
async function forget(server: LoginParts, cookie: Cookie): Promise<boolean> {
  const { acl, clock } = server;
  if (loginOfCookie(server, cookie) === null) return true;
  const { seal, untilMs } = cookie;
  const add = () => acl.logouts.add(seal, untilMs, clock.wallMs(), keyName);
  if ((await acl.share(add)) !== null) return false;
  await acl.logouts.spread?.();
  return true;
}

/** An empty value deletes the cookie. */
function setCookie(name: string, value: string, sameSite: 'Strict' | 'Lax' = 'Strict'): string {
  const seconds = value === '' ? 0 : cookieLoginMs / 1000;
  return `${name}=${value}; Max-Age=${seconds}; Path=/; HttpOnly; SameSite=${sameSite}`;
}
