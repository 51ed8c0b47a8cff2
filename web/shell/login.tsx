/** The login form. */
import { useEffect, useRef, useState } from 'preact/hooks';
import {
  loadSession,
  logIn,
  readOnlyMode,
  type Session,
  setReadOnlyMode,
} from '../data/session.js';
import { useStore } from '../data/store.js';
import { Field } from '../parts/field.js';

export function Login({ before, isOptional, wasOpen }: Extract<Session, { kind: 'out' }>) {
  const [wrong, setWrong] = useState<string | null>(null);
  const isReadOnly = useStore(readOnlyMode);
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => {
    const first = before === null ? 'user' : 'password';
    form.current!.querySelector<HTMLInputElement>(`[name=${first}]`)!.focus();
  }, []);
  const why = wasOpen ? 'A password is now required.' : `The session for ${before} has expired.`;
  const submit = async (form: HTMLFormElement) => {
    const given = new FormData(form);
    const user = String(given.get('user'));
    const outcome = await logIn(user, String(given.get('password')));
    if (outcome.kind === 'done') {
      // The page is not reloaded, so that text that was typed before is kept.
      if (user === before) await loadSession();
      // Only a reload allows the browser to connect to the other nodes.
      else location.reload();
    } else if (outcome.kind === 'not-done' && outcome.status === 401) {
      setWrong('Incorrect username or password.');
    } else setWrong(outcome.why);
  };
  return (
    <main class="login-card">
      <p class="brand">
        <i class="icon mark i-mark" />
        tgcache
      </p>
      <form
        ref={form}
        onSubmit={(event) => {
          event.preventDefault();
          void submit(event.currentTarget);
        }}
      >
        <h1 class="sr">Log in</h1>
        {before !== null && <p role="status">{why} Your unsaved edits are still in this window.</p>}
        <Field label="User">
          {(tied) => (
            <input
              class="input"
              name="user"
              autocomplete="username"
              autocapitalize="none"
              spellcheck={false}
              required
              defaultValue={before ?? ''}
              {...tied}
            />
          )}
        </Field>
        <Field label="Password" wrong={wrong}>
          {(tied) => (
            <input
              class="input"
              name="password"
              type="password"
              autocomplete="current-password"
              {...tied}
            />
          )}
        </Field>
        <label class="check">
          <input
            type="checkbox"
            checked={isReadOnly}
            onChange={(event) => setReadOnlyMode(event.currentTarget.checked)}
          />
          <span>
            Read-only mode
            <br />
            <small class="hint">Prevents changes until you turn it off.</small>
          </span>
        </label>
        <button class="btn first" type="submit">
          Log in
        </button>
        {isOptional && (
          <button class="btn" type="button" onClick={() => void loadSession()}>
            Continue without logging in
          </button>
        )}
      </form>
      <p class="hint">
        Log in as an <code>ACL</code> user, as you would with a Redis client. Sessions expire after
        12 hours.
      </p>
    </main>
  );
}
