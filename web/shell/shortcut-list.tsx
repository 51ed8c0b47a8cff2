/** The list of keyboard shortcuts, which opens with a question mark. */
import { Dialog } from '../parts/dialog.js';

const shortcuts: readonly (readonly [keys: readonly string[], does: string])[] = [
  [['/'], 'Filter keys'],
  [['G', 'K'], 'Go to Keys (each page has its own letter)'],
  [['↑', '↓'], 'Select the previous or next key'],
  [['→', '←'], 'Expand or collapse a folder'],
  [['E'], 'Edit the value'],
  [['Ctrl', '↵'], 'Save'],
  [['Space'], 'Pause or resume updates'],
  [['Esc'], 'Close, cancel or go back'],
];

export function ShortcutList({ onClose }: { onClose: () => void }) {
  return (
    <Dialog title="Keyboard shortcuts" onClose={onClose} onDo={onClose}>
      <dl class="facts keyboard">
        {shortcuts.map(([keys, does]) => (
          <>
            <dt>
              {keys.map((key) => (
                <kbd key={key}>{key}</kbd>
              ))}
            </dt>
            <dd>{does}</dd>
          </>
        ))}
      </dl>
      <footer>
        <button class="btn first" type="submit" data-focus>
          Close
        </button>
      </footer>
    </Dialog>
  );
}
