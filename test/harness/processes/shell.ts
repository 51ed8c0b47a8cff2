/** Runs bash scripts in an isolated place, such as a sandbox or a virtual machine. */

import { execFile } from 'node:child_process';

export interface Outcome {
  readonly code: number | string;
  readonly stdout: string;
  readonly stderr: string;
}

/** The program that runs a script. Without `env`, it inherits this process's variables. */
export interface Invocation {
  readonly program: string;
  readonly args: readonly string[];
  readonly env?: Record<string, string>;
  readonly input?: string | Buffer;
}

export const quote = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

/** `Extra` is what a script can be given, such as its variables or its standard input. */
export abstract class Shell<Extra> {
  protected abstract invocationOf(script: string, extra?: Extra): Invocation;

  /** Repeats the probe until it succeeds, with a timeout that suits this place. */
  protected abstract poll(what: string, probe: () => Promise<string>): Promise<string>;

  /** Runs a script, which stops at its first error and may fail. */
  attempt(script: string, extra?: Extra): Promise<Outcome> {
    const { program, args, env, input } = this.invocationOf(script, extra);
    return new Promise((resolve) => {
      execFile(program, args, { env, maxBuffer: 1 << 26 }, (error, stdout, stderr) =>
        resolve({ code: error === null ? 0 : (error.code ?? 'signal'), stdout, stderr }),
      ).stdin!.end(input);
    });
  }

  /** Runs a script, and returns its output. Throws if it fails. */
  async run(script: string, extra?: Extra): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(script, extra);
    if (code !== 0) throw new Error(`${script}\nexited with ${code}: ${stdout}${stderr}`);
    return stdout.trim();
  }

  /** Repeats a script until it succeeds. */
  until(script: string, extra?: Extra): Promise<string> {
    return this.poll(script, () => this.run(script, extra));
  }
}
