/** A redis-server with an empty keyspace on a free port, the oracle of the differential test. */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { freePorts, waitFor } from '../processes/clusters.js';
import { needs, redis8, valkey9 } from '../processes/tools.js';
import { RespPipe } from './resp-pipe.js';

const alive = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of alive) child.kill('SIGKILL');
});

export function redisVersion(): string {
  needs('redis-server');
  return /v=(\S+)/.exec(execFileSync('redis-server', ['--version'], { encoding: 'utf8' }))![1]!;
}

export class RedisProcess {
  private constructor(
    private readonly child: ChildProcess,
    readonly port: number,
  ) {}

  /** Resolves when it accepts connections. Without a port it gets a free one. */
  static start(more: readonly string[] = [], port?: number): Promise<RedisProcess> {
    needs('redis-server');
    return RedisProcess.run('redis-server', more, port);
  }

  /** Starts Redis 8.8 instead of the one in the PATH. */
  static startNewest(more: readonly string[] = []): Promise<RedisProcess> {
    needs('redis-8');
    return RedisProcess.run(redis8, more);
  }

  /** Starts Valkey 9.1. */
  static startValkey(more: readonly string[] = []): Promise<RedisProcess> {
    needs('valkey-9');
    return RedisProcess.run(valkey9, more);
  }

  private static async run(program: string, more: readonly string[], givenPort?: number) {
    const port = givenPort ?? (await freePorts(1))[0]!;
    const flags = ['--port', String(port), '--bind', '127.0.0.1'];
    // DUMP as tgcache writes it.
    flags.push('--rdbcompression', 'no');
    const child = spawn(program, [...flags, '--save', '', '--appendonly', 'no', ...more], {
      stdio: 'ignore',
    });
    alive.add(child);
    child.once('exit', () => alive.delete(child));
    const redis = new RedisProcess(child, port);
    await waitFor('redis-server', async () => {
      const pipe = await RespPipe.open(port, 2);
      pipe.close();
      return true;
    });
    return redis;
  }

  async stop(): Promise<void> {
    const ended = new Promise((resolve) => this.child.once('exit', resolve));
    this.child.kill('SIGKILL');
    await ended;
  }
}
