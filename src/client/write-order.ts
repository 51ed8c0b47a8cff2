/**
 * Keeps the writes of one cache or replica to a key in the order of their calls. Commands keep
 * their order by themselves, so a write waits only for those that have not sent their last command
 * yet.
 */
import { isOutage } from './connect/outcome.js';
import { TgcacheError } from './errors.js';

export interface Written {
  readonly keys: readonly string[];
  readonly tags: readonly string[];
}

interface Turn extends Written {
  /** Resolves when the next write may begin, with true if the cluster has not answered this one. */
  readonly passed: Promise<boolean>;
}

export class WriteOrder {
  /** The newest write of each key, until the next one may begin. */
  private readonly last = new Map<string, Turn>();
  private readonly running = new Map<Turn, Promise<unknown>>();

  constructor(private readonly timeoutMs: number) {}

  /** Runs a write in its turn. It may call `pass` to let the next one begin before it has ended. */
  run<Result>(
    { keys, tags }: Written,
    write: (pass: () => void) => Promise<Result>,
  ): Promise<Result> {
    const before = keys.flatMap((key) => this.last.get(key)?.passed ?? []);
    let resolve: (isUnanswered: boolean) => void;
    const passed = new Promise<boolean>((given) => {
      resolve = given;
    });
    const turn = { keys, tags, passed };
    const pass = (isUnanswered = false) => {
      for (const key of keys) if (this.last.get(key) === turn) this.last.delete(key);
      resolve(isUnanswered);
    };
    const end = (isUnanswered: boolean) => {
      this.running.delete(turn);
      pass(isUnanswered);
    };
    for (const key of keys) this.last.set(key, turn);
    const result = before.length === 0 ? write(pass) : this.waitFor(before).then(() => write(pass));
    const ended = result.then(
      () => end(false),
      (error: unknown) => end(error instanceof TgcacheError && isOutage(error)),
    );
    this.running.set(turn, ended);
    return result;
  }

  /** Runs a deletion of many keys after the writes that it concerns. Later ones do not wait. */
  runAfter(isMeant: (write: Written) => boolean, write: () => Promise<unknown>): Promise<unknown> {
    const before = [...this.running.keys()].filter(isMeant).map(({ passed }) => passed);
    return this.run({ keys: [], tags: [] }, () =>
      before.length === 0 ? write() : this.waitFor(before).then(write),
    );
  }

  /** Resolves when all present writes have ended. */
  ended(): Promise<unknown> {
    return Promise.all(this.running.values());
  }

  /** In an outage, the time limits of the writes in a line must not add up. */
  private async waitFor(before: readonly Promise<boolean>[]): Promise<void> {
    const beganMs = performance.now();
    const isUnanswered = (await Promise.all(before)).includes(true);
    if (!isUnanswered || performance.now() - beganMs < this.timeoutMs) return;
    const text = 'the write was not executed: an earlier one of its key got no answer in time';
    throw new TgcacheError('TIMEOUT', text);
  }
}
