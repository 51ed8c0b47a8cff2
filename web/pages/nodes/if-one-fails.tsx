/** What clients would notice if one of the nodes failed now. */
import type { ClusterNodes, NodeRow } from '../../../src/features/inspection/shapes/nodes.js';
import { Icon } from '../../parts/icon.js';
import { healthOf, votesOf } from './health.js';

type Impact = readonly [tone: string, icon: string, text: string];

function impactOf({ leader, ...cluster }: ClusterNodes, node: NodeRow): Impact {
  const health = healthOf(node);
  if (health === 'silent' || health === 'new') return ['bad', 'silent', 'already unreachable'];
  const { ready, spare } = votesOf({ leader, ...cluster });
  if (spare < 0) return ['bad', 'not-done', 'writes may already be delayed'];
  if (ready.includes(node.id) && spare === 0) {
    return ['bad', 'not-done', 'writes stop (no quorum)'];
  }
  if (node.id === leader) return ['wait', 'clock', 'writes pause for an election'];
  return ['ok', 'done', 'no impact'];
}

export function IfOneFails({ cluster }: { cluster: ClusterNodes }) {
  return (
    <section class="panel" aria-labelledby="if">
      <header>
        <h2 id="if">If a node fails now</h2>
      </header>
      <ul class="lines what-if">
        {cluster.nodes.map((node) => {
          const [tone, icon, text] = impactOf(cluster, node);
          return (
            <li key={node.id}>
              <b>{node.id}</b>
              <span class={`text-${tone}`}>
                <Icon name={icon} />
                {text}
              </span>
            </li>
          );
        })}
      </ul>
    </section>
  );
}
