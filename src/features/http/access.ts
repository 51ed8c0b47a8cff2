/**
 * Authenticates HTTP requests. Users are the ACL users; the dispatcher checks what they may run.
 * While the default user has no password, requests from this machine need none, and protected mode
 * refuses all others, as it does for Redis clients.
 *
 * A browser sends requests on behalf of any page that is open in it, and adds cookies and stored
 * passwords by itself. So a request that has only such credentials, or none, must come from a page
 * of this node and name this node in its Host header.
 */
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { loadingError, refusalText } from '../../group/refusals.js';
import { limits } from '../../limits.js';
import { isCertified } from '../../net/tls/is-encrypted.js';
import { commandOf } from '../../resp/words.js';
import type { Login } from '../../server/acl/login.js';
import { looksLikeToken } from '../../server/acl/tokens.js';
import { isLocalAddress } from '../../server/clients/protected-mode.js';
import type { Server } from '../../server/server.js';
import { noKeys } from '../../statemachine/api/specs.js';
import { ask } from './ask.js';
import type { Caller } from './caller.js';
import { allowedOrigin } from './cors.js';
import { senderOf } from './forwarding/forwarded-socket.js';
import { loginOfSender } from './forwarding/logins.js';
import { errorOfReply, HttpError } from './http-error.js';
import { cookiesIn, type LoginParts, loginOfCookies } from './login-cookie.js';
import { memberOriginOf } from './member-origins.js';

const unknown = (why: string) => new HttpError(401, `NOAUTH ${why}`);

/**
 * Returns whether the request was sent on this machine. Requests that come through a proxy do not
 * count, because they all have the address of the proxy.
 */
function isFromHere({ socket, headers }: IncomingMessage): boolean {
  const isProxied = headers['x-forwarded-for'] !== undefined || headers.forwarded !== undefined;
  return !isProxied && isLocalAddress(socket.remoteAddress);
}

type AccessParts = LoginParts &
  Pick<Server, 'connections' | 'group' | 'live' | 'securityLog' | 'settings'>;

function onlyLocal(): HttpError {
  const text = 'only local requests are accepted while the default user has no password';
  return new HttpError(403, `DENIED ${text}, unless protected-mode is "no"`);
}

/** How often a login is retried while this node may not know the user yet. */
const retryMs = 100;

/** What a route requires of a login. */
export interface LoginNeeds {
  readonly access: 'anyone' | 'user';
  readonly wantsToken?: true;
  readonly onlyCommands?: true;
}

export class Access {
  constructor(
    private readonly server: AccessParts,
    /** Host names of this node, in addition to those of the local machine. */
    private readonly names: ReadonlySet<string>,
  ) {}

  /** Throws HttpError 403 if protected mode refuses the machine that sent the request. */
  checkAddress({ socket }: IncomingMessage): void {
    const { connections } = this.server;
    if (connections.isProtectedFrom(socket.remoteAddress, isCertified(socket))) throw onlyLocal();
  }

  /** Waits until the node has loaded its users. Throws HttpError 503 if that takes too long. */
  async untilLoaded(): Promise<void> {
    const { acl, clock } = this.server;
    const untilMs = clock.monotonicMs() + limits.waitMsMax;
    while (acl.loginGap === 'loading') {
      if (clock.monotonicMs() >= untilMs) throw errorOfReply(new Error(loadingError));
      await new Promise<void>((resolve) => clock.after(retryMs, resolve));
    }
  }

  /** Logs the caller in as the user of this request. Throws HttpError 401 or 403. */
  async check(request: IncomingMessage, caller: Caller, needs: LoginNeeds): Promise<void> {
    const [, scheme, given = ''] = /^(\S+) +(.*)$/.exec(request.headers.authorization ?? '') ?? [];
    const { acl, live } = this.server;
    const sender = senderOf(request);
    if (sender !== null) {
      // Another node has forwarded this request, and has already checked its address and origin.
      if (await this.letsIn(caller, needs, () => loginOfSender(this.server, sender))) return;
      throw unknown('its user, password or token is not valid there');
    }
    this.checkAddress(request);
    // The connection may have served a request of another user before.
    // So reset it to the state of a new connection.
    acl.assignInitialUser(caller.client);
    const member = memberOriginOf(this.server, request);
    if (scheme?.toLowerCase() === 'basic') {
      refuseForeignPage(request, allowedOrigin(this.server, request));
      const [name, password] = passwordIn(given);
      if (await this.letsIn(caller, needs, () => acl.passwordLogin(name, password))) return;
      // AUTH will fail too. We run it so that the failure is recorded, and to get its error text.
      const words = [name, password].map((text) => Buffer.from(text, 'latin1'));
      return void (await ask(caller, 'AUTH', ...words));
    }
    if (scheme?.toLowerCase() === 'bearer') {
      const find = () => acl.tokenLogin(given);
      if (looksLikeToken(given) && (await this.letsIn(caller, needs, find))) {
        return refuseForeignPage(request, allowedOrigin(this.server, request));
      }
      // The SDKs of Upstash require a token, so any token is accepted while there is no password.
      if (!acl.defaultIsOpen) {
        this.server.securityLog.recordFailedLogin(caller.client.address, null, 'token');
        throw unknown('the token is not known');
      }
    } else if (scheme !== undefined) throw unknown('Authorization can be Basic or Bearer');
    // Routes that are open to `anyone` are exempt, because any site may link to the console's page.
    // A link doesn't let the site read the page.
    const refuseForeign = () => {
      if (needs.access === 'user') refuseForeignPage(request, member);
    };
    const cookies = cookiesIn(this.server, request, needs.access === 'anyone');
    if (cookies.length > 0) {
      const find = () => loginOfCookies(this.server, cookies);
      if (await this.letsIn(caller, needs, find)) return refuseForeign();
    }
    // A browser adds the certificate by itself, as it does with a cookie.
    const find = () => acl.certificateLogin(caller.client);
    if (find() !== null && (await this.letsIn(caller, needs, find))) {
      if (!caller.client.isAuthenticated) throw unknown('the user of the certificate is disabled');
      return refuseForeign();
    }
    if (!acl.defaultIsOpen) throw unknown('a user and a password are needed');
    const mayBeOther = !live.protectedMode || isCertified(request.socket);
    if (!mayBeOther && !isFromHere(request)) throw onlyLocal();
    refuseForeign();
    this.refuseOtherName(request);
    if (needs.wantsToken === true && scheme === undefined) {
      // Requiring the header stops a web page from running commands through a tag such as <img
      // src="http://127.0.0.1:8001/set/k/v">.
      throw unknown(
        'this path requires a token; while there is no password, any token is accepted: ' +
          'Authorization: Bearer any',
      );
    }
  }

  /**
   * Returns false if the credentials are not valid, even with the newest list of users. Throws
   * HttpError 503 if the node does not get that list in time.
   */
  private async letsIn(
    caller: Caller,
    needs: LoginNeeds,
    find: () => Login | null,
  ): Promise<boolean> {
    const { acl, clock, group } = this.server;
    const untilMs = clock.monotonicMs() + limits.waitMsMax;
    for (;;) {
      let [login, isConfirmed] = [find(), false];
      if (login === null || needs.onlyCommands !== true) {
        isConfirmed = await acl.confirmations.ask();
        login = find();
      }
      if (login !== null) acl.letIn(caller.client, login, isConfirmed);
      // Without a password the request may be accepted without a login.
      if (login !== null || acl.loginGap === null || acl.defaultIsOpen) return login !== null;
      if (clock.monotonicMs() >= untilMs) {
        const text = refusalText(acl.loginGap, group, { keys: noKeys }, commandOf('AUTH'));
        throw errorOfReply(new Error(text));
      }
      await new Promise<void>((resolve) => clock.after(retryMs, resolve));
    }
  }

  /**
   * Rejects unknown host names to prevent DNS rebinding, where an attacker makes their own name
   * resolve to this node. That attack doesn't work with IP addresses.
   */
  private refuseOtherName({ headers }: IncomingMessage): void {
    const host = hostOf(headers.host ?? '');
    if (host === '' || isIP(host) > 0 || isLocalName(host) || this.names.has(host)) return;
    throw new HttpError(403, `DENIED unexpected Host header: ${host}`);
  }
}

/** Decodes a user name and a password as latin1, with one character for each byte. */
function passwordIn(given: string): readonly [string, string] {
  const text = Buffer.from(given, 'base64').toString('latin1');
  const at = text.indexOf(':');
  if (at < 0) throw unknown('Basic needs USER:PASSWORD in base64');
  return [text.slice(0, at) || 'default', text.slice(at + 1)];
}

/**
 * Protects against cross-site request forgery. Throws HttpError 403 for a request from a page that
 * this node didn't serve. A caller that already trusts the page passes its origin as `allowed`,
 * which skips the check.
 */
export function refuseForeignPage(
  { headers }: IncomingMessage,
  allowed: string | null = null,
): void {
  if (allowed !== null) return;
  const site = headers['sec-fetch-site'];
  const isForeign = site !== undefined && site !== 'same-origin' && site !== 'none';
  const { origin, host } = headers;
  const isOther = origin !== undefined && origin.replace(/^https?:\/\//, '') !== host;
  // Sec-Fetch-Site wins over a comparison with Host, which a proxy may have changed.
  if (isForeign || (isOther && site !== 'same-origin'))
    throw new HttpError(403, 'DENIED cross-origin request');
}

/** Returns the host without its port, and an IPv6 address without its brackets. */
function hostOf(text: string): string {
  return text
    .toLowerCase()
    .replace(/:\d+$/, '')
    .replace(/^\[(.*)\]$/, '$1');
}

function isLocalName(host: string): boolean {
  return host === 'localhost' || host.endsWith('.localhost');
}
