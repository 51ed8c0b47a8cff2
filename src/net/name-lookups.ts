/**
 * Looks up host names for dial(). A look-up can take longer than a caller waits, as when one name
 * server is down. It cannot be cancelled, and only two run at a time. So attempts share the one in
 * progress, and use the last answer if it is slow.
 */
import type { LookupAddress, LookupAllOptions } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { netLimits } from './limits.js';

type Resolve = (host: string, options: LookupAllOptions) => Promise<LookupAddress[]>;

export class NameLookups {
  private readonly running = new Map<string, Promise<LookupAddress[]>>();
  private readonly recent = new Map<string, { found: LookupAddress[]; expiry: NodeJS.Timeout }>();

  constructor(private readonly resolve: Resolve) {}

  /** The option `lookup` of node:net. */
  readonly lookup: LookupFunction = (host, options, done) => {
    this.find(host, { ...options, all: true }).then(
      (found) =>
        options.all ? done(null, found) : done(null, found[0]!.address, found[0]!.family),
      (error: Error) => done(error, []),
    );
  };

  /** Returns why a connection to this host is late, or null if the look-up is not the cause. */
  delayOf(host: string): string | null {
    if (!this.running.has(host) || this.recent.has(host)) return null;
    return `the DNS lookup for ${host} timed out; check the name servers`;
  }

  private find(host: string, options: LookupAllOptions): Promise<LookupAddress[]> {
    const fresh = this.running.get(host) ?? this.begin(host, options);
    const last = this.recent.get(host);
    if (last === undefined) return fresh;
    return new Promise((resolve, reject) => {
      const timer = setTimeout(resolve, netLimits.lookupTimeoutMs, last.found);
      fresh.then(resolve, reject).finally(() => clearTimeout(timer));
    });
  }

  private begin(host: string, options: LookupAllOptions): Promise<LookupAddress[]> {
    const fresh = this.resolve(host, options)
      .finally(() => {
        this.running.delete(host);
        clearTimeout(this.recent.get(host)?.expiry);
        this.recent.delete(host);
      })
      .then((found) => {
        const expiry = setTimeout(() => this.recent.delete(host), netLimits.lookupAgeMsMax).unref();
        this.recent.set(host, { found, expiry });
        return found;
      });
    this.running.set(host, fresh);
    return fresh;
  }
}
