/** Defines `tgcache-node send`, which runs Redis commands with this machine's address and login. */
import type { Command } from 'commander';
import { formatReply, parseCommands, sendCommands } from '../src/admin/client/send.js';
import { CommandError } from '../src/admin/command-error.js';
import type { NodesOptions } from '../src/admin/local-cluster/named-nodes.js';
import { MiB } from '../src/limits.js';
import { anyShardOf, withNodes } from './connection-options.js';
import { promptForSecret, readInput } from './secret-input.js';

const inputMiBMax = 16;

const notes = `
Options go before the command. Without a command, it reads one per line from standard input, which
keeps passwords out of the process list. It stops at the first error reply, with exit code 1.`;

export function addSendCommand(program: Command): void {
  const send = program
    .command('send')
    .description('run a Redis command, and print its reply')
    .argument('[WORD...]', 'the command and its arguments');
  // Arguments such as -1 and -@dangerous belong to the Redis command.
  program.enablePositionalOptions();
  withNodes(send)
    .passThroughOptions()
    .addHelpText('after', notes)
    .action(async (words: readonly string[], options: NodesOptions) => {
      refuseMisplacedOptions(words, send);
      const commands =
        words.length > 0
          ? [words.map((word) => Buffer.from(word))]
          : parseCommands(await readLines());
      for await (const reply of sendCommands(anyShardOf(options), commands)) {
        process.stdout.write(formatReply(reply));
      }
    });
}

/** Otherwise, `send del KEY --connect OTHER` would delete the key from this machine's cluster. */
function refuseMisplacedOptions(words: readonly string[], send: Command): void {
  const options = ['--help', ...send.options.map(({ long }) => long)];
  const found = words.map((word) => word.split('=')[0]).find((name) => options.includes(name));
  if (found === undefined) return;
  throw new CommandError(
    `put ${found} before the command. If it is really an argument, use standard input`,
    2,
  );
}

function readLines(): Promise<string> {
  if (process.stdin.isTTY) return promptForSecret('Type the command');
  return readInput(inputMiBMax * MiB, `the input is larger than ${inputMiBMax} MiB`);
}
