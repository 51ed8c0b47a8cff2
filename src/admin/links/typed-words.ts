/** Rewrites TGCACHE LINK's errors so that they mention command-line flags instead of keywords. */

const typedWords: Readonly<Record<string, string>> = {
  AS: '--as',
  PREFIX: '--prefix',
  USER: '--link-user',
  PASSWORD: '--link-password',
  TLS: '--link-tls',
  RATE: '--rate',
  REPLACE: '--replace',
  DROP: '--drop',
  FORCE: '--force',
  INCOMPLETE: '--incomplete',
  'LINK COPY': '`link copy`',
  'LINK LIST': '`link list`',
  'TGCACHE LINK REMOVE': '`link remove`',
};
/** Also matches quoted names and prefixes, so that keywords inside them aren't replaced. */
const shownWords = new RegExp(`'[^']*'|\\b(${Object.keys(typedWords).join('|')})\\b`, 'g');

/** Replaces the keywords in an error message with the matching flags. */
export function asTyped(text: string): string {
  return text.replace(shownWords, (found) => typedWords[found] ?? found);
}
