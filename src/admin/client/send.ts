/**
 * Implements `send`. Its commands share a connection, so that SELECT and MULTI work. A command is
 * only repeated if it certainly wasn't executed.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { HostPort } from '../../net/host-port.js';
import { ErrorReply } from '../../net/resp-client.js';
import { splitInline } from '../../resp/inline.js';
import type { Reply } from '../../resp/reply.js';
import { encodeCommand } from '../../resp/words.js';
import { CommandError } from '../command-error.js';
import { failure, movedTo, Unreachable } from './leader-client.js';
import { authentication } from './login.js';
import type { NodeFinder, Nodes } from './nodes.js';
import { isUserRefused } from './refusals.js';
import { RespSession } from './resp-session.js';

type Words = readonly Buffer[];

/** The timeout for connecting and logging in. Commands have none, because they may block. */
const loginMs = 8000;
/** How long to repeat a refused command, which allows for an election or a restart. */
const retryMs = 15_000;
const pauseMs = 200;

/** These don't have exactly one RESP2 reply. */
const streaming = /^([ps]?(un)?subscribe|monitor|p?sync|hello 3|client reply)( |$)/;
/** After these, another connection would give a command a different meaning. */
const stateful = /^(select|multi|watch|auth|hello|readonly|asking|client)( |$)/;
const transactionBoundary = /^(multi|exec|discard|reset)( |$)/;

const nameOf = (words: Words) => words.slice(0, 2).join(' ').toLowerCase();

/** Parses one command per line, with the quotes of redis-cli. Errors never quote the text. */
export function parseCommands(text: string): Words[] {
  const commands = text.split('\n').map((line, at) => {
    const words = splitInline(Buffer.from(line));
    if (words === null) throw new CommandError(`line ${at + 1} has unbalanced quotes`, 2);
    return words;
  });
  const found = commands.filter((words) => words.length > 0);
  if (found.length === 0) throw new CommandError('there is no command to send', 2);
  return found;
}

/** Prints strings as they are, and an array with one element per line. */
export function formatReply(reply: Reply): Buffer {
  if (Array.isArray(reply)) return Buffer.concat(reply.map(formatReply));
  if (Buffer.isBuffer(reply)) return Buffer.concat([reply, Buffer.from('\n')]);
  return Buffer.from(`${reply instanceof Error ? reply.message : (reply ?? '')}\n`);
}

/** Yields each reply. Throws CommandError at the first error, including one within a reply. */
export async function* sendCommands(
  finder: NodeFinder,
  commands: readonly Words[],
): AsyncGenerator<Reply> {
  const unsupported = commands.find((words) => streaming.test(nameOf(words)));
  if (unsupported !== undefined) {
    throw new CommandError(`${unsupported[0]} doesn't have a single reply, so use redis-cli`, 2);
  }
  const boundaries = commands.map(nameOf).filter((name) => transactionBoundary.test(name));
  if (boundaries.at(-1) === 'multi') {
    throw new CommandError('MULTI has no EXEC after it, so nothing was sent', 2);
  }
  const connection = new Connection(finder.find());
  try {
    for (const words of commands) {
      const reply = await connection.send(words);
      if (reply instanceof Unreachable) throw failure(reply, finder);
      if (!(reply instanceof Error)) yield reply;
      const error = firstError(reply);
      if (error === undefined) continue;
      throw isUserRefused(error) ? failure(error, finder) : new CommandError(error.message);
    }
  } finally {
    connection.close();
  }
}

function firstError(reply: Reply): Error | undefined {
  if (Array.isArray(reply)) return reply.map(firstError).find((error) => error !== undefined);
  return reply instanceof Error ? reply : undefined;
}

class Connection {
  private session: RespSession | null = null;
  private address: HostPort;
  private hasState = false;

  constructor(private readonly nodes: Nodes) {
    this.address = nodes.addresses[0]!;
  }

  async send(words: Words): Promise<Reply> {
    const { addresses } = this.nodes;
    const deadline = performance.now() + retryMs;
    let isAsked = false;
    for (let tries = 1; ; tries++) {
      const reply = await this.attempt(words, isAsked);
      if (!(reply instanceof Error)) {
        this.hasState ||= stateful.test(nameOf(words));
        return reply;
      }
      if (this.hasState || !isRefusedForNow(reply) || performance.now() > deadline) return reply;
      if (reply instanceof Unreachable && tries >= addresses.length) return reply;
      const target = movedTo(reply, this.address);
      isAsked = reply.message.startsWith('ASK ');
      this.close();
      this.address = target ?? addresses[tries % addresses.length]!;
      if (target === null) await sleep(pauseMs);
    }
  }

  close(): void {
    this.session?.close();
    this.session = null;
  }

  private async attempt(words: Words, isAsked: boolean): Promise<Reply> {
    try {
      this.session ??= await this.open();
      if (isAsked) await this.session.ask(['ASKING'], loginMs);
    } catch (error) {
      return error instanceof ErrorReply ? error : new Unreachable(this.address, error as Error);
    }
    const [reply] = await this.session.send(encodeCommand(words), 1).catch((cause: Error) => {
      const text = `no reply (${cause.message}), so the command may or may not have been executed`;
      throw new CommandError(text, 1, { cause });
    });
    return reply ?? null;
  }

  /** Without a login, only a reply proves that the node has accepted the connection. */
  private async open(): Promise<RespSession> {
    const session = await RespSession.open(this.address, this.nodes, loginMs);
    if (authentication(this.nodes).length === 0)
      await session.send(encodeCommand(['PING']), 1, loginMs);
    return session;
  }
}

function isRefusedForNow(error: Error): boolean {
  return (
    error instanceof Unreachable || /^(MOVED|ASK|CLUSTERDOWN|TRYAGAIN|LOADING) /.test(error.message)
  );
}
