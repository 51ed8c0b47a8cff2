/** Carries the login of a request to another shard, without its password, token or cookie. */
import type { IncomingMessage } from 'node:http';
import type { Login } from '../../../server/acl/login.js';
import { hashPassword } from '../../../server/acl/passwords.js';
import type { LoginParts } from '../login-cookie.js';
import type { Sender } from './other-shards.js';

/**
 * Describes the credentials behind this login. They are checked in the same order as in access.ts.
 */
export function proofOf(
  server: LoginParts,
  request: IncomingMessage,
  { user, isOpen, cookie }: Login,
): Sender['proof'] {
  const { acl } = server;
  if (isOpen) return { kind: 'open' };
  const [, scheme, given = ''] = /^(\S+) +(.*)$/.exec(request.headers.authorization ?? '') ?? [];
  if (scheme?.toLowerCase() === 'basic') {
    const text = Buffer.from(given, 'base64').toString('latin1');
    return { kind: 'password', hashes: [hashPassword(text.slice(text.indexOf(':') + 1))] };
  }
  // A token has the form ID_SECRET, and only its ID is forwarded.
  if (acl.tokenLogin(given)?.user === user) return { kind: 'token', id: given.split('_', 1)[0]! };
  if (cookie === undefined) return { kind: 'certificate' };
  return { kind: 'password', hashes: [...acl.passwordsOf(user).passwords], cookie };
}

/** Returns null unless the users of this shard accept the login. */
export function loginOfSender(
  { acl, clock }: LoginParts,
  { user: name, proof }: Pick<Sender, 'user' | 'proof'>,
): Login | null {
  const user = acl.find(name);
  if (user === null) return null;
  const isShown = () => {
    if (proof.kind === 'token') return acl.tokens.userOf(proof.id) === name;
    if (proof.kind !== 'password') return proof.kind === 'certificate' || acl.defaultIsOpen;
    const { untilMs = Number.POSITIVE_INFINITY, ids = [] } = proof.cookie ?? {};
    if (untilMs < clock.wallMs() || ids.some((id) => acl.logouts.has(id))) return false;
    const { noPassword, passwords } = acl.passwordsOf(user);
    return noPassword || proof.hashes.some((hash) => passwords.includes(hash));
  };
  const holds = () => user.enabled && !user.deleted && isShown();
  return holds() ? { user, isOpen: false, holds } : null;
}
