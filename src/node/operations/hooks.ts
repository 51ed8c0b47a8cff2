/**
 * Holds the hooks through which the server and the features take part in handling commands. Every
 * write checks the lists of gates and triggers, which are empty unless a feature has work to do.
 */
import type {
  ExecutionMeter,
  GroupHooks,
  WriteGate,
  WriteHold,
  WriteTrigger,
} from '../../group/hooks.js';
import type { Origin, ReadTracker } from '../../group/origin.js';
import type { LogIndex } from '../../raft/types.js';
import type { KeyListener } from '../../statemachine/api/keys.js';
import type { ScriptHost } from '../../statemachine/api/scripts.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { ChangeSignal } from '../consensus/change-signal.js';

export class Hooks implements GroupHooks {
  /** The lists are replaced and not changed, because a callback may remove itself. */
  gates: readonly WriteGate[] = [];
  triggers: readonly WriteTrigger[] = [];
  meter: ExecutionMeter | null = null;
  applyingOrigin: Origin | null = null;
  readTracker: ReadTracker | null = null;
  private readonly electionWatchers: ((lastIndex: LogIndex) => void)[] = [];

  constructor(
    private readonly state: AppliedState,
    private readonly signal: Pick<ChangeSignal, 'changed'>,
  ) {}

  /** True if any gate is brief. */
  get hasBriefGate(): boolean {
    return this.gates.length > 0 && this.gates.some(({ isBrief }) => isBrief === true);
  }

  holdWrites(gate: WriteGate): WriteHold {
    this.gates = [...this.gates, gate];
    return {
      loosened: () => this.signal.changed(),
      release: () => {
        this.gates = this.gates.filter((each) => each !== gate);
        this.signal.changed();
      },
    };
  }

  useWriteTrigger(trigger: WriteTrigger, isUsed: boolean): void {
    const { triggers } = this;
    if (triggers.includes(trigger) === isUsed) return;
    this.triggers = isUsed ? [...triggers, trigger] : triggers.filter((other) => other !== trigger);
  }

  onFirstElection(run: (lastIndex: LogIndex) => void): void {
    this.electionWatchers.push(run);
  }

  /** Runs the callbacks that were passed to onFirstElection(). */
  electedFirst(lastIndex: LogIndex): void {
    for (const run of this.electionWatchers) run(lastIndex);
  }

  whenApplied(index: LogIndex, run: () => void): () => void {
    return this.state.whenApplied(index, run);
  }

  listen(listener: KeyListener | null): void {
    this.state.listen(listener);
  }

  hostScripts(host: ScriptHost): void {
    this.state.hostScripts(host);
  }
}
