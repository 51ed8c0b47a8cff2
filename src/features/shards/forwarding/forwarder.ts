/**
 * Forwards HTTP requests to other shards. It tunnels them through the connections between shards,
 * so it doesn't need access to their HTTP ports. A connection carries one request at a time, and is
 * then kept for reuse. The other end is receiver.ts.
 */
import type { Args } from '../../../resp/args.js';
import type { Word } from '../../../resp/words.js';
import type { AnySpec } from '../../../server/command-table.js';
import type { Server } from '../../../server/server.js';
import { jsonText } from '../../../statemachine/api/links.js';
import {
  ownShard,
  runOf,
  type Shard,
  type ShardState,
  shardOf,
  sharesUsers,
  silentShards,
} from '../../../statemachine/api/shards.js';
import {
  type ForwardedRequest,
  NoAnswer,
  type OtherShards,
} from '../../http/forwarding/other-shards.js';
import { shardLimits } from '../limits.js';
import type { PeerConnection, PeerConnections } from '../peers/peer-connections.js';
import { slotOfCommand } from '../router.js';
import { expected, type ShardLog } from '../shard-log.js';
import { Piece } from './receiver.js';

/**
 * Returns true if this shard can forward requests. That requires shared users, and a restored or
 * removed shard can't know whether its users and slot map are current.
 */
export function forwardsHttp(state: ShardState | null): boolean {
  return state !== null && sharesUsers(state) && !state.isRestored && !ownShard(state).isRemoved;
}

export function namesOfShards({ shards }: ShardState): readonly string[] {
  const names = shards.filter(({ isRemoved }) => !isRemoved).map(({ name }) => name);
  return names.sort((one, other) => one.localeCompare(other, 'en', { numeric: true }));
}

interface Idle {
  readonly shard: string;
  readonly connection: PeerConnection;
  readonly sinceMs: number;
}

/** A response with this status comes from a node that may have lost its leader. */
const unavailable = Buffer.from('HTTP/1.1 503');

export class Forwarder implements OtherShards {
  private idle: Idle[] = [];
  /** The connections that are carrying a request. */
  private readonly busy = new Map<PeerConnection, ForwardedRequest>();
  /** The number of running requests, by the id of their shard. */
  private readonly requests = new Map<string, number>();
  private lastState: ShardState | null = null;
  private stoppedAtMs: number | null = null;

  constructor(
    private readonly clock: Server['clock'],
    private readonly log: ShardLog,
    private readonly peers: PeerConnections,
  ) {}

  /** Call this at the start of each request, while the cluster is a shard. */
  current(): OtherShards {
    this.lastState = this.log.known();
    return this;
  }

  /** Falls back to the last known state, because a request may outlive `shard disable`. */
  private get state(): ShardState {
    return this.log.state ?? this.lastState!;
  }

  get own(): string {
    return ownShard(this.state).name;
  }

  get names(): readonly string[] {
    return namesOfShards(this.state);
  }

  slotOf(spec: AnySpec, args: Args): number {
    return slotOfCommand(spec, args);
  }

  ownerOf(slot: number): string {
    const { state } = this;
    return (shardOf(state, runOf(state.owners, slot)[3]) ?? ownShard(state)).name;
  }

  targetOf(moved: string): string | null {
    const isNamed = (at: { host: string; port: number } | null) =>
      at !== null && moved.endsWith(` ${at.host}:${at.port}`);
    const has = ({ nodes }: Shard) => nodes.some((node) => isNamed(node) || isNamed(node.tls));
    return this.members().find(has)?.name ?? null;
  }

  private members(): readonly Shard[] {
    return this.state.shards.filter(({ isRemoved }) => !isRemoved);
  }

  async *send(name: string, request: ForwardedRequest): AsyncGenerator<Buffer> {
    const shard = this.members().find((each) => each.name === name);
    if (shard === undefined)
      throw new NoAnswer(`the shard ${name} was removed`, { mayHaveRun: false });
    const count = this.requests.get(shard.id) ?? 0;
    const isSilent = silentShards(this.state).includes(shard.id);
    if (count >= (isSilent ? shardLimits.forwardedToSilentMax : shardLimits.forwardedRequestsMax)) {
      throw new NoAnswer(`too many requests of this node wait for the shard ${name}`, {
        mayHaveRun: false,
      });
    }
    this.requests.set(shard.id, count + 1);
    try {
      const kept = this.takeIdle(shard);
      if (kept !== null && (yield* this.exchange(shard, kept, request, request.mayRepeat))) return;
      const connection = await this.peers.connect(shard).catch((error) => {
        throw new NoAnswer(expected(error).reason, { mayHaveRun: false });
      });
      yield* this.exchange(shard, connection, request, false);
    } finally {
      this.requests.set(shard.id, this.requests.get(shard.id)! - 1);
    }
  }

  private takeIdle({ id }: Shard): PeerConnection | null {
    const at = this.idle
      .map(({ connection, shard }) => !connection.isClosed && shard)
      .lastIndexOf(id);
    return at < 0 ? null : this.idle.splice(at, 1)[0]!.connection;
  }

  /**
   * Sends the request over one connection, and yields the response in pieces. If `mayRetry` is set
   * and the node refuses with 503 because it is stopping or has no leader, this yields nothing and
   * returns false, so that the caller can try another node.
   */
  private async *exchange(
    shard: Shard,
    connection: PeerConnection,
    request: ForwardedRequest,
    mayRetry: boolean,
  ) {
    const pieces = request.bytes.flatMap(piecesOf);
    let words: Word[] = ['HTTP', 'SEND', jsonText(request.sender), ...pieces];
    let [isFirst, isHealthy, isWhole] = [true, true, false];
    let delivered: Promise<boolean> | null = null;
    this.busy.set(connection, request);
    const stopWatching = request.onLeft(() => connection.close());
    try {
      while (!isWhole) {
        const askedMs = this.clock.elapsedMs();
        const reply = await connection.call(words).catch((error) => {
          // The other connections to this shard probably lead to the same node.
          this.closeIdle((idle) => idle.shard === shard.id);
          const isRefused = words[1] === 'SEND' && !connection.isClosed;
          const text = `the shard ${shard.name} ${isRefused ? 'refuses' : 'has not answered'}`;
          throw new NoAnswer(`${text} (${expected(error).reason})`, { mayHaveRun: !isRefused });
        });
        const bytes = reply.subarray(1);
        if (reply[0] === Piece.cut)
          throw new NoAnswer(`the shard ${shard.name} broke off`, { mayHaveRun: true });
        if (isFirst && bytes.length > 0 && seemsCutOff(bytes)) {
          isHealthy = false;
          this.closeIdle((idle) => idle.shard === shard.id);
          if (mayRetry && unavailable.equals(bytes.subarray(0, unavailable.length))) return false;
        }
        isFirst &&= bytes.length === 0;
        words = ['HTTP', 'READ', ''];
        if (reply[0] === Piece.lastBeforeReceipt) {
          this.checkDelivery(shard, request, askedMs);
          delivered = request.delivered();
        }
        if (bytes.length > 0) yield bytes;
        // Check again, because the consumer may have paused at the `yield` to wait for memory.
        if (delivered !== null) this.checkDelivery(shard, request, askedMs);
        isWhole = reply[0] !== Piece.more;
      }
      return true;
    } finally {
      stopWatching();
      this.busy.delete(connection);
      const release = (isUsable: boolean) => this.release(shard, connection, isUsable && isHealthy);
      if (isWhole && delivered !== null) void sendReceipt(connection, delivered).then(release);
      else release(isWhole);
    }
  }

  /** Throws if a popped element can't be delivered, because its client is gone or it's too late. */
  private checkDelivery({ name }: Shard, request: ForwardedRequest, askedMs: number): void {
    // A stopping node marks its clients as closed even though they are still waiting, so deliver
    // anyway. If we dropped the response, a job that BLMOVE has moved wouldn't be put back.
    if (this.stoppedAtMs === null && !request.isWanted()) {
      throw new NoAnswer('the node has closed the client', { mayHaveRun: true });
    }
    if (this.clock.elapsedMs() - askedMs <= shardLimits.receiptMsMax / 2) return;
    throw new NoAnswer(`the answer of the shard ${name} came too late`, { mayHaveRun: true });
  }

  private release({ id }: Shard, connection: PeerConnection, isUsable: boolean): void {
    const hasSpace = this.idle.length < shardLimits.idleForwardingConnectionsMax;
    if (isUsable && hasSpace && this.stoppedAtMs === null) {
      this.idle.push({ shard: id, connection, sinceMs: this.clock.monotonicMs() });
    } else connection.close();
  }

  private closeIdle(isUnwanted: (idle: Idle) => boolean): void {
    for (const { connection } of this.idle.filter(isUnwanted)) connection.close();
    this.idle = this.idle.filter(({ connection }) => !connection.isClosed);
  }

  /**
   * Closes connections that have been idle too long, or whose request is no longer wanted. Call
   * this periodically.
   */
  check(): void {
    if (this.idle.length + this.busy.size === 0) return;
    const nowMs = this.clock.monotonicMs();
    this.closeIdle(({ sinceMs }) => nowMs - sinceMs > shardLimits.idleForwardingMsMax);
    // After stop(), running requests get as long as the timeout for a write to another shard.
    const isLate = nowMs - (this.stoppedAtMs ?? nowMs) > shardLimits.shardWriteMs;
    for (const [connection, request] of this.busy) {
      if (isLate || !request.isWanted()) connection.close();
    }
  }

  /**
   * Closes the idle connections. A stopping node briefly keeps serving, so forwarding continues.
   */
  stop(): void {
    this.stoppedAtMs = this.clock.monotonicMs();
    this.closeIdle(() => true);
  }
}

/**
 * Confirms to the other shard that the client has received a popped element. Returns false if the
 * connection must be closed instead, which tells that shard that the element wasn't delivered.
 */
async function sendReceipt(connection: PeerConnection, delivered: Promise<boolean>) {
  if (!(await delivered)) return false;
  return !((await connection.call(['HTTP', 'DONE', '']).catch(expected)) instanceof Error);
}

/** Returns true if the start of a response shows that its node can't serve requests. */
function seemsCutOff(bytes: Buffer): boolean {
  const head = bytes.subarray(0, 512);
  return head.includes(unavailable) || head.includes('\r\n-CLUSTERDOWN ');
}

/** Splits a request into command arguments that fit even the lowest `proto-max-bulk-len`. */
function piecesOf(bytes: Uint8Array): Uint8Array[] {
  const size = shardLimits.moveBatchBytes;
  const count = Math.ceil(bytes.length / size);
  return Array.from({ length: count }, (_, nth) => bytes.subarray(nth * size, (nth + 1) * size));
}
