/**
 * Implements Transport over TCP. Every node dials every peer, so a pair can have two connections. A
 * node prefers its outgoing one for sending, but then sticks to whichever it chose (peer-state.ts).
 * A peer is identified by its hello, never by its address. All messages to a peer from one event
 * loop iteration are sent in one write.
 */
import type { Socket } from 'node:net';
import { decodeForGroup } from '../codec/application.js';
import { decodeMessages } from '../codec/messages.js';
import { assert, TgError } from '../errors.js';
import { limits } from '../limits.js';
import { readHostPort } from '../net/host-port.js';
import { ReadBuffer, type Receive } from '../net/read-into.js';
import { dial, Listener } from '../net/sockets.js';
import { RefusalLog } from '../net/tls/refusal-log.js';
import type {
  Clock,
  PeerAddresses,
  PeerHello,
  PeerRefusal,
  Transport,
  TransportHandler,
} from '../ports.js';
import type { Message } from '../raft/messages.js';
import type { GroupId, NodeId, SnapshotMeta } from '../raft/types.js';
import { frameType } from './frame.js';
import { transportLimits } from './limits.js';
import {
  PeerConnection,
  type PeerConnectionEvents,
  type PeerConnectionOptions,
} from './peer-connection.js';
import { PeerLink } from './peer-link.js';
import { PeerState } from './peer-state.js';
import type { PeerTls } from './peer-tls.js';
import { SnapshotGate } from './snapshot-gate.js';
import { SnapshotReceiver, SnapshotSender } from './snapshot-stream.js';

/** Size of the read buffer for peers. libuv fills it up to 32 times in one event loop iteration. */
const peerReadBytes = 64 * 1024;

export interface TransportLogger {
  info(fields: Record<string, unknown>, text: string): void;
  warn(fields: Record<string, unknown>, text: string): void;
}

export interface TcpTransportOptions {
  readonly nodeId: NodeId;
  readonly listenHost: string;
  /** 0 means any free port, which `port` then returns. */
  readonly listenPort: number;
  readonly clock: Clock;
  readonly logger?: TransportLogger;
  /** Delay before the second attempt to dial a peer. It doubles up to the maximum. */
  readonly reconnectMinMs?: number;
  readonly reconnectMaxMs?: number;
  readonly helloTimeoutMs?: number;
  /** See `PeerConnectionOptions.silenceMs`. */
  readonly silenceMs?: number;
  /** How long a connected peer may take to answer a ping when another process uses its id. */
  readonly rivalAnswerMs?: number;
  /** A snapshot stream is closed after this time without progress. */
  readonly snapshotIdleMs?: number;
  /** Overrides `transportLimits.peerOutputBytesMax`. */
  readonly outputBytesMax?: number;
  readonly frameBytesMax?: number;
  readonly random?: () => number;
  readonly secrets?: readonly string[];
  /** Encrypts the connections and checks the certificates of peers. Null means plain text. */
  readonly tls?: PeerTls | null;
}

/** The options with their defaults. */
type TcpSettings = Required<Omit<TcpTransportOptions, 'logger'>>;

const defaults = {
  reconnectMinMs: 20,
  reconnectMaxMs: 1000,
  helloTimeoutMs: 5000,
  silenceMs: 3000,
  rivalAnswerMs: 1000,
  snapshotIdleMs: 60_000,
  outputBytesMax: transportLimits.peerOutputBytesMax,
  frameBytesMax: transportLimits.peerFrameBytesMax,
  random: Math.random,
  secrets: [''],
  tls: null,
} satisfies Partial<TcpSettings>;

type Purpose = 'peer' | 'snapshot' | 'introduction';

/** Peers recognize a planned stop by this text, so it must not change. */
const stopping = 'this node is stopping';

/** Returns null unless a connection was closed because one side objects to the other. */
function refusalIn(peer: NodeId, closeReason: string): PeerRefusal | null {
  const [, byPeer, reason] = /^refused( by the peer)?: (.*)$/s.exec(closeReason) ?? [];
  return reason === undefined || reason === stopping ? null : { peer, isByPeer: !!byPeer, reason };
}

export class TcpTransport implements Transport {
  readonly #settings: TcpSettings;
  readonly #logger: TransportLogger | null;
  readonly #listener: Listener;
  readonly #peers = new Map<NodeId, PeerState>();
  readonly #connections = new Set<PeerConnection>();
  /** Accepted connections that have not completed the hello. */
  readonly #handshakes = new Set<PeerConnection>();
  /** The `peer` connections that have completed the handshake. */
  readonly #established = new WeakSet<PeerConnection>();
  readonly #refusals: RefusalLog;
  readonly #receivers = new Map<PeerConnection, SnapshotReceiver>();
  readonly #gate = new SnapshotGate();
  /** The buffer into which all peers' data is read. Frames copy what they keep. */
  readonly #buffer = new ReadBuffer(peerReadBytes, (pass) => this.#settings.clock.promptly(pass));
  readonly #peerEvents: PeerConnectionEvents;
  #handler: TransportHandler | null = null;
  #flushScheduled = false;
  /** Numbers this node's hellos, so that a peer can ignore an older one that arrives late. */
  #helloSequence = 0;
  #stopped = false;
  readonly #flush = () => this.#flushAll();

  constructor(options: TcpTransportOptions) {
    const { logger, ...settings } = options;
    this.#settings = { ...defaults, ...settings };
    this.#logger = logger ?? null;
    this.#refusals = new RefusalLog(
      { warn: (fields, text) => this.#warn(fields, text) },
      'peer port',
    );
    this.#listener = new Listener({
      buffer: this.#buffer,
      tls: this.#settings.tls?.server ?? null,
      allowHalfOpen: false,
      keepAlive: true,
      refusal: () => this.#refusal(),
      onSocket: (socket) => this.#accepted(socket),
      onError: (error) =>
        this.#warn({ error: error.message }, 'failed to accept a peer connection'),
    });
    this.#peerEvents = this.#eventsOf({
      onOpen: (connection) => this.#opened(connection),
      onFrame: (connection, type, payload) => this.#take(connection, type, payload),
      onClose: (connection, reason) => this.#closed(connection, reason),
    });
  }

  /** The number of connected peers with a connection that is not encrypted. */
  get plainTextPeers(): number {
    return [...this.#peers.values()].filter((peer) => peer.usesPlainText).length;
  }

  get secondSecretPeers(): readonly NodeId[] {
    return [...this.#peers].flatMap(([id, peer]) => (peer.usesSecondSecret ? [id] : [])).sort();
  }

  get peerRefusals(): readonly PeerRefusal[] {
    return [...this.#peers.values()].flatMap(({ link, refusal }) => (link && refusal) ?? []);
  }

  /** The port on which it listens. */
  get port(): number {
    return this.#listener.port;
  }

  /** Rejects if the port is not available. */
  async start(handler: TransportHandler): Promise<void> {
    this.#handler = handler;
    const { listenHost, listenPort } = this.#settings;
    await this.#listener.start(listenHost, listenPort);
    for (const peer of this.#peers.values()) peer.link?.dial();
  }

  /** After this call the handler is not called again. */
  async stop(): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    // Peers of every release log this frame's text as the reason why the connection closed.
    for (const connection of this.#connections) {
      if (!this.#established.has(connection)) continue;
      connection.frames.write(frameType.refused, [Buffer.from(stopping)]);
    }
    for (const peer of this.#peers.values()) peer.close(stopping);
    for (const connection of this.#connections) connection.frames.close(stopping);
    await this.#listener.closeNow();
  }

  /** A member whose address is not HOST:PORT is not dialed, but may still connect to this node. */
  setPeers(members: readonly PeerAddresses[]): void {
    if (this.#stopped) return;
    const wanted = new Map(
      members.map(({ id, peerAddress, otherAddresses = [] }) => [
        id,
        [...new Set([peerAddress, ...otherAddresses])],
      ]),
    );
    wanted.delete(this.#settings.nodeId);
    for (const peer of [...this.#peers.values()]) {
      if (peer.link !== null && !wanted.has(peer.id)) this.#setLink(peer, null);
    }
    for (const [id, addresses] of wanted) {
      const peer = this.#peer(id);
      if (!peer.link?.tryUpdateAddresses(addresses))
        this.#setLink(peer, this.#newLink(id, addresses));
    }
  }

  /**
   * Sends the current handler.hello() to every peer. If it has changed, their onPeerUp fires again.
   */
  refreshHello(): void {
    this.#helloSequence++;
    for (const connection of this.#connections) {
      if (connection.purpose === 'peer') connection.renewHello();
    }
  }

  /**
   * Exchanges hellos with the node at an address. The node need not be a peer and does not become
   * one.
   */
  async introduce(address: string): Promise<PeerHello> {
    for (;;) {
      const { tls } = this.#settings;
      const usesTls = tls?.isPlain(address) === false;
      try {
        return await this.#introduceOnce(address);
      } catch (error) {
        if (!usesTls || !tls.suspects(address)) throw error;
      }
    }
  }

  #introduceOnce(address: string): Promise<PeerHello> {
    return new Promise((resolve, reject) => {
      const fail = (cause: string) =>
        reject(new Error(`no introduction from ${address}: ${cause}`, { cause }));
      if (this.#stopped) return fail('this node is stopping');
      const events = this.#eventsOf({
        onOpen: (connection) => {
          if (connection.peer !== null) resolve(connection.peer);
          connection.frames.close('introduced');
        },
        onFrame: () => {},
        onClose: (_, reason) => fail(reason),
      });
      this.#dial(address, 'introduction', null, events);
    });
  }

  send(to: NodeId, messages: readonly Message[]): void {
    const peer = this.#peers.get(to);
    if (peer?.queue(messages)) this.#flushSoon();
  }

  sendApplication(to: NodeId, group: GroupId, ...payload: readonly Uint8Array[]): boolean {
    const peer = this.#peers.get(to);
    if (peer === undefined || !peer.queueApplication(group, payload)) return false;
    this.#flushSoon();
    return true;
  }

  async sendSnapshot(
    to: NodeId,
    group: GroupId,
    term: number,
    meta: SnapshotMeta,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const address = this.#peers.get(to)?.link?.address;
    if (this.#stopped) throw new Error('snapshot not sent: this node is stopping');
    if (address === undefined) throw new Error(`no address of node ${to} is known`);
    const sender = new SnapshotSender({ group, term, meta }, chunks);
    const events = this.#eventsOf({
      onOpen: (connection) => {
        sender.run(connection, this.#settings.clock, this.#settings.snapshotIdleMs);
      },
      onFrame: (connection, type, payload) => sender.onFrame(connection, type, payload),
      onClose: (_, reason) => sender.onClose(reason),
    });
    this.#dial(address, 'snapshot', to, events, transportLimits.bulkFrameBytes);
    return sender.result;
  }

  #eventsOf(
    events: Pick<PeerConnectionEvents, 'onOpen' | 'onFrame' | 'onClose'>,
  ): PeerConnectionEvents {
    return {
      hello: () => this.#live().hello(),
      memory: () => this.#live().entryMemory,
      helloSequence: () => this.#helloSequence,
      admit: (peer) => this.#admit(peer),
      onRenewed: (connection) => this.#renewed(connection),
      onAlive: ({ peer }) => this.#live().onPeerAlive(peer!.nodeId),
      peersMayBeBusy: () => this.#live().peersMayBeBusy(),
      onOpen: events.onOpen,
      onFrame: events.onFrame,
      onClose: (connection, reason) => {
        this.#connections.delete(connection);
        events.onClose(connection, reason);
      },
    };
  }

  #live(): TransportHandler {
    assert(this.#handler !== null, 'the transport was not started');
    return this.#handler;
  }

  #admit(peer: PeerHello): string | null {
    if (peer.nodeId === this.#settings.nodeId) return `${peer.nodeId} is the id of this node`;
    const refusal = this.#live().admit(peer);
    if (refusal !== null) return refusal;
    const { clock, rivalAnswerMs } = this.#settings;
    const peerState = this.#peers.get(peer.nodeId);
    return (
      peerState?.checkDuplicateId(peer.incarnation, clock.monotonicMs(), rivalAnswerMs) ?? null
    );
  }

  #peer(id: NodeId): PeerState {
    let peer = this.#peers.get(id);
    if (peer === undefined) {
      peer = new PeerState(id, this.#upAndDown(), this.#settings.outputBytesMax);
      this.#peers.set(id, peer);
    }
    return peer;
  }

  #upAndDown(): ConstructorParameters<typeof PeerState>[1] {
    return {
      onPeerUp: (hello, wasDown) => {
        if (wasDown) this.#logger?.info({ peer: hello.nodeId }, 'peer is up');
        this.#live().onPeerUp(hello);
      },
      onPeerDown: ({ id, link }, cause) => {
        if (this.#stopped) return;
        const isPlanned = cause === `refused by the peer: ${stopping}`;
        const reason = isPlanned ? 'the peer was stopped' : cause;
        // A node without a link isn't a member, for example because it was just removed.
        const level = isPlanned || link === null ? 'info' : 'warn';
        this.#logger?.[level]({ peer: id, address: link?.address, reason }, 'peer is down');
        this.#live().onPeerDown(id);
      },
      onTooLarge: (peer, bytes) =>
        this.#warn({ peer, bytes }, 'dropped a message that exceeds the size limit'),
    };
  }

  #setLink(peer: PeerState, link: PeerLink | null): void {
    peer.setLink(link);
    if (this.#handler !== null) link?.dial();
    if (peer.idle) this.#peers.delete(peer.id);
  }

  #newLink(id: NodeId, addresses: readonly string[]): PeerLink | null {
    const usable = addresses.filter((address) => readHostPort(address) !== null);
    if (usable.length < addresses.length) {
      this.#warn({ peer: id, addresses }, "a peer's address is not HOST:PORT");
    }
    if (usable.length === 0) return null;
    return new PeerLink(usable, {
      ...this.#settings,
      dial: (to) => this.#dial(to, 'peer', id, this.#peerEvents),
    });
  }

  #dial(
    address: string,
    purpose: Purpose,
    expected: NodeId | null,
    events: PeerConnectionEvents,
    frameBytesMax?: number,
  ): PeerConnection {
    const at = readHostPort(address);
    if (at === null) {
      throw new TgError('BAD_CONFIG', `${JSON.stringify(address)} is not HOST:PORT`);
    }
    const receive: Receive = (bytes) => connection.frames.receive(bytes);
    const open = this.#settings.tls?.connectTo(address);
    const socket = dial(at, { reading: { buffer: this.#buffer, receive }, open });
    const connection = this.#track(socket, { address, purpose, expected }, events, frameBytesMax);
    return connection;
  }

  #track(
    socket: Socket,
    dialed: PeerConnectionOptions['dialed'],
    events: PeerConnectionEvents,
    frameBytesMax = this.#settings.frameBytesMax,
  ): PeerConnection {
    const connectionOptions = { socket, dialed, frameBytesMax, events };
    const connection = new PeerConnection({ ...this.#settings, ...connectionOptions });
    this.#connections.add(connection);
    return connection;
  }

  /**
   * Returns null to accept a connection, or an empty string to close it without a message. That
   * happens once this node has stopped, or if too many handshakes are in progress. Whoever opens
   * that many connections isn't going to read an explanation.
   */
  #refusal(): string | null {
    return this.#stopped || this.#handshakes.size >= limits.peerHandshakesMax ? '' : null;
  }

  #accepted(socket: Socket): Receive {
    const connection = this.#track(socket, null, this.#peerEvents);
    this.#handshakes.add(connection);
    return (bytes) => connection.frames.receive(bytes);
  }

  #opened(connection: PeerConnection): void {
    const { peer: hello, purpose } = connection;
    this.#handshakes.delete(connection);
    if (hello === null) return;
    if (purpose === 'snapshot') {
      this.#receivers.set(connection, this.#newReceiver(connection, hello.nodeId));
      return;
    }
    const peer = this.#peer(hello.nodeId);
    if (peer.link?.owns(connection)) peer.link.opened();
    this.#established.add(connection);
    peer.opened(connection);
  }

  #newReceiver(connection: PeerConnection, from: NodeId): SnapshotReceiver {
    const { clock, snapshotIdleMs: idleMs } = this.#settings;
    const handler = this.#live();
    return new SnapshotReceiver(connection, { from, handler, gate: this.#gate, clock, idleMs });
  }

  #renewed(connection: PeerConnection): void {
    if (connection.purpose !== 'peer' || connection.peer === null) return;
    this.#peers.get(connection.peer.nodeId)?.renewed(connection);
  }

  #closed(connection: PeerConnection, reason: string): void {
    if (this.#handshakes.delete(connection) && reason !== 'introduced') {
      this.#refusals.refused(reason, connection.address);
    }
    this.#receivers.get(connection)?.onClose(reason);
    this.#receivers.delete(connection);
    const peer = this.#ownerOf(connection);
    if (peer === null) return;
    // The loss of an established connection is logged once, as "peer is down".
    if (!this.#established.delete(connection)) this.#logClosed(peer, connection, reason);
    if (peer.link?.owns(connection)) {
      peer.refusal = connection.peer === null ? refusalIn(peer.id, reason) : null;
      peer.link.ended();
    }
    peer.lost(connection, reason);
    if (peer.idle) this.#peers.delete(peer.id);
  }

  /** Logs a failed attempt to connect, or the end of a snapshot stream, unless it is a repeat. */
  #logClosed(peer: PeerState, connection: PeerConnection, reason: string): void {
    if (this.#stopped || reason === peer.lastReason) return;
    peer.lastReason = reason;
    const address = connection.address ?? peer.link?.address;
    const text = connection.dialed ? 'failed to connect to peer' : 'connection from peer closed';
    this.#logger?.info({ peer: peer.id, address, reason }, text);
  }

  /**
   * A dialed connection that never opened has received no hello, so only its link knows the peer.
   */
  #ownerOf(connection: PeerConnection): PeerState | null {
    if (connection.peer !== null) return this.#peers.get(connection.peer.nodeId) ?? null;
    for (const peer of this.#peers.values()) if (peer.link?.owns(connection)) return peer;
    return null;
  }

  #take(connection: PeerConnection, type: number, payload: Uint8Array): void {
    const from = connection.peer!.nodeId;
    const receiver = this.#receivers.size === 0 ? undefined : this.#receivers.get(connection);
    if (receiver !== undefined) receiver.onFrame(type, payload);
    else if (type === frameType.messages || type === frameType.bulk) {
      const messages = decodeMessages(payload, from, this.#settings.nodeId);
      this.#live().entryMemory?.handMessagesToLog(payload, messages);
      this.#live().onMessages(from, messages);
    } else if (type === frameType.application) this.#takeApplication(connection, payload);
    else if (type === frameType.pong) this.#peers.get(from)?.renewed(connection);
    else throw new TgError('PROTOCOL', `frame ${type} on a connection for messages`);
  }

  #takeApplication(connection: PeerConnection, payload: Uint8Array): void {
    const from = connection.peer!.nodeId;
    const { group, message } = decodeForGroup(payload);
    this.#live().onApplication(from, group, message);
  }

  #flushSoon(): void {
    if (this.#flushScheduled) return;
    this.#flushScheduled = true;
    this.#settings.clock.endOfIteration(this.#flush, 'peers');
  }

  #flushAll(): void {
    this.#flushScheduled = false;
    if (this.#stopped) return;
    for (const peer of this.#peers.values()) peer.flush();
  }

  #warn(fields: Record<string, unknown>, text: string): void {
    this.#logger?.warn(fields, text);
  }
}
