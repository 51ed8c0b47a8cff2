/** An error that concerns a whole form rather than one of its fields. */
import { Icon } from './icon.js';

export function Wrong({ text }: { text: string | null }) {
  if (text === null) return null;
  return (
    <p class="hint wrong" role="alert">
      <Icon name="not-done" />
      {text}
    </p>
  );
}
