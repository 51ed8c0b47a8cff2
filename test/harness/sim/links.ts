/**
 * The faults of the network, which decide what happens to each packet. Messages of Raft are lost,
 * duplicated and reordered. Commands that are forwarded to a leader travel as over TCP: in order or
 * not at all, so a loss breaks the connection.
 */
import type { NodeId } from '../../../src/raft/types.js';
import { MemoryNetwork, type Packet } from '../in-memory/memory-network.js';
import type { Scheduler } from './scheduler.js';

const reconnectMs = 15;

export class Links {
  readonly network: MemoryNetwork;
  /** Lost packets per thousand. */
  loss = 0;
  duplicate = 0;
  /** The minimum delay of each packet in ms. */
  delayMinMs = 0;
  delayMaxMs = 1;
  packets = 0;
  /** No node connects before this time, so that days without nodes take no steps. */
  idleUntil = 0;
  private readonly cuts = new Set<string>();
  /** Clogged paths with their additional delay in ms. */
  private readonly clogs = new Map<string, number>();
  private readonly ordered = new Map<string, number>();
  /** Paths that lost a packet which TCP would have delivered in the end. */
  private readonly broken = new Set<string>();

  constructor(
    private readonly scheduler: Scheduler,
    private readonly random: (bound: number) => number,
    private readonly watch: (packet: Packet) => void,
    codec: boolean,
  ) {
    this.network = new MemoryNetwork({
      now: () => scheduler.now,
      route: (packet) => this.route(packet),
      codec,
      reconnectMs,
    });
    this.keepConnecting();
  }

  cut(from: NodeId, to: NodeId): void {
    const path = pathOf(from, to);
    this.cuts.add(path);
    if ((this.ordered.get(path) ?? 0) > this.scheduler.now) this.broken.add(path);
    this.network.cut(from, to);
    this.scheduler.settled();
  }

  heal(from: NodeId, to: NodeId): void {
    const path = pathOf(from, to);
    if (!this.cuts.delete(path)) return;
    this.network.heal(from, to);
    if (this.broken.delete(path)) this.disconnect(from, to);
  }

  /** The time at which the last forwarded command or its answer arrives. */
  get quietAt(): number {
    return Math.max(0, ...this.ordered.values());
  }

  isCut(from: NodeId, to: NodeId): boolean {
    return this.cuts.has(pathOf(from, to));
  }

  clog(from: NodeId, to: NodeId, ms: number): void {
    this.clogs.set(pathOf(from, to), ms);
  }

  unclog(from: NodeId, to: NodeId): void {
    this.clogs.delete(pathOf(from, to));
  }

  disconnect(one: NodeId, other: NodeId): void {
    this.network.disconnect(one, other);
    this.scheduler.settled();
  }

  /**
   * Breaks the connections on paths that are cut, and those of nodes that hang for ever. Real nodes
   * do so after some silence.
   */
  disconnectSilent(nodes: readonly { readonly id: NodeId; readonly paused: boolean }[]): void {
    for (const { id, paused } of nodes) if (paused) for (const to of nodes) this.cut(id, to.id);
    for (const path of this.cuts) this.disconnect(...(path.split('>') as [NodeId, NodeId]));
  }

  private route(packet: Packet): readonly number[] {
    this.packets++;
    this.watch(packet);
    const delay = this.delay(packet);
    if (packet.kind === 'application' || packet.kind === 'hello') {
      return [this.arrival(this.inOrder(packet, delay))];
    }
    if (this.random(1000) < this.loss) return [];
    if (packet.kind === 'snapshot' || this.random(1000) >= this.duplicate) {
      return [this.arrival(delay)];
    }
    return [this.arrival(delay), this.arrival(this.delay(packet))];
  }

  private delay({ from, to }: Packet): number {
    const span = this.delayMaxMs - this.delayMinMs;
    const clog = this.clogs.get(pathOf(from, to)) ?? 0;
    return this.delayMinMs + (this.random(1000) / 1000) * (span + clog);
  }

  private inOrder({ from, to }: Packet, delay: number): number {
    const path = pathOf(from, to);
    const { now } = this.scheduler;
    const due = Math.max(now + delay, this.ordered.get(path) ?? 0);
    this.ordered.set(path, due);
    if (this.cuts.has(path)) this.broken.add(path);
    return due - now;
  }

  private arrival(delay: number): number {
    this.scheduler.after(delay, () => {
      this.network.deliver();
      this.scheduler.settled();
    });
    return delay;
  }

  private keepConnecting(): void {
    this.scheduler.after(Math.max(reconnectMs, this.idleUntil - this.scheduler.now), () => {
      this.network.deliver();
      this.keepConnecting();
    });
  }
}

function pathOf(from: NodeId, to: NodeId): string {
  return `${from}>${to}`;
}
