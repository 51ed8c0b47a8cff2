/**
 * Applies the memory plan (plan.ts) to this node's limit and current settings. It tells other
 * components what they may use, and warns operators about settings or data that don't fit.
 */
import type { MemoryReport } from '../../group/group-report.js';
import type { MemoryFacts, MemoryShares } from '../../group/node-reports.js';
import type { SettingPairs } from '../../group/shared-settings.js';
import { MiB } from '../../limits.js';
import type { MemoryLimit } from '../../ports.js';
import type { NodeId } from '../../raft/types.js';
import type { Settings } from '../../settings/settings.js';
import { memoryCapacitySetting } from '../../statemachine/api/admission.js';
import { indexBytesSetting } from '../../statemachine/api/entries.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import type { ClusterView } from '../members/cluster-view.js';
import {
  hardLimitsSetting,
  isAuto,
  isBinding,
  maxmemorySettings,
  type Voters,
  withHardLimit,
} from './cluster-memory.js';
import {
  autoMaxmemory,
  capacityBytes,
  clientsBytesMin,
  connectionsBytesMax,
  countedBytes,
  cowBytesMax,
  inputBytesMax,
  isAmple,
  limitBytesMin,
  planMemory,
  searchesBytesMax,
} from './plan.js';

/** The memory that the container or the machine provides for this node, in bytes. */
export interface DetectedMemory {
  readonly hardBytes: number;
  /** The limit or the reservation of the innermost cgroup (see `hardLimitsSetting`). */
  readonly innermostBytes: number;
  readonly heapBytes: number;
}

export interface NodeMemoryOptions {
  readonly self: NodeId;
  readonly settings: Settings;
  readonly detected: DetectedMemory;
  readonly state: Pick<AppliedState, 'machine'>;
  readonly consensus: Pick<Consensus, 'core'>;
  readonly view: Pick<ClusterView, 'memory'>;
}

/** The clients' budget if `maxmemory-clients` is a percentage but `maxmemory` isn't set. */
const clientsBytesWithoutMaxmemory = 1024 * MiB;

/** We recommend `memory-reserve small` up to this limit. */
const smallNodeBytesMax = 2048 * MiB;

const mebibytes = (bytes: number) => `${Math.floor(bytes / MiB)} MiB`;

export class NodeMemory implements MemoryReport {
  constructor(private readonly options: NodeMemoryOptions) {}

  readonly shared = (name: string) => this.options.state.machine.clusterSetting(name);

  /** The limit that this node reports in its hello. */
  get reported(): MemoryLimit {
    const { settings, detected } = this.options;
    const set = settings.number('memory-limit');
    const ioProcesses = settings.number('io-processes');
    return {
      limitBytes: set || detected.innermostBytes,
      isSet: set > 0,
      ioProcesses,
      hardBytes: set || detected.hardBytes,
      heapBytes: detected.heapBytes,
      ...(this.hasSmallReserve ? { hasSmallReserve: true } : {}),
    };
  }

  get hasSmallReserve(): boolean {
    return this.options.settings.get('memory-reserve') === 'small';
  }

  get limit(): MemoryLimit {
    return this.inForce(this.reported);
  }

  /** Returns the limit that the cluster goes by (see `hardLimitsSetting`). */
  private inForce(limit: MemoryLimit): MemoryLimit {
    return this.shared(hardLimitsSetting) === null ? limit : withHardLimit(limit);
  }

  get voters(): Voters {
    const { self, consensus, view } = this.options;
    const { voters = [], outgoing = [] } = consensus.core?.configuration ?? {};
    return [...voters, ...outgoing]
      .map((id) => (id === self ? this.reported : view.memory(id)))
      .map((limit) => limit && this.inForce(limit));
  }

  get maxmemory(): number {
    const value = this.shared('maxmemory') ?? this.options.settings.get('maxmemory');
    return value === 'auto' ? autoMaxmemory(this.limit) : Number(value);
  }

  get isAuto(): boolean {
    return isAuto(this.shared);
  }

  /** Choosing `auto` also switches the cluster to hard limits. */
  settingsFor(maxmemory: string): SettingPairs {
    const voterLimits = this.voters.filter((each) => each !== null);
    const limits = voterLimits.length > 0 ? voterLimits : [this.limit];
    if (maxmemory !== 'auto') return maxmemorySettings(maxmemory, limits, this.shared);
    const settings = maxmemorySettings(maxmemory, limits.map(withHardLimit), this.shared);
    return [...settings, [hardLimitsSetting, 'yes']];
  }

  problemWith(maxmemory: string): string | null {
    const wanted = Number(maxmemory);
    if (this.maxmemory === 0 || !(wanted > this.maxmemory)) return null;
    const { capacity } = this.options.state.machine.keyspace;
    const held = Math.min(capacity.memoryBytes, capacity.memoryBytesMax);
    const tooSmall = this.voters.find(
      (each) =>
        each !== null && isBinding(each, this.shared) && capacityBytes(each, wanted, false) < held,
    );
    if (tooSmall == null) return null;
    return (
      `it does not fit in a memory-limit of ${mebibytes(tooSmall.limitBytes)}, so the cache ` +
      'would shrink. Raise memory-limit first'
    );
  }

  get shares(): MemoryShares {
    const clientsBytes = this.wantedClientsBytes || Number.POSITIVE_INFINITY;
    return planMemory(this.limit, { maxmemory: this.maxmemory, clientsBytes });
  }

  private get dataBytes(): number {
    const { allocatedBytes } = this.options.state.machine.keyspace.stats;
    return allocatedBytes + Number(this.shared(indexBytesSetting));
  }

  get cowBytesMax(): number {
    return cowBytesMax(this.shares, this.dataBytes);
  }

  get connectionsBytesMax(): number {
    if (!isBinding(this.limit, this.shared)) return Number.POSITIVE_INFINITY;
    return connectionsBytesMax(this.shares, this.dataBytes);
  }

  get usedBytesMax(): number {
    const { maxmemory } = this;
    const fitting = countedBytes(Number(this.shared(memoryCapacitySetting)));
    return Math.min(maxmemory, fitting) || Math.max(maxmemory, fitting);
  }

  private get wantedClientsBytes(): number {
    const text = this.options.settings.get('maxmemory-clients');
    const number = Number.parseInt(text, 10);
    if (!text.endsWith('%')) return number;
    if (this.maxmemory === 0) return clientsBytesWithoutMaxmemory;
    return Math.max(clientsBytesMin, Math.floor((this.maxmemory * number) / 100));
  }

  /**
   * True if the plan may reduce the clients' budget. An explicit size in bytes is never reduced.
   */
  private get areClientsPlanned(): boolean {
    return this.options.settings.get('maxmemory-clients').endsWith('%');
  }

  get clientsBytesMax(): number {
    const isPlanned = this.areClientsPlanned && isBinding(this.limit, this.shared);
    return isPlanned ? this.shares.clients : this.wantedClientsBytes;
  }

  get inputBytesMax(): number {
    return this.areClientsPlanned ? inputBytesMax(this.shares) : Number.POSITIVE_INFINITY;
  }

  get searchesShare(): number {
    return isBinding(this.limit, this.shared) ? this.shares.searches / searchesBytesMax : 1;
  }

  facts(): MemoryFacts {
    return { limitBytes: this.limit.limitBytes, shares: this.shares, warning: this.warning };
  }

  get warning(): string | null {
    const { limit, maxmemory, options } = this;
    const name = `${options.self}'s memory-limit (${mebibytes(limit.limitBytes)})`;
    const hard = withHardLimit(limit);
    if (hard.limitBytes < limit.limitBytes && !isAmple(hard, maxmemory)) {
      return (
        `a parent cgroup allows only ${mebibytes(hard.limitBytes)}, less than ${name}: the node ` +
        'may run out of memory. Set memory-limit to that size'
      );
    }
    const hasAmple = !this.isAuto && isAmple(limit, maxmemory);
    if (!hasAmple && limit.limitBytes < limitBytesMin(limit)) {
      return `${name} is too low for a busy node: give it ${mebibytes(limitBytesMin(limit))}`;
    }
    if (!hasAmple && maxmemory > autoMaxmemory(limit)) {
      return (
        `maxmemory (${mebibytes(maxmemory)}) does not fit in ${name}, which has space for ` +
        `${mebibytes(autoMaxmemory(limit))}: ${this.effect('the cache stays smaller')}. ` +
        `Give the node more memory, or run CONFIG SET maxmemory auto${this.reserveAdvice}`
      );
    }
    if (this.isDataTooLarge) {
      return (
        `the data fills ${name}: ${this.effect('writes fail with OOM')}. Delete keys, give ` +
        'the node more memory, or evict keys with maxmemory auto'
      );
    }
    const { clients } = this.shares;
    if (!isBinding(limit, this.shared) || this.clientsBytesMax <= clients) return null;
    return `maxmemory-clients does not fit in ${name}: lower it to ${mebibytes(clients)}`;
  }

  /** A further sentence for the warning, if the node is small enough for that reserve to matter. */
  private get reserveAdvice(): string {
    const { limit } = this;
    if (this.hasSmallReserve || limit.limitBytes > smallNodeBytesMax) return '';
    const bytes = autoMaxmemory({ ...limit, hasSmallReserve: true });
    return `. With memory-reserve small, it would have space for ${mebibytes(bytes)}`;
  }

  private get capacityBytes(): number {
    return capacityBytes(this.limit, this.maxmemory, this.isAuto);
  }

  /** True if the logged capacity keeps the data within the limit of this node. */
  private get isProtected(): boolean {
    return this.options.state.machine.keyspace.capacity.memoryBytesMax <= this.capacityBytes;
  }

  private effect(ifProtected: string): string {
    return this.isProtected ? ifProtected : 'the node may run out of memory';
  }

  private get isDataTooLarge(): boolean {
    const { keyspace } = this.options.state.machine;
    if (keyspace.isReleased) return false;
    const bytes = keyspace.capacity.memoryBytes + Number(this.shared(indexBytesSetting));
    return bytes > this.capacityBytes && !(this.isProtected && keyspace.limits.canEvict());
  }
}
