/** Dialogs that set the TTL of keys, and delete several keys. */
import { useState } from 'preact/hooks';
import { useNow } from '../../data/clock.js';
import { moment, msOfText, plural, size, span } from '../../data/format.js';
import { Dialog } from '../../parts/dialog.js';
import { Field } from '../../parts/field.js';
import { KeyNames } from '../../parts/key-names.js';
import { deleteKeys, expireKeys } from './actions.js';
import { type KeyAt, keptBytesOf } from './value.js';

export const ttlError = 'Enter a TTL, such as 30 m.';

export function Cancel({ onClose, hasFocus = false }: { onClose: () => void; hasFocus?: boolean }) {
  return (
    <button class="btn" type="button" onClick={onClose} data-focus={hasFocus || undefined}>
      Cancel
    </button>
  );
}

const ttlChoices = [
  ['5 min', '5 m'],
  ['1 hour', '1 h'],
  ['1 day', '1 d'],
  ['no TTL', ''],
] as const;

const subjectOf = (keys: readonly KeyAt[]) =>
  keys.length === 1 ? 'this key' : `these ${plural(keys.length, 'key')}`;

const idsOf = (keys: readonly KeyAt[]) => keys.map(({ key }) => key);

interface KeysDialogProps {
  readonly keys: readonly KeyAt[];
  /** `isDone` is false if the user cancelled. */
  readonly onClose: (isDone: boolean) => void;
}

export interface SetTtlProps extends KeysDialogProps {
  /** Expiry of a single key, on the clock of performance.now(). Null if there is none. */
  readonly until?: number | null;
}

export function SetTtl({ keys, until = null, onClose }: SetTtlProps) {
  const [ttlText, setTtlText] = useState('1 h');
  const now = useNow();
  const ms = ttlText.trim() === '' ? null : msOfText(ttlText);
  const isWrong = ttlText.trim() !== '' && ms === null;
  const ends = ms === null ? 'The key will not expire.' : `Expires at ${moment(now + ms)}.`;
  const left = until === null ? '' : ` The current TTL is ${span(until - performance.now())}.`;
  return (
    <Dialog
      title={`Set TTL for ${subjectOf(keys)}`}
      onClose={() => onClose(false)}
      onDo={() => {
        if (isWrong) return;
        onClose(true);
        void expireKeys(keys, ms);
      }}
    >
      <KeyNames keys={idsOf(keys)} />
      <div class="flow">
        {ttlChoices.map(([text, value]) => (
          <button class="btn" type="button" key={text} onClick={() => setTtlText(value)}>
            {text}
          </button>
        ))}
      </div>
      <Field label="TTL" hint={ends + left} wrong={isWrong ? ttlError : null}>
        {(tied) => (
          <input
            class="input"
            data-focus
            placeholder="no TTL"
            value={ttlText}
            onInput={({ currentTarget }) => setTtlText(currentTarget.value)}
            {...tied}
          />
        )}
      </Field>
      <footer>
        <Cancel onClose={() => onClose(false)} />
        <button class="btn first" type="submit">
          {ms === null ? 'Remove TTL' : 'Set TTL'}
        </button>
      </footer>
    </Dialog>
  );
}

export interface DeleteKeysProps extends KeysDialogProps {
  readonly canUndo?: boolean;
}

export function DeleteKeys({ keys, canUndo = true, onClose }: DeleteKeysProps) {
  const exception = `Only strings up to ${size(keptBytesOf(keys.length))} can be restored.`;
  return (
    <Dialog
      title={`Delete ${subjectOf(keys)}?`}
      onClose={() => onClose(false)}
      onDo={() => {
        onClose(true);
        void deleteKeys(keys);
      }}
    >
      <KeyNames keys={idsOf(keys)} />
      <p>
        {canUndo
          ? `You can undo this for 30 seconds. ${exception}`
          : "This can't be undone, because the value isn't a string, is too large or can't be " +
            'read.'}
      </p>
      <footer>
        <Cancel onClose={() => onClose(false)} hasFocus />
        <button class="btn first removes" type="submit">
          Delete {plural(keys.length, 'key')}
        </button>
      </footer>
    </Dialog>
  );
}
