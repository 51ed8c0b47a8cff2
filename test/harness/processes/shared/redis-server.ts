/** Starts redis-server or valkey-server on 127.0.0.1, in a temporary directory. */

import { freePort } from './free-port.js';
import { probePort } from './probe-port.js';
import { Runner } from './runner.js';
import { waitFor } from './wait-for.js';

export interface RedisServer {
  readonly runner: Runner;
  readonly port: number;
  /** Kills the server and deletes its temporary directory. */
  stop(): Promise<void>;
}

export interface RedisServerOptions {
  /** The default is the redis-server in PATH. */
  readonly program?: string;
  /** The default is a free port. */
  readonly port?: number | undefined;
}

/** Resolves once the server accepts connections. It may still be loading its data. */
export async function startRedisServer(
  flags: readonly string[],
  options: RedisServerOptions = {},
): Promise<RedisServer> {
  const { program = 'redis-server', port = await freePort() } = options;
  // The caller's flags come first, because that is where a configuration file must be.
  const runner = new Runner(() => [program, ...flags, '--port', `${port}`, '--bind', '127.0.0.1']);
  runner.start();
  try {
    await waitFor(program, () => probePort('127.0.0.1', port));
  } catch (error) {
    await runner.remove();
    throw error;
  }
  return { runner, port, stop: () => runner.remove() };
}
