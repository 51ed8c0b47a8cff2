/**
 * The names of a namespace's keys after the prefix. They are a stored format: processes of
 * different releases must invalidate each other's values.
 */

export interface KeyNames {
  /** All names begin with that of the empty key, but those of other namespaces may do so too. */
  nameOf(key: string): string;
  owns(name: string): boolean;
}

/**
 * `NAMESPACE/KEY`, with a percent-encoded namespace. The `namespace:` that Keyv 5 puts into KEY is
 * not enough for `clear`: it can be switched off, and the keys of `a:b` begin like those of `a`.
 */
export function namesForKeyv5(namespace: string): KeyNames {
  return namesAfter(`${encodeURIComponent(namespace)}/`);
}

/**
 * `/NAMESPACE::KEY`, or `/KEY` without a namespace. The first `::` must end the namespace, so a
 * namespace or key that would move it gets another form.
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
