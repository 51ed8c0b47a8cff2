/** The choice of the TTL that a key, or a field of a hash, gets when its text is saved. */
import { useNow } from '../../data/clock.js';
import { span } from '../../data/format.js';
import { ttlError, useTtlPreview } from '../../parts/ttl-input.js';
import { changeDraft, type Draft } from './drafts.js';

/** Returns the text for the choice that changes nothing. */
function keptText({ base, leftMs }: Draft): string {
  if (base === null) return leftMs === null ? 'None' : `Previous TTL: ${span(leftMs)}`;
  return base.until === null ? 'None' : `Keep: ${span(base.until - performance.now())} left`;
}

export interface TtlChoiceProps {
  /** Text of the choice that changes nothing. */
  readonly kept: string;
  readonly ttl: Draft['ttl'];
  readonly ttlText: string;
  readonly onChange: (change: Partial<Pick<Draft, 'ttl' | 'ttlText'>>) => void;
}

export function TtlChoice({ kept, ttl, ttlText, onChange }: TtlChoiceProps) {
  const preview = useTtlPreview(ttlText);
  return (
    <div class="field">
      <label for="life">TTL</label>
      <div class="line">
        <select
          class="input"
          id="life"
          value={ttl}
          onChange={({ currentTarget }) => onChange({ ttl: currentTarget.value as Draft['ttl'] })}
        >
          <option value="keep">{kept}</option>
          <option value="new">New TTL</option>
          {kept !== 'None' && <option value="none">None</option>}
        </select>
        {ttl === 'new' && (
          <input
            class="input"
            aria-label="TTL from now"
            aria-invalid={preview === null}
            aria-describedby="life-hint"
            placeholder="30 min"
            value={ttlText}
            onInput={({ currentTarget }) => onChange({ ttlText: currentTarget.value })}
          />
        )}
      </div>
      {ttl === 'new' && (
        <p class="hint" id="life-hint">
          {preview ?? ttlError}
        </p>
      )}
    </div>
  );
}

export function TtlField({ draft }: { draft: Draft }) {
  useNow();
  const { ttl, ttlText } = draft;
  const onChange = (change: Partial<Draft>) => changeDraft(draft, change);
  return <TtlChoice kept={keptText(draft)} ttl={ttl} ttlText={ttlText} onChange={onChange} />;
}
