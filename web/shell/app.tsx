/** The console as a whole: the frame around each page, or the login. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import { chosenShard } from '../data/chosen-shard.js';
import { cluster } from '../data/cluster.js';
import { goTo, usePlace } from '../data/route.js';
import { lostLogin, session } from '../data/session.js';
import { useShortcuts } from '../data/shortcuts.js';
import { useStore } from '../data/store.js';
import { Empty } from '../parts/empty.js';
import { LeaderLost } from './leader-lost.js';
import { Login, Relogin } from './login.js';
import { SideNavigation, TabBar, useOfferedPages } from './navigation.js';
import { Notes } from './notes.js';
import { pages } from './pages.js';
import { ShardBar, showsOneShard } from './shard-bar.js';
import { ShortcutList } from './shortcut-list.js';
import { TopLine } from './top-line.js';

const link = document.querySelector<HTMLLinkElement>('link[rel=icon]')!;
const icon = link.href;
/** The same icon in red. */
const noLeaderIcon = icon.replaceAll('2391ab', 'e0483c');

/** The browser tab also shows when no leader can be reached. */
function useTab(title: string): void {
  const { leaderlessSince } = useStore(cluster);
  const isLost = leaderlessSince !== null;
  useEffect(() => {
    document.title = `${isLost ? 'Leader unreachable · ' : ''}${title} · tgcache`;
    link.href = isLost ? noLeaderIcon : icon;
  }, [title, isLost]);
}

function Frame() {
  const offered = useOfferedPages();
  const { page } = usePlace();
  const shard = useStore(chosenShard);
  const [listed, setListed] = useState(false);
  const current = pages.find(({ name }) => name === page) ?? offered[0];
  const shortcuts = useMemo(
    () => ({
      '?': () => setListed(true),
      ...Object.fromEntries(
        offered.map(({ letter, name }) => [`g ${letter.toLowerCase()}`, () => goTo(`#${name}`)]),
      ),
    }),
    [offered.length],
  );
  useShortcuts(shortcuts);
  useTab(current?.title ?? 'No permission');
  if (current === undefined) {
    return <Empty icon="lock" title="You don't have permission to view any pages" />;
  }
  const { View } = current;
  return (
    <>
      <button class="skip" type="button" onClick={() => document.getElementById('main')?.focus()}>
        Skip to content
      </button>
      <TopLine />
      <SideNavigation current={current} />
      <main id="main" tabIndex={-1}>
        <LeaderLost page={current.name} />
        <ShardBar page={current.name} />
        {offered.includes(current) ? (
          <View key={`${current.name} ${showsOneShard(current.name) ? shard : shard !== null}`} />
        ) : (
          <Empty
            icon="lock"
            title={`You don't have permission to view the ${current.title} page`}
            more={`It requires permission to run ${current.needs.replace('|', ' ').toUpperCase()}.`}
          />
        )}
      </main>
      <TabBar current={current} />
      <Notes />
      {listed && <ShortcutList onClose={() => setListed(false)} />}
    </>
  );
}

export function App() {
  const now = useStore(session);
  const lost = useStore(lostLogin);
  useEffect(() => {
    document.body.className = now.kind === 'out' ? 'login' : 'app';
  }, [now.kind]);
  if (now.kind === 'in') {
    return (
      <>
        <Frame />
        {lost !== null && <Relogin lost={lost} />}
      </>
    );
  }
  if (now.kind === 'out') return <Login {...now} />;
  if (now.kind === 'unreachable') {
    return (
      <main>
        <Empty
          icon="silent"
          isBad
          title="Can't reach this node"
          more="The cluster's state is unknown. Retrying… You can also try another node."
        />
      </main>
    );
  }
  return null;
}
