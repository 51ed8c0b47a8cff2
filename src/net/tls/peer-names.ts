/**
 * The names by which a certificate shows which node it belongs to. A node accepts a peer only if
 * one of the names in its certificate fits the id of the peer. The setting `tls-peer-names` has
 * patterns for these names, in which `{id}` stands for the id.
 */

const uriStart = 'tgcache://node/';

/** Returns the URI that certificates of `tgcache-node certs` contain for a node. */
export function nodeUri(id: string): string {
  return uriStart + id;
}

/** Returns the id in the URI of a node, or null if it is another URI. */
export function nodeIdIn(uri: string): string | null {
  return uri.startsWith(uriStart) ? uri.slice(uriStart.length) : null;
}

/**
 * Returns a certificate's subject alternative names without their type prefixes. If `type` is
 * given, such as `URI`, only those names are returned. `text` is Node.js's `subjectAltName`, such
 * as `URI:tgcache://node/n1, DNS:localhost`. Node.js quotes names with unusual characters, so that
 * one name can't pose as several.
 */
export function alternativeNamesIn(text: string | undefined, type?: string): string[] {
  // The sticky flag stops at the first text that isn't a name, instead of searching inside it.
  const names = (text ?? '').matchAll(/(?:, )?([^:,"]+):("(?:[^"\\]|\\.)*"|[^,]*)(?=$|, )/gy);
  return [...names]
    .filter(([, found]) => type === undefined || found === type)
    .map(([, , name = '']) => (name.startsWith('"') ? String(JSON.parse(name)) : name));
}

/**
 * Returns whether one of the names is that of the node, by the patterns of `tls-peer-names`.
 * Without a pattern only the URI of the node counts.
 */
export function isNameOfNode(names: readonly string[], id: string, patterns: string): boolean {
  const given = patterns.split(/[\s,]+/).filter((pattern) => pattern !== '');
  const wanted = (given.length === 0 ? [nodeUri('{id}')] : given).map((pattern) =>
    pattern.replaceAll('{id}', id),
  );
  return names.some((name) => wanted.includes(name));
}
