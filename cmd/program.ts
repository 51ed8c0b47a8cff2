/**
 * Assembles and runs the command line, and turns errors into a message and an exit code from 1 to
 * 3. It contains no other logic.
 *
 * All commands follow one pattern: `[GROUP] VERB [ARGUMENT] [options]`. The argument is what the
 * verb acts on, and everything else is a named option. An option never changes which operation a
 * command performs.
 */
import { Command, CommanderError } from 'commander';
import { CommandError } from '../src/admin/command-error.js';
import { adviceForEntry, EntryError, TgError } from '../src/errors.js';
import { formatHostPort } from '../src/net/host-port.js';
import { isSettingName } from '../src/settings/known-names.js';
import { ownBundle } from './bundle.js';
import { hideSecrets } from './process-title.js';
import { addStartCommand } from './start.js';
import { suggestCommands } from './suggest-commands.js';

/** Runs a command with the arguments after the name of the program. Returns the exit code. */
export async function runProgram(words: readonly string[], version: string): Promise<number> {
  hideSecrets(words);
  try {
    // A node starts faster if the operator commands are not loaded.
    const program = await makeProgram(version, words[0] !== 'start');
    await program.parseAsync(words, { from: 'user' });
    return 0;
  } catch (error) {
    return report(error);
  }
}

const firstSteps = `
To get started:
  tgcache-node cluster start   run three nodes on this machine
  tgcache-node setup --help    set up a production cluster
  tgcache-node start --help    list a node's options and all settings`;

/** Suggests --set if a setting was passed in redis-server's style, such as `--maxmemory 1gb`. */
function settingHint(error: string): string {
  const [, name = ''] = /unknown option '--([\w-]+)/.exec(error) ?? [];
  return isSettingName(name) ? `(Did you mean --set ${name}=VALUE?)\n` : '';
}

/** Builds the command line. Unless `forOperators` is true, it only has the `start` command. */
export async function makeProgram(version: string, forOperators: boolean): Promise<Command> {
  const program = new Command('tgcache-node')
    .description(
      'A linearizable, replicated cache with TTL and bounded memory that speaks the Redis protocol',
    )
    .version(version)
    .addHelpText('after', firstSteps)
    .showHelpAfterError('(use --help for a list of commands and options)')
    .configureOutput({ outputError: (text, write) => write(text + settingHint(text)) })
    .exitOverride();
  addStartCommand(program);
  if (forOperators) await addOperatorCommands(program);
  return program;
}

async function addOperatorCommands(program: Command): Promise<void> {
  const { addCertsCommand } = await import('./certs-command.js');
  const { addClusterCommands } = await import('./cluster-commands.js');
  const { addLinkCommands } = await import('./link-commands.js');
  const { addMemberCommands } = await import('./member-commands.js');
  const { addDataCommands } = await import('./data-commands.js');
  const { addMoveCommands } = await import('./move-commands.js');
  const { addRelayCommands } = await import('./relay-commands.js');
  const { addRestartCommand } = await import('./restart-command.js');
  const { addSetupCommand } = await import('./setup-command.js');
  const { addShardCommands } = await import('./shard-commands.js');
  addSetupCommand(program);
  addRestartCommand(program);
  addClusterCommands(program);
  addMemberCommands(program);
  addShardCommands(program);
  addDataCommands(program);
  addMoveCommands(program);
  addLinkCommands(program);
  addRelayCommands(program);
  addCertsCommand(program);
  suggestCommands(program);
}

/** Prints the error for the operator and returns the exit code. */
function report(error: unknown): number {
  // Commander has already printed its message or the help.
  if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
  if (error instanceof CommandError) {
    say(error.message);
    return error.exitCode;
  }
  if (error instanceof EntryError) {
    say(`${error.message}. This is a bug: ${adviceForEntry(error.index)}`);
    return 1;
  }
  // Except for INVARIANT, which is a bug, the operator can fix these, so omit the stack trace.
  if (error instanceof TgError && error.code !== 'INVARIANT') {
    say(error.message);
    return error.code === 'BAD_CONFIG' ? 2 : 1;
  }
  if (error instanceof Error && 'code' in error && 'syscall' in error) {
    say(describeSystemError(error as NodeJS.ErrnoException & Partial<SocketAddress>));
    return 1;
  }
  say(error instanceof Error ? ownBundle.mapStack(error.stack ?? error.message) : String(error));
  return 1;
}

/** The address and port that Node.js attaches to a socket error. */
interface SocketAddress {
  readonly address: string;
  readonly port: number;
}

function describeSystemError({
  code,
  address,
  port,
  message,
}: NodeJS.ErrnoException & Partial<SocketAddress>) {
  if (address === undefined || port === undefined) return message;
  const hostPort = formatHostPort({ host: address, port });
  // startLocal() looks for the code.
  if (code === 'EADDRINUSE') return `${hostPort} is in use (${code})`;
  if (code === 'EADDRNOTAVAIL')
    return `can't listen on ${hostPort}, because this machine doesn't have that address`;
  return message;
}

function say(line: string): void {
  process.stderr.write(`tgcache-node: ${line}\n`);
}
