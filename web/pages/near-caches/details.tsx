/** One application: what it reports, which keys it holds, and its last notifications. */
import type {
  NearApplication,
  ToldKey,
} from '../../../src/features/inspection/shapes/near-caches.js';
import { clock, count, plural, size } from '../../data/format.js';
import { Bar } from '../../parts/bar.js';
import { DistinctNames } from '../../parts/distinct-names.js';
import { KeyName } from '../../parts/key-name.js';
import { folderText, percent, prefixText, readsOf, titleOf, within } from './texts.js';

const reasons: Readonly<Record<NonNullable<ToldKey['why']>, string>> = {
  changed: 'changed',
  deleted: 'deleted',
  expired: 'expired',
  evicted: 'evicted',
  flushed: 'deleted',
  forgotten: 'no longer tracked',
};

/** What the application reports about its near cache. */
function Report({ app: { reads, bytes, versions } }: { app: NearApplication }) {
  if (reads === null)
    return <p class="quiet-text">This application doesn't report its hit ratio.</p>;
  const facts = [
    ['Hit ratio', `${percent(reads.nearShare)} ${readsOf(reads)}`],
    ['Invalidation delay', reads.lagMs === null ? null : within(reads.lagMs)],
    ['Memory', bytes === null ? null : size(bytes)],
    ['Version', versions.join(', ') || null],
  ] as const;
  return (
    <dl class="facts">
      {facts.map(
        ([name, text]) =>
          text !== null && (
            <>
              <dt>{name}</dt>
              <dd>{text}</dd>
            </>
          ),
      )}
    </dl>
  );
}

function CachedKeys({ app }: { app: NearApplication }) {
  const { folders, keys } = app;
  const others = app.prefixes.filter((each) => !folders.some(({ folder }) => folder === each));
  return (
    <>
      {folders.length > 0 && (
        <>
          <p class="label">Cached keys</p>
          <ul class="holds">
            {folders.map(({ folder, keys: some }) => (
              <li key={folder}>
                <code>{folderText(folder)}</code>
                <span>{count(some)}</span>
                <Bar parts={[{ share: some / keys }]} />
              </li>
            ))}
          </ul>
        </>
      )}
      {others.length > 0 && (
        <>
          <p class="label">Subscribed prefixes</p>
          <ul class="holds">
            {others.map((prefix) => (
              <li key={prefix}>
                <code>{prefixText(prefix)}</code>
              </li>
            ))}
          </ul>
        </>
      )}
    </>
  );
}

/** Number of characters of a name that fit next to the reason. */
const nameChars = 24;

function LastNotifications({ told }: { told: readonly ToldKey[] }) {
  if (told.length === 0) return <p class="quiet-text">No changes yet.</p>;
  return (
    <>
      <p class="label">Recent changes</p>
      <DistinctNames keys={told.flatMap(({ key }) => key ?? [])} fits={nameChars}>
        <ul class="fact-list plain">
          {told.map(({ key, why, timeMs }, at) => (
            <li key={`${timeMs} ${at}`}>
              <time class="mono">{clock(timeMs)}</time>
              <span>
                {key === null ? 'all keys' : <KeyName id={key} />}{' '}
                {why === null ? 'changed' : reasons[why]}
              </span>
            </li>
          ))}
        </ul>
      </DistinctNames>
    </>
  );
}

export function Details({ app }: { app: NearApplication }) {
  const [first, ...others] = app.addresses;
  const last = others.at(-1);
  return (
    <section class="panel" aria-labelledby="one">
      <header>
        <h2 id="one">{titleOf(app)}</h2>
        <p>
          {plural(app.instances, 'instance')}, {first}
          {last === undefined ? '' : ` to ${last}`}
        </p>
      </header>
      <div class="in">
        <Report app={app} />
        <CachedKeys app={app} />
        <LastNotifications told={app.lastTold} />
      </div>
    </section>
  );
}
