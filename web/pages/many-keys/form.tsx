/** The form for a bulk action: the keys, the action, their number, and the confirmation. */
import { useEffect, useState } from 'preact/hooks';
import type { JobAction } from '../../../src/features/inspection/shapes/jobs.js';
import { keyOfText } from '../../data/bytes.js';
import { cluster, noLeaderHint } from '../../data/cluster.js';
import { count, msOfText, plural, size } from '../../data/format.js';
import { reportOutcome } from '../../data/notes.js';
import { useRights } from '../../data/session.js';
import { scopeText } from '../../data/shards.js';
import { useStore } from '../../data/store.js';
import { DistinctNames } from '../../parts/distinct-names.js';
import { DownloadLink } from '../../parts/download-link.js';
import { Icon } from '../../parts/icon.js';
import { KeyName } from '../../parts/key-name.js';
import { MissingShards } from '../../parts/missing-shards.js';
import { TtlInput, ttlError } from '../../parts/ttl-input.js';
import { Databases } from '../keys/databases.js';
import { type Action, actions, offeredActions } from './actions.js';
import { beginJobs } from './all-jobs.js';
import { type Chosen, type Counted, holdersOf, queryOf } from './counted.js';
import { ImportFile } from './import-file.js';

function Holders({ chosen }: { chosen: Chosen }) {
  const [holders, setHolders] = useState<readonly string[]>([]);
  useEffect(() => {
    let isLeft = false;
    holdersOf(chosen).then(
      (found) => isLeft || setHolders(found),
      // This information is optional.
      () => {},
    );
    return () => {
      isLeft = true;
    };
  }, [chosen]);
  if (holders.length === 0) return null;
  const who = holders.length === 1 ? 'application has' : 'applications have';
  return (
    <li>
      <Icon name="near" />
      <span>
        <b>{holders.length}</b> {who} some of them in a near cache:{' '}
        <a href="#near">{holders.join(', ')}</a>
      </span>
    </li>
  );
}

/** Number of characters of a name that fit, also on a phone. */
const sampleChars = 36;

function Figures({ counted }: { counted: Counted }) {
  const { may } = useRights();
  const { keys, bytes, soonGone, usedMost, samples, chosen } = counted;
  return (
    <>
      <p class="count">
        {count(keys)}{' '}
        <small>
          {keys === 1 ? 'key' : 'keys'}, {size(bytes)}
        </small>
      </p>
      {keys > 0 && (
        <ul class="fact-list plain">
          <li>
            <Icon name="time" />
            <span>
              <b>{count(soonGone)}</b> expire within 30 minutes
            </span>
          </li>
          {usedMost !== null && usedMost > 0 && (
            <li>
              <Icon name="clock" />
              <span>
                <b>{count(usedMost)}</b> are used frequently
              </span>
            </li>
          )}
          {may('client|list') && <Holders chosen={chosen} />}
        </ul>
      )}
      {samples.length > 0 && (
        <div>
          <p class="label">Sample keys</p>
          <DistinctNames keys={samples} fits={sampleChars}>
            <ul class="sample flow">
              {samples.map((key) => (
                <li class="type" key={key}>
                  <KeyName id={key} />
                </li>
              ))}
            </ul>
          </DistinctNames>
        </div>
      )}
    </>
  );
}

interface ConfirmProps {
  readonly counted: Counted;
  readonly action: JobAction;
  readonly onBegun: () => void;
}

/** The user has to type the number of keys, so that no keys are deleted by accident. */
function Confirm({ counted, action, onBegun }: ConfirmProps) {
  const { leaderlessSince } = useStore(cluster);
  const [typed, setTyped] = useState('');
  const [ttlText, setTtlText] = useState('');
  const [isBusy, setBusy] = useState(false);
  const { keys, chosen } = counted;
  const { verb, icon } = actions[action];
  const ttlMs = action === 'expire' ? msOfText(ttlText) : null;
  const isSure = typed.replace(/[\s,.]/g, '') === String(keys);
  const missing = [
    ...(leaderlessSince === null ? [] : [noLeaderHint]),
    ...(action === 'expire' && ttlMs === null ? [ttlError] : []),
    ...(isSure ? [] : [`Type ${keys} to confirm.`]),
  ];
  const begin = async () => {
    if (isBusy || missing.length > 0) return;
    setBusy(true);
    const { db, match, type } = chosen;
    const begun = await beginJobs(counted, {
      action,
      match: keyOfText(match),
      db: Number(db),
      ...(type === '' ? {} : { type }),
      ...(ttlMs === null ? {} : { ttlMs }),
    });
    setBusy(false);
    for (const { shard, keys, outcome } of begun) {
      const where = shard === null ? '' : ` in shard ${shard}`;
      const about = `${verb.toLowerCase()} ${plural(keys, 'key')}${where}`;
      if (outcome.kind !== 'done') reportOutcome(outcome, { about, check: onBegun });
    }
    // The list of jobs shows the new jobs.
    if (begun.some(({ outcome }) => outcome.kind === 'done')) onBegun();
  };
  return (
    <form
      class="confirm"
      onSubmit={(event) => {
        event.preventDefault();
        void begin();
      }}
    >
      <p>
        {verb} {plural(keys, 'key')} in database {chosen.db}
        {scopeText(counted.missing)} matching <code class="name">{chosen.match}</code>:
      </p>
      {action === 'expire' && <TtlInput value={ttlText} onChange={setTtlText} />}
      <div class="field">
        <label for="sure">Type the number of keys to confirm</label>
        <input
          class="input mono"
          id="sure"
          inputMode="numeric"
          autocomplete="off"
          value={typed}
          onInput={({ currentTarget }) => setTyped(currentTarget.value)}
        />
      </div>
      <button
        class={action === 'delete' ? 'btn removes first' : 'btn first'}
        type="submit"
        disabled={isBusy || missing.length > 0}
        title={missing[0]}
      >
        <Icon name={icon} />
        {verb} {plural(keys, 'key')}
      </button>
    </form>
  );
}

export interface FormProps {
  /** Null until the user chooses one. */
  readonly action: Action | null;
  readonly onAction: (action: Action | null) => void;
  readonly chosen: Chosen;
  readonly counted: Counted | null;
  readonly isCounting: boolean;
  readonly trouble: string | null;
  readonly onChoose: (chosen: Chosen) => void;
  readonly onCount: () => void;
  readonly onBegun: () => void;
}

/** What can be done with the keys that were counted. */
function Offer({ action, counted, onBegun }: FormProps & { readonly counted: Counted }) {
  const canExport = offeredActions(useRights()).includes('export');
  const { keys, notExportable, chosen, at } = counted;
  if (keys === 0) return null;
  if (action === null) return <p class="hint">Choose an action for these keys.</p>;
  const exported = notExportable > 0 ? { type: 'string' } : {};
  const path = `v1/export?${queryOf({ ...chosen, ...exported })}`;
  // Each shard has a file of its own.
  const files = counted.parts
    .filter((part) => counted.parts.length === 1 || part.keys > part.notExportable)
    .map(({ shard, keys }) => ({
      link: { path, shard, name: `keys${shard === null ? '' : `-${shard}`}.ndjson` },
      where: shard === null ? '' : ` from shard ${shard}`,
      shard,
      keys,
    }));
  const advice = `Export ${notExportable > 0 ? 'the strings' : 'them'} first`;
  return (
    <>
      {notExportable > 0 && ['export', 'delete'].includes(action) && (
        <p class="hint wrong">
          <Icon name="not-done" />
          {plural(notExportable, 'key')} can't be exported, because exporting types other than
          strings requires permission to run DUMP.
        </p>
      )}
      {action === 'delete' && counted.whyNotFenced !== null && (
        <p class="hint">
          Applications that are loading these keys right now may still store them:{' '}
          {counted.whyNotFenced ?? 'count again to stop those loads'}.
        </p>
      )}
      {action !== 'export' && action !== 'import' && (
        <Confirm key={at} counted={counted} action={action} onBegun={onBegun} />
      )}
      {action === 'export' &&
        keys > notExportable &&
        files.map(({ link, where, keys }) => (
          <p key={where}>
            <DownloadLink look="btn first" {...link}>
              <Icon name="down" />
              Export {notExportable > 0 ? 'only the strings' : plural(keys, 'key')}
              {where}
            </DownloadLink>
          </p>
        ))}
      {action === 'delete' && canExport && (
        <p class="hint">
          This can't be undone.{' '}
          {files[0]?.shard === null ? (
            <DownloadLink {...files[0].link}>{advice}</DownloadLink>
          ) : (
            files.map(({ link, shard }, at) => (
              <span key={shard}>
                {at === 0 ? `${advice}: ` : ', '}
                <DownloadLink {...link}>shard {shard}</DownloadLink>
              </span>
            ))
          )}
        </p>
      )}
    </>
  );
}

export function Form(props: FormProps) {
  const { action, chosen, counted, isCounting, trouble } = props;
  const { onAction, onChoose, onCount } = props;
  const rights = useRights();
  const offered = offeredActions(rights);
  const whyNotDelete = rights.whyNot('Deleting keys', actions.delete.needs);
  const isImport = action === 'import';
  return (
    <section class="panel" aria-labelledby="new">
      <header>
        <h2 id="new">{action === null ? 'Select keys' : actions[action].title}</h2>
        <div class="end">
          <Databases
            value={Number(chosen.db)}
            round={counted?.at ?? 0}
            onChoose={(db) => onChoose({ ...chosen, db: String(db) })}
          />
        </div>
      </header>
      <div class="in">
        <form
          class="form-row"
          onSubmit={(event) => {
            event.preventDefault();
            onCount();
          }}
        >
          {!isImport && (
            <div class="field">
              <label for="what">Pattern</label>
              <input
                class="input mono"
                id="what"
                required
                spellcheck={false}
                autocapitalize="none"
                autocomplete="off"
                placeholder="session:*"
                value={chosen.match}
                onInput={({ currentTarget }) => onChoose({ ...chosen, match: currentTarget.value })}
              />
            </div>
          )}
          <div class="field">
            <label for="do">Action</label>
            <select
              class="input"
              id="do"
              value={action ?? ''}
              onChange={({ currentTarget }) => onAction((currentTarget.value || null) as Action)}
            >
              <option value="">Choose…</option>
              {offered.map((each) => (
                <option key={each} value={each}>
                  {actions[each].offer}
                </option>
              ))}
            </select>
          </div>
          {!isImport && (
            <button class="btn" type="submit" disabled={isCounting}>
              <Icon name="again" />
              {counted === null ? 'Count' : 'Count again'}
            </button>
          )}
        </form>
        {whyNotDelete !== null && !isImport && <p class="hint">{whyNotDelete}</p>}
        {trouble !== null && (
          <p class="hint wrong" role="alert">
            <Icon name="not-done" />
            {trouble}
          </p>
        )}
        {counted !== null && !isImport && (
          <>
            <MissingShards what="keys" missing={counted.missing} />
            <Figures counted={counted} />
            <Offer {...props} counted={counted} />
          </>
        )}
      </div>
      {isImport && <ImportFile db={chosen.db} />}
    </section>
  );
}
