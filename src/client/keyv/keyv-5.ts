/**
 * Keyv 5 honors `throwOnErrors` in `has` and `hasMany` only if its store lacks those methods, and a
 * store can't see that option. Applications call the methods too, so only Keyv must not find them.
 * The call site is the only thing that tells the two apart.
 */

/** Hides `has` and `hasMany` from the Keyv 5 methods of the same names, which then use `get`. */
export function hideHasFromKeyv5(store: object): void {
  if (Object.hasOwn(store, Symbol.iterator)) return;
  const keyvFiles = new Set<unknown>();
  // Keyv looks for an iterator after it has set the namespace. That reveals its file or bundle.
  const noteFile = () => void keyvFiles.add(callerOf(noteFile)?.getFileName());
  Object.defineProperty(store, Symbol.iterator, { configurable: true, get: noteFile });
  for (const name of ['has', 'hasMany']) {
    let method: unknown = Reflect.get(store, name);
    const get = (): unknown => {
      const caller = callerOf(get);
      const isKeyv = caller?.getFunctionName() === name && keyvFiles.has(caller.getFileName());
      return isKeyv ? undefined : method;
    };
    const set = (replacement: unknown) => {
      method = replacement;
    };
    Object.defineProperty(store, name, { configurable: true, get, set });
  }
}

/** Returns `undefined` if call sites are unavailable, for example because `Error` is frozen. */
function callerOf(callee: () => unknown): NodeJS.CallSite | undefined {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const trace: { stack?: unknown } = {};
  try {
    Reflect.set(Error, 'prepareStackTrace', (_: Error, sites: unknown) => sites);
    Reflect.set(Error, 'stackTraceLimit', 1);
    Error.captureStackTrace(trace, callee);
    return Array.isArray(trace.stack) ? trace.stack[0] : undefined;
  } finally {
    Reflect.set(Error, 'prepareStackTrace', prepareStackTrace);
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  }
}
