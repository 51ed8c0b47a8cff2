/** Runs an example as its page says: what it starts, and each command with its output. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { freePorts } from '../../../src/testing/ports.js';
import { waitFor } from '../../harness/processes/clusters.js';

const examples = fileURLToPath(new URL('../../../examples/', import.meta.url));

/** What others changed is known a moment later. */
const isRead = /^curl [\d.:]+\S*$/;

interface Step {
  readonly command: string;
  readonly output: string;
}

export class Page {
  private readonly text: string;
  private readonly children: ChildProcess[] = [];
  /** Maps each port that the page names to one that is free here. */
  private ports: ReadonlyMap<string, string> = new Map();

  constructor(
    private readonly name: string,
    /** The nodes of the cluster. The first takes the place of port 7001 in the page. */
    private readonly urls: readonly string[],
    /** The variables that the page tells its reader to set. */
    private readonly variables: Readonly<Record<string, string>> = {},
  ) {
    this.text = readFileSync(path.join(examples, name, 'README.md'), 'utf8');
  }

  /** `node FILE &`, each with the port that stands in front of it or in the program. */
  async start(): Promise<void> {
    const named = new Set(this.text.match(/\b(?:3001|3002|8080)\b/g));
    const free = await freePorts(named.size);
    this.ports = new Map([
      ...[...named].map((port, at): [string, string] => [port, String(free[at])]),
      ['7001', new URL(this.urls[0]!).port],
    ]);
    const starts = [...this.text.matchAll(/^(?:PORT=(\d+) )?.*node (\S+\.mjs) &$/gm)];
    await Promise.all(starts.map(([, port = '3001', file]) => this.run(file!, port)));
  }

  private async run(file: string, port: string): Promise<void> {
    const child = spawn(process.execPath, [file], {
      cwd: path.join(examples, this.name),
      env: { ...process.env, ...this.environment, PORT: this.fitted(port) },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    this.children.push(child);
    const [said] = await Promise.race([once(child.stdout!, 'data'), once(child, 'exit')]);
    expect(String(said)).toContain(`http://127.0.0.1:${this.fitted(port)}`);
  }

  private get environment(): Record<string, string> {
    return { ...this.variables, TGCACHE: this.urls.join() };
  }

  /** With the ports of this run. */
  fitted(text: string): string {
    return text.replace(/\b\d{4}\b/g, (port) => this.ports.get(port) ?? port);
  }

  file(name: string): string {
    return this.fitted(readFileSync(path.join(examples, this.name, name), 'utf8'));
  }

  /** Each `$ command` of the page, with what the page says of its output. */
  private get steps(): Step[] {
    const blocks = [...this.text.matchAll(/^```\n(\$ [\s\S]*?)^```$/gm)].map(([, block]) => block!);
    return blocks.flatMap((block) =>
      block
        .split(/^\$ /m)
        .slice(1)
        .map((step) => {
          const [command = '', ...output] = step.split('\n');
          return { command: this.fitted(command), output: this.fitted(output.join('\n').trim()) };
        }),
    );
  }

  /** `between` comes before each command but the first. */
  async follow(dir: string, between: () => Promise<void> = async () => {}): Promise<void> {
    const { steps } = this;
    expect(steps.length).toBeGreaterThan(0);
    for (const [at, { command, output }] of steps.entries()) {
      if (at > 0) await between();
      if (output === '') await this.shell(dir, command);
      else if (!isRead.test(command)) expect(await this.shell(dir, command)).toBe(output);
      else await waitFor(`${command}: ${output}`, () => this.says(dir, command, output));
    }
  }

  private async says(dir: string, command: string, output: string): Promise<true | null> {
    return (await this.shell(dir, command)) === output || null;
  }

  async shell(dir: string, command: string): Promise<string> {
    const words = command.replace(/^node (\S+)/, `node ${path.join(examples, this.name)}/$1`);
    const env = { ...process.env, ...this.environment };
    const { stdout } = await promisify(execFile)('sh', ['-c', words], { cwd: dir, env });
    return stdout.trim();
  }

  async end(): Promise<void> {
    await Promise.all(
      this.children.map(async (child) => {
        if (child.exitCode !== null) return;
        child.kill();
        await once(child, 'exit');
      }),
    );
  }
}
