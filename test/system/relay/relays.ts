/** Runs `tgcache-node relay` as a real process, in front of a real PostgreSQL database. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { onTestFinished } from 'vitest';
import { program, waitFor } from '../../harness/processes/clusters.js';
import { postgresProgram } from '../../harness/processes/shared/postgres.js';
import { makeTemporaryDir, Runner, removeDir } from '../../harness/processes/shared/runner.js';
import { type Invocation, quote, Shell } from '../../harness/processes/shell.js';

/** A shell in which the manual's commands reach this database and this cluster. */
export class RelayShell extends Shell<never> {
  readonly env: Record<string, string>;

  constructor(
    server: { readonly port: number },
    database: string,
    private readonly address: string,
  ) {
    super();
    const DATABASE_URL = `postgres://postgres@127.0.0.1:${server.port}/${database}`;
    this.env = { DATABASE_URL, PSQL: postgresProgram('psql') };
  }

  /** Starts a command in the background, and ends it with the test. */
  start(command: string) {
    const dir = makeTemporaryDir();
    const logFile = path.join(dir, 'log');
    const words = ['bash', '-c', `exec ${this.expand(command)}`];
    const runner = new Runner(() => words, { dir, logFile, env: () => this.env });
    onTestFinished(() => runner.kill().finally(() => removeDir(dir)));
    runner.start();
    const log = () => readFileSync(logFile, 'utf8');
    const logged = (text: string) =>
      waitFor(`'${text}' in the log`, () => {
        if (!log().includes(text)) throw new Error(log());
        return true;
      });
    return { runner, log, logged };
  }

  protected invocationOf(script: string): Invocation {
    const env = { ...process.env, ...this.env } as Record<string, string>;
    return { program: 'bash', args: ['-ec', this.expand(script)], env };
  }

  protected poll(what: string, probe: () => Promise<string>): Promise<string> {
    return waitFor(what, probe);
  }

  private expand(script: string): string {
    return script
      .replaceAll('127.0.0.1:7001', this.address)
      .replaceAll(/(?<!\/)tgcache-node/g, `${quote(process.execPath)} ${quote(program)}`)
      .replaceAll('psql ', '"$PSQL" ');
  }
}
