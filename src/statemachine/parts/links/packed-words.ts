/**
 * Several commands on one key in one argument: for each its name and arguments without the key, as
 * strings after their lengths in four bytes, and the number of these strings before them.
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
 * Returns the commands in the argument after the key, each with the key in its place: after the
 * name, or after that of a subcommand, as in `xgroup|setid`. They use one object, one after the
 * other.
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
        if (name.includes('|')) command.push(start, at);
        command.push(args.start(key), args.end(key));
      }
    }
    yield [name, command];
  }
}
