/** The file cannot be imported, or not the rest of it. The message says why. */
export class FileError extends Error {}
