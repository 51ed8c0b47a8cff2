/** The page Clients: the clients of all nodes, their memory, and commands that were slow. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { ClientPage, SlowCommandPage } from '../../src/features/inspection/shapes/clients.js';
import { count, plural, took } from '../data/format.js';
import { usePolled } from '../data/poll.js';
import { linkTo } from '../data/route.js';
import { useRights } from '../data/session.js';
import { Empty } from '../parts/empty.js';
import { PageSummary } from '../parts/page-summary.js';
import { ClientList } from './clients/client-list.js';
import { ClientsMemory } from './clients/clients-memory.js';
import { type Order, SlowCommands } from './clients/slow-commands.js';

const clientsEveryMs = 2000;
const slowEveryMs = 5000;
const setting = 'slowlog-log-slower-than';

function titleOf({ total, silent }: ClientPage, slow: SlowCommandPage | null): string {
  const none = silent.length === 0 ? 'No clients.' : 'No clients at the nodes that respond.';
  const clients = total === 0 ? none : `${plural(total, 'client')}.`;
  if (slow === null) return clients;
  if (slow.lately === 0) return `${clients} No slow commands in the last hour.`;
  return `${clients} ${plural(slow.lately, 'slow command')} in the last hour.`;
}

function slowerThan(us: number): string {
  if (us < 0) return 'nothing';
  return us === 0 ? 'everything' : `over ${took(us / 1000)}`;
}

/** The setting can be different at each node. */
function slowMeans({ slowerThanUs }: SlowCommandPage): string {
  const nodes = new Map<string, string[]>();
  for (const [node, us] of Object.entries(slowerThanUs)) {
    const text = slowerThan(us);
    nodes.set(text, [...(nodes.get(text) ?? []), node]);
  }
  const texts = [...nodes].map(([text, some]) => `${text} at ${some.join(' and ')}`);
  return nodes.size === 1 ? [...nodes.keys()].join('') : texts.join(', ');
}

function More({ clients, slow }: { clients: ClientPage; slow: SlowCommandPage | null }) {
  const { silent, most, found } = clients;
  return (
    <>
      {most != null && (
        <>
          <bdi>{most.name || 'unnamed'}</bdi> at {most.host} has {count(most.connections)} of{' '}
          {count(found)} connections.{' '}
        </>
      )}
      {silent.length > 0 && `Clients of ${silent.join(', ')} are missing. `}
      {slow !== null && (
        <>
          Logged as slow:{' '}
          <a href={linkTo('commands', { line: `CONFIG GET ${setting}` })} title={setting}>
            {slowMeans(slow)}
          </a>
          . Network time does not count.
        </>
      )}
    </>
  );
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
  const { value: clients, refusal, refresh } = polled;
  if (clients === null) {
    return (
      <div class="page">
        <PageSummary title="Clients" isLoading={refusal === null} />
        {refusal !== null && (
          <Empty icon="warn" isBad title="Clients could not be loaded" more={refusal} />
        )}
      </div>
    );
  }
  return (
    <div class="page">
      <PageSummary title={titleOf(clients, slow)} more={<More clients={clients} slow={slow} />} />
      {children}
      <ClientsMemory nodes={clients.memory ?? []} />
      <ClientList page={clients} match={match} onMatch={setMatch} onChange={refresh} />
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
