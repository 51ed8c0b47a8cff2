/** Parses redis:// URLs. Errors never quote the URL, because it may contain a password. */
import { CommandError } from '../command-error.js';

export interface RedisUrl {
  readonly url: URL;
  /** Decoded, and empty if the URL has none. */
  readonly user: string;
  readonly password: string;
}

const encodeAdvice =
  'write it as redis://USER:PASSWORD@HOST:PORT, and percent-encode special characters in the ' +
  'password: % as %25, / as %2F, # as %23, ? as %3F';

/** `what` names the URL in errors. Throws CommandError. */
export function parseRedisUrl(text: string, what: string): RedisUrl {
  const invalid = new CommandError(`${what} is not valid: ${encodeAdvice}`, 2);
  if (!URL.canParse(text)) throw invalid;
  const url = new URL(text);
  // An @ after the host means that an unescaped /, ? or # in the password cut the URL short.
  if (`${url.pathname}${url.search}${url.hash}`.includes('@')) throw invalid;
  if (url.hostname === '') throw new CommandError(`${what} has no host`, 2);
  try {
    return {
      url,
      user: decodeURIComponent(url.username),
      password: decodeURIComponent(url.password),
    };
  } catch {
    throw invalid;
  }
}
