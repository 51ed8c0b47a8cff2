/** Dialogs that set the TTL of keys, and delete several keys. */
import { useState } from 'preact/hooks';
import { useNow } from '../../data/clock.js';
import { count, msOfText, plural, size, span } from '../../data/format.js';
import { Dialog } from '../../parts/dialog.js';
import { KeyNames } from '../../parts/key-names.js';
import { TtlInput } from '../../parts/ttl-input.js';
import { deleteKeys, expireKeys } from './actions.js';
import { mayUndo } from './restore.js';
import { maySwapTtl } from './swap-ttl.js';
import { type KeyAt, keptBytesOf } from './value.js';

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

function ttlUndoText(keys: number): string {
  if (!mayUndo()) return "Keys that expire can't be restored.";
  const strings = `strings up to ${size(keptBytesOf(keys))}`;
  return maySwapTtl()
    ? `You can undo this for 30 seconds, but only ${strings} can be restored after they expire.`
    : `Without permission to run EVAL, PEXPIRE and PERSIST, you can only undo this for ${strings}.`;
}

export function SetTtl({ keys, until = null, onClose }: SetTtlProps) {
  const [ttlText, setTtlText] = useState('1 h');
  useNow();
  const ms = ttlText.trim() === '' ? null : msOfText(ttlText);
  const isWrong = ttlText.trim() !== '' && ms === null;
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
      <TtlInput isOptional hasFocus value={ttlText} onChange={setTtlText} />
      {until !== null && <p class="hint">The current TTL is {span(until - performance.now())}.</p>}
      <p class="hint">{ttlUndoText(keys.length)}</p>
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
  /** The number of keys that are known not to be restorable. */
  readonly lost: number;
}

function undoText(keys: number, lost: number): string {
  if (!mayUndo()) return "This can't be undone without permission to run GET, PTTL and SET.";
  const limit = `Only strings up to ${size(keptBytesOf(keys))} that you may read can be restored.`;
  if (lost === 0) return `You can undo this for 30 seconds. ${limit}`;
  return `This can't be undone${lost < keys ? ` for ${count(lost)} of them` : ''}. ${limit}`;
}

export function DeleteKeys({ keys, lost, onClose }: DeleteKeysProps) {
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
      <p>{undoText(keys.length, lost)}</p>
      <footer>
        <Cancel onClose={() => onClose(false)} hasFocus />
        <button class="btn first removes" type="submit">
          Delete {plural(keys.length, 'key')}
        </button>
      </footer>
    </Dialog>
  );
}
