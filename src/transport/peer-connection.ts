/**
 * Manages one connection between two nodes: first the handshake (see the README), and then frames.
 * The dialer sends the first hello and finishes with `ready`, so that neither side uses the
 * connection while the other might still refuse it. If there is a cluster secret, both sides first
 * prove that they know it (net/peer-proof.ts). Only handshake frames are accepted until both sides
 * are identified. An address never identifies a node, so the dialer checks that it has reached the
 * node that it expects.
 */
import type { Socket } from 'node:net';
import { decodeHello, encodeHello, type HelloPurpose, type ReceivedHello } from '../codec/hello.js';
import { TgError } from '../errors.js';
import { readHostPort, withoutMapping } from '../net/host-port.js';
import { PeerProof } from '../net/peer-proof.js';
import { nameLookups } from '../net/sockets.js';
import { isEncrypted } from '../net/tls/is-encrypted.js';
import type { Clock, PeerHello } from '../ports.js';
import type { NodeId } from '../raft/types.js';
import { BulkLane } from './bulk-lane.js';
import { frameType } from './frame.js';
import { FrameSocket, type FrameSocketEvents } from './frame-socket.js';
import type { PeerTls } from './peer-tls.js';

export interface PeerConnectionEvents {
  hello(): PeerHello;
  /** Increases whenever the result of hello() may have changed. */
  helloSequence(): number;
  /** Returns the reason to refuse the peer, or null to accept it. Called for each of its hellos. */
  admit(peer: PeerHello): string | null;
  onOpen(connection: PeerConnection): void;
  /** The peer has sent a changed hello. */
  onRenewed(connection: PeerConnection): void;
  memory: FrameSocketEvents['memory'];
  onFrame(connection: PeerConnection, type: number, payload: Uint8Array): void;
  /**
   * The peer has shown that it is alive while a large message is in transit in either direction.
   */
  onAlive(connection: PeerConnection): void;
  /** Asked before a silent connection is closed (see `TransportHandler`). */
  peersMayBeBusy(): boolean;
  onClose(connection: PeerConnection, reason: string): void;
}

export interface PeerConnectionOptions {
  readonly socket: Socket;
  /** Whom this node dialed, and why. Null on the accepting side. */
  readonly dialed: {
    readonly address: string;
    readonly purpose: HelloPurpose;
    /** The ID that the peer must have, or null to accept any. */
    readonly expected: NodeId | null;
  } | null;
  readonly clock: Clock;
  readonly helloTimeoutMs: number;
  /**
   * An open `peer` connection is closed if nothing arrives for this long, which happens if the
   * network drops all packets or the peer hangs.
   */
  readonly silenceMs: number;
  readonly frameBytesMax: number;
  /**
   * The cluster secrets that peers may prove that they know. This node proves the first. An empty
   * string admits peers without a proof.
   */
  readonly secrets: readonly string[];
  /** Checks the certificates of peers. Null if all connections are plain text. */
  readonly tls: Pick<PeerTls, 'refusalOf' | 'shouldRetry'> | null;
  readonly events: PeerConnectionEvents;
}

/** The number of checks for received bytes within silenceMs. */
const checksPerSilence = 5;

const wantsSecret = 'this node requires a cluster-secret';
const hasNoSecret = 'this node has no cluster-secret';
const otherSecret = 'the cluster-secret does not match';

export class PeerConnection {
  readonly frames: FrameSocket;
  readonly bulk: BulkLane;
  readonly dialed: boolean;
  readonly #options: PeerConnectionOptions;
  /** Cancels the hello timeout, or later the check for silence. */
  #cancelTimeout: () => void;
  #purpose: HelloPurpose;
  #peer: PeerHello | null = null;
  #sequence = 0;
  #helloSent = false;
  #open = false;
  #heardAtMs = 0;
  /** Null if there is no secret. */
  readonly #proof: PeerProof | null;

  constructor(options: PeerConnectionOptions) {
    const { socket, dialed, clock, helloTimeoutMs, frameBytesMax, secrets } = options;
    this.#options = options;
    this.dialed = dialed !== null;
    const provable = secrets.filter((secret) => secret !== '');
    const isUnproved = provable.length === 0 || (this.dialed && secrets[0] === '');
    this.#proof = isUnproved ? null : new PeerProof(provable, this.dialed);
    this.#purpose = dialed?.purpose ?? 'peer';
    this.frames = new FrameSocket(
      socket,
      {
        onFrame: (type, payload) => this.#take(type, payload),
        memory: () => options.events.memory(),
        onPart: () => this.#alive(),
        onClose: (reason) => this.#ended(reason),
      },
      frameBytesMax,
    );
    this.bulk = new BulkLane(this.frames);
    this.#cancelTimeout = clock.after(helloTimeoutMs, () => {
      const host = socket.connecting ? readHostPort(dialed?.address ?? '')?.host : undefined;
      // If a slow DNS lookup is the cause, report that instead.
      const delay = host === undefined ? null : nameLookups.delayOf(host);
      if (!this.#open)
        this.frames.close(delay ?? "the handshake timed out; is this a node's peer port?");
    });
    const ready = isEncrypted(socket) ? 'secureConnect' : 'connect';
    if (dialed !== null) socket.once(ready, () => this.#begin());
  }

  /** The newest hello of the peer, or null until the connection is open. */
  get peer(): PeerHello | null {
    return this.#open ? this.#peer : null;
  }

  /** Monotonic time in ms at which the last frame arrived. */
  get lastContactMs(): number {
    return this.#heardAtMs;
  }

  /** The sequence number of the peer's hello, which shows which connection has the newer one. */
  get sequence(): number {
    return this.#sequence;
  }

  get purpose(): HelloPurpose {
    return this.#purpose;
  }

  get isEncrypted(): boolean {
    return isEncrypted(this.#options.socket);
  }

  /** Whether the peer was accepted only because of `second-cluster-secret`. */
  get usesSecondSecret(): boolean {
    const hasOwn = this.#options.secrets[0] !== '';
    return this.#proof?.proven ? !hasOwn || this.#proof.isBySecondSecret : hasOwn;
  }

  get #lacksProof(): boolean {
    return this.#proof?.proven === false && !this.#options.secrets.includes('');
  }

  /** The IP address of the other side, or undefined if it was never connected. */
  get address(): string | undefined {
    const { remoteAddress } = this.#options.socket;
    return remoteAddress && withoutMapping(remoteAddress);
  }

  /** Sends the current hello again if one was sent before. */
  renewHello(): void {
    if (this.#helloSent) this.#sayHello();
  }

  #begin(): void {
    const { socket, dialed, tls } = this.#options;
    const expected = dialed?.expected ?? null;
    const refusal = expected === null ? null : (tls?.refusalOf(socket, expected) ?? null);
    if (refusal !== null) this.frames.refuse(refusal);
    else if (this.#proof === null) this.#sayHello();
    else this.frames.write(frameType.challenge, [this.#proof.challenge]);
  }

  #sayHello(): void {
    this.#helloSent = true;
    this.frames.write(frameType.hello, [this.#helloBytes(this.#purpose)]);
  }

  #helloBytes(purpose: HelloPurpose): Uint8Array {
    const { events, tls } = this.#options;
    const said = { hello: events.hello(), purpose, sequence: events.helloSequence() };
    return encodeHello(tls === null ? said : { ...said, usesTls: true });
  }

  #alive(): void {
    if (this.#open && this.#purpose === 'peer') this.#options.events.onAlive(this);
  }

  #take(type: number, payload: Uint8Array): void {
    this.#heardAtMs = this.#options.clock.monotonicMs();
    if (this.bulk.busy) this.#alive();
    if (type === frameType.refused) this.#refused(payload);
    else if (type === frameType.challenge) this.#takeChallenge(payload);
    else if (type === frameType.proof) this.#takeProof(payload);
    else if (this.#lacksProof) this.frames.refuse(wantsSecret);
    else if (type === frameType.hello) this.#takeHello(payload);
    else if (type === frameType.ready) this.#takeReady();
    else if (!this.#open) throw new TgError('PROTOCOL', `frame ${type} before a hello`);
    else if (type === frameType.ping) this.#answerPing();
    else this.#options.events.onFrame(this, type, payload);
  }

  #takeChallenge(payload: Uint8Array): void {
    const proof = this.#proof;
    if (proof === null) return this.frames.refuse(hasNoSecret);
    if (this.dialed) {
      const ownProof = proof.conclude(payload);
      if (ownProof === null) return this.frames.refuse(otherSecret);
      this.frames.write(frameType.proof, [ownProof]);
      this.#sayHello();
    } else {
      const answer = proof.answer(payload);
      if (answer === null) return this.frames.refuse(otherSecret);
      this.frames.write(frameType.challenge, answer);
    }
  }

  #takeProof(payload: Uint8Array): void {
    if (this.dialed || this.#proof?.verify(payload) !== true) this.frames.refuse(otherSecret);
  }

  /**
   * A snapshot's receiver sends pings only to keep the sender from timing out. They aren't
   * answered, because a pong could land between the frames of a chunk.
   */
  #answerPing(): void {
    if (this.#purpose === 'peer') this.frames.write(frameType.pong);
  }

  #refused(payload: Uint8Array): void {
    this.frames.close(`refused by the peer: ${Buffer.from(payload).toString('utf8', 0, 500)}`);
  }

  #takeHello(payload: Uint8Array): void {
    const verdict = this.#judge(payload);
    if (typeof verdict === 'string') {
      this.frames.refuse(verdict);
      return;
    }
    if (verdict.usesTls === true && this.#shouldRetryWithTls()) {
      this.frames.close('the peer uses TLS; retrying with TLS');
      return;
    }
    const first = this.#peer === null;
    this.#peer = verdict.hello;
    this.#sequence = verdict.sequence;
    if (first) this.#answer(verdict.purpose);
    else if (this.#open) this.#options.events.onRenewed(this);
  }

  /** Only retries during the handshake. After that, the peer would see it as a lost connection. */
  #shouldRetryWithTls(): boolean {
    const { dialed, tls } = this.#options;
    if (dialed?.purpose !== 'peer' || this.#open || this.isEncrypted) return false;
    return tls?.shouldRetry(dialed.address) === true;
  }

  #takeReady(): void {
    if (this.#open || this.dialed || this.#peer === null) {
      throw new TgError('PROTOCOL', 'a ready out of place');
    }
    this.#opened();
  }

  /** Returns the decoded hello, or the reason to refuse it. */
  #judge(payload: Uint8Array): ReceivedHello | string {
    try {
      const said = decodeHello(payload);
      return this.#refusal(said.hello, said.purpose) ?? said;
    } catch (error) {
      if (error instanceof TgError && error.code === 'PROTOCOL') return error.message;
      throw error;
    }
  }

  #refusal(peer: PeerHello, purpose: HelloPurpose): string | null {
    const expected = this.#peer?.nodeId ?? this.#options.dialed?.expected ?? peer.nodeId;
    if (peer.nodeId !== expected) return `this is node ${peer.nodeId}, not ${expected}`;
    const { socket, tls } = this.#options;
    const unproven = tls?.refusalOf(socket, peer.nodeId) ?? null;
    if (unproven !== null) return unproven;
    if (purpose === 'introduction' && this.#peer === null) return null;
    return this.#options.events.admit(peer);
  }

  #answer(purpose: HelloPurpose): void {
    if (this.dialed) {
      this.frames.write(frameType.ready);
      this.#opened();
    } else if (purpose === 'introduction') {
      this.frames.finish(frameType.hello, [this.#helloBytes(purpose)], 'introduced');
    } else {
      this.#purpose = purpose;
      this.#sayHello();
    }
  }

  #opened(): void {
    this.#open = true;
    this.#cancelTimeout();
    this.frames.trust();
    const { clock, silenceMs, events } = this.#options;
    // Snapshot streams have their own timeout.
    if (this.#purpose === 'peer') {
      const isTolerated = () => events.peersMayBeBusy();
      this.#cancelTimeout = closeWhenSilent(this.frames, clock, silenceMs, isTolerated);
    }
    events.onOpen(this);
  }

  #ended(reason: string): void {
    this.#cancelTimeout();
    this.#options.events.onClose(this, reason);
  }
}

/**
 * Closes a connection once bytes stop arriving, and returns a function that stops the check. TCP
 * doesn't notice when a network drops all packets. And after a long outage, its retransmission
 * backoff can last as long again, whereas a new connection works immediately (requirement 57).
 *
 * Each side sends a ping if it has sent nothing since the last check. It can't be left to answer
 * the other side's pings, because those may be queued behind a large value.
 */
function closeWhenSilent(
  frames: FrameSocket,
  clock: Clock,
  silenceMs: number,
  isTolerated: () => boolean,
): () => void {
  let { bytesRead, bytesSent } = frames;
  let silentChecks = 0;
  // Count checks rather than time, so that a pause of this process only counts once. The bytes that
  // arrived during the pause are then read before the next check.
  return clock.every(silenceMs / checksPerSilence, () => {
    silentChecks = frames.bytesRead === bytesRead ? silentChecks + 1 : 0;
    bytesRead = frames.bytesRead;
    if (silentChecks >= checksPerSilence && !isTolerated())
      frames.close(`no response for ${silenceMs} ms`);
    else if (frames.bytesSent === bytesSent) frames.write(frameType.ping);
    bytesSent = frames.bytesSent;
  });
}
