/** Reports writes and connections that this node has refused in the last minute. */
import { finding } from '../../group/findings.js';
import type { Finding } from '../../group/node-reports.js';
import type { CheckedParts } from './checks.js';

/**
 * How long rejected writes or connections stay reported. This is longer than a typical metrics
 * scrape interval.
 */
const refusalMs = 60_000;

/** Remembers when a counter has last risen. */
class Rise {
  private count = 0;
  private atMs = Number.NEGATIVE_INFINITY;

  isRecent(count: number, nowMs: number): boolean {
    if (count > this.count) this.atMs = nowMs;
    this.count = count;
    return nowMs - this.atMs < refusalMs;
  }
}

export class RecentRefusals {
  private readonly refusedWrites = new Rise();
  private readonly rejectedClients = new Rise();
  private readonly clientsOverMemory = new Rise();

  constructor(private readonly parts: CheckedParts) {}

  *findings(): Iterable<Finding> {
    const { nodeId, stats, clock } = this.parts;
    const nowMs = clock.monotonicMs();
    if (this.refusedWrites.isRecent(stats.refusedWrites, nowMs)) {
      yield finding(
        'refused-writes',
        nodeId,
        `${nodeId} rejected writes in the last minute because it ran out of memory.`,
      );
    }
    const hasRejected = this.rejectedClients.isRecent(stats.rejectedConnections, nowMs);
    if (this.clientsOverMemory.isRecent(stats.clientsOverMemory, nowMs)) {
      yield finding(
        'rejected-clients',
        nodeId,
        `${nodeId} rejected or closed TLS connections in the last minute, because its ` +
          'memory-limit has no space for more.',
        'Give the node more memory, lower maxmemory, or use fewer connections.',
      );
    } else if (hasRejected) {
      yield finding(
        'rejected-clients',
        nodeId,
        `${nodeId} rejected connections in the last minute.`,
      );
    }
  }
}
