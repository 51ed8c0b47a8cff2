/**
 * Opens a pipeline's sessions as they are needed. Writes use an ordered session. Blocking pops
 * can't, because a node would keep waiting for a job although an earlier write is missing, so they
 * have an unordered one to themselves.
 */
import type { Operation } from './operation.js';
import type { UnorderedWrites } from './unordered-writes.js';
import { WriteSession } from './write-session.js';

export interface SessionsParts {
  /** Sends a command ahead of the pipeline's waiting operations. */
  readonly ask: (...args: string[]) => Promise<unknown>;
  readonly unordered: Pick<UnorderedWrites, 'openIfNeeded'>;
  readonly onOpened: () => void;
  readonly onRefused: (error: unknown) => void;
}

type Purpose = 'writes' | 'pops';

export class Sessions {
  private readonly current: Record<Purpose, WriteSession | 'opening' | null> = {
    writes: null,
    pops: null,
  };

  constructor(private readonly parts: SessionsParts) {}

  /** Returns the session for a write, or null if the write has to wait until that is open. */
  sessionFor({ attempt, kind }: Operation): WriteSession | null {
    if (attempt !== null) return attempt.session;
    const purpose = kind.mayBlock ? 'pops' : 'writes';
    const session = this.current[purpose];
    if (session === null) void this.open(purpose);
    return session === 'opening' ? null : session;
  }

  /** Makes writes that have no number yet use a new session instead of this one. */
  readonly retire = (session: WriteSession): void => {
    if (this.current.writes === session) this.current.writes = null;
    if (this.current.pops === session) this.current.pops = null;
  };

  get all(): WriteSession[] {
    return Object.values(this.current).filter((each) => each instanceof WriteSession);
  }

  private async open(purpose: Purpose): Promise<void> {
    const { unordered, onOpened, onRefused } = this.parts;
    const request = (isOrdered: boolean) => this.request(isOrdered);
    this.current[purpose] = 'opening';
    try {
      this.current[purpose] =
        purpose === 'pops'
          ? await request(false)
          : ((await unordered.openIfNeeded(() => request(false), this.retire)) ??
            (await request(true)));
    } catch (error) {
      this.current[purpose] = null;
      return onRefused(error);
    }
    onOpened();
  }

  private async request(isOrdered: boolean): Promise<WriteSession> {
    const name = await this.parts.ask('TGCACHE', 'SESSION', ...(isOrdered ? ['ORDERED'] : []));
    return new WriteSession(String(name), isOrdered);
  }
}
