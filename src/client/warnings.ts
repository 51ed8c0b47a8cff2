/** Emits process warnings about options that have no effect. */

const emitted = new Set<string>();

/** Emits each text once, because a program may create many clients and caches. */
export function warnOfOption(text: string): void {
  if (emitted.has(text)) return;
  emitted.add(text);
  process.emitWarning(text, { code: 'TGCACHE_IGNORED_OPTION' });
}
