/**
 * Carries HTTP requests to other shards, over the connections between shards. So it needs no access
 * to their HTTP ports. A connection carries one request at a time, and is then kept for the next.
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

/** A restored or a removed shard does not know whether its users and owners are current. */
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

/** An answer with this status comes from a node that may have lost its leader. */
const unavailable = Buffer.from('HTTP/1.1 503');

export class Forwarder implements OtherShards {
  private idle: Idle[] = [];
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

  /** Call it at the beginning of each request, while the cluster is a shard. */
  current(): OtherShards {
    this.lastState = this.log.known();
    return this;
  }

  /** A request may still run when the last shard becomes an ordinary cluster. */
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
    if (shard === undefined) throw new NoAnswer(`the shard ${name} was removed`, false);
    const count = this.requests.get(shard.id) ?? 0;
    const isSilent = silentShards(this.state).includes(shard.id);
    if (count >= (isSilent ? shardLimits.forwardedToSilentMax : shardLimits.forwardedRequestsMax)) {
      throw new NoAnswer(`too many requests of this node wait for the shard ${name}`, false);
    }
    this.requests.set(shard.id, count + 1);
    try {
      const kept = this.takeIdle(shard);
      if (kept !== null && (yield* this.exchange(shard, kept, request, request.mayRepeat))) return;
      const connection = await this.peers.connect(shard).catch((error) => {
        throw new NoAnswer(expected(error).reason, false);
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
   * With `mayRetry`, it yields nothing and returns false if the node has done nothing because it
   * is stopping or cut off. Another node of the shard may then be asked.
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
          throw new NoAnswer(`${text} (${expected(error).reason})`, !isRefused);
        });
        const bytes = reply.subarray(1);
        if (reply[0] === Piece.cut) throw new NoAnswer(`the shard ${shard.name} broke off`, true);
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
        // The reader may have waited for memory.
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

  /** Throws unless a popped element may still be passed to the client. */
  private checkDelivery({ name }: Shard, request: ForwardedRequest, askedMs: number): void {
    // A stopping node closes clients that still wait, and a job of BLMOVE would not return.
    if (this.stoppedAtMs === null && !request.isWanted()) {
      throw new NoAnswer('the node has closed the client', true);
    }
    if (this.clock.elapsedMs() - askedMs <= shardLimits.receiptMsMax / 2) return;
    throw new NoAnswer(`the answer of the shard ${name} came too late`, true);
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

  /** Call it periodically. */
  check(): void {
    if (this.idle.length + this.busy.size === 0) return;
    const nowMs = this.clock.monotonicMs();
    this.closeIdle(({ sinceMs }) => nowMs - sinceMs > shardLimits.idleForwardingMsMax);
    const isLate = nowMs - (this.stoppedAtMs ?? nowMs) > shardLimits.shardWriteMs;
    for (const [connection, request] of this.busy) {
      if (isLate || !request.isWanted()) connection.close();
    }
  }

  /** The node still answers requests for a moment, so those are forwarded too. */
  stop(): void {
    this.stoppedAtMs = this.clock.monotonicMs();
    this.closeIdle(() => true);
  }
}

/** Returns false if the connection must be closed, which says that nothing was delivered. */
async function sendReceipt(connection: PeerConnection, delivered: Promise<boolean>) {
  if (!(await delivered)) return false;
  return !((await connection.call(['HTTP', 'DONE', '']).catch(expected)) instanceof Error);
}

/** Returns whether the beginning of an answer says that its node cannot serve. */
function seemsCutOff(bytes: Buffer): boolean {
  const head = bytes.subarray(0, 512);
  return head.includes(unavailable) || head.includes('\r\n-CLUSTERDOWN ');
}

/** Each piece is an argument, and so within the lowest `proto-max-bulk-len`. */
function piecesOf(bytes: Uint8Array): Uint8Array[] {
  const size = shardLimits.moveBatchBytes;
  const count = Math.ceil(bytes.length / size);
  return Array.from({ length: count }, (_, nth) => bytes.subarray(nth * size, (nth + 1) * size));
}
