/**
 * `TGCACHE SHARD-PEER HTTP`, which runs the HTTP requests that forwarder.ts sends from other
 * shards.
 *
 * - SEND carries a whole request, and READ asks for more of its response. Each is answered with a
 *   piece of the response within a second. The piece may be empty, which lets the sender tell a
 *   slow request from a dead node.
 * - DONE is the *receipt*. It confirms that a response that may contain a popped element has
 *   reached the client. Without a receipt, the element is put back into its key.
 */
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { whileWaiting } from '../../../server/clients/blocked.js';
import type { Client } from '../../../server/clients/client.js';
import type { Outcome } from '../../../server/local-spec.js';
import type { Server } from '../../../server/server.js';
import { jsonIn } from '../../../statemachine/api/links.js';
import { restoredError, sharesUsers } from '../../../statemachine/api/shards.js';
import { ForwardedSocket } from '../../http/forwarding/forwarded-socket.js';
import { senderShape } from '../../http/forwarding/other-shards.js';
import { shardLimits } from '../limits.js';
import type { ShardLog } from '../shard-log.js';

/**
 * The first byte of a reply. It says whether more pieces follow, the response is complete, it was
 * cut short, or it is complete and needs a receipt.
 */
export const Piece = { more: 0, last: 1, cut: 2, lastBeforeReceipt: 3 } as const;

export class Receiver {
  private readonly sockets = new Map<Client, ForwardedSocket>();
  /** Monotonic time of the last reply to each sender that must now send READ or DONE. */
  private readonly repliedAtMs = new Map<Client, number>();

  constructor(
    private readonly clock: Server['clock'],
    private readonly log: ShardLog,
    private readonly serve: (socket: ForwardedSocket) => void,
  ) {}

  /** An error reply to SEND guarantees that the request hasn't started. */
  run(client: Client, args: Args, reply: ReplySink): Outcome {
    if (client.pending > 0) return 'drain';
    if (args.is(3, 'SEND')) {
      const { state } = this.log;
      if (!sharesUsers(state)) return reply.error('ERR it does not share its users');
      if (state!.isRestored) return reply.error(restoredError);
      // SEND is followed by the user's login as JSON, and then by the pieces of the HTTP request.
      const { data } = senderShape.safeParse(jsonIn(args.text(4)));
      if (data === undefined) return reply.error('ERR its version does not know this login');
      const request = Array.from({ length: args.count - 5 }, (_, at) =>
        Buffer.from(args.view(at + 5)),
      );
      // This SEND has reserved part of the memory that all clients share for their input, and the
      // HTTP request inside it is about to reserve its own. Release ours, or that might wait for
      // it.
      client.memory.releaseCommand();
      this.forget(client);
      this.sockets.set(client, new ForwardedSocket(data, request));
      this.serve(this.sockets.get(client)!);
    }
    const socket = this.sockets.get(client);
    if (socket === undefined) return reply.error('ERR no request is running');
    this.repliedAtMs.delete(client);
    if (!args.is(3, 'DONE')) return this.replyWithPiece(client, socket);
    socket.settle(true);
    this.forget(client);
    return reply.ok();
  }

  /**
   * Returns true if closing this client could put back a job that a worker has already received.
   */
  awaitsReceipt(client: Client): boolean {
    return this.sockets.get(client)?.awaitsReceipt === true;
  }

  /**
   * Disconnects senders whose receipt is overdue, which ends their blocking commands. Call this
   * periodically.
   */
  check(): void {
    for (const [client, atMs] of this.repliedAtMs) {
      const isLate = this.clock.monotonicMs() - atMs > shardLimits.receiptMsMax;
      if (isLate && this.awaitsReceipt(client)) client.close();
    }
  }

  private replyWithPiece(client: Client, socket: ForwardedSocket): Promise<void> {
    const { clock } = this;
    return whileWaiting(client, { clock, ms: shardLimits.forwardedPulseMs }, async (wait) => {
      socket.onChange = () => wait.end();
      if (!socket.hasNews) await new Promise<void>((resolve) => wait.onEnd(resolve));
      // The sender has given up, so stop any blocking command before it pops an element.
      if (client.isGone) socket.destroy();
      // Let a short response finish in this event loop iteration, which saves a round trip.
      await new Promise<void>((resolve) => clock.nextIteration(resolve));
      const isOver = socket.destroyed;
      const pieces = socket.takeAnswer();
      const last = socket.awaitsReceipt ? Piece.lastBeforeReceipt : Piece.last;
      const end = socket.isComplete ? last : Piece.cut;
      const kind = isOver && socket.isDrained ? end : Piece.more;
      if (kind === Piece.last || kind === Piece.cut) this.forget(client);
      else if (!client.closed) this.repliedAtMs.set(client, clock.monotonicMs());
      const bytes = Buffer.concat([Buffer.of(kind), ...pieces]);
      client.reply.bulk(bytes, 0, bytes.length);
    });
  }

  forget(client: Client): void {
    this.sockets.get(client)?.destroy();
    this.sockets.get(client)?.settle(false);
    this.sockets.delete(client);
    this.repliedAtMs.delete(client);
  }
}
