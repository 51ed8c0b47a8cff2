/** The faults that stay for ever in the liveness mode. */
import type { Links } from '../links.js';
import type { Scheduler } from '../scheduler.js';
import type { SimNode } from '../sim-node.js';

export const ailmentKinds = [
  'hung-disk',
  'slow-disk',
  'pauses',
  'slow-links',
  'deaf',
  'mute',
  'one-way-link',
  'slow-look-ups',
] as const;

export interface LastingFault {
  readonly number: number;
  readonly kind: (typeof ailmentKinds)[number];
  readonly shard: number;
  readonly atMs: number;
  /** If false, or if the leader is sick already, it hits a healthy follower. */
  readonly hitsLeader: boolean;
  /** The delay of the disk or of the links, or the length of the pauses. */
  readonly ms: number;
}

const lookUpMs = 5000;
/** Real nodes replace a connection that is silent for this long. */
const silenceMs = 3000;

/** Pauses the process again and again. Returns a function that ends this. */
export function keepPausing(node: SimNode, scheduler: Scheduler, pauseMs: number, runMs: number) {
  let isOver = false;
  const pause = () => {
    if (isOver) return;
    node.pause();
    scheduler.after(pauseMs, () => {
      node.resume();
      scheduler.after(runMs, pause);
    });
  };
  pause();
  return () => {
    isOver = true;
  };
}

/** A `one-way-link` leads to the first of the `others`. */
export function afflict(
  { kind, ms }: LastingFault,
  node: SimNode,
  others: readonly SimNode[],
  links: Links,
  scheduler: Scheduler,
): void {
  const cut = (peers: readonly SimNode[], isOutgoing: boolean) => {
    for (const { id } of peers) {
      if (isOutgoing) links.cut(node.id, id);
      else links.cut(id, node.id);
      scheduler.after(silenceMs, () => links.disconnect(node.id, id));
    }
  };
  switch (kind) {
    case 'hung-disk':
      return node.disk.hold();
    case 'slow-disk':
      node.disk.delayMinMs = ms;
      return;
    case 'pauses':
      keepPausing(node, scheduler, ms, 100 + ((7 * ms) % 900));
      return;
    case 'slow-links':
      for (const { id } of others) links.clog(node.id, id, ms);
      return;
    case 'deaf':
    case 'mute':
      return cut(others, kind === 'mute');
    case 'one-way-link':
      return cut(others.slice(0, 1), ms % 2 === 0);
    case 'slow-look-ups':
      links.network.delayConnections(node.id, lookUpMs);
      node.crash(false);
      return node.start();
  }
}
