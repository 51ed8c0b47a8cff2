/** Shows how much of the log a node has, and when it will have caught up. */
import { useRef } from 'preact/hooks';
import type { ClusterNodes, NodeRow } from '../../../src/features/inspection/shapes/nodes.js';
import { about, clock, plural, size } from '../../data/format.js';
import { Bar } from '../../parts/bar.js';
import { healthOf, lastContactOf } from './health.js';

export interface Share {
  /** From 0 to 1. */
  readonly share: number;
  readonly leftBytes: number;
}

/**
 * Returns the progress of a node that catches up: first with a snapshot, then with the log entries
 * after it.
 */
export function shareOf(node: NodeRow, leader: NodeRow | undefined): Share {
  const { says, snapshot, follows } = node;
  const loaded = says?.loaded ?? null;
  const whole = leader?.says?.usedBytes ?? 0;
  if (loaded !== null) return { share: loaded, leftBytes: 0 };
  if (snapshot !== null) return { share: snapshot, leftBytes: (1 - snapshot) * whole };
  const last = leader?.says?.standing?.lastIndex ?? 0;
  const lacks = follows?.lacksEntries ?? 0;
  return { share: last === 0 ? 0 : 1 - lacks / last, leftBytes: follows?.lacksBytes ?? 0 };
}

interface Begun {
  readonly atMs: number;
  readonly share: number;
}

/** Returns the ms until each node has caught up, at the speed since this page saw it begin. */
export function useTimeLeft(cluster: ClusterNodes | null): ReadonlyMap<string, number> {
  const begun = useRef(new Map<string, Begun>());
  const left = new Map<string, number>();
  const leader = cluster?.nodes.find(({ id }) => id === cluster.leader);
  for (const node of cluster?.nodes ?? []) {
    if (healthOf(node) !== 'behind') {
      begun.current.delete(node.id);
      continue;
    }
    const { share } = shareOf(node, leader);
    const first = begun.current.get(node.id);
    // After the snapshot, the progress begins again with the entries.
    if (first === undefined || share < first.share) {
      begun.current.set(node.id, { atMs: performance.now(), share });
    } else if (share > first.share) {
      const tookMs = performance.now() - first.atMs;
      left.set(node.id, ((1 - share) / (share - first.share)) * tookMs);
    }
  }
  return left;
}

function text(node: NodeRow, leader: NodeRow | undefined): string {
  const { says, follows, silentSince } = node;
  const lastIndex = says?.standing?.lastIndex ?? 0;
  if (silentSince === 0) return 'never connected';
  const lastContact = lastContactOf(node);
  if (lastContact !== null) return `last seen at ${clock(lastContact)}`;
  if (silentSince !== null) return 'last contact unknown';
  if (says === null) return 'unknown';
  if (leader === undefined) return `last entry ${lastIndex}`;
  if (follows === null) return `last entry ${lastIndex}`;
  const { lacksEntries } = follows;
  if (lacksEntries === 0) return 'up to date';
  return `${plural(lacksEntries, 'entry', 'entries')} behind`;
}

export interface LogShareProps {
  readonly node: NodeRow;
  readonly leader: NodeRow | undefined;
  readonly leftMs: number | undefined;
}

export function LogShare({ node, leader, leftMs }: LogShareProps) {
  const health = healthOf(node);
  if (health !== 'behind') {
    const isThere = health === 'ok' && leader !== undefined;
    return (
      <div class="member-log">
        <Bar parts={isThere ? [{ share: 1, tone: 'accent' }] : []} />
        <span>{text(node, leader)}</span>
      </div>
    );
  }
  const { share, leftBytes } = shareOf(node, leader);
  const percent = Math.min(99, Math.floor(share * 100));
  return (
    <div class="member-log">
      <Bar parts={[{ share, tone: 'wait' }]} />
      <span>
        <b class="text-wait">{percent}%</b>
        {node.says?.loaded != null && ' loaded from disk'}
        {leftBytes > 0 && `, ${size(leftBytes)} left`}
        {leftMs !== undefined && `, about ${about(leftMs)}`}
      </span>
    </div>
  );
}
