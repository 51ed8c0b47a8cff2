/**
 * Log rotation often sends SIGUSR1 or SIGUSR2. By default, the first opens the Node.js debugger,
 * through which any local user can run code in the process, and the second kills it silently.
 */

export function ignoreUserSignals(log: (text: string) => void): void {
  for (const signal of ['SIGUSR1', 'SIGUSR2'] as const) {
    process.on(signal, () => log(`ignoring ${signal}`));
  }
}
