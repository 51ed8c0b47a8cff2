/** Converts the Lua strings that a script passes to a command into the bytes that commands read. */
import { Args } from '../../resp/args.js';

/** The arguments of a script. */
export interface Given {
  readonly keys: readonly string[];
  /** The arguments after the keys, which the script sees as ARGV. */
  readonly values: readonly string[];
  /** What they count towards the memory of the script. */
  readonly bytes: number;
}

const sharedBytes = 16 * 1024;

export class ScriptArgs {
  /**
   * Holds the arguments of many commands in sequence, because allocating memory costs more than
   * most commands.
   */
  private shared = new Uint8Array(0);
  private used = 0;
  /**
   * One object is enough, because only one script runs at a time and its commands are not nested.
   */
  private readonly args = new Args();

  /**
   * Lets new arguments overwrite the earlier ones, whose memory is still in the CPU's cache. Call
   * it between log entries, when nothing refers to the earlier arguments any more.
   */
  reuse(): void {
    this.used = 0;
  }

  /** Lets go of the last command's arguments, which may be large. */
  release(): void {
    this.args.release();
  }

  /**
   * Converts a command's words. The next call reuses the returned object, but its bytes stay intact
   * until reuse(), because key notifications may refer to them until the script ends.
   */
  of(words: readonly string[]): Args {
    const { args } = this;
    let length = 0;
    for (let nth = 0; nth < words.length; nth++) length += words[nth]!.length;
    const isShared = length <= sharedBytes / 4;
    if (isShared && this.used + length > this.shared.length) {
      this.shared = new Uint8Array(sharedBytes);
      this.used = 0;
    }
    const bytes = isShared ? this.shared : new Uint8Array(length);
    let at = isShared ? this.used : 0;
    if (isShared) this.used += length;
    args.reset(bytes);
    for (let nth = 0; nth < words.length; nth++) {
      const word = words[nth]!;
      const end = at + word.length;
      args.push(at, end);
      for (let from = 0; at < end; from++) bytes[at++] = word.charCodeAt(from);
    }
    return args;
  }
}
