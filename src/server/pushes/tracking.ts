/**
 * Implements CLIENT TRACKING (Redis: tracking.c): records which client may have cached which key,
 * and notifies the client when the key changes. A read and its registration are one step, and
 * changes are reported when they are applied at this node. So a client is notified of every change
 * after its read, whether the node is the leader or a follower. No push message overtakes a reply
 * that was made before it.
 *
 * Where the node may not be able to report the next change, the client must forget the key at once:
 * when the client moves to another node, and when this node stops or is cut off from the others.
 */

import type { Group } from '../../group/group.js';
import type { ReadTracker } from '../../group/origin.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import { encodePush, type Push } from '../../resp/push.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { forEachQueued, isExec, specByOpcode } from '../../statemachine/api/commands.js';
import type { KeyListener, Removal } from '../../statemachine/api/keys.js';
import { keyTexts, type SpecBase } from '../../statemachine/api/specs.js';
import type { Client } from '../clients/client.js';
import { serverLimits } from '../limits.js';
import type { LiveSettings } from '../live-settings.js';
import { BroadcastTracking } from './broadcast-tracking.js';
import type { KeyListeners } from './key-listeners.js';
import { TrackingTable } from './tracking-table.js';

/**
 * Maximum number of keys that one step evicts from a full tracking table. Their clients are
 * notified.
 */
const trackingForgetKeys = 10_000;

export interface TrackingMode {
  readonly broadcast: boolean;
  readonly optIn: boolean;
  readonly optOut: boolean;
  readonly noLoop: boolean;
  /** The id of the client that receives the messages; 0 for the tracking client itself. */
  readonly redirect: number;
  readonly prefixes: readonly string[];
}

export interface TrackingParts {
  readonly clients: ReadonlyMap<number, Client>;
  readonly group: Pick<Group, 'hooks' | 'state' | 'isFreshWithin'>;
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  readonly live: Pick<
    LiveSettings,
    'trackedKeysMax' | 'trackedBytesMax' | 'stalenessMsMax' | 'onRefresh'
  >;
  readonly listeners: KeyListeners;
}

/**
 * `forgotten` means that the node no longer tracks the key, for example because the table is full.
 * Null if the reason is unknown.
 */
export type InvalidationReason = 'changed' | Removal | 'flushed' | 'forgotten' | null;

export interface Invalidation {
  /** Latin1 text; null for all keys. */
  readonly key: string | null;
  readonly why: InvalidationReason;
  /** Unix time in milliseconds. */
  readonly atMs: number;
}

/** Number of invalidations that are remembered for each client. */
const lastInvalidationsMax = 5;
/** A changed key, with the clients that may hold it; null for all keys. */
type Change = {
  readonly key: string;
  readonly holders: readonly number[];
  readonly why: InvalidationReason;
} | null;

/**
 * Returns true if a command changed or deleted the key. NOLOOP only suppresses those invalidations,
 * and not the ones for keys that expire or are evicted during a client's command.
 */
const isWritten = (why: InvalidationReason) => why === 'changed' || why === 'deleted';

const invalidateChannel = '__redis__:invalidate';

export class Tracking implements KeyListener {
  private readonly table = new TrackingTable();
  private readonly tracked = new Map<number, TrackingState>();
  private readonly broadcasts = new BroadcastTracking();
  /** The changes of scripts in the current command, which may be undone; null without scripts. */
  private waiting: Change[] | null = null;
  /** Number of waiting changes before each savepoint. */
  private readonly undoableFrom: number[] = [];
  /**
   * True if a key has expired or was evicted during the current command. A BCAST client with NOLOOP
   * then gets the invalidations even for its own command, because they include that key.
   */
  private hasExpiredOrEvicted = false;
  private isStopping = false;
  /** A monotonic time. Every key that clients still cache was read after it. */
  private heldSinceMs = 0;

  constructor(private readonly parts: TrackingParts) {
    parts.live.onRefresh(() => this.keepBound());
  }

  get clientCount(): number {
    return this.tracked.size;
  }

  get keyCount(): number {
    return this.table.size;
  }

  /** The value of tracking_total_items in Redis. */
  get itemCount(): number {
    return this.table.items;
  }

  get tableBytes(): number {
    return this.table.bytes;
  }

  get prefixCount(): number {
    let count = 0;
    for (const { mode } of this.tracked.values()) count += mode.prefixes.length;
    return count;
  }

  /** Returns the number of clients of this node that may hold the key. */
  holdersOf(key: string): number {
    return [...this.clientsOf(this.table.holders(key))].length;
  }

  /**
   * The keys with the ids of their holders, some of which may have disconnected. See
   * TrackingTable.entries().
   */
  get held(): ReturnType<TrackingTable['entries']> {
    return this.table.entries();
  }

  /** All clients that track keys, with the invalidations that they received. */
  *all(): Iterable<readonly [Client, Readonly<TrackingState>]> {
    for (const client of this.clientsOf(this.tracked.keys())) {
      yield [client, this.tracked.get(client.id)!];
    }
  }

  modeOf(client: Client): TrackingMode | null {
    return this.tracked.get(client.id)?.mode ?? null;
  }

  isRedirectBroken(client: Client): boolean {
    return this.tracked.get(client.id)?.redirectBroken ?? false;
  }

  /**
   * Turns tracking on, or changes its mode. A client that is already tracking keeps its keys, and
   * `mode.prefixes` must start with its existing prefixes.
   */
  enable(client: Client, mode: TrackingMode): void {
    if (this.tracked.size === 0) {
      this.heldSinceMs = this.parts.clock.monotonicMs();
      this.parts.listeners.add(this);
    }
    const oldPrefixCount = this.modeOf(client)?.prefixes.length ?? 0;
    this.tracked.set(client.id, new TrackingState(mode));
    if (mode.broadcast && (oldPrefixCount === 0 || mode.prefixes.length > oldPrefixCount)) {
      // The first prefixes of a client replace its interest in all keys.
      if (oldPrefixCount === 0) this.broadcasts.remove(client.id, []);
      this.broadcasts.add(client.id, mode.prefixes.slice(oldPrefixCount));
    }
    client.tracker = mode.broadcast ? null : new ClientTracker(this, client);
  }

  /** Stops tracking. The client's entries stay in the table for a while, but are ignored. */
  disable(client: Client): void {
    const state = this.tracked.get(client.id);
    if (state === undefined) return;
    this.tracked.delete(client.id);
    client.tracker = null;
    if (state.mode.broadcast) this.broadcasts.remove(client.id, state.mode.prefixes);
    if (this.tracked.size > 0) return this.table.left();
    this.table.clear();
    this.parts.listeners.remove(this);
  }

  forget(client: Client): void {
    this.disable(client);
  }

  /**
   * Tells all clients to empty their caches, because this node stops. Jedis answers reads from its
   * cache without noticing that its connection was closed.
   */
  leave(): void {
    this.isStopping = true;
    this.invalidateAll(this.clientsOf(this.tracked.keys()));
  }

  /**
   * Makes these clients empty their caches. It invalidates keys by name where possible, because
   * after a flush message, node-redis misses the next invalidation of a key that it is reading.
   */
  invalidateAll(clients: Iterable<Client>): void {
    const isTooLong = this.table.items > serverLimits.namedInvalidationsMax;
    const ids: number[] = [];
    for (const client of clients) {
      const mode = this.modeOf(client);
      if (mode === null) continue;
      // A BCAST client normally has no tracker. Give it one, so that if it is about to leave this
      // node, remember() can immediately invalidate any keys that it still reads.
      client.tracker ??= new ClientTracker(this, client);
      // The table has no keys for a BCAST client. With NOLOOP, it drops the keys that a client
      // writes without telling that client, which may still cache them.
      const hasUnknownKeys = mode.broadcast || mode.noLoop;
      if (hasUnknownKeys || isTooLong) this.notify(client, null, 'forgotten');
      else ids.push(client.id);
    }
    const taken = this.table.takeKeysOf(ids);
    // A message may close its receiver, which may be one of the later clients.
    for (const client of this.clientsOf(ids)) {
      const keys = taken.get(client.id)!;
      if (keys.length > 0) this.notify(client, keys, 'forgotten');
    }
  }

  /** Registers keys that the client has just read, or invalidates them if the client is leaving. */
  remember(client: Client, keys: readonly string[]): void {
    if (this.isStopping || client.session.isMoving) {
      if (keys.length > 0) this.notify(client, keys, 'forgotten');
    } else if (this.modeOf(client)?.broadcast === false) {
      for (const key of keys) this.table.add(key, client.id);
      this.keepBound();
    }
  }

  /** Sends an invalidation to one client, whether the keys are registered or not. */
  notify(client: Client, keys: readonly string[] | null, why: InvalidationReason): void {
    const state = this.tracked.get(client.id);
    if (state === undefined) return;
    state.note(keys, why, this.parts.clock.wallMs());
    const { redirect } = state.mode;
    if (redirect === 0) return send(client, keys);
    const target = this.parts.clients.get(redirect);
    if (target !== undefined) return send(target, keys);
    state.redirectBroken = true;
    if (client.protocol === 3) client.push(brokenRedirection(redirect));
  }

  // KeyListener

  changed(bytes: Uint8Array, start: number, end: number): void {
    this.invalidate(textOf(bytes, start, end), 'changed');
  }

  removed(bytes: Uint8Array, start: number, end: number, why: Removal): void {
    this.invalidate(textOf(bytes, start, end), why);
  }

  undoable(depth: number): void {
    this.waiting ??= [];
    this.undoableFrom[depth] = this.waiting.length;
  }

  undone(depth: number): void {
    for (const change of this.waiting!.splice(this.undoableFrom[depth]!)) {
      for (const id of change?.holders ?? []) this.table.add(change!.key, id);
    }
  }

  flushed(): void {
    if (this.waiting !== null) {
      this.waiting.push(null);
      return;
    }
    this.table.clear();
    this.broadcasts.take();
    for (const client of this.clientsOf(this.tracked.keys())) this.notify(client, null, 'flushed');
  }

  /**
   * Invalidates everything when slots leave, because this node won't see further changes to their
   * keys, and doesn't know which of them BCAST clients hold.
   */
  servedSlotsChanged(left: Uint8Array): void {
    if (left.includes(1)) this.flushed();
  }

  settled(): void {
    if (this.waiting !== null) this.release(this.waiting);
    for (const { to, keys } of this.broadcasts.take()) this.broadcast(to, keys);
    this.hasExpiredOrEvicted = false;
  }

  private release(changes: readonly Change[]): void {
    this.waiting = null;
    for (const change of changes) {
      if (change === null) this.flushed();
      else this.notifyChange(change);
    }
  }

  private broadcast(to: Iterable<number>, keys: readonly string[]): void {
    const writer = this.parts.group.hooks.applyingOrigin;
    for (const client of this.clientsOf(to)) {
      const { noLoop } = this.tracked.get(client.id)!.mode;
      if (client !== writer || !noLoop || this.hasExpiredOrEvicted) this.notify(client, keys, null);
    }
  }

  private invalidate(key: string, why: InvalidationReason): void {
    const change = { key, holders: [...this.table.take(key)], why };
    if (this.waiting === null) this.notifyChange(change);
    else if (change.holders.length > 0 || this.broadcasts.any) this.waiting.push(change);
  }

  private notifyChange({ key, holders, why }: NonNullable<Change>): void {
    this.notifyHolders(key, holders, why);
    this.broadcasts.note(key);
    this.hasExpiredOrEvicted ||= !isWritten(why);
  }

  private notifyHolders(key: string, holders: Iterable<number>, why: InvalidationReason): void {
    const { hooks, state } = this.parts.group;
    const writer = hooks.applyingOrigin;
    for (const client of this.clientsOf(holders)) {
      const { broadcast, noLoop } = this.tracked.get(client.id)!.mode;
      // The client has changed to BCAST since it read the key, and is notified with all others of
      // the prefix.
      if (broadcast) continue;
      if (client !== writer || !noLoop || !isWritten(why)) this.notify(client, [key], why);
      // A transaction's reads are registered up front, so keep the key for reads after this write.
      else if (isExec(state.command!)) this.table.add(key, client.id);
    }
  }

  /** Returns the clients that are still connected and still track keys. */
  private *clientsOf(ids: Iterable<number>): Iterable<Client> {
    for (const id of ids) {
      const client = this.parts.clients.get(id);
      if (client !== undefined && this.tracked.has(id)) yield client;
    }
  }

  /**
   * Removes the oldest keys while the table exceeds its limits. Their holders are notified first,
   * because they will not learn of later changes. If a limit was lowered by much, the next calls
   * remove the rest.
   */
  private keepBound(): void {
    const { table } = this;
    const { live } = this.parts;
    for (let step = 0; step < trackingForgetKeys; step++) {
      if (table.size <= live.trackedKeysMax && table.bytes <= live.trackedBytesMax) return;
      const key = table.first()!;
      for (const client of this.clientsOf(table.take(key))) {
        this.notify(client, [key], 'forgotten');
      }
    }
  }

  /** Called periodically. */
  tick(): void {
    this.table.sweep((id) => this.tracked.has(id));
    if (this.tracked.size > 0) this.keepFresh();
  }

  /**
   * Empties the clients' caches if this node is cut off or lagging. It then misses changes, so its
   * clients must not keep a key for longer than `max-staleness-ms`.
   */
  private keepFresh(): void {
    const { clock, group, live } = this.parts;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.heldSinceMs < live.stalenessMsMax) return;
    if (group.isFreshWithin(live.stalenessMsMax)) return;
    this.heldSinceMs = nowMs;
    this.invalidateAll(this.clientsOf(this.tracked.keys()));
  }
}

class TrackingState {
  redirectBroken = false;
  /** Number of invalidations that the client received. */
  sent = 0;
  /** The newest of them, oldest first. */
  readonly lastSent: Invalidation[] = [];

  constructor(readonly mode: TrackingMode) {}

  note(keys: readonly string[] | null, why: InvalidationReason, atMs: number): void {
    this.sent += keys?.length ?? 1;
    for (const key of keys?.slice(-lastInvalidationsMax) ?? [null]) {
      if (key !== null && key.length > limits.invalidatedKeyBytesMax) continue;
      this.lastSent.push({ key, why, atMs });
      if (this.lastSent.length > lastInvalidationsMax) this.lastSent.shift();
    }
  }
}

/** Returns no keys for a script, because each command that it sends reports its own. */
function readKeys(spec: SpecBase, args: Args): string[] {
  return spec.group === 'scripting' ? [] : keyTexts(spec, args);
}

/** Registers the keys that a tracking client reads. */
class ClientTracker implements ReadTracker {
  constructor(
    private readonly tracking: Tracking,
    private readonly client: Client,
  ) {}

  /**
   * Returns whether the client may cache the keys of the current operation. In OPTIN and OPTOUT
   * mode, CLIENT CACHING decides that for one operation.
   */
  private mayCache(): boolean {
    const mode = this.tracking.modeOf(this.client);
    // An invalidation may have closed the client while its script runs.
    if (mode === null) return false;
    const { optIn, optOut } = mode;
    const isChosen = this.client.session.caching === 'pending';
    return optIn ? isChosen : !(optOut && isChosen);
  }

  read(spec: SpecBase, args: Args): void {
    if (isExec(spec)) return this.beforeTransaction(args);
    if (!spec.flags.includes('readonly') || !this.mayCache()) return;
    this.tracking.remember(this.client, readKeys(spec, args));
  }

  beforeTransaction(args: Args): void {
    if (!this.mayCache()) return;
    forEachQueued(args, (opcode, queued) => {
      const spec = specByOpcode(opcode);
      if (spec.kind === 'read') this.tracking.remember(this.client, readKeys(spec, queued));
    });
  }
}

/**
 * Sends an invalidation (Redis: sendTrackingMessage). RESP2 clients receive it as a channel
 * message, and only if they are subscribed.
 */
function send(client: Client, keys: readonly string[] | null): void {
  if (client.protocol === 3) {
    client.push(
      encodePush(3, 2, (message) => {
        message.text('invalidate');
        writeKeys(message, keys);
      }),
    );
  } else if (client.subscriptions.any) {
    client.push(
      encodePush(2, 3, (message) => {
        message.text('message');
        message.text(invalidateChannel);
        writeKeys(message, keys);
      }),
    );
  }
}

/** `keys` is null after a flush, which invalidates all keys. */
function writeKeys(message: ReplySink, keys: readonly string[] | null): void {
  if (keys === null) return message.nil();
  message.array(keys.length);
  for (const key of keys) message.text(key);
}

function brokenRedirection(redirect: number): Push {
  return encodePush(3, 2, (message) => {
    message.text('tracking-redir-broken');
    message.integer(redirect);
  });
}

function textOf(bytes: Uint8Array, start: number, end: number): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString('latin1');
}
