/** CLIENT KILL, PAUSE, UNPAUSE, REPLY and UNBLOCK, which control this node's connections. */

import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type { Client } from '../clients/client.js';
import type { ClientPause } from '../clients/client-pause.js';
import type { Extensions } from '../extensions.js';
import { type LocalSpec, local, type Outcome } from '../local-spec.js';
import { type ClientFilterParts, filteredClients, filterSyntax } from './client-filters.js';

export interface ClientControlParts extends ClientFilterParts {
  readonly pause: ClientPause;
  readonly extensions: Extensions;
}

/** For subcommands of CLIENT that concern other clients. */
export const admin = {
  acl: ['admin', 'slow', 'dangerous', 'connection'],
  flags: ['admin', 'noscript', 'loading', 'stale'],
} as const;
const syntaxError = 'ERR syntax error';

/** Subcommands of CLIENT. */
export function clientControlCommands(parts: ClientControlParts): LocalSpec[] {
  return [
    local(
      'kill',
      -3,
      {
        ...admin,
        since: '2.4.0',
        complexity: 'O(N) with N client connections',
        summary: 'Closes the connections to this node that match an address or filters.',
        syntax: `<ip:port | ${filterSyntax}>`,
      },
      (client, args, reply) => kill(parts, client, args, reply),
    ),
    local(
      'pause',
      -3,
      {
        ...admin,
        since: '3.0.0',
        summary:
          'Holds back all commands, or only writes, on this node for a number of milliseconds.',
        syntax: 'timeout [WRITE | ALL]',
      },
      (_client, args, reply) => pause(parts, args, reply),
    ),
    local(
      'unpause',
      2,
      { ...admin, since: '6.2.0', summary: 'Ends CLIENT PAUSE.' },
      (_client, _args, reply) => {
        parts.pause.end();
        reply.ok();
      },
    ),
    local(
      'reply',
      3,
      {
        acl: ['slow', 'connection'],
        // Inside a transaction it would remove replies from the reply of EXEC.
        flags: ['noscript', 'loading', 'stale', 'no_multi'],
        since: '3.2.0',
        summary: 'Sets whether this connection receives replies.',
        syntax: '<ON | OFF | SKIP>',
      },
      setReplies,
    ),
    local(
      'unblock',
      -3,
      {
        ...admin,
        since: '5.0.0',
        summary: "Ends another client's blocking command, as a timeout or with an error.",
        syntax: 'client-id [TIMEOUT | ERROR]',
      },
      (client, args, reply) => unblock(parts, client, args, reply),
    ),
  ];
}

function kill(parts: ClientControlParts, caller: Client, args: Args, reply: ReplySink): Outcome {
  if (args.count === 3) {
    const address = args.text(2);
    const found = [...parts.clients.values()].find((c) => c.address === address);
    if (found === undefined) return reply.error('ERR No such client');
    return close(parts, caller, [found], reply, (sink) => sink.ok());
  }
  const doomed = filteredClients(parts, caller, args, 'kill');
  if (typeof doomed === 'string') return reply.error(doomed);
  return close(parts, caller, doomed, reply, (sink) => sink.integer(doomed.length));
}

type Answer = (reply: ReplySink) => void;

/** A client that closes its own connection still receives the reply. */
function close(
  parts: ClientControlParts,
  caller: Client,
  doomed: readonly Client[],
  reply: ReplySink,
  answer: Answer,
): Outcome {
  for (const client of doomed) if (client !== caller) client.close();
  return answerAfterWaits(parts, caller, doomed, reply, (sink) => {
    answer(sink);
    if (doomed.includes(caller)) caller.finish();
  });
}

/**
 * Replies once the leader has also ended these clients' blocking commands, such as BLPOP, so that
 * they can't take an element that is added after the reply. Inside a transaction, it can't wait and
 * replies now.
 */
function answerAfterWaits(
  { extensions }: ClientControlParts,
  caller: Client,
  ended: readonly Client[],
  reply: ReplySink,
  answer: Answer,
): Outcome {
  const blocking = caller.session.queued === null ? extensions.blockingWrites : null;
  const dequeued = blocking?.whenDequeued(ended) ?? null;
  return dequeued === null ? answer(reply) : dequeued.then(() => answer(caller.reply));
}

function pause({ pause: paused }: ClientControlParts, args: Args, reply: ReplySink): void {
  if (args.count > 4) return reply.error(syntaxError);
  const onlyWrites = args.count === 4 && args.is(3, 'WRITE');
  if (args.count === 4 && !onlyWrites && !args.is(3, 'ALL')) {
    return reply.error('ERR CLIENT PAUSE mode must be WRITE or ALL');
  }
  const timeout = args.text(2);
  if (!/^-?\d{1,15}$/.test(timeout)) {
    return reply.error('ERR timeout is not an integer or out of range');
  }
  if (timeout.startsWith('-')) return reply.error('ERR timeout is negative');
  paused.begin(Number(timeout), !onlyWrites);
  reply.ok();
}

/**
 * Implements CLIENT REPLY. It only runs once the client's earlier commands have been answered, so
 * switching replies off can't discard one of theirs.
 */
function setReplies(client: Client, args: Args, reply: ReplySink): void {
  if (args.is(2, 'ON')) {
    client.replies.turnOn();
    // `reply` discards its output if replies were off, so use the client's new sink.
    client.reply.ok();
  } else if (args.is(2, 'OFF')) client.replies.turnOff();
  else if (args.is(2, 'SKIP')) client.replies.skipNext();
  else reply.error(syntaxError);
}

function unblock(parts: ClientControlParts, caller: Client, args: Args, reply: ReplySink): Outcome {
  if (args.count > 4) return reply.error(syntaxError);
  const byError = args.count === 4 && args.is(3, 'ERROR');
  if (args.count === 4 && !byError && !args.is(3, 'TIMEOUT')) {
    return reply.error('ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR');
  }
  if (!/^-?\d{1,18}$/.test(args.text(2))) {
    return reply.error('ERR value is not an integer or out of range');
  }
  const client = parts.clients.get(Number(args.text(2)));
  if (client === undefined || client.session.blocked === null) return reply.integer(0);
  client.session.blocked.unblock(byError ? 'error' : 'timeout');
  return answerAfterWaits(parts, caller, [client], reply, (sink) => sink.integer(1));
}
