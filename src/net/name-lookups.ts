/**
 * Resolves host names for dial(), and keeps connections working when DNS is slow. If a name server
 * is down, a lookup can outlast the caller's timeout. It can't be canceled, and Node.js only runs
 * two at a time. So connection attempts share a lookup that is in progress, and fall back to the
 * last answer if it is slow.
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
