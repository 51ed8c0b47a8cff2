/** Stops the server so that clients lose nothing. */
import type { Clock } from '../ports.js';
import type { Client } from './clients/client.js';
import type { ClientScheduler } from './clients/client-scheduler.js';
import type { Connections } from './clients/connections.js';
import type { Maintenance } from './clients/maintenance.js';
import type { Group } from './group.js';
import type { ServerStats } from './metrics/stats.js';
import type { PeriodicChecks } from './periodic-checks.js';
import type { Tracking } from './pushes/tracking.js';
import type { WaitingClients } from './waiting/waiting-clients.js';

interface ShutdownParts {
  readonly clients: ReadonlyMap<number, Client>;
  readonly group: Pick<Group, 'isLeader'>;
  readonly connections: Connections;
  readonly clientScheduler: ClientScheduler;
  readonly maintenance: Maintenance;
  readonly checks: PeriodicChecks;
  readonly stats: ServerStats;
  readonly tracking: Tracking;
  readonly clock: Clock;
  readonly waitingClients: WaitingClients;
}

/** A client that has sent and received nothing for so long has probably finished its task. */
const pauseMs = 50;
/** Clients that do not pause are closed after this time. */
const busyMsMax = 500;
const pollMs = 5;

/**
 * Ends the waits for jobs, and lets clients move to another node (maintenance.ts). Then stops
 * accepting commands, waits at most `drainMs` for the replies to pending ones, and closes all
 * connections.
 */
export async function shutDown(parts: ShutdownParts, drainMs: number): Promise<void> {
  const { clients, connections, maintenance } = parts;
  await connections.leave();
  const closed = connections.close();
  // Commands that waited for another leader are answered, because there is one.
  parts.clientScheduler.wakeParked();
  parts.tracking.leave();
  maintenance.leave();
  const dismiss = (client: Client) => {
    // A node that is still the leader has no other one to which a client could move.
    if (parts.group.isLeader || !maintenance.canLeave(client)) client.finish();
  };
  await parts.waitingClients.dismissAll(dismiss, drainMs);
  await dismissAtPauses(parts, dismiss);
  await maintenance.drain();
  for (const client of clients.values()) client.finish();
  const cancel = parts.clock.after(drainMs, () => {
    for (const client of [...clients.values()]) client.close();
  });
  await closed;
  cancel();
  await parts.waitingClients.settleAll(drainMs);
  // Until here the checks end waits, and log again what has failed.
  parts.checks.stop();
  parts.stats.loopDelay.watch(false);
}

/**
 * Dismisses each client when it pauses, so that commands that belong together are not torn apart.
 * Sidekiq, for example, loses a job if its connection ends while it moves the job to a queue.
 */
async function dismissAtPauses(
  { clients, clock }: ShutdownParts,
  dismiss: (client: Client) => void,
): Promise<void> {
  const untilMs = clock.monotonicMs() + busyMsMax;
  const busy = new Set(clients.values());
  for (;;) {
    const isLate = clock.monotonicMs() >= untilMs;
    const wallMs = Date.now();
    for (const client of busy) {
      // The time in which a client waits for a reply is no pause.
      if (client.pending > 0) client.lastActiveMs = wallMs;
      const isActive = wallMs - client.lastActiveMs < pauseMs;
      if (isActive && !isLate && !client.isEnding) continue;
      busy.delete(client);
      dismiss(client);
    }
    if (busy.size === 0) return;
    await new Promise<void>((resolve) => clock.after(pollMs, resolve));
  }
}
