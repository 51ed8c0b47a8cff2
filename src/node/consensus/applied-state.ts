/**
 * Holds the state that this node has applied. A snapshot can replace the whole state machine, so
 * other parts reach it through this object. Listeners and counters are kept here too, so that they
 * survive the replacement.
 */
import { firstLevel } from '../../levels.js';
import type { Clock } from '../../ports.js';
import type { LogIndex } from '../../raft/types.js';
import type { KeyListener } from '../../statemachine/api/keys.js';
import type { ScriptHost } from '../../statemachine/api/scripts.js';
import { StateMachine } from '../../statemachine/state-machine.js';
import type { ChangeSignal } from './change-signal.js';
import { Loading } from './loading.js';

interface IndexWait {
  readonly index: LogIndex;
  readonly run: () => void;
}

export class AppliedState {
  machine = new StateMachine();
  /** True until the node has loaded the state that it had before it started. */
  loading = true;
  /**
   * True after a consistency check has found this state wrong, until a later one finds it correct.
   */
  isWrong = false;
  /** The lowest cluster level at which this node serves clients. */
  servedLevelMin = firstLevel;
  readonly loadingProgress: Loading;
  /** Bytes received of a snapshot from the leader, or null if none is being received. */
  receivedBytes: number | null = null;
  /**
   * Called for each key that a read on this node used, so that eviction can take that into account.
   * `record` is the key's index in the keyspace's tables.
   */
  onTouch: ((record: number) => void) | null = null;
  /** Called for each key that a read on this node didn't find. */
  onMiss: StateMachine['onMiss'] = null;
  /** Called when keys are released, with the number of bytes that can now be garbage collected. */
  onKeysReleased: ((bytes: number) => void) | null = null;
  /** The callbacks of whenApplied(), in the order of the calls. */
  readonly waits = new Set<IndexWait>();
  private listener: KeyListener | null = null;
  private scriptHost: ScriptHost | null = null;
  private readonly watchers: (() => void)[] = [];
  private readonly keyWaits: (() => void)[] = [];
  /** The offset that makes `changingWrites` continue across replaced state machines. */
  private earlierWrites = 0;

  constructor(
    clock: Pick<Clock, 'wallMs'>,
    private readonly signal: ChangeSignal,
  ) {
    this.loadingProgress = new Loading(clock.wallMs());
  }

  /**
   * Number of writes that changed a key since this process started, for all state machines
   * together.
   */
  get changingWrites(): number {
    return this.earlierWrites + this.machine.changingWrites;
  }

  /** True for a new cluster or old data, until the leader has raised the level. */
  get hasOldLevel(): boolean {
    return this.machine.level < this.servedLevelMin;
  }

  listen(listener: KeyListener | null): void {
    this.listener = listener;
    this.machine.keyspace.listen(listener);
  }

  /**
   * Sets the object through which Lua scripts reach the rest of the node, for example to check ACL
   * permissions, publish messages and report their commands to MONITOR.
   */
  hostScripts(host: ScriptHost): void {
    this.scriptHost = host;
    this.machine.scripts.host = host;
  }

  whenApplied(index: LogIndex, run: () => void): () => void {
    const wait = { index, run };
    if (index <= this.machine.appliedIndex) run();
    else this.waits.add(wait);
    return () => void this.waits.delete(wait);
  }

  /** Runs the callbacks that waited for this index or an earlier one. */
  endWaits(index: LogIndex): void {
    for (const wait of this.waits) {
      if (wait.index > index) continue;
      this.waits.delete(wait);
      wait.run();
    }
  }

  /** Calls `run` whenever a snapshot has replaced the state machine. */
  onReplaced(run: () => void): void {
    this.watchers.push(run);
  }

  /** Releases the keys for garbage collection. They can't be read until replace() is called. */
  releaseKeys(): void {
    const { keyspace } = this.machine;
    const bytes = keyspace.stats.allocatedBytes;
    keyspace.releaseKeys();
    this.onKeysReleased?.(bytes);
  }

  async untilKeys(): Promise<void> {
    if (this.machine.keyspace.isReleased) await new Promise<void>((run) => this.keyWaits.push(run));
  }

  replace(machine: StateMachine): void {
    this.releaseKeys();
    this.earlierWrites += this.machine.changingWrites - machine.changingWrites;
    this.machine = machine;
    this.loadingProgress.restoredBytes = 0;
    machine.onTouch = this.onTouch;
    machine.onMiss = this.onMiss;
    machine.keyspace.listen(this.listener);
    if (this.scriptHost !== null) machine.scripts.host = this.scriptHost;
    // Tell the listener that all old keys are gone, and that new ones have appeared without events.
    this.listener?.flushed?.();
    this.listener?.replaced?.();
    for (const run of [...this.watchers, ...this.keyWaits.splice(0)]) run();
    this.signal.changed();
  }

  /** Tells the key listener that a consistency check has found wrong data on some node. */
  distrustReaders(): void {
    this.listener?.distrusted?.();
  }

  loaded(): void {
    this.loading = false;
    this.signal.changed();
  }
}
