/**
 * Hides the store's `has` and `hasMany` from Keyv 5. Keyv 5 only honors its `throwOnErrors` option
 * in those methods if the store lacks them, and a store can't see that option. But applications
 * also call the store's methods directly, so they must stay visible to everyone else. The only way
 * to tell the callers apart is to inspect the call stack. None of this is needed if the store has
 * its own `throwOnErrors`.
 */
import { hasBrokenHasMany, keyvVersionOf } from './keyv-version.js';

/**
 * Identifies calls from a Keyv instance. The file isn't always enough, because a bundle has other
 * classes in the same file.
 */
interface KeyvSite {
  readonly file: unknown;
  /** Keyv's version. Null if it is unknown, as in a bundle. */
  readonly version: string | null;
  /** The name of the instance's class. Undefined if it is unknown or doesn't matter. */
  readonly type: string | null | undefined;
}

type HasMany = (keys: readonly string[]) => Promise<boolean[]>;

export class HasHider {
  private readonly sites: KeyvSite[] = [];
  /** The class name of the Keyv instance that is attaching the store, once it is known. */
  private nextType: KeyvSite['type'];
  private readonly prototype: object;
  /** True once Keyv's `hasMany` has passed a key without the namespace. */
  private omitsNamespace = false;

  /**
   * Learns the name of Keyv's class, even if it is minified. Before Keyv attaches a store, one of
   * its methods checks `store instanceof Map`. So the store's prototype is temporarily replaced
   * with a proxy, which inspects the call stack during that check. A getter on the store would work
   * too, but it would break tools that stub the store's methods.
   */
  constructor(
    private readonly store: object,
    private readonly namespace: () => string | null,
  ) {
    this.prototype = Object.getPrototypeOf(store);
    const getPrototypeOf = (): object => {
      const isCheck = (site: NodeJS.CallSite) =>
        site.getFunctionName() === '_isValidStorageAdapter';
      this.nextType = callersOf(getPrototypeOf, 2).find(isCheck)?.getTypeName() ?? this.nextType;
      return this.prototype;
    };
    // A proxy must report the true prototype of a frozen target.
    const isFrozen = !Object.isExtensible(this.prototype);
    const target = isFrozen ? Object.create(this.prototype) : this.prototype;
    Object.setPrototypeOf(store, new Proxy(target, { getPrototypeOf }));
  }

  /** Removes the proxy. Call it once Keyv has attached the store. */
  stopWatching(): void {
    Reflect.setPrototypeOf(this.store, this.prototype);
  }

  /** Hides `has` and `hasMany` from the Keyv 5 methods of the same names, which then use `get`. */
  hide(): void {
    const { store } = this;
    if (Object.hasOwn(store, Symbol.iterator)) return;
    // After setting the store's namespace, Keyv reads the store's `Symbol.iterator`. This getter's
    // caller therefore reveals which file or bundle Keyv's code is in.
    const noteSite = () => {
      const file = callersOf(noteSite, 1)[0]?.getFileName();
      const version = keyvVersionOf(file);
      // If the version is known, the file is Keyv's own rather than a bundle, so the file alone
      // identifies Keyv's calls. We then ignore the class name, which may change later.
      const site = { file, version, type: version === null ? this.nextType : undefined };
      this.nextType = undefined;
      const isKnown = this.sites.some((each) => each.file === file && each.type === site.type);
      if (!isKnown) this.sites.push(site);
    };
    Object.defineProperty(store, Symbol.iterator, { configurable: true, get: noteSite });
    for (const name of ['has', 'hasMany']) {
      let method: unknown = Reflect.get(store, name);
      const get = (): unknown => {
        const [caller] = callersOf(get, 1);
        const site = caller?.getFunctionName() === name ? this.siteOf(caller) : undefined;
        if (site === undefined) return method;
        const isBroken = name === 'hasMany' && hasBrokenHasMany(site.version);
        return isBroken ? this.replacementFor(method as HasMany) : undefined;
      };
      const set = (replacement: unknown) => {
        method = replacement;
      };
      Object.defineProperty(store, name, { configurable: true, get, set });
    }
  }

  /**
   * Returns the `hasMany` to show to a Keyv version whose own fallback adds the namespace twice. If
   * Keyv adds no namespace, that fallback works and honors `throwOnErrors`, so this returns
   * undefined.
   */
  private replacementFor(hasMany: HasMany): HasMany | undefined {
    const namespace = this.namespace();
    if (!namespace || this.omitsNamespace) return undefined;
    return (keys) => {
      this.omitsNamespace ||= keys.some((key) => !key.startsWith(`${namespace}:`));
      return hasMany.call(this.store, keys);
    };
  }

  private siteOf(caller: NodeJS.CallSite): KeyvSite | undefined {
    // A site without a class name matches any caller in its file. So does a caller that is wrapped
    // in a Proxy, because the stack trace then shows 'Proxy' instead of its class.
    const types = [undefined, caller.getTypeName()];
    return this.sites.find(
      ({ file, type }) =>
        file === caller.getFileName() && (types.includes(type) || types.includes('Proxy')),
    );
  }
}

/**
 * Returns up to `count` stack frames above `callee`. The list is empty if they are unavailable, for
 * example because `Error` is frozen.
 */
function callersOf(callee: () => unknown, count: number): NodeJS.CallSite[] {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const trace: { stack?: unknown } = {};
  try {
    Reflect.set(Error, 'prepareStackTrace', (_: Error, sites: unknown) => sites);
    Reflect.set(Error, 'stackTraceLimit', count);
    Error.captureStackTrace(trace, callee);
    return Array.isArray(trace.stack) ? trace.stack : [];
  } finally {
    Reflect.set(Error, 'prepareStackTrace', prepareStackTrace);
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  }
}
