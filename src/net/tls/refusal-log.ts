/**
 * Logs why connections were refused. Clients connect again and again, so each reason is logged for
 * a few addresses per minute, and the others are only counted.
 */
import { netLimits } from '../limits.js';

interface Reason {
  readonly sinceMs: number;
  readonly addresses: Set<string>;
  /** The refusals that weren't logged. The first message of a later minute reports their number. */
  omitted: number;
}

const minuteMs = 60_000;

export class RefusalLog {
  private readonly reasons = new Map<string, Reason>();

  constructor(
    private readonly logger: { warn(fields: Record<string, unknown>, text: string): void },
    /** For example "client port". */
    private readonly port: string,
  ) {}

  /** `address` is that of the other side, without its port. */
  refused(reason: string, address: string | undefined): void {
    const from = address ?? 'unknown';
    let recent = this.reasons.get(reason);
    const omitted = recent?.omitted ?? 0;
    if (recent === undefined || performance.now() - recent.sinceMs > minuteMs) {
      if (this.reasons.size >= netLimits.refusalReasonsMax) this.reasons.clear();
      recent = { sinceMs: performance.now(), addresses: new Set(), omitted: 0 };
      this.reasons.set(reason, recent);
      return this.write(reason, from, recent, omitted);
    }
    if (recent.addresses.has(from) || recent.addresses.size >= netLimits.refusalAddressesMax) {
      recent.omitted++;
      return;
    }
    this.write(reason, from, recent, 0);
  }

  private write(reason: string, address: string, recent: Reason, omitted: number): void {
    recent.addresses.add(address);
    const more = omitted === 0 ? {} : { alsoRefused: omitted };
    this.logger.warn({ address, reason, ...more }, `a connection to the ${this.port} failed`);
  }
}
