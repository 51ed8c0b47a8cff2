/**
 * Requests to the nodes. They go to the node that served the page, or to another member if that
 * node does not respond. A read is retried at other nodes. A change is sent only once, because its
 * outcome may be unknown.
 */
import { chosenShard, pathAt } from './chosen-shard.js';
import { afterActiveMs } from './timeout.js';
import { upload } from './upload.js';

/** The message for a request that no node answered. */
export const noResponse = "The console can't reach any node.";

/** The error response of a node. */
export class ResponseError extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

/** The three possible outcomes of a change. */
export type Outcome =
  | { readonly kind: 'done'; readonly response: Response }
  | { readonly kind: 'not-done'; readonly status: number; readonly why: string }
  | { readonly kind: 'not-known'; readonly why: string };

const readMsMax = 15_000;
const changeMsMax = 30_000;
const ownSite = new URL('.', document.baseURI).href;

/** Base URLs at which the other members serve the console, as far as they are known. */
let others: readonly string[] = [];
let site = ownSite;
/** Callbacks that run when requests move to another node. */
const leaving = new Set<() => void>();

function moveTo(to: string): void {
  if (to === site) return;
  site = to;
  for (const leave of leaving) leave();
}

export function setOtherSites(addresses: readonly string[]): void {
  const { protocol } = new URL(ownSite);
  others = addresses
    .map((address) => `${protocol}//${address}/`)
    .filter((each) => each !== ownSite);
}

/** Returns the base URL of the node that currently responds. */
export function currentSite(): string {
  return site;
}

/** Returns whether requests go to another node than the one that served the page. */
export function hasFailedOver(): boolean {
  return site !== ownSite;
}

/** While no password is set, commands still need a token, but any token is accepted. */
let tokenNeeded = false;

export function setTokenNeeded(isOpen: boolean): void {
  tokenNeeded = isOpen;
}

export interface RequestOptions extends RequestInit {
  readonly msMax?: number;
  /** The shard that answers. Null is that of the node, and the default is the chosen one. */
  readonly shard?: string | null;
  /** If true, the time limit covers only the start of the response, not its body. */
  readonly isStream?: boolean;
  /** Called with the number of bytes of the body that were sent so far. */
  readonly onSent?: (bytes: number) => void;
}

/**
 * Browsers treat a path segment of one or two dots as a folder, even when it is escaped, and would
 * request another key.
 */
function checkPath(path: string): void {
  if (!/\/\.\.?(?=[/?]|$)/.test(path)) return;
  const why = "Browsers can't request a key with this name. Use the Commands page instead.";
  throw new ResponseError(400, why);
}

async function send(
  to: string,
  path: string,
  {
    msMax = readMsMax,
    isStream = false,
    onSent,
    shard = chosenShard.value,
    ...given
  }: RequestOptions,
): Promise<Response> {
  const headers = new Headers(given.headers);
  if (tokenNeeded) headers.set('authorization', 'Bearer any');
  // Without this header, a 401 makes the browser show its own password prompt. The other nodes are
  // only asked after the login.
  if (to === ownSite) headers.set('x-requested-with', 'console');
  const late = new AbortController();
  const endLimit = afterActiveMs(msMax, () => late.abort(new Error('request timed out')));
  const signal = AbortSignal.any([late.signal, ...(given.signal ? [given.signal] : [])]);
  const credentials = to === ownSite ? 'same-origin' : 'include';
  const request = { ...given, headers, credentials, signal } as const;
  const url = to + pathAt(path, shard);
  const response = await (onSent === undefined
    ? fetch(url, request)
    : upload(url, request, onSent));
  if (isStream) endLimit();
  return response;
}

/** Sends a request and cancels it if another request finds that this node does not respond. */
async function sendWhileReachable(
  to: string,
  path: string,
  options: RequestOptions,
): Promise<Response> {
  const given = options.signal ? [options.signal] : [];
  const left = new AbortController();
  const leave = () => left.abort();
  if (to === site) leaving.add(leave);
  try {
    return await send(to, path, { ...options, signal: AbortSignal.any([left.signal, ...given]) });
  } finally {
    leaving.delete(leave);
  }
}

/** Reads the message of an error response. */
async function responseErrorOf(response: Response): Promise<ResponseError> {
  const text = await response.text();
  let message = text.trim() || response.statusText;
  try {
    message = (JSON.parse(text) as { error?: string }).error ?? message;
  } catch {
    // Proxies send plain text instead of JSON.
  }
  return new ResponseError(response.status, message);
}

/** On another host the browser has no login cookie, so that node cannot help. */
const isLoginUnknown = (to: string, { status }: Response) => to !== ownSite && status === 401;

async function acceptResponse(to: string, response: Response): Promise<Response> {
  moveTo(to);
  if (response.ok || response.status === 304) return response;
  throw await responseErrorOf(response);
}

/**
 * Sends a read to the current node, then to the other nodes one by one. Later requests go to the
 * node that responds. Rejects with ResponseError for an error response, and with another error if
 * no node responds. If the login has been lost, it waits for the user to log in again.
 */
export async function read(path: string, options: RequestOptions = {}): Promise<Response> {
  checkPath(path);
  for (;;) {
    const sentAt = performance.now();
    try {
      return await readAtAnyNode(path, options);
    } catch (error) {
      if (!isUnauthorized(error) || !(await recoverLogin(sentAt))) throw error;
    }
  }
}

export const isUnauthorized = (error: unknown) =>
  error instanceof ResponseError && error.status === 401;

/** Resolves to true once there is a login that is newer than a request sent at this time. */
let recoverLogin = async (_sentAt: number) => false;

export function setLoginRecovery(recover: typeof recoverLogin): void {
  recoverLogin = recover;
}

async function readAtAnyNode(path: string, options: RequestOptions): Promise<Response> {
  const tried = new Set<string>();
  let lost: unknown;
  for (;;) {
    const to = [site, ownSite, ...others].find((each) => !tried.has(each));
    if (to === undefined) throw lost;
    tried.add(to);
    let response: Response;
    try {
      response = await sendWhileReachable(to, path, options);
      if (isLoginUnknown(to, response)) throw await responseErrorOf(response);
    } catch (error) {
      if (options.signal?.aborted) throw error;
      lost ??= error;
      continue;
    }
    return acceptResponse(to, response);
  }
}

/** After this time without a response, the next node is asked too. */
const slowMs = 400;
/** After this time, a request of readSoon() has failed. */
export const soonMsMax = 2000;

interface Answer {
  readonly to: string;
  readonly response: Response;
}

/** Asks the first site. Asks the next one when that fails, or in parallel when it is slow. */
async function askAny(sites: readonly string[], path: string, done: AbortSignal): Promise<Answer> {
  const [to, ...rest] = sites;
  if (to === undefined || done.aborted) throw new Error(noResponse);
  const own = send(to, path, { signal: done, msMax: soonMsMax, shard: null }).then((response) => {
    if (isLoginUnknown(to, response)) throw new Error("You aren't logged in to that node.");
    return { to, response };
  });
  const failed = own.then(
    () => new Promise<never>(() => {}),
    () => {},
  );
  const isSlow = new Promise<void>((resolve) => void afterActiveMs(slowMs, resolve));
  return Promise.any([own, Promise.race([failed, isSlow]).then(() => askAny(rest, path, done))]);
}

/**
 * Like readJson(), but switches to another node sooner. For data that must stay current when a node
 * dies or hangs. It asks the shard of the node.
 */
export async function readSoon<T>(path: string): Promise<T> {
  const done = new AbortController();
  const sites = [...new Set([site, ownSite, ...others])];
  try {
    const { to, response } = await askAny(sites, path, done.signal);
    return await (await acceptResponse(to, response)).json();
  } finally {
    done.abort();
  }
}

/** `path` has no leading slash, because the console may be served below any path. */
export async function readJson<T>(path: string, options: RequestOptions = {}): Promise<T> {
  return (await read(path, options)).json() as Promise<T>;
}

export const readOnlyHint = 'Read-only mode is on. Turn it off in the user menu.';

let isReadOnly = false;

/** In read-only mode no page can send a change, even if it still offers one. */
export function setReadOnly(on: boolean): void {
  isReadOnly = on;
}

/** Returns the outcome of every change in read-only mode. Null if the mode is off. */
export function readOnlyRefusal(): Outcome | null {
  return isReadOnly ? { kind: 'not-done', status: 403, why: readOnlyHint } : null;
}

/** Commands may only read. Those that write are refused before they are sent. */
const isNoChange = /^v1\/(login|logout|command)\b/;

/** Sends a change once. Never rejects. */
export async function change(
  method: 'PUT' | 'POST' | 'DELETE',
  path: string,
  options: RequestOptions = {},
): Promise<Outcome> {
  const refusal = isNoChange.test(path) ? null : readOnlyRefusal();
  if (refusal !== null) return refusal;
  try {
    checkPath(path);
    const response = await send(site, path, { msMax: changeMsMax, ...options, method });
    if (response.ok) return { kind: 'done', response };
    const { status, message } = await responseErrorOf(response);
    // A proxy that loses the node sends 502. With 500 and 504 the node does not know the outcome.
    const isKnown = status !== 504 && status !== 502 && status !== 500;
    return isKnown
      ? { kind: 'not-done', status, why: message }
      : { kind: 'not-known', why: message };
  } catch (error) {
    if (error instanceof ResponseError) {
      return { kind: 'not-done', status: error.status, why: error.message };
    }
    return { kind: 'not-known', why: 'The connection was lost before the node responded.' };
  }
}

export function changeJson(
  method: 'PUT' | 'POST' | 'DELETE',
  path: string,
  body: unknown,
): Promise<Outcome> {
  return change(method, path, { body: JSON.stringify(body) });
}
