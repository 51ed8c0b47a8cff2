/**
 * The editor for values. The text is stored in drafts.ts, so that it is kept when the user opens
 * another page.
 */
import { useEffect, useMemo, useRef } from 'preact/hooks';
import { cluster } from '../../data/cluster.js';
import { msOfText, size } from '../../data/format.js';
import { useStore } from '../../data/store.js';
import { Icon } from '../../parts/icon.js';
import { KeyHeading } from '../../parts/key-name.js';
import { Segments } from '../../parts/segments.js';
import { ttlError } from '../../parts/ttl-input.js';
import { changeDraft, type Draft, discard, isChanged, save } from './drafts.js';
import { isJson } from './json.js';
import { formText, whyBytes } from './stored-form.js';
import { TtlField } from './ttl-field.js';
import { breaksJson, bytesOf, editedAs, typedTextOf } from './typed-text.js';

interface Typed {
  /** Null if the text is not valid hexadecimal. */
  readonly bytes: Uint8Array<ArrayBuffer> | null;
  readonly isJson: boolean;
}

/** Returns why the text cannot be saved now. Null if it can. */
function useObstacle(draft: Draft, { bytes, isJson: isValid }: Typed): string | null {
  const { leaderlessSince } = useStore(cluster);
  if (draft.state === 'saving') return 'Saving…';
  if (draft.state === 'checking') return 'Checking whether your edit was saved…';
  if (leaderlessSince !== null)
    return "This node can't reach a leader. Your edit is kept here until you can save it.";
  if (bytes === null) return 'Invalid hex. Enter two digits per byte.';
  if (draft.form.isMsgpack && !isValid) return 'MessagePack requires valid JSON.';
  if (draft.ttl === 'new' && msOfText(draft.ttlText) === null) return ttlError;
  return null;
}

interface StatusProps {
  readonly draft: Draft;
  readonly typed: Typed;
  readonly obstacle: string | null;
}

function Status({ draft, typed, obstacle }: StatusProps) {
  const { base } = draft;
  if (obstacle !== null) {
    const isUnknown = draft.state === 'checking';
    return (
      <p class={isUnknown ? 'hint text-unknown' : 'hint text-wait'} role="status">
        <Icon name={isUnknown ? 'not-known' : 'info'} /> {obstacle}
      </p>
    );
  }
  const length = size(typed.bytes!.length);
  return (
    <p class="hint">
      {breaksJson(draft) ? (
        <span class="text-wait">
          <Icon name="warn" /> No longer valid JSON, {length}. Applications may fail to read it.
        </span>
      ) : (
        <>
          <Icon name="ok" /> {typed.isJson ? 'Valid JSON, ' : ''}
          {length}.
        </>
      )}{' '}
      {formText(draft.form)}{' '}
      {base !== null && editedAs(base.bytes) === 'hex' && whyBytes(base.bytes)}{' '}
      {base === null
        ? 'The key no longer exists. Saving will recreate it.'
        : 'Saves only if nobody else has changed the key.'}
    </p>
  );
}

/** Switches between text and hexadecimal, if both can hold what was typed. */
function Ways({ draft, typed: { bytes, isJson: isValid } }: { draft: Draft; typed: Typed }) {
  if (bytes === null || editedAs(bytes) === 'hex' || draft.form.isMsgpack) return null;
  return (
    <Segments
      label="Edit as"
      options={[
        ['text', isValid ? 'JSON' : 'Text'],
        ['hex', 'Hex'],
      ]}
      value={draft.as}
      onChoose={(as) => as !== draft.as && changeDraft(draft, typedTextOf(bytes, as))}
    />
  );
}

export function Editor({ draft }: { draft: Draft }) {
  const typed = useMemo(() => {
    const { as, text } = draft;
    return { bytes: bytesOf(draft), isJson: as === 'text' && isJson(text) };
  }, [draft.text, draft.as]);
  const obstacle = useObstacle(draft, typed);
  const field = useRef<HTMLTextAreaElement>(null);
  useEffect(() => {
    field.current!.focus();
    field.current!.setSelectionRange(0, 0);
    field.current!.scrollTop = 0;
  }, []);
  const isOpen = draft.state === 'open';
  const trySave = () => obstacle === null && void save(draft);
  const isBroken = breaksJson(draft);
  const pressed = (event: KeyboardEvent) => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) trySave();
    else if (event.key === 'Escape') isOpen && discard(draft);
    else return;
    event.preventDefault();
  };
  return (
    <>
      {/* biome-ignore lint/a11y/noStaticElementInteractions: its fields have the focus. */}
      <div class="edits" onKeyDown={pressed}>
        <div class="value-head">
          <div class="top-line">
            <KeyHeading id={draft.key} />
            {isChanged(draft) && (
              <span class="pill">
                <Icon name="edit" />
                unsaved
              </span>
            )}
          </div>
          <div class="form-row two-one">
            <TtlField draft={draft} />
            <Ways draft={draft} typed={typed} />
          </div>
        </div>
        <textarea
          ref={field}
          class="code editor"
          aria-label="Value"
          spellcheck={false}
          readOnly={!isOpen}
          value={draft.text}
          onInput={({ currentTarget }) => changeDraft(draft, { text: currentTarget.value })}
        />
        <div class="editor-foot">
          <Status draft={draft} typed={typed} obstacle={obstacle} />
          <button class="btn" type="button" disabled={!isOpen} onClick={() => discard(draft)}>
            Cancel <kbd class="only-wide">Esc</kbd>
          </button>
          <button
            class={isBroken ? 'btn first removes' : 'btn first'}
            type="button"
            disabled={obstacle !== null}
            onClick={trySave}
          >
            {isBroken ? 'Save anyway' : 'Save'} <kbd class="only-wide">Ctrl ↵</kbd>
          </button>
        </div>
      </div>
    </>
  );
}
