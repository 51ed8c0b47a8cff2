/** The errors of search. Libraries recognize some by their text, which then has no code. */

/** Ends a command. The message is its reply. */
export class SearchError extends Error {}

export class TimeIsOver extends SearchError {}

/** Returns text of a client as an error may contain it. */
export function shown(text: string): string {
  return text.slice(0, 128).replace(/[\r\n]/g, ' ');
}

export function unsupported(what: string): SearchError {
  return new SearchError(`ERR tgcache does not support ${shown(what)}`);
}

export function unknownProperty(name: string): SearchError {
  return new SearchError(`Property \`${shown(name)}\` not loaded nor in schema`);
}
