/**
 * The state of the cluster that the top line shows. It is requested every second, and more often
 * while there is no leader. If no node responds, the last state stays, with its time.
 */
import type { ClusterShape } from '../../src/features/http/shapes/cluster.js';
import type { Candidacy, ClusterNodes } from '../../src/features/inspection/shapes/nodes.js';
import { ResponseError, readJson, readSoon, setOtherSites, soonMsMax } from './api.js';
import { announceNewLeader } from './leaders.js';
import { endSession, session } from './session.js';
import { Store } from './store.js';

export interface ClusterNow {
  /** The newest response. Null before the first one, or if the user has no permission. */
  readonly view: ClusterShape | null;
  /** Time of that response in Unix ms. */
  readonly asOf: number;
  /**
   * Unix ms since when this page has seen no leader that responds. Null if there is one. The outage
   * may have begun before the page was opened, or while no node responded.
   */
  readonly leaderlessSince: number | null;
  /** State of each node, while there is no leader. */
  readonly nodes: ClusterNodes | null;
  /** Unix ms since when no node responds. Null if one does. */
  readonly silentSince: number | null;
}

/** Explains why controls that write are disabled. */
export const noLeaderHint = "Editing is disabled because this node can't reach a leader.";

const everyMs = 1000;
const urgentMs = 300;
const hiddenMs = 10_000;

export const cluster = new Store<ClusterNow>({
  view: null,
  asOf: 0,
  leaderlessSince: null,
  nodes: null,
  silentSince: null,
});

function leaderlessSince({ leader, silentLeader }: ClusterShape, now: number): number | null {
  if (leader !== null && silentLeader === null) return null;
  return cluster.value.leaderlessSince ?? now - (silentLeader?.ms ?? 0);
}

/** The nodes are requested in parallel with the cluster, as one that hangs delays the response. */
let isRefreshingNodes = false;

async function refreshNodes(): Promise<void> {
  if (isRefreshingNodes) return;
  isRefreshingNodes = true;
  const nodes = await readJson<ClusterNodes>('v1/cluster/nodes', { shard: null }).catch(() => null);
  isRefreshingNodes = false;
  if (cluster.value.leaderlessSince !== null) cluster.set({ ...cluster.value, nodes });
}

/** The newest term that this page has seen. Null before the first response. */
let knownTerm: number | null = null;

async function refresh(): Promise<void> {
  const { value } = cluster;
  const now = Date.now();
  const sentIn = session.value;
  try {
    const view = await readSoon<ClusterShape>('v1/cluster');
    setOtherSites(view.members.flatMap(({ httpAddress }) => httpAddress ?? []));
    const since = leaderlessSince(view, now);
    const nodes = since === null ? null : cluster.value.nodes;
    cluster.set({ view, asOf: Date.now(), leaderlessSince: since, nodes, silentSince: null });
    if (since !== null) return void refreshNodes();
    if (knownTerm !== null && view.term > knownTerm) void announceNewLeader(view.term);
    knownTerm = view.term;
  } catch (error) {
    if (!(error instanceof ResponseError)) {
      // The request may have begun long ago, before the machine was asleep.
      const since = Math.max(now, Date.now() - soonMsMax);
      return cluster.set({ ...value, silentSince: value.silentSince ?? since });
    }
    // An error response also shows that the node is alive.
    const view = error.status === 403 ? null : value.view;
    cluster.set({ ...value, view, asOf: Date.now(), silentSince: null });
    // The user may have logged in since the request was sent.
    if (error.status === 401 && session.value === sentIn) endSession();
  }
}

/** Runs until the page is closed. */
export async function followCluster(): Promise<never> {
  let wake = () => {};
  document.addEventListener('visibilitychange', () => wake());
  for (;;) {
    await refresh();
    const { leaderlessSince, silentSince } = cluster.value;
    const isUrgent = leaderlessSince !== null || silentSince !== null;
    const ms = document.hidden ? hiddenMs : isUrgent ? urgentMs : everyMs;
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, ms);
      wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}

/** A node that lacks at most this many entries is up to date: some are always in flight. */
const inFlightMax = 100;

export type NodeState = 'leads' | 'ok' | 'loading' | 'behind' | 'silent';

export function stateOf(view: ClusterShape, id: string): NodeState {
  const member = view.members.find((each) => each.id === id);
  if (member === undefined || !member.connected) return 'silent';
  if (view.silentLeader?.node === id) return 'silent';
  if (view.leader === id) return 'leads';
  if (member.readiness === 'loading') return 'loading';
  const isBehind = member.readiness === 'behind' || view.commitIndex - member.offset > inFlightMax;
  return isBehind ? 'behind' : 'ok';
}

export interface Candidate extends Candidacy {
  readonly node: string;
}

/** Returns the candidate in the newest term. Null if no node requests votes. */
export function candidateOf(nodes: ClusterNodes | null): Candidate | null {
  const all = (nodes?.nodes ?? []).flatMap(({ id, says }) => {
    const candidacy = says?.standing?.candidacy ?? null;
    return candidacy === null ? [] : [{ ...candidacy, node: id }];
  });
  return all.sort((a, b) => b.term - a.term || Number(a.isTrial) - Number(b.isTrial))[0] ?? null;
}

/** Returns node names without their common prefix: cache-a1 and cache-b1 become a1 and b1. */
export function shortNames(ids: readonly string[]): ReadonlyMap<string, string> {
  const [first = '', ...others] = ids;
  let common = first.lastIndexOf('-') + 1;
  while (common > 0 && !others.every((id) => id.startsWith(first.slice(0, common)))) {
    common = first.lastIndexOf('-', common - 2) + 1;
  }
  return new Map(ids.map((id) => [id, others.length === 0 ? id : id.slice(common)]));
}
