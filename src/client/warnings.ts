/** Emits process warnings about options that have no effect. */

const given = new Set<string>();

/** Emits each text once, because a program may create many clients and caches. */
export function warnOfOption(text: string): void {
  if (given.has(text)) return;
  given.add(text);
  process.emitWarning(text, { code: 'TGCACHE_IGNORED_OPTION' });
}
