/**
 * The name of a key, with its folders in a lighter colour. It is always shown as text. If it is too
 * long, it is shortened in the middle; the whole name stays in the document. DistinctNames decides
 * which part is shown.
 */
import type { ComponentChildren } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { cutAt, type KeyId, keyText, shortened } from '../data/bytes.js';
import { count } from '../data/format.js';
import { isInternalKey } from '../data/key-kinds.js';
import { NameSpace } from './distinct-names.js';
import { nameParts, tailChars } from './name-parts.js';

/** Returns the parts of a name, with their style. The whole text stays in the document. */
function useStyledParts(text: string) {
  const { fits, differsAt } = useContext(NameSpace);
  if (fits !== null) {
    const parts = nameParts(text, fits, differsAt.get(text));
    return parts.map((part, at) => [part, at % 2 === 0 ? '' : 'cut']);
  }
  const cut = cutAt(text, Math.max(0, text.length - tailChars));
  return [
    [text.slice(0, cut), 'elastic'],
    [text.slice(cut), ''],
  ];
}

export function KeyName({ id }: { id: KeyId }) {
  const text = keyText(id);
  const nameStart = text.lastIndexOf(':', text.length - 2) + 1;
  let start = 0;
  return (
    <bdi class="key">
      {useStyledParts(text).map(([part = '', style], at) => {
        const inFolder = part.slice(0, Math.max(0, nameStart - start));
        start += part.length;
        return (
          <span class={style} key={at}>
            {inFolder !== '' && <i>{inFolder}</i>}
            {part.slice(inFolder.length)}
          </span>
        );
      })}
    </bdi>
  );
}

/** Marks a key that the client library stores for its own use. */
function InternalBadge({ id }: { id: KeyId }) {
  if (!isInternalKey(id)) return null;
  return (
    <span class="type internal" title="The tgcache client library uses this key for bookkeeping.">
      internal
    </span>
  );
}

/** Maximum length of a name that appears next to the pointer. */
const titleMax = 1000;

export interface KeyLinkProps {
  readonly id: KeyId;
  readonly href: string;
  /** Signs after the name. */
  readonly children?: ComponentChildren;
}

/** The name of a key in a table, as a link. A shortened name appears whole next to the pointer. */
export function KeyLink({ id, href, children }: KeyLinkProps) {
  const { fits } = useContext(NameSpace);
  const text = keyText(id);
  const isCut = fits !== null && text.length > fits;
  return (
    <a class="row" href={href} title={isCut ? shortened(text, titleMax) : undefined}>
      <KeyName id={id} />
      <InternalBadge id={id} />
      {children}
    </a>
  );
}

/** Longer names are shortened. */
const headingMax = 200;
const shortHeadingMax = 100;

/** The name of the open key as a heading. The user can expand a very long one. */
export function KeyHeading({ id }: { id: KeyId }) {
  const [isWhole, setWhole] = useState(false);
  const text = keyText(id);
  if (text.length <= headingMax) {
    return (
      <h2>
        <bdi>{text}</bdi>
        <InternalBadge id={id} />
      </h2>
    );
  }
  return (
    <div class="long-name">
      <h2>
        <bdi>{isWhole ? text : shortened(text, shortHeadingMax)}</bdi>
      </h2>
      <button class="link" type="button" onClick={() => setWhole(!isWhole)}>
        {isWhole ? 'Show less' : `Show all ${count(text.length)} characters`}
      </button>
    </div>
  );
}
