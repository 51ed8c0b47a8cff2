/** The sentence at the top of the page Nodes, which names what is wrong first. */
import type { Eviction } from '../../../src/features/inspection/shapes/eviction.js';
import type { ClusterNodes, NodeRow } from '../../../src/features/inspection/shapes/nodes.js';
import type { QueuePage } from '../../../src/features/inspection/shapes/queues.js';
import type { LinkStatus } from '../../../src/features/links/shapes/links.js';
import { about, joined, size } from '../../data/format.js';
import { evictedJobs, evictedJobsAdvice, whyRejected } from '../eviction/texts.js';
import { sentencesOf } from '../queues/texts.js';
import { hasLittleDisk, healthOf, lastContactOf, type Votes, votesOf } from './health.js';

export interface Sentence {
  readonly title: string;
  readonly more: string;
}

export interface State {
  readonly cluster: ClusterNodes;
  readonly links: readonly LinkStatus[];
  /** The use of the memory. Null if it is not known. */
  readonly eviction: Eviction | null;
  /** Missing or null if they are not known. */
  readonly queues?: QueuePage | null;
  /** How long nodes still need to catch up, in ms. */
  readonly timeLeft: ReadonlyMap<string, number>;
  readonly now: number;
}

// The same limits as in examples/prometheus/alerts.yml.
const linkBehindMs = 30_000;
const backupAgeMsMax = 2 * 86_400_000;
const clockMs = 2000;
const diskAlertPercent = 15;
/** With less free space, no file can be written. */
const diskBytesMin = 1024 * 1024;

function contactTrouble(node: NodeRow, now: number): string | null {
  if (healthOf(node) !== 'silent') return null;
  const since = lastContactOf(node);
  return since === null
    ? `${node.id} is unreachable.`
    : `${node.id} has been unreachable for ${about(now - since)}.`;
}

function linkTrouble({ name, state, behindMs, server }: LinkStatus): string | null {
  if (state === 'waits') return `The link ${name} is ${server ? 'refused' : 'interrupted'}.`;
  if (state === 'paused') return `The link ${name} is paused.`;
  const isLate = state === 'follows' && (behindMs ?? 0) > linkBehindMs;
  return isLate ? `The link ${name} is ${about(behindMs!)} behind.` : null;
}

function backupTrouble({ id, says }: NodeRow): string | null {
  const ageMs = says?.backupAgeMs ?? 0;
  return ageMs > backupAgeMsMax ? `${id} has written no backup for ${about(ageMs)}.` : null;
}

function certificateTrouble({ id, says }: NodeRow, now: number): string | null {
  const due = (says?.certificates ?? []).filter(({ isDue }) => isDue);
  if (due.length === 0) return null;
  const leftMs = Math.min(...due.map(({ expiresAtMs }) => expiresAtMs)) - now;
  const when = leftMs > 0 ? `expires in ${about(leftMs)}` : 'has expired';
  return `A certificate of ${id} ${when}.`;
}

function diskTrouble({ id, says }: NodeRow): string | null {
  if (!says?.disk || !hasLittleDisk(says.disk)) return null;
  const { freeBytes } = says.disk;
  return freeBytes < diskBytesMin
    ? `The disk of ${id} is full.`
    : `The disk of ${id} has only ${size(freeBytes)} left.`;
}

/** Explains the alert for a disk that still has too much space to be named in the title. */
function diskWarning({ id, says }: NodeRow): string | null {
  if (!says?.disk || hasLittleDisk(says.disk)) return null;
  const isLow = says.disk.freeBytes * 100 < says.disk.totalBytes * diskAlertPercent;
  return isLow ? `Less than ${diskAlertPercent}% of the disk of ${id} is free.` : null;
}

function clockTrouble({ id, says }: NodeRow): string | null {
  const aheadMs = says?.clockAheadMs ?? 0;
  if (Math.abs(aheadMs) < clockMs) return null;
  return `The clock of ${id} is ${about(Math.abs(aheadMs))} ${aheadMs > 0 ? 'fast' : 'slow'}.`;
}

/** Returns one sentence for each thing that someone has to repair, the most urgent first. */
function troublesOf(state: State, { spare }: Votes): readonly string[] {
  const { cluster, links, eviction, now } = state;
  const { nodes, leader } = cluster;
  const all = [
    leader === null ? 'No leader: writes wait.' : null,
    leader !== null && spare < 0 ? 'Writes may wait: too few nodes are up to date.' : null,
    ...nodes.map((node) => contactTrouble(node, now)),
    eviction === null ? null : whyRejected(eviction),
    eviction === null ? null : evictedJobs(eviction),
    ...nodes.map(diskTrouble),
    ...nodes.map(({ id, says }) => (says?.memory?.warning ? `${id} has too little memory.` : null)),
    ...links.map(linkTrouble),
    ...nodes.map((node) => certificateTrouble(node, now)),
    ...nodes.map(backupTrouble),
    ...nodes.map(clockTrouble),
    ...(state.queues ? sentencesOf(state.queues, 'stuck') : []),
  ];
  return all.filter((each) => each !== null);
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
  if (health === 'silent') return null;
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
    cluster.nodes.some((node) => healthOf(node) === 'silent')
      ? 'If a node has stopped, for example with a full disk, the log of its process says why.'
      : null,
    state.eviction === null ? null : evictedJobsAdvice(state.eviction),
    ...cluster.nodes.map(diskWarning),
    ...(state.queues ? sentencesOf(state.queues, 'grows') : []),
    ...cluster.nodes.map((node) => waitOf(node, timeLeft.get(node.id))),
    ...cluster.replaced.map(({ node, by, at }) => `${by} replaced ${node} ${about(now - at)} ago.`),
    needs(state, votes),
  ];
  return { title, more: facts.filter((fact) => fact !== null).join(' ') };
}
