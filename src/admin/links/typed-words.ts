/** Rewrites the errors of TGCACHE LINK for operators, who type options and not its words. */

/** The words in errors of TGCACHE LINK, and what they are called here. */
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
  'LINK LIST': '`link list`',
  'TGCACHE LINK REMOVE': '`link remove`',
};
/** Quoted texts are names and prefixes, which stay as they are. */
const shownWords = new RegExp(`'[^']*'|\\b(${Object.keys(typedWords).join('|')})\\b`, 'g');

/** Replaces the words of the command by the options that operators type. */
export function asTyped(text: string): string {
  return text.replace(shownWords, (found) => typedWords[found] ?? found);
}
