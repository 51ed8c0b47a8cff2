/** WAIT and WAITAOF, which wait until the writes of a client are stored on more nodes. */
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { whileWaiting } from '../clients/blocked.js';
import type { Client } from '../clients/client.js';
import { type LocalSpec, local, type Outcome } from '../local-spec.js';
import { type StoredWritesParts, storedWrites } from '../stored-writes.js';

const shared = {
  group: 'generic',
  acl: ['slow', 'connection'],
  // The reply is asynchronous, so it cannot be part of a transaction.
  flags: ['noscript', 'blocking', 'no_multi'],
} as const;
const deposedText =
  'UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)';

export function waitCommands(parts: StoredWritesParts): LocalSpec[] {
  return [
    local(
      'wait',
      3,
      {
        ...shared,
        since: '3.0.0',
        summary:
          "Waits for this connection's writes to reach enough replicas (timeout in milliseconds).",
        syntax: 'numreplicas timeout',
      },
      (client, args, reply) => wait(parts, client, args, reply),
    ),
    local(
      'waitaof',
      4,
      {
        ...shared,
        since: '7.2.0',
        summary:
          "Waits for this connection's writes to reach enough disks (timeout in milliseconds).",
        syntax: 'numlocal numreplicas timeout',
      },
      (client, args, reply) => waitAof(parts, client, args, reply),
    ),
  ];
}

function wait(parts: StoredWritesParts, client: Client, args: Args, reply: ReplySink): Outcome {
  const error = argumentError(args, 1, 2);
  if (error !== null) return reply.error(error);
  const answer = (sink: ReplySink, replicas: number) => sink.integer(replicas);
  return answerWhenStored(parts, client, args, 1, reply, answer);
}

/**
 * Implements WAITAOF. Everything that a replica has acknowledged is on its disk, and committed
 * entries are on the disks of a majority.
 */
function waitAof(parts: StoredWritesParts, client: Client, args: Args, reply: ReplySink): Outcome {
  if (!/^[01]$/.test(args.text(1))) {
    return reply.error('ERR value is out of range, must be between 0 and 1');
  }
  const error = argumentError(args, 2, 3);
  if (error !== null) return reply.error(error);
  return answerWhenStored(parts, client, args, 2, reply, (sink, replicas) => {
    sink.array(2);
    sink.integer(1);
    sink.integer(replicas);
  });
}

function argumentError(args: Args, replicasAt: number, timeoutAt: number): string | null {
  if (!/^-?\d{1,10}$/.test(args.text(replicasAt))) {
    return 'ERR value is not an integer or out of range';
  }
  const timeout = args.text(timeoutAt);
  if (!/^-?\d{1,15}$/.test(timeout)) return 'ERR timeout is not an integer or out of range';
  return timeout.startsWith('-') ? 'ERR timeout is negative' : null;
}

/**
 * Replies once enough replicas have the client's writes, or the timeout expires. The argument at
 * `wantedAt` is the number of replicas, and the next one is the timeout, where 0 means none. Both
 * are read up front, because `args` doesn't stay valid.
 */
function answerWhenStored(
  parts: StoredWritesParts,
  client: Client,
  args: Args,
  wantedAt: number,
  reply: ReplySink,
  answer: (reply: ReplySink, replicas: number) => void,
): Outcome {
  const writes = storedWrites(parts, client);
  const wanted = Number(args.text(wantedAt));
  const { replicas } = writes;
  if (replicas >= wanted) return answer(reply, replicas);
  const ms = Number(args.text(wantedAt + 1));
  const untilMs = ms === 0 ? Number.POSITIVE_INFINITY : parts.clock.monotonicMs() + ms;
  const options = { clock: parts.clock, ms, isUninterruptible: true };
  return whileWaiting(client, options, async (wait) => {
    let isKnown = true;
    for (let nth = 0; isKnown && writes.replicas < wanted && !wait.isOver; nth++) {
      isKnown = await writes.refresh(nth, untilMs);
    }
    // A node that is no longer the leader does not know what the others have stored.
    if (!isKnown) client.reply.error(deposedText);
    else if (!wait.hasFailed(client.reply)) answer(client.reply, writes.replicas);
  });
}
