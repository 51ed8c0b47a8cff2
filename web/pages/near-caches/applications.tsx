/** A row for each application: its hit ratio, its keys, and how soon it is notified of changes. */
import type {
  NearApplication,
  NearCaches,
} from '../../../src/features/inspection/shapes/near-caches.js';
import { shortNames } from '../../data/cluster.js';
import { about, count, plural } from '../../data/format.js';
import { linkTo, usePlace } from '../../data/route.js';
import { Bar } from '../../parts/bar.js';
import { FoldingTable } from '../../parts/folding-table.js';
import { Icon } from '../../parts/icon.js';
import { Details } from './details.js';
import { folderText, keysOf, percent, prefixText, readsOf, titleOf, within } from './texts.js';

/**
 * Applications that poll for changes are always a little behind. Only a greater delay is reported.
 */
const lateMs = 5000;

function Instances({ app: { instances, address } }: { app: NearApplication }) {
  const from = address === null ? '' : `, ${address}`;
  return (
    <span class="two">
      {plural(instances, 'instance')}
      {from}
    </span>
  );
}

/** How soon the application is notified of changes, as far as this is known. */
function Delay({ app: { fills, reads, behindMs, told } }: { app: NearApplication }) {
  const isLate = behindMs !== null && behindMs > lateMs;
  if (fills || isLate) {
    return (
      <span class="pill wait">
        <Icon name="again" />
        {fills ? 'loading' : `${about(behindMs!)} behind`}
      </span>
    );
  }
  if (reads?.lagMs != null) return <>{within(reads.lagMs)}</>;
  return <>{behindMs === null ? `${count(told)} sent` : 'immediate'}</>;
}

function Share({ app: { reads, folders, prefixes } }: { app: NearApplication }) {
  if (reads === null) {
    const held = folders.map(({ folder }) => folderText(folder));
    const received = prefixes.map(prefixText);
    return (
      <>
        <span class="quiet-text">hit ratio not reported</span>
        <span class="two mono">{(held.length > 0 ? held : received).slice(0, 4).join(' ')}</span>
      </>
    );
  }
  return (
    <div class="share">
      <span>
        <b>{percent(reads.nearShare)}</b> <span class="quiet-text">{readsOf(reads)}</span>
      </span>
      <Bar parts={[{ share: reads.nearShare, tone: 'accent' }]} />
    </div>
  );
}

interface RowProps {
  readonly app: NearApplication;
  readonly isChosen: boolean;
  readonly names: ReadonlyMap<string, string>;
}

function Row({ app, isChosen, names }: RowProps) {
  return (
    <tr role="row" aria-selected={isChosen}>
      <td role="cell" class="c-app">
        <a class="row" href={linkTo('near', { name: app.name, address: app.address })}>
          <b>{titleOf(app)}</b>
        </a>
        <Instances app={app} />
      </td>
      <td role="cell" class="c-share">
        <Share app={app} />
      </td>
      <td role="cell" class="c-keys num">
        {keysOf(app)}
        <span class="only-phone quiet-text"> keys</span>
      </td>
      <td role="cell" class="c-lag num">
        <Delay app={app} />
      </td>
      <td role="cell" class="c-node">
        {app.nodes.map((id) => names.get(id) ?? id).join(', ')}
      </td>
    </tr>
  );
}

const columns = [
  ['Application', 'w-app'],
  ['Hit ratio'],
  ['Keys', 'w-keys', 'num'],
  ['Invalidation', 'w-lag', 'num', 'How quickly the application learns of changes'],
  ['Node', 'w-node'],
] as const;

export function Applications({ all }: { all: NearCaches }) {
  const { words } = usePlace();
  const { applications } = all;
  const isChosen = ({ name, address }: NearApplication) =>
    name === (words.get('name') ?? '') && address === words.get('address');
  const chosen = applications.find(isChosen) ?? applications[0]!;
  const names = shortNames([...new Set(applications.flatMap(({ nodes }) => nodes))]);
  return (
    <div class="split">
      <section class="panel" aria-label="Applications">
        <FoldingTable look="roomy near-table" columns={columns}>
          {applications.map((app) => (
            <Row
              key={`${app.address} ${app.name}`}
              app={app}
              isChosen={app === chosen}
              names={names}
            />
          ))}
        </FoldingTable>
      </section>
      <Details app={chosen} />
    </div>
  );
}
