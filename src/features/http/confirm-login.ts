/** Asks another node to confirm a provisional login before a request changes something there. */
import { unconfirmedLogin } from '../../group/refusals.js';
import { limits } from '../../limits.js';
import { Args } from '../../resp/args.js';
import type { Server } from '../../server/server.js';
import type { Exchange } from './exchange.js';
import { loginOfSender, proofOf } from './forwarding/logins.js';
import type { Sender } from './forwarding/other-shards.js';
import { errorOfReply, HttpError } from './http-error.js';

export interface Credentials extends Pick<Sender, 'user' | 'proof'> {
  /** The full name of the command that the user must be allowed to run. */
  readonly command: string;
}

/** Resolves to null if the login is confirmed here or by that node, and otherwise to the error. */
export async function confirmAt(
  { server, caller, request }: Exchange,
  node: string,
  command: string,
): Promise<HttpError | null> {
  const { isProvisional, login } = caller.client.session;
  if (!isProvisional) return null;
  const proof = proofOf(server, request, login);
  const credentials = { user: login.user.name, proof, command };
  const msMax = limits.waitMsMax + limits.rpcTimeoutMs;
  const answer = await server.peerRpc.call(node, 'confirm-login', credentials, msMax);
  if (answer === true) return null;
  if (answer === false) return new HttpError(403, `NOPERM ${node} refuses this login or request`);
  return errorOfReply(new Error(unconfirmedLogin));
}

/** Answers the request of confirmAt(). Resolves to null if this node cannot tell either. */
export async function confirmLogin(
  server: Server,
  credentials: Credentials,
): Promise<boolean | null> {
  if (!(await server.acl.confirmations.ask())) return null;
  const { user, proof, command } = credentials;
  const spec = server.table.named(command);
  const login = loginOfSender(server, { user, proof });
  if (spec === null || login === null || login.user.check(spec, new Args()) !== null) return false;
  // For a login by cookie, the sender can't tell which of the user's passwords was used, so the
  // proof lists all the hashes that it knows. Any of them could be the one, so all must still be
  // valid.
  const holds = (hash: string) =>
    loginOfSender(server, { user, proof: { kind: 'password', hashes: [hash] } }) !== null;
  return proof.kind !== 'password' || proof.hashes.every(holds);
}
