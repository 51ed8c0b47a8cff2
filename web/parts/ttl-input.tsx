/** The field in which users type a TTL. It shows how it understands the text. */
import { useNow } from '../data/clock.js';
import { exactSpan, moment, msOfText } from '../data/format.js';
import { Field } from './field.js';

export const ttlError = 'Enter a TTL, such as 90 s, 10 min, 1 h 30 min or 7 d.';

/** Returns null if the text isn't a TTL. */
export function useTtlPreview(text: string): string | null {
  const now = useNow();
  const ms = msOfText(text);
  return ms === null ? null : `Expires in ${exactSpan(ms)}, at ${moment(now + ms)}.`;
}

interface TtlInputProps {
  readonly value: string;
  readonly onChange: (value: string) => void;
  /** If true, an empty field means that there is no TTL. */
  readonly isOptional?: boolean;
  readonly hasFocus?: boolean;
}

export function TtlInput({ value, onChange, isOptional, hasFocus }: TtlInputProps) {
  const preview = useTtlPreview(value);
  const isWrong = preview === null && value.trim() !== '';
  const whileEmpty = isOptional ? `${ttlError} Leave it empty for no TTL.` : ttlError;
  return (
    <Field label="TTL" hint={preview ?? whileEmpty} wrong={isWrong ? ttlError : null}>
      {(tied) => (
        <input
          class="input"
          autocomplete="off"
          data-focus={hasFocus}
          placeholder={isOptional ? 'no TTL' : undefined}
          value={value}
          onInput={({ currentTarget }) => onChange(currentTarget.value)}
          {...tied}
        />
      )}
    </Field>
  );
}
