/** Search errors. Some have no error code, because libraries match Redis's exact text. */

/** Ends a command. The message is its reply. */
export class SearchError extends Error {}

/** Ends a command whose timeout has passed. */
export class TimeIsOver extends SearchError {}

/** Makes client input safe to quote in an error, by truncating it and removing line breaks. */
export function shown(text: string): string {
  return text.slice(0, 128).replace(/[\r\n]/g, ' ');
}

export function unsupported(what: string): SearchError {
  return new SearchError(`ERR tgcache does not support ${shown(what)}`);
}

export function unknownProperty(name: string): SearchError {
  return new SearchError(`Property \`${shown(name)}\` not loaded nor in schema`);
}
