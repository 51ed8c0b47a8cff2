/** The login of the user, and what the user has permission for. */
import type { Me } from '../../src/features/http/shapes/me.js';
import {
  change,
  changeJson,
  type Outcome,
  ResponseError,
  readJson,
  readOnlyHint,
  setReadOnly,
  setTokenNeeded,
} from './api.js';
import { loadShardNames } from './shards.js';
import { Store, useStore } from './store.js';

export type Session =
  | { readonly kind: 'asking' }
  /** No node responds. */
  | { readonly kind: 'unreachable' }
  /**
   * `before` is the user whose login has ended. Null if there was none. With `isOptional`, the
   * console also works without a login. With `wasOpen`, it did until a password was set.
   */
  | {
      readonly kind: 'out';
      readonly before: string | null;
      readonly isOptional?: boolean;
      readonly wasOpen?: boolean;
    }
  | { readonly kind: 'in'; readonly me: Me };

const readOnlyKey = 'only-look';
const askAgainMs = 1000;

export const session = new Store<Session>({ kind: 'asking' });
/** Chosen by the user. While it is on, nothing can be changed, whatever the permissions are. */
export const readOnlyMode = new Store(sessionStorage.getItem(readOnlyKey) !== null);
setReadOnly(readOnlyMode.value);

export function setReadOnlyMode(on: boolean): void {
  if (on) sessionStorage.setItem(readOnlyKey, '1');
  else sessionStorage.removeItem(readOnlyKey);
  setReadOnly(on);
  readOnlyMode.set(on);
}

export async function loadSession(): Promise<void> {
  try {
    const me = await readJson<Me>('v1/me');
    setTokenNeeded(!me.hasPassword);
    // No page may take one shard for all keys.
    await loadShardNames();
    session.set({ kind: 'in', me });
  } catch (error) {
    if (error instanceof ResponseError) return session.set({ kind: 'out', before: null });
    session.set({ kind: 'unreachable' });
    setTimeout(() => void loadSession(), askAgainMs);
  }
}

/** Called when the login has expired or the password was changed. */
export function endSession(): void {
  const now = session.value;
  if (now.kind !== 'in') return;
  // Nodes would refuse the placeholder token now, even with a valid login cookie.
  setTokenNeeded(false);
  session.set({ kind: 'out', before: now.me.user, wasOpen: !now.me.hasPassword });
}

/** Shows the login form, while the default user needs no password. */
export function changeUser(): void {
  session.set({ kind: 'out', before: null, isOptional: true });
}

export function logIn(user: string, password: string): Promise<Outcome> {
  return changeJson('POST', 'v1/login', { user, password });
}

export async function logOut(): Promise<void> {
  await change('POST', 'v1/logout');
  location.reload();
}

export interface Rights {
  /** Returns whether the user may run a command, named as in Redis: `client|list`. */
  may(command: string): boolean;
  /** Like may(), for commands that change something. Always false in read-only mode. */
  mayChange(command: string): boolean;
  /** Returns why an action, such as "Editing", can't run these commands. Null if it can. */
  whyNot(action: string, commands: readonly string[]): string | null;
}

export function currentRights(): Rights {
  const [now, isReadOnly] = [session.value, readOnlyMode.value];
  const may = (command: string) => now.kind === 'in' && now.me.commands.includes(command);
  const whyNot: Rights['whyNot'] = (action, commands) => {
    const missing = commands.find((command) => !may(command))?.toUpperCase();
    if (missing !== undefined) return `${action} requires permission to run ${missing}.`;
    return isReadOnly ? readOnlyHint : null;
  };
  return { may, mayChange: (command) => !isReadOnly && may(command), whyNot };
}

export function useRights(): Rights {
  useStore(session);
  useStore(readOnlyMode);
  return currentRights();
}

/** Returns the names of all types of values that the node knows. */
export function useValueTypes(): readonly string[] {
  const now = useStore(session);
  return (now.kind === 'in' ? now.me.types : null) ?? [];
}
