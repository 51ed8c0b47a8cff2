/**
 * Sends a command to the leader of a cluster, given the addresses of any nodes. Follows MOVED, and
 * retries for a limited time while there is no leader or the error is temporary. Use it only for
 * commands that may run twice.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { formatHostPort, type HostPort } from '../../net/host-port.js';
import { CommandError } from '../command-error.js';
import { ask } from './ask.js';
import type { NodeFinder, Nodes } from './nodes.js';
import { errorForPeople, isTransient } from './refusals.js';
import { TlsError } from './tls-options.js';

export interface LeaderRequest extends Nodes {
  readonly command: readonly string[];
  /** How long to keep retrying. */
  readonly withinMs: number;
  /** Extra time for a slow command's reply (see `AskOptions`). */
  readonly extraTimeMs?: number;
}

/**
 * The reply timeout. It is long because a node may wait for a change to commit, or for a leadership
 * transfer.
 */
const answerMs = 12_000;
/** The reply timeout of askAny(). */
const anyAnswerMs = 3000;
/** The pause before a retry. */
const pauseMs = 200;

/** Returns the reply, which may be an error reply. Returns the last error if no node answers. */
export async function askLeader(request: LeaderRequest): Promise<unknown> {
  const { addresses, command, withinMs, ...login } = request;
  const deadline = performance.now() + withinMs;
  let address = addresses[0]!;
  for (let tries = 1; ; tries++) {
    const commands = [command];
    const answer = await ask({ ...login, address, commands, timeoutMs: answerMs }).then(
      ([reply]) => reply,
      (error: Error) => new Unreachable(address, error),
    );
    if (!(answer instanceof Error) || !mayHelp(answer)) return answer;
    if (answer.cause instanceof TlsError && tries >= addresses.length) return answer;
    if (performance.now() > deadline) return answer;
    const leader = movedTo(answer, address);
    address = leader ?? addresses[tries % addresses.length]!;
    if (leader === null) await sleep(pauseMs);
  }
}

/** Asks all nodes concurrently. Returns the first successful reply, or an error if all fail. */
export function askAny({ addresses, ...login }: Nodes, command: string[]): Promise<unknown> {
  const answers = addresses.map(async (address) => {
    const [reply] = await ask({ ...login, address, commands: [command], timeoutMs: anyAnswerMs });
    if (reply instanceof Error) throw reply;
    return reply;
  });
  return Promise.any(answers).catch(({ errors }: AggregateError) => errors[0]);
}

export class Unreachable extends Error {
  constructor(address: HostPort, cause: Error) {
    super(`no answer from ${formatHostPort(address)}: ${cause.message}`, { cause });
  }
}

/** Returns true if a retry may succeed. */
function mayHelp(error: Error): boolean {
  return error instanceof Unreachable || isTransient(error);
}

/**
 * As in Redis, an IPv6 address has no brackets, and an empty host stands for the node that sent the
 * reply.
 */
export function movedTo(error: Error, asked: HostPort): HostPort | null {
  const [, host, port] = /^(?:MOVED|ASK) \d+ (\S*):(\d+)$/.exec(error.message) ?? [];
  if (host === undefined) return null;
  return { host: host.replace(/^\[(.*)\]$/, '$1') || asked.host, port: Number(port) };
}

/**
 * How long to retry by default, which allows for elections, other membership changes, and learners
 * that are catching up.
 */
const usualWithinMs = 15_000;

/** Builds the request for a TGCACHE command with these arguments. */
export function leaderRequest(nodes: NodeFinder, words: readonly string[]): LeaderRequest {
  return { ...nodes.find(), command: ['TGCACHE', ...words], withinMs: usualWithinMs };
}

/** Turns an error reply or a connection failure into a message for the operator. */
export function failure(error: Error, { isGuess }: NodeFinder): CommandError {
  const text = errorForPeople(error.message);
  return new CommandError(text + hintFor(error, isGuess), 1, { cause: error });
}

function hintFor(error: Error, isGuess: boolean): string {
  if (error instanceof Unreachable && error.message.endsWith('closed')) {
    return '; check that this is the client port';
  }
  return error instanceof Unreachable && isGuess
    ? '; use --connect HOST:PORT to specify a node'
    : '';
}
