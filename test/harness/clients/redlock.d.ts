/** What the tests use of redlock, whose types its package does not export. */
declare module 'redlock' {
  import type { Cluster } from 'ioredis';

  export default class Redlock {
    constructor(
      clients: readonly Cluster[],
      settings: { readonly retryCount: number; readonly retryDelay: number },
    );
    using<T>(
      resources: readonly string[],
      duration: number,
      run: (signal: { readonly aborted: boolean }) => Promise<T>,
    ): Promise<T>;
    on(event: 'error', run: (error: Error) => void): void;
  }
}
