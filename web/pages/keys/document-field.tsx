/** The dialog that changes one value of a JSON document. */
import { useState } from 'preact/hooks';
import { keyTitle } from '../../data/bytes.js';
import { wordTitle } from '../../data/command.js';
import { reportOutcome, showNote } from '../../data/notes.js';
import { Dialog } from '../../parts/dialog.js';
import { Field } from '../../parts/field.js';
import { Wrong } from '../../parts/wrong.js';
import { type FieldChange, type FieldOutcome, sendFieldChange } from './document-values.js';
import { useEditObstacle } from './edit-obstacle.js';
import { reportOwnChange } from './key-changes.js';
import { refusalText } from './member-changes.js';
import { unknownSave } from './member-dialogs.js';
import type { KeyAt } from './value.js';

/** Sends a change and shows that it was done. The user can undo it. */
async function save(change: FieldChange, title: string): Promise<FieldOutcome> {
  const outcome = await sendFieldChange(change);
  reportOwnChange([change]);
  if (outcome.kind !== 'done') return outcome;
  const undo = async () => {
    const undone = await save(outcome.opposite, `Undone: ${title}`);
    if (undone.kind === 'changed')
      showNote('not-done', `Couldn't undo: ${title}`, refusalText(undone));
    else if (undone.kind !== 'done')
      reportOutcome(undone, {
        about: `undo of "${title}"`,
        retry: () => void undo(),
        isRepeatable: true,
      });
  };
  showNote('done', title, '', [{ text: 'Undo', run: () => void undo() }]);
  return outcome;
}

function whyNotSaved(outcome: Exclude<FieldOutcome, { kind: 'done' }>): string {
  if (outcome.kind === 'not-done') return outcome.why;
  if (outcome.kind === 'not-known') return unknownSave;
  if (outcome.found === null) return 'Another client deleted it.';
  const now = wordTitle(outcome.found, 200);
  return `Another client changed it to ${now}. Save again to overwrite it.`;
}

function errorIn(text: string): string | null {
  try {
    JSON.parse(text);
    return null;
  } catch {
    return 'Invalid JSON. Strings need quotes, as in "text".';
  }
}

export interface ShownField {
  readonly path: string;
  readonly text: string;
}

interface EditFieldProps {
  readonly at: KeyAt;
  readonly field: ShownField;
  readonly onClose: () => void;
}

export function EditField({ at, field: { path, text: seen }, onClose }: EditFieldProps) {
  const obstacle = useEditObstacle(['eval', 'json.set']);
  const [before, setBefore] = useState(seen);
  const [after, setAfter] = useState(seen);
  const [wrong, setWrong] = useState<string | null>(null);
  const [isBusy, setBusy] = useState(false);
  const textError = errorIn(after);
  const onDo = async () => {
    if (isBusy || obstacle !== null || textError !== null) return;
    if (after === before) return onClose();
    setBusy(true);
    const title = `Saved: ${wordTitle(path)} in ${keyTitle(at.key)}`;
    const outcome = await save({ ...at, path, before, after }, title);
    setBusy(false);
    if (outcome.kind === 'done') return onClose();
    if (outcome.kind === 'changed') setBefore(outcome.found ?? before);
    setWrong(whyNotSaved(outcome));
  };
  return (
    <Dialog title={<bdi>{wordTitle(path)}</bdi>} onClose={onClose} onDo={() => void onDo()}>
      <Field label="Value (JSON)" wrong={textError}>
        {(tied) => (
          <textarea
            class="input"
            rows={6}
            data-focus
            spellcheck={false}
            readOnly={obstacle !== null}
            value={after}
            onInput={({ currentTarget }) => setAfter(currentTarget.value)}
            onKeyDown={(event) => {
              if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) void onDo();
            }}
            {...tied}
          />
        )}
      </Field>
      <Wrong text={wrong} />
      <footer>
        {obstacle !== null && <p class="hint">{obstacle}</p>}
        <button class="btn" type="button" onClick={onClose}>
          {obstacle === null ? 'Cancel' : 'Close'}
        </button>
        {obstacle === null && (
          <button class="btn first" type="submit" disabled={isBusy || textError !== null}>
            Save
          </button>
        )}
      </footer>
    </Dialog>
  );
}
