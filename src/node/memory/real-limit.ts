/**
 * Compares what a node needs with the memory that its container or machine really has. The system
 * kills a process without any message, so the explanation has to be in the log beforehand. These
 * are estimates, so they never stop a node or fail a health check.
 */
import { MiB } from '../../limits.js';
import type { Logger } from '../../log.js';
import type { Settings } from '../../settings/settings.js';
import { leastBytes } from './plan.js';

/**
 * The log message includes `advice` if the node's own memory, the loaded snapshot and the log
 * together exceed this share of the limit. It is well below 1, because replaying a log can take
 * more memory than its size.
 */
const advisedShare = 1 / 2;

const advice =
  '. If the system kills this node while it starts, give it more memory. Before you reduce its ' +
  'memory again, lower maxmemory, wait for the evictions, and send SAVE to every node (see ' +
  '"Shrink a cluster" in docs/operate/sizing.md)';

const mebibytes = (bytes: number) => `${Math.round(bytes / MiB)} MiB`;

export class RealLimit {
  constructor(
    private readonly limitBytes: number,
    private readonly settings: Pick<Settings, 'number'>,
    private readonly logger: Pick<Logger, 'info' | 'warn'>,
  ) {}

  checkSetting(): void {
    const setBytes = this.settings.number('memory-limit');
    if (setBytes <= this.limitBytes) return;
    this.logger.warn(
      {},
      `memory-limit (${mebibytes(setBytes)}) exceeds the ${mebibytes(this.limitBytes)} that the ` +
        'container or machine has for this node, so the system may kill the node as the cache ' +
        'fills. Add memory, or lower memory-limit and maxmemory',
    );
  }

  /** A snapshot is a copy of the keyspace's pages, so it takes about its own size in memory. */
  announceLoad(snapshotBytes: number, logBytes: number): void {
    if (snapshotBytes + logBytes === 0) return;
    const { limitBytes } = this;
    const neededBytes = leastBytes(this.settings.number('io-processes'), snapshotBytes);
    const isTight = neededBytes + logBytes > limitBytes * advisedShare;
    const ownPart = snapshotBytes < MiB ? 'nearly all' : mebibytes(neededBytes - snapshotBytes);
    const replay = logBytes < MiB ? '' : `, and more to replay ${mebibytes(logBytes)} of writes`;
    this.logger[neededBytes > limitBytes ? 'warn' : 'info'](
      { neededBytes, logBytes, limitBytes },
      `loading the data needs about ${mebibytes(neededBytes)} of memory (${ownPart} of it for ` +
        `the node itself)${replay}. The container or machine has ${mebibytes(limitBytes)} for ` +
        `this node${isTight ? advice : ''}`,
    );
  }
}
