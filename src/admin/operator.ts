/** The person who runs a command. cmd/terminal.ts connects this to the process. */
export interface Operator {
  /** Reports progress and advice. */
  readonly say: (line: string) => void;
  /** Prints a line of the result, such as a key that was left out. */
  readonly print: (line: string) => void;
  /** Says what will happen. Throws CommandError unless the operator agrees. */
  readonly confirm: (what: string) => Promise<void>;
  /** Calls `cancel` at Ctrl-C, instead of ending the process, until the result is called. */
  readonly onInterrupt: (cancel: () => void) => () => void;
}

/** A file that the operator has named, or a pipe. */
export interface Input {
  readonly name: string;
  open(): AsyncIterable<Uint8Array>;
  /** Returns null for a pipe, as in `import <(zcat dump.rdb.gz)`, which can be read only once. */
  size(): number | null;
}

export interface Output {
  readonly name: string;
  /** A file is written again from its beginning, but not what a pipe has already taken. */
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
  for (; size >= 1023.95 && unit < units.length - 1; unit++) size /= 1024;
  return `${size.toFixed(1)} ${units[unit]}`;
}
