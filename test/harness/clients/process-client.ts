/** A stock client of another language, in a process of its own that speaks JSON with the test. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

export interface Address {
  readonly host: string;
  readonly port: number;
}

interface Answer {
  readonly reply?: string | null;
  readonly error?: string;
}

/** `script`: beside this file; gets the mode and the addresses. `env`: more variables for it. */
export function startClient(
  program: string,
  script: string,
  mode: string,
  addresses: readonly Address[],
  env: Readonly<Record<string, string>> = {},
) {
  const file = fileURLToPath(new URL(script, import.meta.url));
  const nodes = addresses.map(({ host, port }) => `${host}:${port}`);
  const child = spawn(program, [file, mode, ...nodes], {
    stdio: ['pipe', 'pipe', 'pipe'],
    env: { ...process.env, ...env },
  });
  let complaints = '';
  child.stderr.on('data', (chunk) => {
    complaints = `${complaints}${chunk}`.slice(-2000);
  });
  const waiting: ((answer: Answer) => void)[] = [];
  createInterface(child.stdout).on('line', (line) => waiting.shift()?.(JSON.parse(line)));
  let ended: Answer | null = null;
  child.once('close', (code) => {
    ended = { error: `${script} ended with ${code}: ${complaints}` };
    for (const give of waiting) give(ended);
  });
  const ask = async (...words: string[]): Promise<string | null> => {
    const { reply, error } = await new Promise<Answer>((resolve) => {
      if (ended !== null) return resolve(ended);
      waiting.push(resolve);
      child.stdin.write(`${JSON.stringify(words)}\n`);
    });
    if (error !== undefined) throw new Error(error);
    return reply ?? null;
  };
  return {
    ask,
    set: (key: string, value: string) => ask('SET', key, value),
    get: (key: string) => ask('GET', key),
    close: () => child.stdin.end(),
  };
}
