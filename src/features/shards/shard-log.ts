/**
 * Gives the rest of this feature access to the shard's replicated state: reads it from this node's
 * state machine, changes it through the Raft log, and waits for it to change.
 */
import type { Group } from '../../group/group.js';
import { LogWriter } from '../../group/log-writer.js';
import { noLeader, refusalText } from '../../group/refusals.js';
import type { SharedSettings } from '../../group/shared-settings.js';
import type { Clock } from '../../ports.js';
import { commandOf, type Word } from '../../resp/words.js';
import { jsonText } from '../../statemachine/api/links.js';
import {
  type DetailsOf,
  noShardError,
  type RuleName,
  rules,
  type ShardNews,
  type ShardState,
  shardRuleSpec,
} from '../../statemachine/api/shards.js';
import type { WriteSpec } from '../../statemachine/api/specs.js';

/**
 * An expected failure. Its message is an error reply for clients, and starts with an error code.
 */
export class ShardError extends Error {
  get code(): string {
    return this.message.split(' ', 1)[0]!;
  }

  /** The message without its code. */
  get reason(): string {
    return this.message.replace(/^[A-Z]+ /, '');
  }
}

/** Returns the error if it is a ShardError, and rethrows anything else. */
export function expected(error: unknown): ShardError {
  if (error instanceof ShardError) return error;
  throw error;
}

interface ShardLogParts {
  readonly group: Group;
  readonly sharedSettings: SharedSettings;
  readonly clock: Clock;
}

export class ShardLog {
  isStopped = false;
  private readonly writer: LogWriter;
  private readonly waiting = new Set<() => void>();

  constructor(private readonly parts: ShardLogParts) {
    this.writer = new LogWriter(parts.group, parts.clock);
    parts.sharedSettings.onSettings(() => this.wake());
  }

  /** Null unless the cluster is a shard. */
  get state(): ShardState | null {
    return this.parts.group.state.shards.state;
  }

  /**
   * The state if this node is a running leader that has caught up with its log, and otherwise null.
   */
  get asLeader(): ShardState | null {
    const { group, sharedSettings } = this.parts;
    const works = group.isLeader && !this.isStopped && sharedSettings.settingsKnown === 'current';
    return works ? this.state : null;
  }

  /** Returns this node's copy of the state, which may be stale. Throws if this isn't a shard. */
  known(): ShardState {
    const { state } = this;
    if (state === null) throw new ShardError(noShardError);
    return state;
  }

  async catchUp(): Promise<void> {
    const { group } = this.parts;
    if (!(await group.catchUp())) throw new ShardError(noLeader(group));
  }

  /** A linearizable read: the state includes every write that was acknowledged before the call. */
  async current(): Promise<ShardState> {
    await this.catchUp();
    return this.known();
  }

  /** Logs a rule, and resolves with its answer once this node has applied it. */
  apply<Name extends RuleName>(name: Name, details: DetailsOf<Name>): Promise<string> {
    return this.write(shardRuleSpec, name, jsonText(details ?? null));
  }

  /** Logs another shard's news, unless it wouldn't change the state. */
  async learn(news: ShardNews): Promise<void> {
    const state = this.known();
    const rule = state.isRestored ? 'meet' : 'learn';
    // Rules are pure functions, so we can try this one without logging it.
    const [next] = rules[rule](state, { news }, this.parts.group.state.shards.facts);
    if (JSON.stringify(next) !== JSON.stringify(state)) await this.apply(rule, { news });
  }

  async write(spec: WriteSpec, ...words: readonly Word[]): Promise<string> {
    const outcome = await this.writer.write(spec, words);
    if ('refusal' in outcome) {
      const args = commandOf(spec.name, ...words);
      throw new ShardError(refusalText(outcome.refusal, this.parts.group, spec, args));
    }
    if (outcome.reply instanceof Error) throw new ShardError(outcome.reply.message);
    return String(outcome.reply);
  }

  /** Resolves when the state may have changed, or after `ms` if that comes first. */
  nextChange(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        cancel();
        this.waiting.delete(end);
        resolve();
      };
      const cancel = this.parts.clock.after(this.isStopped ? 0 : ms, end);
      this.waiting.add(end);
    });
  }

  stop(): void {
    this.isStopped = true;
    this.wake();
  }

  private wake(): void {
    for (const end of [...this.waiting]) end();
  }
}
