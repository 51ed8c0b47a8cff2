/** The state of the cluster in one line, on every page: its nodes, the leader, and problems. */
import type { ClusterShape } from '../../src/features/http/shapes/cluster.js';
import { useNow } from '../data/clock.js';
import {
  type ClusterNow,
  candidateOf,
  cluster,
  type NodeState,
  shortNames,
  stateOf,
} from '../data/cluster.js';
import { about } from '../data/format.js';
import { linkTo } from '../data/route.js';
import { changeUser, logOut, readOnlyMode, session, setReadOnlyMode } from '../data/session.js';
import { chooseShard, shardNames } from '../data/shards.js';
import { useStore } from '../data/store.js';
import { switchTheme } from '../data/theme.js';
import { Icon } from '../parts/icon.js';

const nodeStates: Readonly<
  Record<NodeState, readonly [style: string, icon: string, text: string]>
> = {
  leads: ['leads', 'leader', 'is the leader'],
  ok: ['', 'ok', 'is up to date'],
  loading: ['behind', 'behind', 'is loading its data'],
  behind: ['behind', 'behind', 'is catching up'],
  silent: ['silent', 'silent', 'is unreachable'],
};
const asks = ['asks', 'vote', 'is requesting votes'] as const;
const unknown = ['unknown', 'not-known', 'is in an unknown state'] as const;

interface PeersProps {
  readonly view: ClusterShape;
  /** Whether no node responds. */
  readonly isSilent: boolean;
  readonly candidate: string | null;
}

function Peers({ view, isSilent, candidate }: PeersProps) {
  const names = shortNames(view.members.map(({ id }) => id));
  return (
    <span class="peers">
      {view.members.map(({ id }) => {
        const known = id === candidate ? asks : nodeStates[stateOf(view, id)];
        const [style, icon, text] = isSilent ? unknown : known;
        return (
          <span class={`peer ${style}`} key={id} title={`${id} ${text}`}>
            <Icon name={icon} />
            <span>{names.get(id)}</span>
          </span>
        );
      })}
    </span>
  );
}

/** Describes the nodes other than the leader. */
function describeOthers(view: ClusterShape): string {
  const of = (state: NodeState) =>
    view.members
      .filter(({ id }) => stateOf(view, id) === state)
      .map(({ id }) => id)
      .join(', ');
  if (of('silent') !== '') return `Unreachable: ${of('silent')}`;
  if (of('loading') !== '') return `Loading data: ${of('loading')}`;
  if (of('behind') !== '') return `Catching up: ${of('behind')}`;
  return view.members.length === 1 ? 'Single node' : 'All nodes up to date';
}

function Status({ view, leaderlessSince, silentSince, asOf }: ClusterNow) {
  const now = useNow();
  if (silentSince !== null) {
    return (
      <span class="strip-text">
        <b>Disconnected</b> for {about(now - Math.max(asOf, silentSince))}
      </span>
    );
  }
  if (view === null) return null;
  if (leaderlessSince !== null && stateOf(view, view.node) === 'loading') {
    return (
      <span class="strip-text">
        <b>Loading data: {view.node}</b>
      </span>
    );
  }
  if (leaderlessSince !== null) {
    return (
      <span class="strip-text">
        <b>Leader unreachable</b>
        <span class="only-wide">
          {' '}
          from {view.node} for at least {about(now - leaderlessSince)}
        </span>
      </span>
    );
  }
  return (
    <span class="strip-text">
      <b>Leader: {view.leader}</b>
      <span class="only-wide"> · {describeOthers(view)}</span>
    </span>
  );
}

function UserMenu() {
  const now = useStore(session);
  const isReadOnly = useStore(readOnlyMode);
  if (now.kind !== 'in') return null;
  const { user, hasPassword } = now.me;
  return (
    <>
      <button class="btn only-wide" type="button" popovertarget="me">
        <Icon name="user" />
        {user}
      </button>
      <div class="menu" id="me" popover="auto">
        <p>
          <b>{user}</b>{' '}
          {hasPassword ? 'is an ACL user.' : "doesn't need a password on this machine."}
        </p>
        <label class="check">
          <input
            type="checkbox"
            checked={isReadOnly}
            onChange={(event) => setReadOnlyMode(event.currentTarget.checked)}
          />
          <span>Read-only mode</span>
        </label>
        <button
          class="btn"
          type="button"
          onClick={() => (hasPassword ? void logOut() : changeUser())}
        >
          {hasPassword ? 'Log out' : 'Log in as another user'}
        </button>
      </div>
    </>
  );
}

export function TopLine() {
  const now = useStore(cluster);
  const { own } = useStore(shardNames);
  const isLost = now.leaderlessSince !== null || now.silentSince !== null;
  return (
    <header class="top">
      <a class="brand" href="#keys" aria-label="tgcache: keys">
        <i class="icon mark i-mark" />
        <span>tgcache</span>
      </a>
      <a
        class={isLost ? 'strip none' : 'strip'}
        href={linkTo('nodes')}
        onClick={() => chooseShard(own)}
        aria-live="polite"
        // The link has no text before the first response, and without permission.
        aria-label={now.view === null && !isLost ? 'Nodes' : undefined}
      >
        {own !== null && <span class="strip-text only-wide">Shard {own}</span>}
        {now.view !== null && (
          <Peers
            view={now.view}
            isSilent={now.silentSince !== null}
            candidate={candidateOf(now.nodes)?.node ?? null}
          />
        )}
        <Status {...now} />
      </a>
      <div class="top-end">
        <button
          class="icon-btn"
          type="button"
          aria-label="Switch theme"
          onClick={() => switchTheme()}
        >
          <Icon name="theme" />
        </button>
        <UserMenu />
      </div>
    </header>
  );
}
