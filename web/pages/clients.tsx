/** The Clients page: the clients of all nodes, their memory, and commands that were slow. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { ClientPage, SlowCommandPage } from '../../src/features/inspection/shapes/clients.js';
import { count, took } from '../data/format.js';
import { usePolled } from '../data/poll.js';
import { linkTo } from '../data/route.js';
import { useRights } from '../data/session.js';
import type { Stat } from '../data/summary.js';
import { PageHeader } from '../parts/page-header.js';
import { Stats } from '../parts/stats.js';
import { ClientList } from './clients/client-list.js';
import { ClientsMemory } from './clients/clients-memory.js';
import { type Order, SlowCommands } from './clients/slow-commands.js';

const clientsEveryMs = 2000;
const slowEveryMs = 5000;
const setting = 'slowlog-log-slower-than';

function thresholdText(us: number): string {
  if (us < 0) return 'off';
  return us === 0 ? 'all commands' : took(us / 1000);
}

/** The setting can be different on each node. */
function Threshold({ slow: { slowerThanUs } }: { slow: SlowCommandPage }) {
  const all = Object.entries(slowerThanUs).map(([node, us]) => [node, thresholdText(us)]);
  const isSame = all.every(([, text]) => text === all[0]![1]);
  return (
    <div>
      <dt>Slow log threshold</dt>
      <dd>
        <a href={linkTo('commands', { line: `CONFIG GET ${setting}` })} title={setting}>
          {isSame ? all[0]?.[1] : all.map((pair) => pair.join(': ')).join(', ')}
        </a>
      </dd>
    </div>
  );
}

function statsOf({ total, most }: ClientPage, slow: SlowCommandPage | null): readonly Stat[] {
  const top = most && `${most.name || 'unnamed'}, ${most.host}`;
  return [
    ['Connected clients', count(total)],
    ['Most connections', most ? count(most.connections) : null, top ?? ''],
    ['Slow commands', slow && count(slow.lately), 'last hour'],
  ];
}

interface PageProps {
  /** Null before the first response, or if the user has no permission. */
  readonly slow: SlowCommandPage | null;
  readonly children?: ComponentChildren;
}

function Page({ slow, children }: PageProps) {
  const [match, setMatch] = useState('');
  const words = new URLSearchParams({ match });
  const polled = usePolled<ClientPage>(`v1/clients?${words}`, clientsEveryMs);
  const { value: clients, refresh } = polled;
  return (
    <div class="page">
      <PageHeader title="Clients" source={polled} silent={clients?.silent} />
      {clients !== null && (
        <>
          <Stats stats={statsOf(clients, slow)}>{slow !== null && <Threshold slow={slow} />}</Stats>
          <ClientList page={clients} match={match} onMatch={setMatch} onChange={refresh} />
          {children}
          <ClientsMemory nodes={clients.memory} />
        </>
      )}
    </div>
  );
}

function WithSlowCommands() {
  const [order, setOrder] = useState<Order>('newest');
  const { value } = usePolled<SlowCommandPage>(`v1/slow-commands?order=${order}`, slowEveryMs);
  const isShown = value !== null && value.total > 0;
  return (
    <Page slow={value}>
      {isShown && <SlowCommands page={value} order={order} onOrder={setOrder} />}
    </Page>
  );
}

export function Clients() {
  const { may } = useRights();
  return may('slowlog|get') ? <WithSlowCommands /> : <Page slow={null} />;
}
