/** The login form. */
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Me } from '../../src/features/http/shapes/me.js';
import { noResponse, ResponseError } from '../data/api.js';
import {
  loadSession,
  logIn,
  readOnlyMode,
  resumeSession,
  setReadOnlyMode,
} from '../data/session.js';
import { useStore } from '../data/store.js';
import { Field } from '../parts/field.js';

interface LoginProps {
  /** The user whose login has ended. */
  readonly lost?: Me;
  readonly isOptional?: boolean;
}

export function Login({ lost, isOptional }: LoginProps) {
  const before = lost?.user ?? null;
  const [wrong, setWrong] = useState<string | null>(null);
  const isReadOnly = useStore(readOnlyMode);
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => {
    const first = before === null ? 'user' : 'password';
    form.current!.querySelector<HTMLInputElement>(`[name=${first}]`)!.focus();
  }, []);
  const why = lost?.hasPassword
    ? `The session for ${before} has expired.`
    : 'A password is now required.';
  const showError = (error: unknown) =>
    setWrong(error instanceof ResponseError ? error.message : noResponse);
  const submit = async (form: HTMLFormElement) => {
    const given = new FormData(form);
    const user = String(given.get('user'));
    const outcome = await logIn(user, String(given.get('password')));
    if (outcome.kind === 'done') {
      // The page is not reloaded, so that text that was typed before is kept.
      if (user === before) await resumeSession().catch(showError);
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
        {before !== null && (
          <p role="status">
            {why} Log in as {before} to keep your unsaved edits.
          </p>
        )}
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

/** Covers the page, and any dialog that is open on it, until the user has logged in again. */
export function Relogin({ lost }: { lost: Me }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const element = dialog.current!;
    const focused = document.activeElement as HTMLElement | null;
    element.showModal();
    return () => queueMicrotask(() => focused?.focus());
  }, []);
  return (
    <dialog
      ref={dialog}
      class="relogin"
      aria-label="Log in"
      onCancel={(event) => event.preventDefault()}
      // A page can't prevent a second Esc from closing a dialog.
      onClose={({ currentTarget }) => currentTarget.showModal()}
    >
      <Login lost={lost} />
    </dialog>
  );
}
