/** The login of the user, and what the user has permission for. */
import type { Me } from '../../src/features/http/shapes/me.js';
import {
  change,
  changeJson,
  isUnauthorized,
  type Outcome,
  ResponseError,
  readJson,
  readOnlyHint,
  readSoon,
  setLoginRecovery,
  setReadOnly,
  setTokenNeeded,
} from './api.js';
import { loadShardNames } from './shards.js';
import { Store, useStore } from './store.js';

export type Session =
  | { readonly kind: 'asking' }
  /** No node responds. */
  | { readonly kind: 'unreachable' }
  /** With `isOptional`, the console also works without a login. */
  | { readonly kind: 'out'; readonly isOptional?: boolean }
  | { readonly kind: 'in'; readonly me: Me };

const readOnlyKey = 'only-look';
const askAgainMs = 1000;

export const session = new Store<Session>({ kind: 'asking' });
/**
 * The user whose login has ended, or null. The session stays `in` meanwhile, so that the pages keep
 * their state, including everything that was typed.
 */
export const lostLogin = new Store<Me | null>(null);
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
    if (error instanceof ResponseError) return session.set({ kind: 'out' });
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
  lostLogin.set(now.me);
}

/** When the user last logged in again, on the clock of performance.now(). */
let resumedAt = 0;

/** Called when the same user has logged in again. Rejects if no node confirms that. */
export async function resumeSession(): Promise<void> {
  const me = await readSoon<Me>('v1/me');
  resumedAt = performance.now();
  session.set({ kind: 'in', me });
  lostLogin.set(null);
}

setLoginRecovery(async (sentAt) => {
  if (session.value.kind !== 'in') return false;
  // Another shard may refuse a login that is still valid here.
  const isLost = await readSoon('v1/me').then(() => false, isUnauthorized);
  if (resumedAt > sentAt) return true;
  if (!isLost && lostLogin.value === null) return false;
  endSession();
  return new Promise((resolve) => {
    const unwatch = lostLogin.watch(() => {
      unwatch();
      resolve(true);
    });
  });
});

/** Returns true if nobody can see the page, so that there is no need to update it. */
export const isPageHidden = () => document.hidden || lostLogin.value !== null;

/** Shows the login form, while the default user needs no password. */
export function changeUser(): void {
  session.set({ kind: 'out', isOptional: true });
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
