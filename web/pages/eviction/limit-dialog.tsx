/** The dialog that sets the memory limit on all nodes, and which keys may be evicted. */
import { useState } from 'preact/hooks';
import type { Eviction } from '../../../src/features/inspection/shapes/eviction.js';
import { changeJson } from '../../data/api.js';
import { bytesOfText, plural, size } from '../../data/format.js';
import { reportOutcome } from '../../data/notes.js';
import { Dialog } from '../../parts/dialog.js';
import { Field } from '../../parts/field.js';
import { unevictableOf } from './texts.js';

/** A smaller number without a unit was probably not meant as bytes. */
const bareBytesMin = 1024 * 1024;

/** Describes what this limit means for the keys. */
function effect(view: Eviction, bytes: number | null): string {
  const { usedBytes, keys } = view;
  if (bytes === null)
    return 'For example, 512 MiB or 4 GiB. Enter auto to use what fits, or 0 for no limit.';
  if (bytes === 0)
    return 'Without a limit, no keys are evicted, and writes are rejected when memory runs out.';
  if (bytes >= usedBytes) return `Current usage is ${size(usedBytes)}.`;
  const staying = unevictableOf(view);
  const share = Math.min(1, (usedBytes - bytes) / (usedBytes - staying.bytes));
  const evicted = Math.ceil(share * (keys - staying.keys));
  const effects = [
    ...(evicted > 0 ? [`about ${plural(evicted, 'key')} will be evicted immediately`] : []),
    ...(staying.bytes >= bytes ? ['writes will be rejected'] : []),
  ];
  return `Current usage is ${size(usedBytes)}, so ${effects.join(', and ')}.`;
}

interface PrefixFieldProps {
  readonly label: string;
  readonly hint: string;
  readonly value: string;
  readonly onInput: (value: string) => void;
}

function PrefixField({ label, hint, value, onInput }: PrefixFieldProps) {
  return (
    <Field label={label} hint={`Separate prefixes with spaces. ${hint}`}>
      {(tied) => (
        <input
          class="input"
          value={value}
          autocomplete="off"
          onInput={({ currentTarget }) => onInput(currentTarget.value)}
          {...tied}
        />
      )}
    </Field>
  );
}

export interface LimitDialogProps {
  readonly view: Eviction;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function LimitDialog({ view, onClose, onDone }: LimitDialogProps) {
  const { maxmemory, kept, policy, evictPrefixes = '' } = view;
  const rounded = maxmemory === 0 ? '' : size(maxmemory);
  const [text, setText] = useState(rounded);
  const [prefixes, setPrefixes] = useState(kept.prefixes);
  const [evictable, setEvictable] = useState(evictPrefixes);
  const [isTried, setTried] = useState(false);
  const [isAsking, setAsking] = useState(false);
  // An unchanged text keeps the exact limit, so that no key is evicted by the rounding.
  const bytes = text === rounded && maxmemory > 0 ? maxmemory : bytesOfText(text);
  const isAuto = text.trim().toLowerCase() === 'auto';
  const isValid = isAuto || bytes !== null;
  const isNewSize = bytes !== null && bytes !== 0 && bytes !== maxmemory;
  const mayLackUnit = isNewSize && bytes < bareBytesMin && !/[a-z]/i.test(text);
  const submit = () => {
    setTried(true);
    if (mayLackUnit || (isNewSize && bytes < view.usedBytes)) setAsking(true);
    else if (isValid) void save();
  };
  const save = async () => {
    onClose();
    const outcome = await changeJson('POST', 'v1/command', [
      'CONFIG',
      'SET',
      // Setting the same size again would end `auto`.
      ...(bytes === maxmemory ? [] : ['maxmemory', String(bytes ?? 'auto')]),
      ...(prefixes === kept.prefixes && bytes !== maxmemory ? [] : ['keep-prefixes', prefixes]),
      ...(evictable === evictPrefixes ? [] : ['evict-prefixes', evictable]),
    ]);
    const limit = bytes === null ? 'auto' : size(bytes);
    const done = bytes === 0 ? 'No limit is set.' : `The limit is ${limit} on all nodes.`;
    reportOutcome(outcome, {
      about: 'memory limit',
      done,
      retry: () => void save(),
      check: onDone,
    });
    onDone();
  };
  if (isAsking) {
    const back = () => setAsking(false);
    return (
      <Dialog
        key="ask"
        title={`Set the limit to ${size(bytes!)}?`}
        onClose={back}
        onDo={() => void save()}
      >
        {mayLackUnit && <p>A number without a unit is in bytes. Did you mean {text.trim()} MiB?</p>}
        <p>{effect(view, bytes)}</p>
        <footer>
          <button class="btn" type="button" data-focus onClick={back}>
            Back
          </button>
          <button class="btn first removes" type="submit">
            Set limit to {size(bytes!)}
          </button>
        </footer>
      </Dialog>
    );
  }
  return (
    <Dialog key="edit" title="Memory limit" onClose={onClose} onDo={submit}>
      <Field
        label="Maximum memory per node"
        hint={effect(view, bytes)}
        wrong={isTried && !isValid ? 'Enter a size, such as 512 MiB or 4 GiB.' : null}
      >
        {(tied) => (
          <input
            class="input"
            value={text}
            autocomplete="off"
            onInput={({ currentTarget }) => setText(currentTarget.value)}
            {...tied}
          />
        )}
      </Field>
      {policy === 'reloadable-tlru' && (
        <PrefixField
          label="Evictable prefixes"
          hint="Matching keys may be evicted, so only list data that can be loaded again."
          value={evictable}
          onInput={setEvictable}
        />
      )}
      <PrefixField
        label="Protected prefixes"
        hint="Matching keys and queues are never evicted."
        value={prefixes}
        onInput={setPrefixes}
      />
      <footer>
        <button class="btn" type="button" onClick={onClose}>
          Cancel
        </button>
        <button class="btn first" type="submit">
          Save
        </button>
      </footer>
    </Dialog>
  );
}
