/** The sentence at the top of the page Nodes, which names what is wrong first. */
import type { ClusterNodes, NodeRow } from '../../../src/features/inspection/shapes/nodes.js';
import type { QueuePage } from '../../../src/features/inspection/shapes/queues.js';
import { about, joined } from '../../data/format.js';
import { sentencesOf } from '../queues/texts.js';
import { healthOf, type Votes, votesOf } from './health.js';

export interface Sentence {
  readonly title: string;
  readonly more: string;
}

export interface State {
  readonly cluster: ClusterNodes;
  /** Missing or null if they are not known. */
  readonly queues?: QueuePage | null;
  /** How long nodes still need to catch up, in ms. */
  readonly timeLeft: ReadonlyMap<string, number>;
  readonly now: number;
}

/** Returns the sentences about what someone has to repair, the most urgent first. */
function troublesOf({ cluster, queues }: State, { spare }: Votes): readonly string[] {
  // A user that may see the queues gets their names.
  const findings = (cluster.findings ?? []).filter(
    ({ check }) => !queues || check !== 'stuck-queue',
  );
  const mayWait = cluster.leader !== null && spare < 0;
  return [
    ...findings.flatMap(({ cause, remedy }, at) =>
      findings[at + 1]?.remedy === remedy ? [cause] : [cause, remedy],
    ),
    ...(mayWait ? ['Writes may wait: too few nodes are up to date.'] : []),
    ...(queues ? sentencesOf(queues, 'stuck') : []),
  ];
}

const numbers = ['no', 'one', 'two', 'three'];

/** Returns the title if nothing has to be repaired. */
function healthyTitle({ voters, spare }: Votes): string {
  if (voters.length === 1) return 'Healthy, but there is only one voter.';
  if (spare === 0) return 'No node can fail now.';
  const many = numbers[spare] ?? String(spare);
  return `Healthy: any ${many} ${spare === 1 ? 'node' : 'nodes'} can fail.`;
}

/** Returns why a node that responds does not fully take part in the cluster. Null if it does. */
function waitOf(node: NodeRow, leftMs: number | undefined): string | null {
  const { id, role, staysLearner } = node;
  const when = leftMs === undefined ? '' : `, in about ${about(leftMs)}`;
  const health = healthOf(node);
  if (health === 'silent' || node.says?.health?.isStuck) return null;
  if (health === 'new') return `${id} has not been started yet.`;
  if (role === 'learner' && !staysLearner)
    return `${id} has no vote until it has caught up${when}.`;
  return health === 'behind' ? `${id} is catching up${when}.` : null;
}

/** Returns which nodes each write needs. */
function needs({ cluster }: State, { voters, ready, needed, spare }: Votes): string | null {
  if (voters.length === 1) return 'With three nodes, any one can fail.';
  if (cluster.leader === null || spare < 0) return null;
  if (spare === 0) return `Each write needs ${ready.length === 2 ? 'both ' : ''}${joined(ready)}.`;
  return `Each write reaches ${needed} of ${voters.length} nodes before it is answered.`;
}

export function sentenceOf(state: State): Sentence {
  const { cluster, timeLeft, now } = state;
  const votes = votesOf(cluster);
  const [title = healthyTitle(votes), ...others] = troublesOf(state, votes);
  const facts = [
    ...others,
    ...(state.queues ? sentencesOf(state.queues, 'grows') : []),
    ...cluster.nodes.map((node) => waitOf(node, timeLeft.get(node.id))),
    ...cluster.replaced.map(({ node, by, at }) => `${by} replaced ${node} ${about(now - at)} ago.`),
    needs(state, votes),
  ];
  return { title, more: facts.filter((fact) => fact !== null).join(' ') };
}
