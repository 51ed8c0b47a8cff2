/** Connects commands' output, prompts and cancellation to this process's streams and signals. */
import type { Operator } from '../src/admin/operator.js';
import { confirm } from './confirm.js';

const signals = ['SIGINT', 'SIGTERM'] as const;

export function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

/** Writes to standard error, because standard output may be a backup or an export. */
export function say(line: string): void {
  process.stderr.write(`${line}\n`);
}

/**
 * Returns the `Operator` for this terminal. With `yes`, confirmations are accepted automatically.
 */
export function terminal({ yes }: { readonly yes?: true } = {}): Operator {
  return {
    say,
    print,
    confirm: (what) => confirm(what, yes === true),
    onInterrupt: (cancel) => {
      for (const signal of signals) process.once(signal, cancel);
      return () => {
        for (const signal of signals) process.off(signal, cancel);
      };
    },
  };
}
