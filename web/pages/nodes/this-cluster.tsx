/** Facts about the cluster as a whole. */
import type { LeaderTerm } from '../../../src/features/inspection/shapes/leaders.js';
import type { ClusterNodes, NodeFacts } from '../../../src/features/inspection/shapes/nodes.js';
import { useNow } from '../../data/clock.js';
import { about, count, joined, moment, size } from '../../data/format.js';

/** Returns which nodes have which value, such as "0.15.0 on n1 and n2, 0.14.0 on n3". */
function byNode({ nodes }: ClusterNodes, valueIn: (says: NodeFacts) => string): string {
  const known = nodes.flatMap(({ id, says }) => (says === null ? [] : [{ id, is: valueIn(says) }]));
  const all = [...new Set(known.map(({ is }) => is))];
  if (all.length === 1 && known.length === nodes.length) return `${all[0]} on all nodes`;
  const at = (value: string) => known.filter(({ is }) => is === value).map(({ id }) => id);
  return all.map((value) => `${value} on ${joined(at(value))}`).join(', ');
}

/** Returns when the first certificate expires. Null if no node uses TLS. */
function firstExpiry({ nodes }: ClusterNodes): string | null {
  const all = nodes.flatMap(({ id, says }) =>
    (says?.certificates ?? []).map(({ expiresAtMs }) => ({ id, expiresAtMs })),
  );
  const [first] = all.sort((one, other) => one.expiresAtMs - other.expiresAtMs);
  return first === undefined ? null : `${moment(first.expiresAtMs)} (${first.id})`;
}

/** Says which nodes read under leases, and for whom writes have waited. Null if none ever did. */
function leaseTexts({ nodes, leader }: ClusterNodes): readonly [string, string] | null {
  const readers = nodes.flatMap(({ id, says }) => {
    if (says === null || (says.lease.reads === 0 && !says.lease.isHeld)) return [];
    return [`${id} ${says.lease.isHeld ? 'active' : 'expired'} (${count(says.lease.reads)} reads)`];
  });
  if (readers.length === 0) return null;
  const waits = Object.entries(nodes.find(({ id }) => id === leader)?.says?.lease.waitedMs ?? {});
  const waited = waits.map(([id, ms]) => `${count(ms)} ms for ${id}`);
  return [readers.join(', '), waited.join(', ') || 'none'];
}

export interface ThisClusterProps {
  readonly cluster: ClusterNodes;
  readonly newest: LeaderTerm | undefined;
}

export function ThisCluster({ cluster, newest }: ThisClusterProps) {
  const now = useNow();

  const source = cluster.nodes.find(({ id }) => id === (cluster.leader ?? cluster.node))?.says;
  const standing = source?.standing;
  const checked = source?.verification;
  const result = checked?.result === 'not checked' ? 'incomplete' : checked?.result;
  const isOfNow = newest?.term === cluster.term;
  const expiry = firstExpiry(cluster);
  const leases = leaseTexts(cluster);
  return (
    <section class="panel" aria-labelledby="facts">
      <header>
        <h2 id="facts">Cluster details</h2>
      </header>
      <div class="in">
        <dl class="facts">
          <dt>Term</dt>
          <dd>
            {cluster.term}
            {isOfNow && ` (started ${about(now - newest.since)} ago)`}
          </dd>

          {leases !== null && (
            <>
              <dt>Read leases</dt>
              <dd>{leases[0]}</dd>
              <dt>Lease wait time</dt>
              <dd>{leases[1]}</dd>
            </>
          )}
          <dt>Commit index</dt>
          <dd class="mono">{standing?.commitIndex ?? '–'}</dd>
          <dt>Snapshot index</dt>
          <dd class="mono">{standing?.snapshotIndex || '–'}</dd>
          <dt>Last backup</dt>
          <dd>{cluster.backupAt == null ? 'none' : `${about(now - cluster.backupAt)} ago`}</dd>
          <dt>Consistency check</dt>
          <dd>{checked ? `${result} (${about(checked.ageMs)} ago)` : 'none yet'}</dd>
          {expiry !== null && (
            <>
              <dt>Certificates</dt>
              <dd>valid until {expiry}</dd>
            </>
          )}
          <dt>Keys</dt>
          <dd>
            {source == null ? '–' : `${count(source.keys)} (${size(source.usedBytes)} per node)`}
          </dd>
          <dt>Storage</dt>
          <dd>{byNode(cluster, ({ storage = 'files' }) => storage)}</dd>
          <dt>Version</dt>
          <dd>{byNode(cluster, ({ version }) => version)}</dd>
        </dl>
      </div>
    </section>
  );
}
