/** The log of the process: readable lines on a terminal, otherwise JSON lines (pino). */
import { writeSync } from 'node:fs';
import { type Logger, pino } from 'pino';

export type { Logger } from 'pino';

/** Maps the level names of Redis to those of pino. */
const levels: Readonly<Record<string, string>> = {
  debug: 'trace',
  verbose: 'debug',
  notice: 'info',
  warning: 'warn',
  nothing: 'silent',
};

/** Returns the pino level for a value of the setting `loglevel`. */
export function pinoLevel(loglevel: string): string {
  return levels[loglevel] ?? 'info';
}

/**
 * Creates a logger that writes to stdout synchronously, so that the last lines before an exit are
 * not lost. `mapStack` rewrites the stack traces in the fields `err` and `error`.
 */
export async function makeLogger(
  loglevel: string,
  nodeId: string,
  mapStack = (stack: string) => stack,
): Promise<Logger> {
  const err = (error: Error) => {
    const fields = pino.stdSerializers.err(error);
    // Anything can be thrown, and pino returns other values than errors unchanged.
    return typeof fields?.stack === 'string'
      ? { ...fields, stack: mapStack(fields.stack) }
      : fields;
  };
  const error = (text: unknown) => (typeof text === 'string' ? mapStack(text) : text);
  const options = {
    serializers: { err, error },
    level: pinoLevel(loglevel),
    base: { node: nodeId },
    timestamp: pino.stdTimeFunctions.isoTime,
  };
  if (!process.stdout.isTTY) return pino(options, { write: writeLine });
  const { default: pretty } = await import('pino-pretty');
  const colorize = (process.env.NO_COLOR ?? '') === '';
  const style = { colorize, ignore: 'pid,hostname', translateTime: 'SYS:HH:MM:ss.l', sync: true };
  return pino(options, pretty(style));
}

/**
 * Drops a line that cannot be written. Pino itself would retry forever and block the process when
 * the disk is full or the reader of a pipe has stopped.
 */
function writeLine(line: string): void {
  const bytes = Buffer.from(line);
  try {
    for (let at = 0; at < bytes.length; ) at += writeSync(process.stdout.fd, bytes, at);
  } catch {
    // There is no other output on which the failure could be reported.
  }
}
