/** An error that stops the import of a file, possibly partway through. The message says why. */
export class FileError extends Error {}

/** Advice for someone who tries to import an append-only file, which isn't supported. */
export const appendOnlyAdvice =
  "start Redis with its files, and use 'import follow', or save an RDB file with redis-cli --rdb";
