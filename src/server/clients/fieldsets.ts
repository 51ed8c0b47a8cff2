/** A connection's fieldsets: the named lists of hash fields that HIMPORT PREPARE declares. */
import { Args } from '../../resp/args.js';
import { fieldsetAt, specByName } from '../../statemachine/api/commands.js';

/** HIMPORT SET, whose arguments must pass through Fieldsets.expand() before they are logged. */
export const hashImportSpec = specByName('himport|set')!;
/** The memory of one connection's fieldsets, which the clients' budget doesn't cover. */
export const fieldsetBytesMax = 1024 * 1024;
/** The approximate memory of a fieldset in addition to its name and fields. */
const overheadBytes = 200;
const unknown = new Uint8Array(0);

export class Fieldsets {
  /** Their approximate memory. */
  bytes = 0;
  /** The results of encodeFieldset() by name. Most connections never have any. */
  private encoded: Map<string, Uint8Array> | null = null;

  /** Adds or replaces a fieldset. Returns false if they would then take too much memory. */
  set(name: string, encoded: Uint8Array): boolean {
    const bytes = this.bytes - this.bytesOf(name) + overheadBytes + name.length + encoded.length;
    if (bytes > fieldsetBytesMax) return false;
    this.bytes = bytes;
    this.encoded ??= new Map();
    this.encoded.set(name, encoded);
    return true;
  }

  /** Returns false if there is no such fieldset. */
  delete(name: string): boolean {
    this.bytes -= this.bytesOf(name);
    return this.encoded?.delete(name) ?? false;
  }

  /** Returns how many fieldsets there were. */
  clear(): number {
    const count = this.encoded?.size ?? 0;
    this.encoded = null;
    this.bytes = 0;
    return count;
  }

  /** Returns HIMPORT SET as it is logged, with the fields in place of their fieldset's name. */
  expand(args: Args): Args {
    const fields = this.encoded?.get(args.text(fieldsetAt)) ?? unknown;
    const [first, last] = [args.start(0), args.end(args.count - 1)];
    const [nameStart, nameEnd] = [args.start(fieldsetAt), args.end(fieldsetAt)];
    const growth = fields.length - (nameEnd - nameStart);
    const bytes = Buffer.allocUnsafe(last - first + growth);
    bytes.set(args.bytes.subarray(first, nameStart));
    bytes.set(fields, nameStart - first);
    bytes.set(args.bytes.subarray(nameEnd, last), nameEnd - first + growth);
    const expanded = new Args(args.count);
    expanded.reset(bytes);
    for (let at = 0; at < args.count; at++) {
      expanded.push(
        args.start(at) - first + (at > fieldsetAt ? growth : 0),
        args.end(at) - first + (at >= fieldsetAt ? growth : 0),
      );
    }
    expanded.attempt = args.attempt;
    return expanded;
  }

  private bytesOf(name: string): number {
    const encoded = this.encoded?.get(name);
    return encoded === undefined ? 0 : overheadBytes + name.length + encoded.length;
  }
}
