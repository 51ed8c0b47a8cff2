/**
 * Accepts the connections of all listeners within `maxclients` and the node's memory, and creates
 * and closes their clients. It doesn't use sockets, so all listeners' clients are treated alike.
 */
import type { Group } from '../../group/group.js';
import { KiB, limits } from '../../limits.js';
import type { LiveSettings } from '../live-settings.js';
import type { PeriodicChecks } from '../periodic-checks.js';
import { Client, type ClientParts } from './client.js';
import type { ClientLink, Endpoints } from './client-link.js';
import { isLocalAddress, protectedModeText } from './protected-mode.js';

/** Accepts the connections of clients. */
export interface ClientListener {
  /** Resolves when clients can connect. */
  open(): Promise<void>;
  /** Number of open connections. */
  readonly size: number;
  readonly isEncrypted: boolean;
  /** Called periodically. */
  check(): void;
  /**
   * Stops accepting connections, and asks clients to move to another node while they are still
   * served.
   */
  leave?(): Promise<void>;
  /** Closes a connection that its client does not need at the moment, if there is one. */
  makeRoom(): void;
  /** Closes idle connections that have no client, such as those that health checks left open. */
  closeUnused?(countMax: number): void;
  /** Stops accepting connections. Resolves when the last client has disconnected. */
  close(): Promise<void>;
}

/** A part of the server that keeps state for each client. */
interface ClientState {
  /** Called when the client is closed. */
  forget(client: Client): void;
}

export interface ConnectionsParts extends Omit<ClientParts, 'onClose'> {
  readonly clients: Map<number, Client>;
  readonly live: LiveSettings;
  readonly senders: ClientParts['senders'] & { readonly base: number };
  readonly group: ClientParts['group'] & Pick<Group, 'status' | 'onChange'>;
  readonly acl: ClientParts['acl'] & {
    readonly defaultIsOpen: boolean;
    assignInitialUser(client: Client): void;
  };
  readonly stats: ClientParts['stats'] & { connections: number; clientsOverMemory: number };
  readonly checks: Pick<PeriodicChecks, 'speedUp'>;
  readonly states: readonly ClientState[];
}

/**
 * Client IDs start at a random number below this, so that an ID from another node is unlikely to
 * match a client here. They still fit in the 32 bits that some libraries use for them.
 */
const idBaseEnd = 2 ** 30;

/** The measured memory of a TLS connection. A plain one takes a tenth, and isn't counted. */
const encryptedBytes = 64 * KiB;
/** Closing a connection takes time, so one periodic check closes at most this many. */
const closedPerCheckMax = 100;
/** However short memory is, this many handshakes may run, so that health checks get through. */
const handshakesMin = 32;

/** True if the client isn't sending because it expects a reply or a message. */
function isWaiting({ pending, stall, listens, buffers }: Client): boolean {
  const isStalled = stall !== null && stall !== 'unread';
  return pending > 0 || isStalled || listens || buffers.isWaitingForMemory;
}

function awaitsEvents({ listens, session }: Client): boolean {
  return listens || session.blocked !== null;
}

/**
 * Sorts clients for closing. An application needs both clients that await events and clients that
 * send commands, so the more numerous kind goes first. Within a kind, the idlest go first, and
 * those that would lose the reply to a running command go last.
 */
function mostExpendableFirst(clients: Client[]): Client[] {
  const mostAwaitEvents = 2 * clients.filter(awaitsEvents).length > clients.length;
  const rank = (client: Client) => {
    if (client.session.noEvict) return 3;
    if (awaitsEvents(client) !== mostAwaitEvents) return 2;
    return Number(!mostAwaitEvents && isWaiting(client));
  };
  return clients.sort((a, b) => rank(a) - rank(b) || a.lastActiveMs - b.lastActiveMs);
}

export const fullText = 'ERR max number of clients reached';

export class Connections {
  /** All listeners, including those that aren't open yet. */
  listeners: readonly ClientListener[] = [];
  private readonly clientParts: ClientParts;
  private nextId: number;
  private readonly encryptedClients = new Set<Client>();
  private isStopping = false;
  /** Whether this node's data was known to be wrong at the last change of its status. */
  private wasWrong = false;

  constructor(private readonly parts: ConnectionsParts) {
    this.nextId = 1 + (parts.senders.base % idBaseEnd);
    this.clientParts = { ...parts, onClose: (client) => this.closed(client) };
    parts.group.onChange(() => this.closeMisled());
  }

  async leave(): Promise<void> {
    await Promise.all(this.listeners.map((listener) => listener.leave?.()));
  }

  async close(): Promise<void> {
    this.isStopping = true;
    await Promise.all(this.listeners.map((listener) => listener.close()));
  }

  private get encryptedMax(): number {
    return Math.floor(this.parts.live.connectionsBytesMax / encryptedBytes);
  }

  get hasMemoryForEncrypted(): boolean {
    return this.encryptedClients.size < this.encryptedMax;
  }

  private get encryptedSurplus(): number {
    const open = this.listeners.reduce((sum, each) => sum + (each.isEncrypted ? each.size : 0), 0);
    return open - this.encryptedMax;
  }

  /**
   * Number of connections of all listeners above `maxclients`. They share the file descriptors of
   * the process, and an HTTP connection becomes a client only with a request that needs one.
   */
  get surplus(): number {
    const open = this.listeners.reduce((sum, { size }) => sum + size, 0);
    return open - this.parts.live.maxclients;
  }

  /**
   * The number of TLS handshakes that each port may have in progress. A client above `maxclients`
   * must complete its handshake to receive the error that says so.
   */
  get handshakesMax(): number {
    const inMemory = Math.max(handshakesMin, -this.encryptedSurplus);
    return Math.min(limits.httpSpareConnections - this.surplus, inMemory);
  }

  /** Called by a listener when it has accepted a connection. */
  accepted(): void {
    if (this.surplus <= limits.httpSpareConnections) return;
    for (const listener of this.listeners) listener.makeRoom();
  }

  /**
   * Returns the error for a connection from this address, or null if the connection is accepted.
   * `isCertified` means that the client has shown a valid certificate, which is as good as a
   * password.
   */
  refusal(
    remoteAddress: string | undefined,
    { isCertified = false, isEncrypted = false } = {},
  ): string | null {
    const { clients, live, stats } = this.parts;
    if (this.isStopping || clients.size >= live.maxclients) return fullText;
    if (isEncrypted && !this.hasMemoryForEncrypted) {
      stats.clientsOverMemory++;
      return fullText;
    }
    return this.isProtectedFrom(remoteAddress, isCertified) ? protectedModeText : null;
  }

  /** Returns whether protected mode refuses clients with this address, whatever their login. */
  isProtectedFrom(remoteAddress: string | undefined, isCertified: boolean): boolean {
    const { live, acl } = this.parts;
    const isOpen = live.protectedMode && acl.defaultIsOpen && !isCertified;
    return isOpen && !isLocalAddress(remoteAddress);
  }

  /** Creates the client for an accepted connection. */
  admit(link: ClientLink, ends: Endpoints): Client {
    const { stats, clients, acl, checks } = this.parts;
    stats.connections++;
    const client = new Client(this.nextId++, ends, link, this.clientParts);
    clients.set(client.id, client);
    if (client.isEncrypted && link.isForOneScrape !== true) this.encryptedClients.add(client);
    this.parts.activeClients.add(client);
    acl.assignInitialUser(client);
    if (clients.size === 1) checks.speedUp();
    return client;
  }

  private closed(client: Client): void {
    this.parts.clients.delete(client.id);
    this.encryptedClients.delete(client);
    for (const state of this.parts.states) state.forget(client);
  }

  /** Called periodically. */
  check(): void {
    if (this.parts.live.idleMsMax > 0) this.closeIdle();
    if (this.parts.group.status.isStalled) this.closeStalled();
    if (this.encryptedSurplus > 0) this.closeOverMemory();
    for (const listener of this.listeners) listener.check();
  }

  /** Gives back memory that TLS connections have borrowed from the data, which has since grown. */
  private closeOverMemory(): void {
    // This includes the connections of the HTTP clients that the previous check closed.
    const unusedMax = Math.min(this.encryptedSurplus, closedPerCheckMax);
    for (const listener of this.listeners) {
      if (listener.isEncrypted) listener.closeUnused?.(unusedMax);
    }
    const count = Math.min(this.encryptedClients.size - this.encryptedMax, closedPerCheckMax);
    if (count <= 0) return;
    this.parts.stats.clientsOverMemory += count;
    const closing = mostExpendableFirst([...this.encryptedClients]).slice(0, count);
    for (const client of closing) client.close();
  }

  /**
   * Closes a stalled node's blocked clients, subscribers and change feeds, so that they reconnect
   * to another node. A client that has closed its side may still read its replies, so it is only
   * closed when half of `maxclients` is in use.
   */
  private closeStalled(): void {
    const { clients, group, live } = this.parts;
    const isScarce = 2 * clients.size >= live.maxclients;
    for (const client of [...clients.values()]) {
      const { session, subscriptions } = client;
      const isBlocked = session.blocked !== null || session.follows || subscriptions.any;
      const waits = client.isWaitingForNode || client.stall === 'busy';
      if (
        (isBlocked && group.status.closes !== 'none') ||
        (client.hasEndedInput && waits && isScarce)
      )
        client.close();
    }
  }

  /**
   * Closes all clients when a comparison with the other nodes has just found this node's data to be
   * wrong, so that they get no more replies and drop their caches. Only a client that is waiting
   * for the result of TGCACHE VERIFY, which runs that comparison, stays.
   */
  private closeMisled(): void {
    const { clients, group } = this.parts;
    const isWrong = group.status.closes === 'all';
    const isNew = isWrong && !this.wasWrong;
    this.wasWrong = isWrong;
    if (!isNew) return;
    for (const client of [...clients.values()]) {
      const { stall, lastSpec } = client;
      const stays = stall === 'busy' && lastSpec?.kind === 'local' && lastSpec.outlastsWrongData;
      if (!stays) client.close();
    }
  }

  private closeIdle(): void {
    const before = this.parts.clock.wallMs() - this.parts.live.idleMsMax;
    for (const client of [...this.parts.clients.values()]) {
      if (!isWaiting(client) && client.lastActiveMs < before) client.close();
    }
  }
}
