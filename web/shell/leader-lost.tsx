/**
 * A banner above each page while there is no leader for longer than an election usually takes. It
 * says why, and what still works.
 */
import { useNow } from '../data/clock.js';
import { cluster } from '../data/cluster.js';
import { about, clock, joined } from '../data/format.js';
import { shardNames } from '../data/shards.js';
import { useStore } from '../data/store.js';
import { whyNoLeader } from '../pages/nodes/health.js';
import { Icon } from '../parts/icon.js';

/** Most elections end sooner. The top line is enough for them. */
const shownAfterMs = 1000;

export function LeaderLost() {
  const state = useStore(cluster);
  const now = useNow();
  const { own } = useStore(shardNames);
  const { view, leaderlessSince, silentSince, asOf, nodes } = state;
  if (silentSince !== null && now - silentSince >= shownAfterMs) {
    const ids = view?.members.map(({ id }) => id) ?? ['the nodes'];
    return (
      <div class="lost-bar" role="alert">
        <Icon name="warn" />
        <div>
          <h2>No node responds.</h2>
          <p>
            Check {joined(ids)}, and the network from here. Nothing here is newer than {clock(asOf)}
            . A node that was started again may respond only at its own address. Retrying…
          </p>
        </div>
        <p class="clock">{about(now - silentSince)}</p>
      </div>
    );
  }
  if (leaderlessSince === null || now - leaderlessSince < shownAfterMs) return null;
  return (
    <div class="lost-bar" role="alert">
      <Icon name="warn" />
      <div>
        <h2>
          No leader{own !== null && ` in the shard ${own}`}. Commands wait briefly, then fail.
        </h2>
        <p>{nodes === null ? 'The nodes are electing a new one.' : whyNoLeader(nodes)}</p>
      </div>
      <p class="clock" aria-hidden="true">
        ≥ {about(now - leaderlessSince)}
      </p>
    </div>
  );
}
