/** Emits process warnings about how the application uses the library. */

const emitted = new Set<string>();

/** Emits each text once, because a program may create many clients and caches. */
function warnOnce(text: string, code: string): void {
  if (emitted.has(text)) return;
  emitted.add(text);
  process.emitWarning(text, { code });
}

/** Warns about an option that has no effect. */
export function warnOfOption(text: string): void {
  warnOnce(text, 'TGCACHE_IGNORED_OPTION');
}

export function warnOfTagsWithoutTtl(): void {
  warnOnce(
    'set() or update() has stored a value with tags but no ttl. Once it is invalidated, it takes ' +
      'up space in the cluster until its key is used again, so give such values a ttl',
    'TGCACHE_TAGS_WITHOUT_TTL',
  );
}
