/**
 * Maps a Keyv namespace and key to the key's name in the cluster, after the store's prefix. This
 * format must not change, because processes of different releases must invalidate each other's
 * values.
 */

export interface KeyNames {
  /**
   * Returns a key's name. Every name in the namespace starts with `nameOf('')`, but other
   * namespaces' names may too.
   */
  nameOf(key: string): string;
  /** Returns true if a name belongs to this namespace, so that `clear` may delete it. */
  owns(name: string): boolean;
}

/**
 * Names have the form `NAMESPACE/KEY`, with a percent-encoded namespace. Keyv 5 also puts
 * `namespace:` into KEY, but `clear` can't rely on that. It can be switched off, and it makes the
 * keys of the namespace `a:b` look like keys of the namespace `a`.
 */
export function namesForKeyv5(namespace: string): KeyNames {
  return namesAfter(`${encodeURIComponent(namespace)}/`);
}

/**
 * Names have the form `/NAMESPACE::KEY`, or `/KEY` without a namespace. The first `::` must mark
 * the end of the namespace. So a namespace that contains `::` or ends with `:` uses the Keyv 5
 * form, and a key that contains `::` but has no namespace becomes `/::KEY`.
 */
export function namesForKeyv6(namespace: string): KeyNames {
  if (/::|:$/.test(namespace)) return namesForKeyv5(namespace);
  if (namespace !== '') return namesAfter(`/${namespace}::`);
  return {
    nameOf: (key) => (/::/.test(key) ? `/::${key}` : `/${key}`),
    owns: (name) => name.startsWith(name.includes('::') ? '/::' : '/'),
  };
}

function namesAfter(start: string): KeyNames {
  return { nameOf: (key) => start + key, owns: (name) => name.startsWith(start) };
}
