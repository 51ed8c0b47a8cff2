/**
 * TCP keepalive for client connections. Node.js always configures ten probes one second apart, so a
 * ten-second network outage would close every idle connection. We therefore only let the kernel
 * start probing once a client has been silent for twice `tcp-keepalive`.
 *
 * Until then, we trigger a single probe per `tcp-keepalive` on each idle connection. Setting the
 * delay to one second makes a probe due immediately, and restoring the long delay prevents the next
 * one. The kernel measures the delay from the client's last response.
 */
import type { Socket } from 'node:net';
import type { RespConnection } from './resp-connection.js';

/** The shortest delay that Node.js accepts. */
const atOnceMs = 1000;
/** The longest delay that operating systems accept. */
const systemMsMax = 32_767_000;

export class KeepAlive {
  private checks = 0;
  private probed: Socket[] = [];
  /** The connections that were probed at their last visit, and can skip the next one. */
  private readonly recentlyProbed = new WeakSet<Socket>();

  constructor(
    private readonly options: {
      readonly connections: Iterable<RespConnection>;
      /** The value of `tcp-keepalive`; 0 means off. */
      readonly periodMs: () => number;
      /** Interval between calls of check(). It must be less than the second between two probes. */
      readonly lookMs: number;
    },
  ) {}

  begin(socket: Socket): void {
    const periodMs = this.options.periodMs();
    socket.setKeepAlive(periodMs > 0, Math.min(2 * periodMs, systemMsMax));
  }

  /**
   * Probes some of the idle connections. Each is visited twice per period, so that its first probe
   * comes after between half a period and a whole period of silence.
   */
  check(wallMs: number): void {
    const { connections, periodMs, lookMs } = this.options;
    for (const socket of this.probed) this.begin(socket);
    this.probed = [];
    if (periodMs() === 0) return;
    const buckets = Math.floor(periodMs() / 2 / lookMs);
    const bucket = this.checks++ % buckets;
    const idleSince = wallMs - periodMs() / 2;
    for (const { client, socket } of connections) {
      if (client.id % buckets !== bucket || this.recentlyProbed.delete(socket)) continue;
      if (client.lastActiveMs > idleSince) continue;
      this.recentlyProbed.add(socket);
      socket.setKeepAlive(true, atOnceMs);
      this.probed.push(socket);
    }
  }
}
