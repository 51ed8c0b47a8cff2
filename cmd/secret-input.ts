/** Reads secrets from the operator without putting them in arguments or on the screen. */
import { createInterface } from 'node:readline/promises';
import { CommandError } from '../src/admin/command-error.js';
import { decodeText } from '../src/settings/text-file.js';
import { say } from './terminal.js';

/** Reads one line from the terminal. It is empty if the operator cancels. */
export async function promptForSecret(prompt: string): Promise<string> {
  // Without an output stream, the terminal doesn't show what is typed.
  const terminal = createInterface({ input: process.stdin, terminal: true });
  process.stderr.write(`${prompt} (it won't be shown): `);
  // Ctrl-C and Ctrl-D close the interface, which ends its lines.
  const { value = '' } = await terminal[Symbol.asyncIterator]().next();
  terminal.close();
  say('');
  return value;
}

/** Reads standard input to its end. Throws CommandError with `tooLong` if it exceeds the limit. */
export async function readInput(bytesMax: number, tooLong: string): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of process.stdin) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > bytesMax) throw new CommandError(tooLong, 2);
  }
  const { text, isUnicode } = decodeText(Buffer.concat(chunks));
  if (!isUnicode) throw new CommandError("the input isn't UTF-8 text", 2);
  return text;
}
