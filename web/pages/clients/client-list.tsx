/** The busiest clients of all nodes, with a button to disconnect each of them. */
import { useState } from 'preact/hooks';
import type { ClientPage, ClientRow } from '../../../src/features/inspection/shapes/clients.js';
import { change } from '../../data/api.js';
import { keyText } from '../../data/bytes.js';
import { useNow } from '../../data/clock.js';
import { about, count, joined, plural } from '../../data/format.js';
import { reportOutcome } from '../../data/notes.js';
import { useRights } from '../../data/session.js';
import { useCalmRows } from '../../parts/calm-rows.js';
import { Dialog } from '../../parts/dialog.js';
import { Empty } from '../../parts/empty.js';
import { FoldingTable } from '../../parts/folding-table.js';
import { Icon } from '../../parts/icon.js';
import { distinctTitles } from '../../parts/name-parts.js';

const hostOf = ({ address }: ClientRow) => address.replace(/:\d+$/, '');
const nameOf = (client: ClientRow) => `${client.name || 'unnamed'} ${hostOf(client)}`;

/** Returns what is unusual for a client: another database than 0, and subscriptions. */
function specialsOf({ database, subscriptions }: ClientRow): string {
  const inOther = database === 0 ? '' : ` database ${database}`;
  return subscriptions === 0 ? inOther : `${inOther} ${plural(subscriptions, 'channel')}`;
}

type TitleOf = (name: string) => string;

/** Says for what a client waits, and since when. */
function Waits({ wait, titleOf }: { wait: NonNullable<ClientRow['waits']>; titleOf: TitleOf }) {
  const now = useNow();
  const { command, keys, moreKeys, group, since } = wait;
  const others = moreKeys === 0 ? [] : [plural(moreKeys, keys.length === 0 ? 'key' : 'more key')];
  return (
    <span class="two whole">
      blocked for {about(now - since)} on{' '}
      <bdi>{joined([...keys.map(keyText).map(titleOf), ...others])}</bdi>
      {group !== null && (
        <>
          {' '}
          in group <bdi>{titleOf(keyText(group))}</bdi>
        </>
      )}{' '}
      ({command.toUpperCase()})
    </span>
  );
}

interface RowProps {
  readonly client: ClientRow;
  /** Shortens the names of keys and groups. */
  readonly titleOf: TitleOf;
  readonly onDisconnect: (() => void) | null;
}

function Row({ client, titleOf, onDisconnect }: RowProps) {
  const now = useNow();
  const { name, address, user, library, node, tracks, since, perSecond } = client;
  return (
    <tr role="row">
      <td role="cell" class="c-app">
        <b class={name === '' ? 'quiet-text' : undefined}>{name || 'unnamed'}</b>{' '}
        <span class="quiet-text mono" title={address}>
          {hostOf(client)}
        </span>
        <span class="quiet-text">{specialsOf(client)}</span>
        {client.waits && <Waits wait={client.waits} titleOf={titleOf} />}
      </td>
      <td role="cell" class="c-user">
        <bdi>{user}</bdi>
      </td>
      <td role="cell" class="c-lib" title={library}>
        {library}
      </td>
      <td role="cell" class="c-node">
        {node}
      </td>
      <td role="cell" class="c-near">
        {tracks ? (
          <span class="kind">
            <Icon name="near" />
            yes
          </span>
        ) : (
          <span class="quiet-text">no</span>
        )}
      </td>
      <td role="cell" class="c-since num">
        {about(now - since)}
      </td>
      <td role="cell" class="c-ops num">
        {count(perSecond)}
      </td>
      <td role="cell" class="c-end num">
        {onDisconnect !== null && (
          <button
            class="btn plain"
            type="button"
            aria-label={`Disconnect ${nameOf(client)}`}
            onClick={onDisconnect}
          >
            Disconnect…
          </button>
        )}
      </td>
    </tr>
  );
}

interface DisconnectProps {
  readonly client: ClientRow;
  readonly onClose: () => void;
  /** Called after the attempt, whatever its result. */
  readonly onChange: () => void;
}

function DisconnectDialog({ client, onClose, onChange }: DisconnectProps) {
  const end = async () => {
    onClose();
    const outcome = await change(
      'DELETE',
      `v1/clients/${encodeURIComponent(client.node)}/${client.id}`,
    );
    reportOutcome(outcome, {
      about: `disconnect ${nameOf(client)}`,
      done: 'The connection was closed.',
    });
    onChange();
  };
  return (
    <Dialog title={`Disconnect ${nameOf(client)}?`} onClose={onClose} onDo={() => void end()}>
      <p>
        This closes its connection to {client.node}. Pending commands won't get a reply. Most
        clients reconnect automatically.
      </p>
      <footer>
        <button class="btn" type="button" data-focus onClick={onClose}>
          Cancel
        </button>
        <button class="btn first removes" type="submit">
          Disconnect
        </button>
      </footer>
    </Dialog>
  );
}

const columns = [
  ['Name'],
  ['User', 'w-user'],
  ['Library', 'w-lib'],
  ['Node', 'w-n1'],
  ['Near cache', 'w-near'],
  ['Connected', 'w-since', 'num'],
  ['Commands/s', 'w-ops', 'num'],
  ['Actions', 'w-end', 'sr'],
] as const;

const idOf = ({ node, id }: ClientRow) => `${node} ${id}`;

export interface ClientListProps {
  readonly page: ClientPage;
  readonly match: string;
  readonly onMatch: (match: string) => void;
  readonly onChange: () => void;
}

export function ClientList({ page, match, onMatch, onChange }: ClientListProps) {
  const [selected, setSelected] = useState<ClientRow | null>(null);
  const { mayChange } = useRights();
  const { clients, found } = page;
  const { rows, holding } = useCalmRows(clients, idOf);
  const waited = rows.flatMap(({ waits }) => (waits ? [...waits.keys, waits.group ?? ''] : []));
  const titleOf = distinctTitles(waited.map(keyText));
  const isCut = found > clients.length;
  const none =
    page.silent.length === 0 ? 'No clients connected' : 'No clients on the reachable nodes';
  return (
    <section class="panel" aria-labelledby="who">
      <header>
        <h2 id="who">Connections</h2>
        <p>{isCut ? `top ${clients.length} of ${count(found)}` : 'busiest first'}</p>
        <div class="search end">
          <Icon name="search" />
          <input
            class="input"
            type="search"
            placeholder="Filter by name or address"
            aria-label="Filter clients"
            value={match}
            onInput={({ currentTarget }) => onMatch(currentTarget.value)}
          />
        </div>
      </header>
      {clients.length === 0 ? (
        <Empty icon="clients" title={match === '' ? none : 'No matching clients'} />
      ) : (
        <FoldingTable look="clients-table" columns={columns} sortedBy="Commands/s" {...holding}>
          {rows.map((client) => (
            <Row
              key={idOf(client)}
              client={client}
              titleOf={titleOf}
              onDisconnect={mayChange('client|kill') ? () => setSelected(client) : null}
            />
          ))}
        </FoldingTable>
      )}
      {selected !== null && (
        <DisconnectDialog client={selected} onClose={() => setSelected(null)} onChange={onChange} />
      )}
    </section>
  );
}
