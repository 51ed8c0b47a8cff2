/** What HTTP needs to pass requests to other shards. The feature `shards` provides it. */
import { z } from 'zod';
import type { Args } from '../../../resp/args.js';
import type { AnySpec } from '../../../server/command-table.js';

/**
 * Identifies the user behind a forwarded request, and their credentials. The receiver checks them
 * against its own users. This is sent as JSON, which different releases must understand.
 */
export const senderShape = z.object({
  user: z.string(),
  proof: z.discriminatedUnion('kind', [
    /** `open` means that the client didn't log in, because the default user needs no password. */
    z.object({ kind: z.enum(['open', 'certificate']) }),
    z.object({ kind: z.literal('token'), id: z.string() }),
    /**
     * `hashes` has the hash of the password that the client sent. For a login by cookie, it has the
     * hashes of all the user's passwords.
     */
    z.object({
      kind: z.literal('password'),
      hashes: z.array(z.string()),
      /**
       * Set for a login by cookie. The login ends at the Unix time `untilMs`, or as soon as one of
       * `ids` is on the list of logouts. They identify the cookie, and the key that signs all
       * cookies.
       */
      cookie: z.object({ untilMs: z.number(), ids: z.array(z.string()) }).optional(),
    }),
  ]),
  isOfConsole: z.boolean(),
  address: z.string(),
  port: z.number(),
  isRouted: z.boolean(),
  /** We ignore this field, but still send it because a 0.15.0 shard requires it. */
  sendsReceipt: z.literal(true).optional(),
});

export type Sender = z.infer<typeof senderShape>;

export interface ForwardedRequest {
  readonly sender: Sender;
  /** A whole request in HTTP/1.0, whose answer ends with its connection. */
  readonly bytes: readonly Uint8Array[];
  /** True if status 503 proves that nothing was done, so that another node may be asked. */
  readonly mayRepeat: boolean;
  /** Asked periodically. False ends the request. */
  isWanted(): boolean;
  /** Calls `run` when the client has left, unless the returned function was called before. */
  onLeft(run: () => void): () => void;
  /**
   * Resolves to whether the client has received the response. If it hasn't, the other shard puts
   * back any element that a command such as BLPOP popped for it.
   */
  delivered(): Promise<boolean>;
}

/** The other shard didn't send a complete response. The message names it, and has no error code. */
export class NoAnswer extends Error {
  /** False if the request has certainly not begun there. */
  readonly mayHaveRun: boolean;

  constructor(message: string, { mayHaveRun }: { readonly mayHaveRun: boolean }) {
    super(message);
    this.mayHaveRun = mayHaveRun;
  }
}

/** Shards are given by their names. */
export interface OtherShards {
  readonly own: string;
  /** All shards, including this one. */
  readonly names: readonly string[];
  /** Returns a negative number if the command has no slot, or several. */
  slotOf(spec: AnySpec, args: Args): number;
  /** Returns the last known owner. */
  ownerOf(slot: number): string;
  /** Returns the shard that a MOVED error points to, or null if it is unknown. */
  targetOf(moved: string): string | null;
  /** Yields the bytes of the answer. Throws NoAnswer. */
  send(shard: string, request: ForwardedRequest): AsyncGenerator<Buffer>;
}
