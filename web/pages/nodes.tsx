/**
 * The page Nodes: the state of each node, the impact of failures, the last leaders, and changes of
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
import { Empty } from '../parts/empty.js';
import { Icon } from '../parts/icon.js';
import { PageSummary } from '../parts/page-summary.js';
import { AddNode, HowToStart, RemoveNode, TransferLeadership } from './nodes/dialogs.js';
import { IfOneFails } from './nodes/if-one-fails.js';
import { LeadershipHistory } from './nodes/leadership-history.js';
import { Links } from './nodes/links.js';
import { useTimeLeft } from './nodes/log-share.js';
import { MemoryPlan } from './nodes/memory-plan.js';
import { type NodeDialog, NodeTable } from './nodes/node-table.js';
import { Notices } from './nodes/notices.js';
import { sentenceOf } from './nodes/sentence.js';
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
  const { value: cluster, refusal } = usePolled<ClusterNodes>('v1/cluster/nodes', nodesMs);
  const { value: leaders } = usePolled<Leaders>('v1/cluster/leaders', leadersMs);
  const links = usePolled<LinksReport>('v1/links', linksMs).value?.links ?? [];
  const queues = usePolled<QueuePage>(may('type') ? 'v1/queues?count=10' : null, queuesMs).value;
  const isSilent = useStore(clusterNow).silentSince !== null;
  const timeLeft = useTimeLeft(cluster);
  const now = useNow();
  const [question, setQuestion] = useState<Question | null>(null);
  if (cluster === null) {
    return refusal === null ? null : (
      <Empty icon="lock" title="Nodes could not be loaded" more={refusal} />
    );
  }
  const { title, more } = isSilent
    ? { title: 'The state of the nodes is unknown.', more: 'This is their last known state.' }
    : sentenceOf({ cluster, queues, timeLeft, now });
  const terms = leaders?.terms ?? [];
  return (
    <div class="page">
      <PageSummary title={title} more={more}>
        {queues !== null && queues.stuck + queues.growing > 0 && (
          <a class="btn" href="#queues">
            <Icon name="queue" />
            Show the queues
          </a>
        )}
        {mayChange('tgcache|member') && (
          <div class="acts">
            <button class="btn" type="button" onClick={() => setQuestion({ what: 'add', id: '' })}>
              <Icon name="add" />
              Add a node
            </button>
          </div>
        )}
      </PageSummary>
      <NodeTable
        cluster={cluster}
        timeLeft={timeLeft}
        onAsk={(what, id) => setQuestion({ what, id })}
      />
      <Notices cluster={cluster} />
      <Links links={links} />
      <div class="split">
        <section class="panel" aria-labelledby="history">
          <header>
            <h2 id="history">Leadership history</h2>
          </header>
          <LeadershipHistory terms={terms} />
        </section>
        <div class="stack">
          {!isSilent && <IfOneFails cluster={cluster} />}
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
