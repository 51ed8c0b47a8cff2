/** A RaftDriver whose disk, snapshots and peers are controlled by a test. */

import type { TgError } from '../../../src/errors.js';
import { type EntryApplier, RaftDriver } from '../../../src/node/consensus/raft-driver.js';
import { DiskWatch } from '../../../src/node/health/disk-watch.js';
import { Arrivals } from '../../../src/node/time/arrivals.js';
import type { LogStore, Transport } from '../../../src/ports.js';
import type { LogWrite } from '../../../src/raft/effects.js';
import type { Message } from '../../../src/raft/messages.js';
import { RaftCore } from '../../../src/raft/raft.js';
import type { LogIndex, RestoredLog, SnapshotMeta } from '../../../src/raft/types.js';
import { configFor, three } from '../../raft/support.js';
import { FakeClock } from '../fake-clock.js';

/** Waits until all promises that depend only on each other are settled. */
export async function settle(): Promise<void> {
  for (let at = 0; at < 20; at++) await Promise.resolve();
}

export class DriverWorld {
  readonly clock = new FakeClock();
  readonly sent: Message[] = [];
  readonly applied: LogIndex[] = [];
  /** The index that the layer above knows to be applied. */
  appliedThrough: LogIndex = 0;
  readonly streamsFor: string[] = [];
  readonly resets: SnapshotMeta[] = [];
  readonly compactions: { through: LogIndex; snapshot: SnapshotMeta }[] = [];
  fault: TgError | null = null;
  commandsPerEntry = 1;
  msPerEntry = 0;
  /** Completes the write in flight. */
  endWrite: ((error?: Error) => void) | null = null;
  readonly writes: LogWrite[] = [];
  readonly driver: RaftDriver;
  readonly transport: Transport;
  readonly logStore: LogStore;

  constructor(restored: RestoredLog, changes: Parameters<typeof configFor>[1] = {}) {
    this.transport = {
      start: async () => {},
      stop: async () => {},
      setPeers: () => {},
      send: (_to, messages) => {
        this.sent.push(...messages);
      },
      sendApplication: () => false,
      sendSnapshot: () => new Promise(() => {}),
    };
    this.logStore = {
      copiedThrough: 0,
      load: async () => restored,
      write: (write) => this.startWrite(write),
      read: async () => [],
      compact: async (through, snapshot) => {
        this.compactions.push({ through, snapshot });
      },
      reset: async (meta) => {
        this.resets.push(meta);
      },
      close: async () => {},
    };
    this.driver = new RaftDriver({
      onDamage: () => {},
      disk: new DiskWatch(0),
      core: new RaftCore(configFor('n1', changes), restored),
      logStore: this.logStore,
      transport: this.transport,
      clock: this.clock,
      applier: this.applier(),
      arrivals: new Arrivals(),
      configuration: three,
      readFloor: () => 0,
      wake: () => {},
      onRole: () => {},
      onConfiguration: () => {},
      sendSnapshot: (to) => {
        this.streamsFor.push(to);
      },
      onFatal: (error) => {
        this.fault = error;
      },
    });
  }

  /** Number of times that the next entry is not ready yet. */
  preparations = 0;

  private startWrite(write: LogWrite): Promise<void> {
    this.writes.push(write);
    return new Promise((resolve, reject) => {
      this.endWrite = (error) => {
        this.endWrite = null;
        if (error === undefined) resolve();
        else reject(error);
      };
    });
  }

  /** Records entries instead of applying them. */
  private applier(): EntryApplier {
    return {
      arrived: () => {},
      committed: () => {},
      runReadsBefore: () => true,
      mayTakeLong: () => false,
      readReady: () => {},
      apply: ({ index }) => {
        if (this.preparations-- > 0) return null;
        this.applied.push(index);
        this.clock.pass(this.msPerEntry);
        return this.commandsPerEntry;
      },
      appliedThrough: (index) => {
        this.appliedThrough = index;
      },
    };
  }
}
