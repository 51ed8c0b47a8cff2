/** Requests data for a page periodically, while its browser tab is visible. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { ResponseError, readJson } from './api.js';

export interface Polled<T> {
  /** The newest response. Null before the first one. */
  readonly value: T | null;
  /** The path of that response, or of the last error. Null before the first one. */
  readonly path: string | null;
  /** Time of that response in Unix ms. */
  readonly asOf: number;
  /** The error of the last response. Null if it succeeded, or if no node responds. */
  readonly refusal: string | null;
  /** False if no node responds. */
  readonly isLive: boolean;
  /** Requests the data immediately. */
  readonly refresh: () => void;
}

type State<T> = Omit<Polled<T>, 'refresh'>;

/** `path` is the same as for readJson(). With null, nothing is requested. */
export function usePolled<T>(
  path: string | null,
  everyMs: number,
  read: (path: string, options: { signal: AbortSignal }) => Promise<T> = readJson,
): Polled<T> {
  const first: State<T> = { value: null, path: null, asOf: 0, refusal: null, isLive: true };
  const [state, setState] = useState(first);
  const wake = useRef(() => {});
  useEffect(() => {
    if (path === null) return undefined;
    const left = new AbortController();
    const { signal } = left;
    const load = async () => {
      try {
        const value = await read(path, { signal });
        setState({ value, path, asOf: Date.now(), refusal: null, isLive: true });
      } catch (error) {
        if (signal.aborted) return;
        const refusal = error instanceof ResponseError ? error.message : null;
        setState((before) => ({ ...before, path, refusal, isLive: refusal !== null }));
      }
    };
    const follow = async () => {
      while (!signal.aborted) {
        if (!document.hidden) await load();
        await new Promise<void>((resolve) => {
          wake.current = resolve;
          setTimeout(resolve, everyMs);
        });
      }
    };
    void follow();
    const onSeen = () => wake.current();
    document.addEventListener('visibilitychange', onSeen, { signal });
    return () => {
      left.abort();
      wake.current();
    };
  }, [path, everyMs]);
  return { ...state, refresh: () => wake.current() };
}
