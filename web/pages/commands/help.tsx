/** Help next to the command line: what the command does, its syntax, and similar commands. */
import { linkTo } from '../../data/route.js';
import { useRights } from '../../data/session.js';
import { useStore } from '../../data/store.js';
import { Icon } from '../../parts/icon.js';
import { type Doc, docs } from './docs.js';
import { syntaxOf } from './syntax.js';

const likeMax = 6;
/** Number of first letters that names of related commands share: FLUSHDB, FLUSHALL. */
const stemMin = 4;
const toBegin = ['GET', 'SET', 'SCAN', 'TTL', 'DEL', 'INFO', 'CLIENT LIST'];

const commandOf = ({ name }: Doc) => name.toLowerCase().replace(' ', '|');

/** Returns commands of the same group, those with similar names first. */
function like({ name, group }: Doc, all: readonly Doc[]): readonly Doc[] {
  const [stem] = name.split(' ') as [string];
  const isNear = (other: Doc) =>
    other.name.includes(stem) ||
    stem.includes(other.name) ||
    other.name.startsWith(stem.slice(0, stemMin));
  const others = all.filter((doc) => doc.group === group && doc.name !== name);
  return [...others.filter(isNear), ...others.filter((doc) => !isNear(doc))].slice(0, likeMax);
}

function Commands({ title, list }: { title: string; list: readonly Doc[] }) {
  if (list.length === 0) return null;
  return (
    <div>
      <p class="label">{title}</p>
      <div class="cmds">
        {list.map(({ name, summary }) => (
          <a key={name} href={linkTo('commands', { line: `${name} ` })}>
            <code>{name}</code>
            {summary}
          </a>
        ))}
      </div>
    </div>
  );
}

function Kind({ name }: Doc) {
  const known = useStore(docs);
  if (known?.writes.has(name)) {
    return (
      <span class="pill">
        <Icon name="edit" />
        writes
      </span>
    );
  }
  return known?.reads.has(name) ? <span class="pill">reads</span> : null;
}

export function Help({ doc }: { doc: Doc | null }) {
  const known = useStore(docs);
  const { may } = useRights();
  const all = [...(known?.byName.values() ?? [])].filter((each) => may(commandOf(each)));
  if (doc === null) {
    const list = all.filter(({ name }) => toBegin.includes(name));
    return (
      <aside aria-label="Help">
        <h2>Type a command</h2>
        <p>
          Use the same syntax as in redis-cli. You're asked to confirm commands that delete keys.
        </p>
        <Commands title="Common commands" list={list} />
      </aside>
    );
  }
  return (
    <aside aria-label="Help">
      <div class="flow">
        <h2>{doc.name}</h2>
        <Kind {...doc} />
      </div>
      <p>{doc.summary}</p>
      <pre class="code small">{[doc.name, ...doc.parts.map(syntaxOf)].join(' ')}</pre>
      <dl class="facts">
        <dt>Complexity</dt>
        <dd>{doc.complexity}</dd>
        <dt>Since</dt>
        <dd>Redis {doc.since}</dd>
      </dl>
      <Commands title="See also" list={like(doc, all)} />
    </aside>
  );
}
