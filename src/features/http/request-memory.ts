/**
 * The memory that one HTTP request has reserved in the budget of all clients: for its body, and for
 * the replies that it collects. It is released when the answer has been written.
 */
import type { Group } from '../../group/group.js';
import { uploadRefusal } from '../../group/refusals.js';
import type { Client } from '../../server/clients/client.js';
import type {
  ClientPool,
  EvictableOwner,
  Uploader,
} from '../../server/clients/memory/client-eviction.js';
import { budgetLimits } from '../../server/clients/memory/limits.js';
import { Account } from '../../server/clients/memory/pool.js';
import { busy, errorOfReply } from './http-error.js';

/** A reply is in memory three times: as parsed, as a JSON string, and as the response's bytes. */
const replyCopies = 3;

export class RequestMemory implements EvictableOwner {
  private readonly account = new Account<EvictableOwner>(this);
  private bodyBytes = 0;
  /** Ends the request while the node waits for the next part of its body; otherwise null. */
  giveUpBody: (() => void) | null = null;
  /** The callbacks to run when memory is granted. */
  private readonly waiting = new Set<() => void>();

  constructor(
    private readonly pool: ClientPool,
    private readonly caller: { readonly client: Client },
    private readonly group: Pick<Group, 'keyspace'>,
  ) {}

  /** Lets the budget end this request if its body stalls. Null unless a body is being awaited. */
  get uploader(): Uploader | null {
    const { id, address, session } = this.caller.client;
    return this.giveUpBody && { id, address, session, close: this.giveUpBody };
  }

  get isWaitingForNode(): boolean {
    return this.caller.client.isWaitingForNode;
  }

  get isWaiting(): boolean {
    return this.account.wanted > 0;
  }

  /** The part of the reservation that is in use. */
  get bytes(): number {
    return Math.min(this.account.filled, this.account.reserved);
  }

  /**
   * Reserves `bytes` for the request's body, of which `filled` bytes have already arrived, and
   * resolves once the memory is granted. Throws HttpError 503 if the client is closed before then,
   * and 507 if the node has too little memory for such a body.
   */
  async reserveBody(bytes: number, filled: number): Promise<void> {
    this.bodyBytes = filled;
    if (bytes <= budgetLimits.allowanceBytes) return;
    const refusal = uploadRefusal(this.group.keyspace(), bytes);
    if (refusal !== null) throw errorOfReply(new Error(refusal));
    const { client } = this.caller;
    await new Promise<void>((resolve) => {
      const isReserved = () => !this.isWaiting && this.pool.reserve(this.account, bytes, filled);
      if (client.closed || isReserved()) resolve();
      else this.waiting.add(resolve);
    });
    if (client.closed) throw busy('the node has closed the client of this request');
  }

  /**
   * Reserves memory for `bytes` of replies, of which `filled` bytes have already been collected.
   * Returns false if it isn't available yet, in which case `retry` is called later.
   */
  reserveReplies(bytes: number, filled: number, retry: () => void): boolean {
    if (bytes <= budgetLimits.allowanceBytes) return true;
    const [total, used] = [bytes, filled].map((each) => this.bodyBytes + each * replyCopies);
    if (this.pool.reserveForReplies(this.account, total!, used!)) return true;
    this.waiting.add(retry);
    return false;
  }

  memoryGranted(): void {
    if (this.waiting.size === 0) return;
    const waiting = [...this.waiting];
    this.waiting.clear();
    for (const run of waiting) run();
  }

  release(): void {
    this.bodyBytes = 0;
    this.pool.release(this.account);
    this.memoryGranted();
  }
}
