/** Shows the notifications at the edge of the page. */
import { useEffect, useRef } from 'preact/hooks';
import { type Note, notes, removeNote } from '../data/notes.js';
import { useStore } from '../data/store.js';
import { Icon } from '../parts/icon.js';

function OneNote({ id, kind, title, text, actions }: Note) {
  return (
    <div class={`toast ${kind}`} role={kind === 'done' ? 'status' : 'alert'}>
      <Icon name={kind} />
      <div>
        <h3>{title}</h3>
        {text !== '' && <p>{text}</p>}
        {actions.length > 0 && (
          <div class="acts">
            {actions.map(({ text: what, run }) => (
              <button
                class="btn"
                type="button"
                key={what}
                onClick={() => {
                  removeNote(id);
                  run();
                }}
              >
                {what}
              </button>
            ))}
          </div>
        )}
      </div>
      <button class="icon-btn" type="button" aria-label="Close" onClick={() => removeNote(id)}>
        <Icon name="close" />
      </button>
    </div>
  );
}

export function Notes() {
  const all = useStore(notes);
  const list = useRef<HTMLDivElement>(null);
  useEffect(() => list.current!.scrollTo(0, list.current!.scrollHeight), [all.at(-1)]);
  return (
    <div class="toasts" ref={list}>
      {all.map((note) => (
        <OneNote key={note.id} {...note} />
      ))}
    </div>
  );
}
