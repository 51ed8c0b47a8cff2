/**
 * Packs several commands for one key into a single argument of LINK-APPLY. Each command is a word
 * count followed by its words, without the key, and each word is a length followed by its bytes.
 * Counts and lengths are little-endian u32. For example, `HSET key f v` becomes `3 4 hset 1 f 1 v`.
 */
import { Args } from '../../../resp/args.js';
import { latin1Text } from '../../bytes/latin1.js';

export function packWords(commands: readonly (readonly Uint8Array[])[]): Uint8Array {
  const length = commands.flat().reduce((sum, word) => sum + 4 + word.length, 0);
  const bytes = new Uint8Array(length + 4 * commands.length);
  const view = new DataView(bytes.buffer);
  let at = 0;
  const writeNumber = (value: number) => {
    view.setUint32(at, value, true);
    at += 4;
  };
  for (const words of commands) {
    writeNumber(words.length);
    for (const word of words) {
      writeNumber(word.length);
      bytes.set(word, at);
      at += word.length;
    }
  }
  return bytes;
}

/**
 * Unpacks the commands in the argument after `key`, and puts the key back into each one: after the
 * command's name, or after the subcommand's in a command like `xgroup|setid`. The same Args object
 * is reused for every command.
 */
export function* unpackWords(args: Args, key: number): Generator<readonly [string, Args]> {
  const { bytes } = args;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const end = args.end(key + 1);
  const command = new Args();
  let at = args.start(key + 1);
  while (at < end) {
    const count = view.getUint32(at, true);
    at += 4;
    let name = '';
    command.reset(bytes);
    for (let nth = 0; nth < count; nth++) {
      const start = at + 4;
      at = start + view.getUint32(at, true);
      if (nth > 0) command.push(start, at);
      else {
        name = latin1Text(bytes.subarray(start, at));
        command.push(start, at);
        // The name fills the subcommand's position too, so that the key is argument 2 as usual.
        if (name.includes('|')) command.push(start, at);
        command.push(args.start(key), args.end(key));
      }
    }
    yield [name, command];
  }
}
