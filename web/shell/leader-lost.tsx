/**
 * A banner above each page while the console can't reach a node, or its node can't reach a leader.
 * It reports an outage of the whole cluster only if that is certain.
 */
import { currentSite } from '../data/api.js';
import { chosenShard } from '../data/chosen-shard.js';
import { useNow } from '../data/clock.js';
import { cluster } from '../data/cluster.js';
import { about, clock, joined } from '../data/format.js';
import { shardNames } from '../data/shards.js';
import { useStore } from '../data/store.js';
import { isLeaderless, noLeaderDetails } from '../pages/nodes/health.js';
import { Icon } from '../parts/icon.js';

/** Most elections end sooner. The top line is enough for them. */
const shownAfterMs = 1000;

interface BannerProps {
  readonly title: string;
  readonly text: string;
  readonly duration: string;
  /** False if the console can't tell whether any node is failing. */
  readonly isCritical: boolean;
}

function Banner({ title, text, duration, isCritical }: BannerProps) {
  return (
    <div class={isCritical ? 'lost-bar' : 'lost-bar unknown'} role="alert">
      <Icon name={isCritical ? 'warn' : 'not-known'} />
      <div>
        <h2>{title}</h2>
        <p>{text}</p>
      </div>
      <p class="clock" aria-hidden="true">
        {duration}
      </p>
    </div>
  );
}

export function LeaderLost({ page }: { page: string }) {
  const { view, leaderlessSince, silentSince, asOf, nodes } = useStore(cluster);
  const now = useNow();
  const { own } = useStore(shardNames);
  const chosen = useStore(chosenShard);
  if (silentSince !== null && now - silentSince >= shownAfterMs) {
    const ids = joined(view?.members.map(({ id }) => id) ?? [new URL(currentSite()).host]);
    const text =
      `The cluster's state is unknown, and this page was last updated at ${clock(asOf)}. Check ` +
      `your network, and the nodes (${ids}). ` +
      'After a restart, a node may respond only at its own address.';
    const duration = about(now - silentSince);
    return <Banner title="Can't reach any node" {...{ text, duration }} isCritical={false} />;
  }
  if (leaderlessSince === null || now - leaderlessSince < shownAfterMs) return null;
  // The Nodes page shows the same information as a finding.
  if (page === 'nodes' && (chosen ?? own) === own) return null;
  const isOutage = nodes !== null && isLeaderless(nodes);
  const title = isOutage ? 'No leader' : `${view?.node ?? 'This node'} can't reach a leader`;
  return (
    <Banner
      title={own === null ? title : `${title} in shard ${own}`}
      text={nodes === null ? 'Checking the other nodes…' : noLeaderDetails(nodes).join(' ')}
      duration={`≥ ${about(now - leaderlessSince)}`}
      isCritical
    />
  );
}
