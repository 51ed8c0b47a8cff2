/**
 * Sends a few commands, such as INFO, to one node over a short-lived RESP2 connection. Every wait
 * has a timeout, because a paused node accepts connections but never responds.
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
  /** The timeout for connecting and receiving all replies. A login adds `extraTimeMs` to it. */
  readonly timeoutMs: number;
  /** Extends the timeout once the node has shown that it is alive by replying to a PING. */
  readonly extraTimeMs?: number;
  /** Also waits, within the time limit, until the node has closed its end of the connection. */
  readonly awaitsClose?: boolean;
}

/**
 * The default `extraTimeMs` when logging in. A login can be slow, because the node first asks the
 * leader for the latest users, and may have to wait for an election.
 */
const loginMs = 5000;

/**
 * Returns one reply per command, in order, with error replies as Error objects. Rejects if the
 * connection is lost. If the node refuses the connection by sending one error and closing it, that
 * error is returned as the reply to every command.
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
  // Avoid unhandled rejections. If the connection closes, the loop throws the first error.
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
    // NOAUTH is the normal reply before a login, so it doesn't mean the connection was refused.
    if (!isRefusal || first.message.startsWith('NOAUTH')) throw error;
    if (!(error instanceof ConnectionClosed)) throw error;
    return { replies: options.commands.map(() => first), requiresPassword: null };
  } finally {
    cancel();
    session.close();
  }
}

/**
 * Returns the replies to the caller's commands. After a failed login, those would only say NOAUTH,
 * so they are replaced with the real reason: WRONGPASS, or LOADING from a node that hasn't loaded
 * its users yet.
 */
function answersIn(replies: readonly unknown[], first: number): unknown[] {
  // The replies before index `first` answer our own PING and AUTH commands.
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
