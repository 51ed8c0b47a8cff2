/** A redis-server with an empty keyspace on a free port, the oracle of the differential test. */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { freePorts, waitFor } from '../system/harness.js';
import { needs, redis8 } from '../system/tools.js';
import { RespPipe } from './resp-pipe.js';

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
  static startNewest(): Promise<RedisProcess> {
    needs('redis-8');
    return RedisProcess.run(redis8, []);
  }

  private static async run(program: string, more: readonly string[], givenPort?: number) {
    const port = givenPort ?? (await freePorts(1))[0]!;
    const flags = ['--port', String(port), '--bind', '127.0.0.1'];
    // DUMP as tgcache writes it.
    flags.push('--rdbcompression', 'no');
    const child = spawn(program, [...flags, '--save', '', '--appendonly', 'no', ...more], {
      stdio: 'ignore',
    });
    const kill = () => child.kill('SIGKILL');
    process.once('exit', kill);
    child.once('exit', () => process.off('exit', kill));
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
