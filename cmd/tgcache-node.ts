#!/usr/bin/env node
/**
 * The entry point of `tgcache-node`. It loads the program, runs it and exits with its exit code.
 */
import { writeSync } from 'node:fs';
import tty from 'node:tty';
import { ignoreUserSignals } from '../src/runtime/user-signals.js';
import { freezeYoungSpace } from '../src/runtime/v8-flags.js';
import { version } from '../src/version.js';
import { ownBundle } from './bundle.js';

/**
 * Which standard streams are terminals. Checked now, because a closed one no longer looks like one.
 */
const wereTerminals = [0, 1, 2].map((fd) => tty.isatty(fd));

// The reader of the output may have closed it, for example a terminal or `| head`. Further output
// is then lost, but the process continues.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
const isNode = process.argv[2] === 'start';
ignoreUserSignals((text) => {
  // A node reports the signals in its own log.
  if (!isNode) process.stderr.write(`tgcache-node: ${text}\n`);
});
// Loading the code would enlarge V8's young generation, which a node sizes later by itself.
if (isNode) freezeYoungSpace();
// A bundle of the compiled files loads faster than hundreds of separate ones.
const bundled = ownBundle.program;
// Node.js prints an uncaught error by itself, so map its stack trace to the separate files first.
process.on('uncaughtExceptionMonitor', (error) => {
  const stack = error instanceof Error ? error.stack : undefined;
  if (stack !== undefined) Reflect.set(error, 'stack', ownBundle.mapStack(stack));
});
const program: typeof import('./program.js') = await import(bundled ?? './program.js');
const exitCode = await program.runProgram(process.argv.slice(2), version);
// The command has finished, so exit even if sockets or timers are still open.
endProcess(exitCode);

/** Exits the process, even if its terminal has been closed. */
function endProcess(exitCode: number): never {
  if ([0, 1, 2].some(isLostTerminal)) {
    // process.exit() would abort, because Node.js can't reset a closed terminal. Die from SIGHUP
    // instead, as other programs do.
    process.removeAllListeners('SIGHUP');
    process.kill(process.pid, 'SIGHUP');
  }
  process.exit(exitCode);
}

function isLostTerminal(fd: number): boolean {
  if (!wereTerminals[fd]) return false;
  try {
    writeSync(fd, '');
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EIO';
  }
}
