/** Removes secrets from this process's entry in the process list, which every user can read. */
import { setsSecret } from '../src/settings/sources.js';

/** `words` are the arguments after the name of the program. */
export function hideSecrets(words: readonly string[]): void {
  const shown = words.map((word) => {
    const setting = word.replace(/^--set=/, '');
    return setsSecret(setting)
      ? word.slice(0, word.length - setting.length + setting.indexOf('='))
      : word;
  });
  if (shown.some((word, at) => word !== words[at]))
    process.title = ['tgcache-node', ...shown].join(' ');
}
