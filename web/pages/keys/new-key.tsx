/** The dialog that creates a key of any type. */
import { useState } from 'preact/hooks';
import { type KeyId, keyOfText, keyTitle } from '../../data/bytes.js';
import { msOfText } from '../../data/format.js';
import { showNote } from '../../data/notes.js';
import { useRights } from '../../data/session.js';
import { Dialog } from '../../parts/dialog.js';
import { Field } from '../../parts/field.js';
import { TtlInput } from '../../parts/ttl-input.js';
import { createKey } from './actions.js';
import { Cancel } from './dialogs.js';
import { reportOwnChange } from './key-changes.js';
import { sendMemberChange } from './member-changes.js';
import { MemberFields, type NewMember, noMember, scoreError, stepsOfNew } from './member-fields.js';
import { type CollectionType, commandsToChange, isEditable, memberKinds } from './member-kinds.js';
import type { KeyAt } from './value.js';

const unknownNew = 'The key may or may not have been created. You can safely retry.';

const typeNames: readonly (readonly [type: 'string' | CollectionType, text: string])[] = [
  ['string', 'String'],
  ...Object.keys(memberKinds)
    .filter(isEditable)
    .map((type) => [type, memberKinds[type].title] as const),
];

/** Creates a key with its first member. Its result is that of createKey(). */
async function createCollection(
  at: KeyAt,
  type: CollectionType,
  member: NewMember,
  ms: number | null,
): ReturnType<typeof createKey> {
  const until = ms === null ? null : performance.now() + ms;
  const steps = stepsOfNew(type, member);
  const outcome = await sendMemberChange({ ...at, type, steps, isNew: true, until });
  if (outcome.kind === 'done') return 'done';
  return outcome.kind === 'not-done' || outcome.kind === 'not-known' ? outcome : 'there';
}

export interface NewKeyProps {
  readonly db: number;
  /** The folder that is open. The name of the new key begins with it. */
  readonly folder: string;
  readonly onClose: () => void;
  readonly onOpen: (key: KeyId) => void;
}

export function NewKey({ db, folder, onClose, onOpen }: NewKeyProps) {
  const rights = useRights();
  const [name, setName] = useState(folder);
  const [type, setType] = useState<'string' | CollectionType>('string');
  const [text, setText] = useState('');
  const [member, setMember] = useState(noMember);
  const [ttlText, setTtlText] = useState('');
  const [wrong, setWrong] = useState<string | null>(null);
  const [existing, setExisting] = useState<KeyId | null>(null);
  const [isBusy, setBusy] = useState(false);
  const ms = ttlText.trim() === '' ? null : msOfText(ttlText);
  const isTtlWrong = ttlText.trim() !== '' && ms === null;
  const isInvalid = isTtlWrong || (type === 'zset' && scoreError(member.value) !== null);
  const types = typeNames.filter(
    ([each]) => each === 'string' || commandsToChange(each).every(rights.may),
  );
  const create = async () => {
    if (isBusy || isInvalid) return;
    const at = { db, key: keyOfText(name) };
    setBusy(true);
    const ended = await (type === 'string'
      ? createKey(at, text, ms)
      : createCollection(at, type, member, ms));
    setBusy(false);
    if (typeof ended !== 'string') {
      const isUnknown = ended.kind === 'not-known';
      return setWrong(isUnknown ? unknownNew : ended.kind === 'done' ? null : ended.why);
    }
    if (ended === 'there') {
      setExisting(at.key);
      return setWrong("The key already exists, so it wasn't changed.");
    }
    showNote('done', `Done: ${keyTitle(at.key)}`, 'The key was created.');
    reportOwnChange([at]);
    onOpen(at.key);
  };
  return (
    <Dialog title={`New key in database ${db}`} onClose={onClose} onDo={() => void create()}>
      <Field label="Key" wrong={wrong}>
        {(tied) => (
          <input
            class="input mono"
            required
            spellcheck={false}
            autocapitalize="none"
            autocomplete="off"
            value={name}
            onInput={({ currentTarget }) => setName(currentTarget.value)}
            {...tied}
          />
        )}
      </Field>
      {types.length > 1 && (
        <Field label="Type" hint={type !== 'string' && 'You can add more after creating the key.'}>
          {(tied) => (
            <select
              class="input"
              value={type}
              onChange={({ currentTarget }) => setType(currentTarget.value as typeof type)}
              {...tied}
            >
              {types.map(([each, title]) => (
                <option key={each} value={each}>
                  {title}
                </option>
              ))}
            </select>
          )}
        </Field>
      )}
      {type === 'string' ? (
        <Field label="Value">
          {(tied) => (
            <textarea
              class="input"
              spellcheck={false}
              value={text}
              onInput={({ currentTarget }) => setText(currentTarget.value)}
              {...tied}
            />
          )}
        </Field>
      ) : (
        <MemberFields type={type} member={member} onChange={setMember} />
      )}
      <TtlInput isOptional value={ttlText} onChange={setTtlText} />
      <footer>
        {existing === keyOfText(name) ? (
          <button class="btn" type="button" onClick={() => onOpen(existing)}>
            Open existing key
          </button>
        ) : (
          <p class="hint">An existing key isn't overwritten.</p>
        )}
        <Cancel onClose={onClose} />
        <button class="btn first" type="submit" disabled={isBusy || isInvalid}>
          Create
        </button>
      </footer>
    </Dialog>
  );
}
