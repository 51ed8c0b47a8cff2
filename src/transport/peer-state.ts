/**
 * Tracks one peer: its connections in both directions, whether it is up, and the messages to send
 * to it at the end of this event loop iteration. The peer is reported as down as soon as any open
 * connection to it breaks, so that a killed process is noticed immediately. If another connection
 * remains, a ping is sent on it, and the peer is up again when the pong arrives.
 */
import { encodeForGroup, groupBytes } from '../codec/application.js';
import { encodeMessages, messageBytes } from '../codec/messages.js';
import type { PeerHello, PeerRefusal } from '../ports.js';
import type { Message } from '../raft/messages.js';
import type { GroupId, NodeId } from '../raft/types.js';
import { frameType } from './frame.js';
import { transportLimits } from './limits.js';
import type { PeerConnection } from './peer-connection.js';
import type { PeerLink } from './peer-link.js';

export interface PeerStateEvents {
  /** Also called when a connected peer changes its hello, in which case `wasDown` is false. */
  onPeerUp(peer: PeerHello, wasDown: boolean): void;
  onPeerDown(peer: PeerState, reason: string): void;
  /** A message was dropped because it exceeds the maximum size. */
  onTooLarge(peer: NodeId, bytes: number): void;
}

export class PeerState {
  readonly id: NodeId;
  /**
   * The reason why the last connection was closed, so that repeated failures are logged only once.
   */
  lastReason: string | null = null;
  /** Null unless this node's last attempt to connect ended in a refusal. */
  refusal: PeerRefusal | null = null;
  #link: PeerLink | null = null;
  readonly #events: PeerStateEvents;
  readonly #outputBytesMax: number;
  #outgoing: PeerConnection | null = null;
  #incoming: PeerConnection | null = null;
  /**
   * The connection that is used for sending. It is used until it is closed, so that messages keep
   * their order.
   */
  #used: PeerConnection | null = null;
  /** The newest hello, or null while the peer is down. */
  #hello: PeerHello | null = null;
  /** The sequence number of `#hello`, which shows whether a hello that arrives later is older. */
  #sequence = 0;
  /** True while this node closes a connection itself, which does not mean that the peer is down. */
  #dropping = false;
  /**
   * When the connected process was pinged because another process claimed its id
   * (checkDuplicateId()).
   */
  #rivalAskedAtMs: number | null = null;
  #messages: Message[] = [];
  #applications: Uint8Array[][] = [];
  #pendingBytes = 0;
  #applicationBytes = 0;

  constructor(id: NodeId, events: PeerStateEvents, outputBytesMax: number) {
    this.id = id;
    this.#events = events;
    this.#outputBytesMax = outputBytesMax;
  }

  get link(): PeerLink | null {
    return this.#link;
  }

  /** Replaces the outgoing link. Null means that this node no longer dials the peer. */
  setLink(link: PeerLink | null): void {
    const old = this.#link;
    this.#link = link;
    this.#dropping = true;
    old?.close('the peer was removed or its address changed');
    this.#dropping = false;
  }

  /** Whether any connection to the peer is unencrypted. */
  get usesPlainText(): boolean {
    return [this.#outgoing, this.#incoming].some((one) => one !== null && !one.isEncrypted);
  }

  get usesSecondSecret(): boolean {
    return [this.#outgoing, this.#incoming].some((one) => one?.usesSecondSecret);
  }

  /** Whether the peer has neither a link nor a connection, so that its state can be deleted. */
  get idle(): boolean {
    return this.#link === null && this.#outgoing === null && this.#incoming === null;
  }

  /**
   * Decides between two processes with the same node id, for example when an old data directory is
   * started alongside its replacement. They must not take turns, because their votes and
   * acknowledgements would be counted as one node's. The connected process stays as long as it
   * answers a ping within `answerMs`. Returns the reason to refuse the newcomer, or null to accept
   * it.
   */
  checkDuplicateId(incarnation: string, now: number, answerMs: number): string | null {
    const rivals = [this.#outgoing, this.#incoming].filter(
      (one) => one !== null && one.peer !== null && one.peer.incarnation !== incarnation,
    );
    const askedAt = this.#rivalAskedAtMs;
    const silent = askedAt !== null && rivals.every((rival) => rival!.lastContactMs <= askedAt);
    if (rivals.length === 0 || (silent && now - askedAt >= answerMs)) {
      this.#rivalAskedAtMs = null;
      for (const rival of rivals)
        rival!.frames.close('not responding, and another process is using its id');
      return null;
    }
    if (!silent) {
      this.#rivalAskedAtMs = now;
      for (const rival of rivals) rival!.frames.write(frameType.ping);
    }
    return `node ${this.id} is connected with another data directory`;
  }

  opened(connection: PeerConnection): void {
    this.lastReason = null;
    this.refusal = null;
    if (connection.dialed) this.#outgoing = connection;
    else this.#replaceIncoming(connection);
    this.renewed(connection);
  }

  /**
   * Closes any previous incoming connection. A peer only reconnects after closing its end, so the
   * old connection must be dead.
   */
  #replaceIncoming(connection: PeerConnection): void {
    const old = this.#incoming;
    this.#incoming = connection;
    if (old === null) return;
    const reason = 'replaced by a newer connection';
    this.#down(reason);
    old.frames.close(reason);
  }

  /**
   * Takes a connection's newest hello, and reports the peer as up if it was down or has changed.
   */
  renewed(connection: PeerConnection): void {
    const { peer: hello, sequence } = connection;
    if (hello === null) return;
    const wasDown = this.#hello === null;
    if (this.#hello !== null) {
      // Both connections may deliver the same hello, and an older one may arrive later.
      if (sequence < this.#sequence || sameHello(this.#hello, hello)) return;
    }
    this.#hello = hello;
    this.#sequence = sequence;
    this.#events.onPeerUp(hello, wasDown);
  }

  lost(connection: PeerConnection, reason: string): void {
    if (connection === this.#outgoing) this.#outgoing = null;
    else if (connection === this.#incoming) this.#incoming = null;
    else return;
    const other = this.#connection();
    if (other !== null && this.#dropping) return;
    this.#down(reason);
    other?.frames.write(frameType.ping);
  }

  close(reason: string): void {
    this.#link?.close(reason);
    this.#outgoing?.frames.close(reason);
    this.#incoming?.frames.close(reason);
  }

  /**
   * Queues messages, dropping those that exceed the output limit. False if there's no connection.
   */
  queue(messages: readonly Message[]): boolean {
    const connection = this.#connection();
    if (connection === null) return false;
    for (const message of messages) {
      // A large entry in flight delays other entries, but not heartbeats, which overtake it.
      const ahead = message.kind === 'append-request' ? connection.bulk.bytes : 0;
      if (!this.#hasRoom(connection, ahead)) continue;
      this.#messages.push(message);
      this.#pendingBytes += messageBytes(message);
    }
    return true;
  }

  /** Queues a message that isn't part of Raft. Returns false if it was dropped. */
  queueApplication(group: GroupId, payload: readonly Uint8Array[]): boolean {
    const connection = this.#connection();
    if (connection === null) return false;
    // Don't count queued entries. These messages overtake them, as the peer's clients are waiting.
    const ahead = this.#applicationBytes + connection.bulk.bytesOf(frameType.application);
    if (connection.frames.outputBytes + ahead >= this.#outputBytesMax) return false;
    const bytes = payload.reduce((sum, part) => sum + part.length, 0);
    // The group's ID precedes the payload.
    if (groupBytes + bytes > transportLimits.peerMessageBytesMax) return false;
    this.#applications.push(encodeForGroup(group, payload));
    this.#applicationBytes += bytes;
    return true;
  }

  /**
   * Sends everything that was queued during this event loop iteration in one write, or drops it if
   * the connection has closed in the meantime.
   */
  flush(): void {
    const messages = this.#messages;
    const applications = this.#applications;
    if (messages.length === 0 && applications.length === 0) return;
    const fits = this.#pendingBytes <= transportLimits.peerFrameBytesMax;
    this.#messages = [];
    this.#applications = [];
    this.#pendingBytes = 0;
    this.#applicationBytes = 0;
    const connection = this.#connection();
    if (connection === null) return;
    connection.frames.cork();
    if (fits) this.#putSet(connection, messages);
    else for (const set of cutSets(messages)) this.#putSet(connection, set);
    for (const parts of applications) this.#put(connection, frameType.application, parts);
    connection.frames.uncork();
  }

  /**
   * Entries must keep their order, because the peer would refuse them otherwise. Other messages may
   * overtake them.
   */
  #putSet(connection: PeerConnection, set: readonly Message[]): void {
    if (!connection.bulk.busy) {
      this.#putMessages(connection, frameType.messages, set);
      return;
    }
    const isAppend = (message: Message) => message.kind === 'append-request';
    const free = set.filter((message) => !isAppend(message));
    this.#putMessages(connection, frameType.messages, free);
    this.#putMessages(connection, frameType.bulk, set.filter(isAppend));
  }

  #putMessages(connection: PeerConnection, type: number, set: readonly Message[]): void {
    if (set.length > 0) this.#put(connection, type, encodeMessages(set));
  }

  /**
   * Writes a payload directly if possible. It goes through the bulk lane if it needs several
   * frames, or if it must stay behind earlier entries or application messages that are still in
   * that lane.
   */
  #put(connection: PeerConnection, type: number, parts: readonly Uint8Array[]): void {
    const { frames, bulk } = connection;
    const bytes = parts.reduce((sum, part) => sum + part.length, 0);
    const lane = type === frameType.messages ? frameType.bulk : type;
    const follows = type !== frameType.messages && bulk.bytesOf(type) > 0;
    if (bytes > transportLimits.peerMessageBytesMax) {
      this.#events.onTooLarge(this.id, bytes);
    } else if (bytes > frames.frameBytesMax || follows) {
      bulk.push(lane, parts, bytes);
    } else {
      frames.write(type, parts);
    }
  }

  #connection(): PeerConnection | null {
    const isThere = this.#used === this.#outgoing || this.#used === this.#incoming;
    if (!isThere) this.#used = null;
    this.#used ??= this.#outgoing ?? this.#incoming;
    return this.#used;
  }

  #hasRoom(connection: PeerConnection, aheadBytes: number): boolean {
    const waiting = connection.frames.outputBytes + this.#pendingBytes + aheadBytes;
    return waiting < this.#outputBytesMax;
  }

  #down(reason: string): void {
    if (this.#hello === null) return;
    this.#hello = null;
    this.#events.onPeerDown(this, reason);
  }
}

/** Splits messages into sets that each fit into one frame, unless a single message is larger. */
function cutSets(messages: readonly Message[]): Message[][] {
  const sets: Message[][] = [];
  let set: Message[] = [];
  let bytes = 0;
  for (const message of messages) {
    const more = messageBytes(message);
    if (set.length > 0 && bytes + more > transportLimits.peerFrameBytesMax) {
      sets.push(set);
      set = [];
      bytes = 0;
    }
    set.push(message);
    bytes += more;
  }
  sets.push(set);
  return sets;
}

function sameHello(one: PeerHello, other: PeerHello): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}
