#!/usr/bin/env node
/**
 * The entry point of the process. Passes the arguments to the program and returns its exit code.
 */
import { writeSync } from 'node:fs';
import tty from 'node:tty';
import { ignoreUserSignals } from '../src/runtime/user-signals.js';
import { letYoungSpaceGrow } from '../src/runtime/v8-flags.js';
import { version } from '../src/version.js';
import { ownBundle } from './bundle.js';

/** This is checked at the start, because a closed terminal is no longer recognized as one. */
const wereTerminals = [0, 1, 2].map((fd) => tty.isatty(fd));

// The reader of the output may have closed it, for example a terminal or `| head`. Further output
// is then lost, but the process continues.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
const isNode = process.argv[2] === 'start';
ignoreUserSignals((text) => {
  // A node reports these signals in its own log.
  if (!isNode) process.stderr.write(`tgcache-node: ${text}\n`);
});
// Loading the code would enlarge the space for young objects. In a node, the memory plan decides.
if (isNode) letYoungSpaceGrow(false);
const bundled = ownBundle.program;
if (bundled !== null) ownBundle.traceToSeparateFiles();
const program: typeof import('./program.js') = await import(bundled ?? './program.js');
const exitCode = await program.runProgram(process.argv.slice(2), version);
// The process ends even if something is still open, because the command has finished.
endProcess(exitCode);

/** Ends the process, also if its terminal was closed. */
function endProcess(exitCode: number): never {
  if ([0, 1, 2].some(isLostTerminal)) {
    // Node.js would abort, because it cannot reset the terminal. So the process ends by SIGHUP,
    // like other programs.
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
