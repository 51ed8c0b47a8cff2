/** A change feed on a state machine to which the test applies entries, with a simulated clock. */
import type { Change, Position } from '../../../src/features/changes/change.js';
import { ChangeFeed, type FeedParts } from '../../../src/features/changes/change-feed.js';
import type {
  ChangeConsumer,
  ChangeReader,
  Ending,
  Wanted,
} from '../../../src/features/changes/change-reader.js';
import { KeyListeners } from '../../../src/server/pushes/key-listeners.js';
import { CommandMachine } from '../../statemachine/command-machine.js';

/** A user with all rights. */
export const anybody = { unrestricted: true, enabled: true, check: () => null } as never;

export const all: Wanted = {
  database: null,
  match: null,
  only: null,
  newest: null,
};

export class Follower implements ChangeConsumer {
  isFull = false;
  readonly changes: Change[] = [];
  skipped = 0;
  ending: Ending | null = null;
  reader!: ChangeReader;

  take(changes: readonly Change[], skipped: number): void {
    this.changes.push(...changes);
    this.skipped += skipped;
  }

  end(why: Ending): void {
    this.ending = why;
  }

  get positions(): readonly Position[] {
    return this.changes.map(({ position }) => position);
  }
}

export class FeedWorld {
  readonly feed: ChangeFeed;
  nowMs = 0;
  /** Time since the newest entry of the log. */
  idleMs = 0;
  /** Number of requests to other nodes to hold changes. */
  askedOthers = 0;
  /** Number of times that committed entries were sent to other nodes at once. */
  hurried = 0;
  /** Entries that other nodes had acknowledged are applied first. */
  onCatchUp: () => void = () => {};
  private due: (() => void)[] = [];

  constructor(readonly log = new CommandMachine()) {
    const { machine } = log;
    const soon = (run: () => void) => {
      this.due.push(run);
      return () => {
        this.due = this.due.filter((other) => other !== run);
      };
    };
    const idleMs = () => this.idleMs;
    const group = {
      state: { shards: { state: null } },
      get appliedIndex() {
        return machine.appliedIndex;
      },
      get clockMs() {
        return machine.nowMs + idleMs();
      },
      keyspace: () => machine.keyspace,
      hooks: { listen: (listener: never) => machine.keyspace.listen(listener) },
      catchUp: async () => {
        this.onCatchUp();
        return true;
      },
      leader: () => ({ id: 'n1' }),
      isLeader: true,
      status: { feeds: null },
      replicateNow: () => {
        this.hurried++;
      },
    };
    const parts = {
      group,
      listeners: new KeyListeners(group),
      clock: {
        monotonicMs: () => this.nowMs,
        wallMs: () => machine.nowMs,
        nextIteration: soon,
        endOfIteration: soon,
        after: (_ms: number, run: () => void) => soon(run),
      },
      peerRpc: { callAll: async () => this.askedOthers++ },
      report: { clusterId: null },
      acl: { version: 0 },
      faults: {
        report: (_what: string, error: unknown) => {
          throw error;
        },
      },
      table: { named: () => null },
    };
    this.feed = new ChangeFeed(parts as unknown as FeedParts);
  }

  /** Throws if the reader is refused. */
  async follow(wanted: Partial<Wanted> = {}, after: Position | null = null): Promise<Follower> {
    const follower = new Follower();
    const reader = await this.feed.follow({ ...all, ...wanted }, anybody, after, follower);
    if (typeof reader === 'string') throw new Error(reader);
    follower.reader = reader;
    return follower;
  }

  /** Runs all scheduled callbacks. */
  settle(): void {
    while (this.settleOne());
  }

  /** Runs the first scheduled callback. Returns false if there is none. */
  settleOne(): boolean {
    const run = this.due.shift();
    run?.();
    return run !== undefined;
  }
}
