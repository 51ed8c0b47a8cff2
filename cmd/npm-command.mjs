/** Finds npm for the scripts that run it. */
import path from 'node:path';

/**
 * Returns the program and the first arguments that run npm. On Windows, `npm` is a batch file that
 * only a shell can start, and the shell would interpret the arguments. So we run the script behind
 * that file.
 */
export function npmCommand() {
  if (process.platform !== 'win32') return ['npm'];
  const running = process.env.npm_execpath ?? '';
  const included = path.join(path.dirname(process.execPath), 'node_modules/npm/bin/npm-cli.js');
  return [process.execPath, path.basename(running) === 'npm-cli.js' ? running : included];
}
