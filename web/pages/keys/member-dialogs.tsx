/** Dialogs that add a member, show and change one, and delete the last one. */
import { useState } from 'preact/hooks';
import type { CommandWord } from '../../../src/features/http/shapes/command.js';
import { useNow } from '../../data/clock.js';
import { bytesOfWord, idOfWord, wordOf, wordTitle } from '../../data/command.js';
import { msOfText, span } from '../../data/format.js';
import { Dialog } from '../../parts/dialog.js';
import { Field } from '../../parts/field.js';
import { KeyNames } from '../../parts/key-names.js';
import { Wrong } from '../../parts/wrong.js';
import {
  changeMember,
  type MemberChange,
  type MemberOutcome,
  refusalText,
} from './member-changes.js';
import { MemberFields, noMember, scoreError, stepsOfNew } from './member-fields.js';
import { type CollectionType, memberKinds } from './member-kinds.js';
import type { Member } from './member-pages.js';
import { TtlChoice } from './ttl-field.js';
import { breaksJson, bytesOf, typedTextOf } from './typed-text.js';
import type { KeyAt } from './value.js';

interface MembersDialogProps {
  readonly at: KeyAt;
  readonly type: CollectionType;
  readonly onClose: () => void;
}

const unknownAdd = 'It may or may not have been added. Check before you add it again.';
export const unknownSave = 'It may or may not have been saved. You can safely save again.';

/** What the user chose for the TTL of a field. */
interface ChosenTtl {
  readonly ttl: 'keep' | 'none' | 'new';
  readonly ttlText: string;
}

const keptTtl: ChosenTtl = { ttl: 'keep', ttlText: '' };
const isTtlWrong = ({ ttl, ttlText }: ChosenTtl) => ttl === 'new' && msOfText(ttlText) === null;

/** Returns the expiry as in MemberState. */
function untilOf({ ttl, ttlText }: ChosenTtl): number | null | undefined {
  if (ttl === 'new') return performance.now() + msOfText(ttlText)!;
  return ttl === 'none' ? null : undefined;
}

export function AddMember({ at, type, onClose }: MembersDialogProps) {
  const { one } = memberKinds[type];
  const [member, setMember] = useState(noMember);
  const [ttl, setTtl] = useState(keptTtl);
  const [wrong, setWrong] = useState<string | null>(null);
  const [isBusy, setBusy] = useState(false);
  const isInvalid = isTtlWrong(ttl) || (type === 'zset' && scoreError(member.value) !== null);
  const add = async () => {
    if (isBusy || isInvalid) return;
    setBusy(true);
    const steps = stepsOfNew(type, member, untilOf(ttl) ?? null);
    const name = type === 'list' ? member.value : member.name;
    const outcome = await changeMember({ ...at, type, steps }, 'Added', name);
    setBusy(false);
    if (outcome.kind === 'done') return onClose();
    if (outcome.kind === 'changed') setWrong(`The ${one} already exists, so it wasn't changed.`);
    else if (outcome.kind === 'not-known') setWrong(unknownAdd);
    else setWrong(outcome.kind === 'not-done' ? outcome.why : refusalText(outcome));
  };
  return (
    <Dialog title={`New ${one}`} onClose={onClose} onDo={() => void add()}>
      <MemberFields type={type} member={member} onChange={setMember} />
      {type === 'list' && (
        <Field label="Position">
          {(tied) => (
            <select
              class="input"
              value={member.what}
              onChange={({ currentTarget }) =>
                setMember({ ...member, what: currentTarget.value as 'first' | 'last' })
              }
              {...tied}
            >
              <option value="last">Tail</option>
              <option value="first">Head</option>
            </select>
          )}
        </Field>
      )}
      {type === 'hash' && (
        <TtlChoice kept="None" {...ttl} onChange={(change) => setTtl({ ...ttl, ...change })} />
      )}
      <Wrong text={wrong} />
      <footer>
        <button class="btn" type="button" onClick={onClose}>
          Cancel
        </button>
        <button class="btn first" type="submit" disabled={isBusy || isInvalid}>
          Add
        </button>
      </footer>
    </Dialog>
  );
}

/** `before` is the value that is replaced, or null if the member was deleted in the meantime. */
function stepsOfEdit(
  type: CollectionType,
  { name, value, until }: Member,
  before: CommandWord | null,
  after: CommandWord,
  untilAfter: number | null | undefined,
): MemberChange['steps'] {
  if (type === 'list') {
    return { what: 'set', index: Number(name), expected: value, element: after };
  }
  if (type === 'set') {
    return [
      { name, before: { value: '' }, after: null },
      { name: after, before: null, after: { value: '' } },
    ];
  }
  const known = before === null ? null : { value: before, until };
  return [{ name, before: known, after: { value: after, until: untilAfter } }];
}

/** Says why a change was not saved. The user may save again if that is safe. */
function whyNotSaved(type: CollectionType, outcome: Exclude<MemberOutcome, { kind: 'done' }>) {
  if (outcome.kind === 'not-known') return unknownSave;
  if (outcome.kind === 'not-done') return outcome.why;
  if (outcome.kind !== 'changed') return refusalText(outcome);
  if (type === 'list') return 'The element at this index has changed, so nothing was saved.';
  if (type === 'set') {
    return 'Another client deleted this member, or the new name already exists.';
  }
  const { found } = outcome;
  if (found === null) return 'Another client deleted it. Save again to recreate it.';
  const now = wordTitle(found, 200);
  return `Another client changed it to ${now}. Save again to overwrite it.`;
}

/** The whole name of a member, if the title of the dialog cannot show it. */
function WholeName({ type, name }: { type: CollectionType; name: CommandWord }) {
  const whole = wordTitle(name, Number.POSITIVE_INFINITY);
  const { name: label } = memberKinds[type];
  if (label === null || type === 'set' || whole === wordTitle(name)) return null;
  return (
    <div class="field">
      <span class="label">{label}</span>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, also with the keyboard. */}
      <pre class="key-names" tabIndex={0}>
        <bdi>{whole}</bdi>
      </pre>
    </div>
  );
}

function titleOf(type: CollectionType, name: CommandWord) {
  if (type === 'set') return 'Member';
  if (type === 'list') return `Element ${name}`;
  return (
    <>
      {memberKinds[type].name} <bdi>{wordTitle(name)}</bdi>
    </>
  );
}

export interface EditMemberProps extends MembersDialogProps {
  readonly member: Member;
  /** Why the member can only be read. Null if it can be changed. */
  readonly obstacle: string | null;
}

export function EditMember({ at, type, member, obstacle, onClose }: EditMemberProps) {
  useNow();
  const { name, value, until } = member;
  const edited = type === 'set' ? name : value;
  const [before, setBefore] = useState<CommandWord | null>(edited);
  const [typed, setTyped] = useState(() => typedTextOf(bytesOfWord(edited)));
  const [ttl, setTtl] = useState(keptTtl);
  const [wrong, setWrong] = useState<string | null>(null);
  const [isBusy, setBusy] = useState(false);
  const bytes = bytesOf(typed);
  const textError =
    bytes === null
      ? 'Invalid hex. Enter two digits per byte.'
      : type === 'zset'
        ? scoreError(typed.text)
        : null;
  const isBroken = breaksJson(typed);
  const save = async () => {
    if (isBusy || obstacle !== null || textError !== null || isTtlWrong(ttl)) return;
    const after = type === 'zset' ? typed.text.trim() : wordOf(bytes!);
    const isSame = idOfWord(after) === idOfWord(edited);
    if (isSame && ttl.ttl === 'keep' && before === edited) return onClose();
    setBusy(true);
    const steps = stepsOfEdit(type, member, before, after, untilOf(ttl));
    const about = type === 'list' ? `element ${name}` : name;
    const outcome = await changeMember({ ...at, type, steps }, 'Saved', about);
    setBusy(false);
    if (outcome.kind === 'done') return onClose();
    if (outcome.kind === 'changed' && (type === 'hash' || type === 'zset')) {
      setBefore(outcome.found);
    }
    setWrong(whyNotSaved(type, outcome));
  };
  const given = {
    'data-focus': true,
    spellcheck: false,
    readOnly: obstacle !== null,
    value: typed.text,
    onInput: ({ currentTarget }: { currentTarget: { value: string } }) =>
      setTyped({ ...typed, text: currentTarget.value }),
    onKeyDown: (event: KeyboardEvent) => {
      if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      void save();
    },
  };
  const label = memberKinds[type].value ?? 'Member';
  const kept = until == null ? 'None' : `Keep: ${span(until - performance.now())} left`;
  return (
    <Dialog title={titleOf(type, name)} onClose={onClose} onDo={() => void save()}>
      <WholeName type={type} name={name} />
      <Field
        label={typed.as === 'hex' ? `${label} (hex)` : label}
        hint={isBroken && 'No longer valid JSON. Applications may fail to read it.'}
        wrong={textError}
      >
        {(tied) =>
          type === 'zset' ? (
            <input class="input mono" {...given} {...tied} />
          ) : (
            <textarea class="input" rows={12} {...given} {...tied} />
          )
        }
      </Field>
      {type === 'hash' && until !== undefined && obstacle === null && (
        <TtlChoice kept={kept} {...ttl} onChange={(change) => setTtl({ ...ttl, ...change })} />
      )}
      <Wrong text={wrong} />
      <footer>
        {obstacle !== null && <p class="hint">{obstacle}</p>}
        <button class="btn" type="button" onClick={onClose}>
          {obstacle === null ? 'Cancel' : 'Close'}
        </button>
        {obstacle === null && (
          <button
            class={isBroken ? 'btn first removes' : 'btn first'}
            type="submit"
            disabled={isBusy || textError !== null || isTtlWrong(ttl)}
          >
            {isBroken ? 'Save anyway' : 'Save'}
          </button>
        )}
      </footer>
    </Dialog>
  );
}

export interface DeleteLastProps extends MembersDialogProps {
  readonly onDelete: () => void;
}

/** A key without members does not exist, so the last one is only deleted after a confirmation. */
export function DeleteLast({ at, type, onClose, onDelete }: DeleteLastProps) {
  return (
    <Dialog
      title={`Delete the last ${memberKinds[type].one} and the key?`}
      onClose={onClose}
      onDo={() => {
        onClose();
        onDelete();
      }}
    >
      <KeyNames keys={[at.key]} />
      <p>
        Deleting the last {memberKinds[type].one} also deletes the key. You can undo this for 30
        seconds.
      </p>
      <footer>
        <button class="btn" type="button" data-focus onClick={onClose}>
          Cancel
        </button>
        <button class="btn first removes" type="submit">
          Delete
        </button>
      </footer>
    </Dialog>
  );
}
