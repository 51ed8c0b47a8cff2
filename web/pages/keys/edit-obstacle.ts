/** Explains why the open key can't be edited. */
import { cluster, noLeaderHint } from '../../data/cluster.js';
import { useRights } from '../../data/session.js';
import { useStore } from '../../data/store.js';

/** Returns why an edit that needs these commands isn't possible now. Null if it is. */
export function useEditObstacle(commands: readonly string[]): string | null {
  const { whyNot } = useRights();
  const { leaderlessSince } = useStore(cluster);
  return whyNot('Editing', commands) ?? (leaderlessSince === null ? null : noLeaderHint);
}
