/** The web services in `java` and `rust`, and a user of them. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { javaProgram, needs, rustProgram } from '../processes/tools.js';
import { type Deployment, javaTrust, urlsOf } from './deployment.js';
import type { ClientKind } from './fleet.js';

export class WebProgram {
  private cookie = '';

  private constructor(
    private readonly child: ChildProcess,
    private readonly port: number,
  ) {}

  /** Resolves when it has printed its port. */
  static async start(program: string, args: readonly string[], more = {}): Promise<WebProgram> {
    const env = { ...process.env, ...more };
    const child = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'inherit'] });
    const printed: string[] = [];
    const port = await new Promise<number>((resolve, reject) => {
      createInterface(child.stdout).on('line', (line) => {
        printed.push(line);
        const [, found] = /started on port (\d+)/.exec(line) ?? [];
        if (found !== undefined) resolve(Number(found));
      });
      child.once('exit', () => {
        reject(new Error(`${program} did not start:\n${printed.slice(-20).join('\n')}`));
      });
    });
    return new WebProgram(child, port);
  }

  async ask(method: string, path: string, body?: string): Promise<string> {
    const headers = { cookie: this.cookie, 'content-type': 'text/plain' };
    const init = body === undefined ? { method, headers } : { method, headers, body };
    const response = await fetch(`http://127.0.0.1:${this.port}${path}`, init);
    const text = await response.text();
    if (!response.ok) throw new Error(text);
    const [cookie] = response.headers.getSetCookie();
    if (cookie !== undefined) this.cookie = cookie.split(';')[0]!;
    return text;
  }

  async stop(): Promise<void> {
    if (this.child.exitCode !== null) return;
    this.child.kill();
    await once(this.child, 'exit');
  }
}

export function springBoot(deployment: Deployment): Promise<WebProgram> {
  needs('java-program');
  const nodes = deployment.addresses.map(({ host, port }) => `${host}:${port}`);
  return WebProgram.start('java', [
    ...javaTrust(deployment),
    ...['-jar', javaProgram, '--server.address=127.0.0.1', '--server.port=0'],
    `--urls=${urlsOf(deployment)}`,
    `--spring.data.redis.cluster.nodes=${nodes}`,
    `--spring.data.redis.ssl.enabled=${deployment.scheme === 'rediss'}`,
  ]);
}

export function axum(deployment: Deployment): Promise<WebProgram> {
  needs('rust-program');
  return WebProgram.start(rustProgram, urlsOf(deployment), deployment.env);
}

/** Texts that the program keeps at this path. `mayFail` is as in ClientKind. */
export const textsAt = (program: WebProgram, place: string, mayFail: RegExp): ClientKind => ({
  name: place,
  connect: () => ({
    set: (key, value) => program.ask('PUT', `/${place}/${key}`, value),
    get: (key) => program.ask('GET', `/${place}/${key}`),
    close: () => {},
  }),
  mayFail,
});
