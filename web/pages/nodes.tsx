/**
 * The Nodes page: the state of each node, the impact of failures, the last leaders, and changes of
 * members.
 */

import { useState } from 'preact/hooks';
import type { Leaders } from '../../src/features/inspection/shapes/leaders.js';
import type { ClusterNodes } from '../../src/features/inspection/shapes/nodes.js';
import type { QueuePage } from '../../src/features/inspection/shapes/queues.js';
import type { LinksReport } from '../../src/features/links/shapes/links.js';
import { useNow } from '../data/clock.js';
import { cluster as clusterNow } from '../data/cluster.js';
import { usePolled } from '../data/poll.js';
import { useRights } from '../data/session.js';
import { useStore } from '../data/store.js';
import { Findings } from '../parts/findings.js';
import { Icon } from '../parts/icon.js';
import { PageHeader } from '../parts/page-header.js';
import { Stats } from '../parts/stats.js';
import { AddNode, HowToStart, RemoveNode, TransferLeadership } from './nodes/dialogs.js';
import { IfOneFails } from './nodes/if-one-fails.js';
import { LeadershipHistory } from './nodes/leadership-history.js';
import { Links } from './nodes/links.js';
import { useTimeLeft } from './nodes/log-share.js';
import { MemoryPlan } from './nodes/memory-plan.js';
import { type NodeDialog, NodeTable } from './nodes/node-table.js';
import { nodeFindings, nodeStats } from './nodes/summary.js';
import { ThisCluster } from './nodes/this-cluster.js';

const nodesMs = 1000;
const leadersMs = 1500;
const linksMs = 2000;
const queuesMs = 5000;

const dialogs = { transfer: TransferLeadership, remove: RemoveNode, start: HowToStart } as const;

interface Question {
  readonly what: NodeDialog | 'add';
  readonly id: string;
}

function OpenDialog({
  cluster,
  question,
  onClose,
}: {
  cluster: ClusterNodes;
  question: Question;
  onClose: () => void;
}) {
  if (question.what === 'add') return <AddNode cluster={cluster} onClose={onClose} />;
  const node = cluster.nodes.find(({ id }) => id === question.id);
  const About = dialogs[question.what];
  return node === undefined ? null : <About cluster={cluster} node={node} onClose={onClose} />;
}

export function Nodes() {
  const { may, mayChange } = useRights();
  const polled = usePolled<ClusterNodes>('v1/cluster/nodes', nodesMs);
  const cluster = polled.value;
  const { value: leaders } = usePolled<Leaders>('v1/cluster/leaders', leadersMs);
  const links = usePolled<LinksReport>('v1/links', linksMs).value?.links ?? [];
  const queues = usePolled<QueuePage>(may('type') ? 'v1/queues?count=10' : null, queuesMs).value;
  const isSilent = useStore(clusterNow).silentSince !== null;
  const timeLeft = useTimeLeft(cluster);
  const now = useNow();
  const [question, setQuestion] = useState<Question | null>(null);
  if (cluster === null)
    return (
      <div class="page">
        <PageHeader title="Nodes" source={polled} />
      </div>
    );
  // Old data says nothing about the cluster's health now.
  const isStale = isSilent || !polled.isLive || polled.refusal !== null;
  const findings = isStale ? [] : nodeFindings(cluster, queues, now);
  const terms = leaders?.terms ?? [];
  return (
    <div class="page">
      <PageHeader title="Nodes" source={polled}>
        {queues !== null && queues.stuck + queues.growing > 0 && (
          <a class="btn" href="#queues">
            <Icon name="queue" />
            View queues
          </a>
        )}
        {mayChange('tgcache|member') && (
          <div class="acts">
            <button class="btn" type="button" onClick={() => setQuestion({ what: 'add', id: '' })}>
              <Icon name="add" />
              Add node
            </button>
          </div>
        )}
      </PageHeader>
      <Stats stats={isStale ? [['Status', 'Unknown']] : nodeStats(cluster, findings)} />
      <Findings rows={findings} />
      <NodeTable
        cluster={cluster}
        timeLeft={timeLeft}
        onAsk={(what, id) => setQuestion({ what, id })}
      />

      <Links links={links} />
      <div class="split">
        <section class="panel" aria-labelledby="history">
          <header>
            <h2 id="history">Leadership history</h2>
          </header>
          <LeadershipHistory terms={terms} />
        </section>
        <div class="stack">
          {!isStale && cluster.leader !== null && <IfOneFails cluster={cluster} />}
          <ThisCluster cluster={cluster} newest={terms[0]} />
        </div>
      </div>
      <MemoryPlan nodes={cluster.nodes} />
      {question !== null && (
        <OpenDialog cluster={cluster} question={question} onClose={() => setQuestion(null)} />
      )}
    </div>
  );
}
