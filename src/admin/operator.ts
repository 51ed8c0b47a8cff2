/** How commands interact with the person who runs them. cmd/terminal.ts implements it. */
export interface Operator {
  /** Reports progress and advice. */
  readonly say: (line: string) => void;
  /** Prints a line of the result, such as a key that was skipped. */
  readonly print: (line: string) => void;
  /** Describes what is about to happen, and throws CommandError unless the operator agrees. */
  readonly confirm: (what: string) => Promise<void>;
  /** Makes Ctrl-C call `cancel` instead of exiting. Returns a function that undoes that. */
  readonly onInterrupt: (cancel: () => void) => () => void;
}

/** A file or a pipe that the operator has specified. */
export interface Input {
  readonly name: string;
  open(): AsyncIterable<Uint8Array>;
  /** Returns null for a pipe, as in `import <(zcat dump.rdb.gz)`, which can be read only once. */
  size(): number | null;
}

export interface Output {
  readonly name: string;
  /** True if writing can start over, which is possible for a file but not for a pipe. */
  readonly canRepeat: boolean;
  readonly write: (pieces: AsyncIterable<Uint8Array>) => Promise<void>;
}

/** Interval in ms at which progress is reported. */
export const reportEveryMs = 3000;

/** Formats a size for a sentence, in binary units. */
export function sizeText(bytes: number): string {
  if (bytes < 1024) return `${Math.ceil(bytes)} B`;
  const units = ['KiB', 'MiB', 'GiB', 'TiB'];
  let [size, unit] = [bytes / 1024, 0];
  // A size of 1023.95 or more would be rounded to at least 1024.0, so it gets the next unit.
  for (; size >= 1023.95 && unit < units.length - 1; unit++) size /= 1024;
  return `${size.toFixed(1)} ${units[unit]}`;
}
