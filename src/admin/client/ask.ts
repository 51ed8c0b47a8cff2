/**
 * Sends the few commands that this program needs, such as INFO, over one short-lived RESP2
 * connection. Every wait has a time limit, because a paused node accepts connections but never
 * answers.
 */

import type { HostPort } from '../../net/host-port.js';
import { ConnectionClosed } from '../../net/resp-client.js';
import { asTextReply, type TextReply } from '../../resp/reply.js';
import { encodeCommand } from '../../resp/words.js';
import { authentication, type Login } from './login.js';
import { RespSession } from './resp-session.js';

export interface AskOptions extends Login {
  readonly address: HostPort;
  readonly commands: readonly (readonly string[])[];
  /** For connecting and all answers together, without the login. */
  readonly timeoutMs: number;
  /** How much longer a node may take for its answers if it has answered a PING before them. */
  readonly extraTimeMs?: number;
  /** Also waits, within the time limit, until the node has closed its end of the connection. */
  readonly awaitsClose?: boolean;
}

/**
 * A node first asks the leader for the newest users, and waits for the next one when that is lost.
 * So a login may take this much longer, if the node has answered the PING before it.
 */
const loginMs = 5000;

/**
 * Returns one reply for each command, in order. Error replies are Error objects. Rejects if the
 * connection is lost. A node that accepts no commands on a connection sends one error and closes
 * it, which is then the reply to all of them.
 */
export async function ask(options: AskOptions): Promise<unknown[]> {
  return (await converse(options)).replies;
}

export interface Conversation {
  readonly replies: unknown[];
  /** Whether the node demands a login. Null if it refused the first command for another reason. */
  readonly requiresPassword: boolean | null;
}

/** Like ask(), but also reports how the node treated the connection before the login. */
export async function converse(options: AskOptions): Promise<Conversation> {
  const { address, timeoutMs, tls = null } = options;
  const auth = authentication(options);
  const { extraTimeMs = auth.length === 0 ? 0 : loginMs } = options;
  const before = extraTimeMs === 0 ? [] : [['PING'], ...auth];
  const commands = [...before, ...options.commands];
  const session = new RespSession(address, tls);
  const sent = commands.map((command) => session.send(encodeCommand(command), 1));
  // If the connection ends, the first reply that is missing reports why.
  void Promise.allSettled(sent);
  const replies: TextReply[] = [];
  let cancel = session.closeAfter(timeoutMs);
  try {
    for (const answer of sent) {
      replies.push(...(await answer).map(asTextReply));
      if (replies.length > 1 || before.length === 0) continue;
      cancel();
      cancel = session.closeAfter(timeoutMs + extraTimeMs);
    }
    if (options.awaitsClose) await session.leave();
    return { replies: answersIn(replies, before.length), requiresPassword: isLocked(replies[0]) };
  } catch (error) {
    const [first] = replies;
    const isRefusal = replies.length === 1 && first instanceof Error;
    // Before the login NOAUTH is the normal reply, so the connection was lost later.
    if (!isRefusal || first.message.startsWith('NOAUTH')) throw error;
    if (!(error instanceof ConnectionClosed)) throw error;
    return { replies: options.commands.map(() => first), requiresPassword: null };
  } finally {
    cancel();
    session.close();
  }
}

/**
 * After a wrong password all other replies say only that a login is needed, so the error of AUTH
 * replaces them. So does the LOADING of a node that has not read its users yet.
 */
function answersIn(replies: readonly unknown[], first: number): unknown[] {
  const [, ...logins] = replies.slice(0, first);
  const answers = replies.slice(first);
  const loading = logins.find(hasCode('LOADING'));
  if (loading !== undefined)
    return answers.map((each) => (hasCode('NOAUTH')(each) ? loading : each));
  const isWrong = logins.length > 0 && logins.every(hasCode('WRONGPASS'));
  return isWrong ? answers.map(() => logins[0]) : answers;
}

function isLocked(firstReply: unknown): boolean | null {
  if (!(firstReply instanceof Error)) return false;
  return hasCode('NOAUTH')(firstReply) ? true : null;
}

const hasCode = (code: string) => (reply: unknown) =>
  reply instanceof Error && reply.message.startsWith(code);
