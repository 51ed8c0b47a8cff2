/** Shuts the server down gracefully, so that clients don't lose any work. */

import type { Group } from '../group/group.js';
import type { Clock } from '../ports.js';
import type { SettingsAccess } from '../settings/settings-access.js';
import type { Client } from './clients/client.js';
import type { ClientScheduler } from './clients/client-scheduler.js';
import type { Connections } from './clients/connections.js';
import type { DeferredListeners } from './clients/deferred-listeners.js';
import type { Maintenance } from './clients/maintenance.js';
import type { Extensions } from './extensions.js';
import { serverLimits } from './limits.js';
import type { ServerStats } from './metrics/stats.js';
import type { PeriodicChecks } from './periodic-checks.js';
import type { PeerMessages } from './pushes/peer-messages.js';
import type { Tracking } from './pushes/tracking.js';

interface ShutdownParts {
  readonly clients: ReadonlyMap<number, Client>;
  readonly group: Pick<Group, 'isLeader'>;
  readonly connections: Connections;
  readonly deferredListeners: DeferredListeners;
  readonly settings: SettingsAccess;
  readonly clientScheduler: ClientScheduler;
  readonly maintenance: Maintenance;
  readonly checks: PeriodicChecks;
  readonly stats: ServerStats;
  readonly peerMessages: PeerMessages;
  readonly tracking: Tracking;
  readonly clock: Clock;
  readonly extensions: Extensions;
}

/** A client that has been idle for this long has probably finished its task. */
const pauseMs = 50;
/** Clients that do not pause are closed after this time. */
const busyMsMax = 500;
/**
 * When another shard has forwarded a pop such as BLPOP, we wait this long for that shard to confirm
 * that its client has received the element. Waiting longer is pointless, because that shard stops
 * trying to deliver the element after this time.
 */
const awaitedMsMax = 5000;

/**
 * Closes the ports, releases blocked workers, lets short-lived connections finish, and lets clients
 * move to another node (clients/maintenance.ts). Then stops accepting commands, waits up to
 * `drainMs` for the pending ones to be answered, and closes all connections.
 */
export async function shutDown(parts: ShutdownParts, drainMs: number): Promise<void> {
  const { clients, connections, maintenance } = parts;
  const { blockingWrites } = parts.extensions;
  const grace = beginGrace(parts);
  await parts.deferredListeners.cancel();
  await connections.leave();
  const closed = connections.close();
  // Commands that were waiting for a new leader can be answered now.
  parts.clientScheduler.wakeParked();
  parts.tracking.leave();
  maintenance.leave();
  const dismiss = (client: Client) => {
    if (isAwaited(parts, client)) return;
    // If this node is still the leader, there is no other leader for a client to move to.
    if (parts.group.isLeader || !maintenance.canLeave(client)) client.finish();
  };
  await blockingWrites?.dismissAll(dismiss, drainMs);
  const spared = new Set([...clients.values()].filter(grace.covers));
  await dismissAtPauses(
    parts,
    [...clients.values()].filter((each) => !spared.has(each)),
    dismiss,
  );
  const waitedMs = await grace.waitFor([...spared]);
  await dismissAtPauses(parts, [...spared], dismiss);
  parts.peerMessages.drain();
  for (const client of clients.values()) dismiss(client);
  await maintenance.drain(waitedMs);
  // While subscribers were given time to move, other nodes may have sent more published messages
  // for them. Deliver those too.
  parts.peerMessages.drain();
  await finishAll(parts);
  const cancel = parts.clock.after(drainMs, () => {
    for (const client of [...clients.values()]) client.close();
  });
  await closed;
  cancel();
  await blockingWrites?.settleAll(drainMs);
  // The checks had to run until now, because they end waits and retry failed log writes.
  parts.checks.stop();
  parts.stats.loopDelay.stop();
}

/**
 * PHP opens a connection per page, pauses for SQL queries, and can't reconnect halfway through. So
 * recent connections get up to `shutdown-grace-ms` to finish their work. That excludes those that
 * are evidently long-lived: subscribers, tgcache's own clients, and clients that can be told to
 * move to another node.
 */
function beginGrace({ clock, settings, maintenance }: ShutdownParts) {
  const untilMs = clock.monotonicMs() + Number(settings.redisValue('shutdown-grace-ms'));
  const openedAfterMs = clock.wallMs() - serverLimits.shortLivedMsMax;
  const covers = (client: Client) =>
    client.openedAtMs > openedAfterMs &&
    clock.monotonicMs() < untilMs &&
    !(
      client.isClosingOrClosed ||
      client.listens ||
      client.goesToLeader ||
      maintenance.canLeave(client)
    );
  /** Resolves to the time that it has waited. */
  async function waitFor(spared: readonly Client[]): Promise<number> {
    const fromMs = clock.monotonicMs();
    while (spared.some(covers)) await new Promise<void>((done) => clock.after(pauseMs, done));
    return clock.monotonicMs() - fromMs;
  }
  return { covers, waitFor };
}

/** Returns whether a feature is waiting for this client to send another command. */
function isAwaited({ extensions }: ShutdownParts, client: Client): boolean {
  return extensions.all.some((extension) => extension.awaitsCommand?.(client));
}

/** Accepts no further commands, except those that an extension waits for. */
async function finishAll(parts: ShutdownParts): Promise<void> {
  const { clients, clock } = parts;
  const untilMs = clock.monotonicMs() + awaitedMsMax;
  const open = new Set(clients.values());
  for (;;) {
    for (const client of open) {
      if (isAwaited(parts, client) && clock.monotonicMs() < untilMs) continue;
      client.finish();
      open.delete(client);
    }
    if (open.size === 0) return;
    await new Promise<void>((resolve) => clock.after(pauseMs, resolve));
  }
}

/**
 * Dismisses each client when it goes idle, so that a sequence of related commands isn't cut in
 * half. Sidekiq, for example, loses a job if its connection closes while it moves the job to a
 * queue.
 */
async function dismissAtPauses(
  { clock, extensions }: ShutdownParts,
  clients: readonly Client[],
  dismiss: (client: Client) => void,
): Promise<void> {
  const untilMs = clock.monotonicMs() + busyMsMax;
  // Subscribers stay as long as others may publish.
  let busy = clients.filter((client) => !client.listens && !client.isClosingOrClosed);
  while (busy.length > 0 && clock.monotonicMs() < untilMs) {
    const before = busy.map((client) => (client.pending > 0 ? null : client.commands));
    await new Promise<void>((resolve) => clock.after(pauseMs, resolve));
    // A worker may have received another job meanwhile.
    await extensions.blockingWrites?.dismissAll(dismiss, untilMs - clock.monotonicMs());
    // Timers run before sockets are read, so after a stall a command may still be waiting there.
    await new Promise<void>((resolve) => clock.nextIteration(resolve));
    const paused = new Set(busy.filter((client, at) => client.commands === before[at]));
    for (const client of paused) dismiss(client);
    busy = busy.filter((client) => !paused.has(client) && !client.isClosingOrClosed);
  }
  for (const client of busy) dismiss(client);
}
