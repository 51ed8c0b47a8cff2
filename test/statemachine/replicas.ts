/**
 * Replicas that differ as real ones do. Each reports everything about an entry that must be equal
 * on all nodes: the replies, the counts of steps and memory, the summary and the digest.
 */
import { applyEntry } from '../../src/admin/restore/survivor.js';
import { ReplyBuffer } from '../../src/resp/reply-buffer.js';
import { nullSink } from '../../src/resp/reply-sink.js';
import { arityFits } from '../../src/server/command-table.js';
import type { KeyListener } from '../../src/statemachine/api/keys.js';
import type { ScriptHost } from '../../src/statemachine/api/scripts.js';
import { fullName } from '../../src/statemachine/specs/command-spec.js';
import type { StateView } from '../../src/statemachine/state-machine.js';
import { CommandMachine, digestOf, restored } from './command-machine.js';
import { sampleOf, tableSpecs } from './command-samples.js';
import { recordCounts } from './counts.js';
import { argsOf, specOf } from './words.js';
import { Draw } from './write-samples.js';

export interface Observation {
  /** Null if the replica discards its replies. */
  readonly reply: string | null;
  readonly counts: string;
  readonly summary: number;
  readonly digest: string;
}

/** Applies the whole log and nothing else. */
export class Replica {
  commands!: CommandMachine;
  private counts: number[][] = [];

  constructor(protected readonly host: ScriptHost) {
    this.use(new CommandMachine());
  }

  protected use(commands: CommandMachine): void {
    this.commands = commands;
    const { keyspace, scripts } = commands.machine;
    const { budget } = keyspace;
    scripts.host = this.host;
    let isReloading = false;
    recordCounts(keyspace, (counts) => isReloading || this.counts.push(counts));
    // A node loads a stored library whenever it needs to, and nobody is charged for that.
    const withoutLimits = budget.withoutLimits.bind(budget);
    budget.withoutLimits = (run) => {
      isReloading = true;
      const result = withoutLimits(run);
      isReloading = false;
      return result;
    };
    const endTransaction = budget.endTransaction.bind(budget);
    budget.endTransaction = () => {
      this.counts.push([Reflect.get(budget, 'transactionSteps')]);
      endTransaction();
    };
  }

  observe(entry: Uint8Array): Observation {
    this.counts = [];
    const reply = this.apply(entry);
    const summary = this.commands.machine.takeEntrySummary();
    return { reply, counts: this.counts.join(' '), summary, digest: digestOf(this.commands) };
  }

  protected apply(entry: Uint8Array): string | null {
    return this.commands.replay(entry);
  }
}

/** Replays the log as `recover` does. */
export class RecoveringReplica extends Replica {
  protected override apply(data: Uint8Array): null {
    const { machine } = this.commands;
    const index = machine.appliedIndex + 1;
    applyEntry(machine, { index, term: 1, kind: 'command', data, configuration: null }, this.host);
    return null;
  }
}

const ignore = () => {};
/** Commands do extra work for a listener that wants these details. */
const listener: KeyListener = {
  settled: ignore,
  changed: ignore,
  removed: ignore,
  event: ignore,
  fieldEvent: ignore,
  members: { changed: ignore, manyChanged: ignore },
};

/** Sends any command, or asks for its permission. */
export const probingScript =
  'return {redis.pcall(unpack(ARGV)), {pcall(redis.acl_check_cmd, unpack(ARGV))}, ' +
  'tostring(os.clock())}';

const reads = tableSpecs.filter(({ kind }) => kind === 'read');

/** Restores from its own snapshot every few entries, and serves clients in between. */
export class RestoringReplica extends Replica {
  private readonly draw = new Draw(7);
  private readonly replies = new ReplyBuffer();
  private view: StateView | null = null;

  override observe(entry: Uint8Array): Observation {
    const { draw } = this;
    if (draw.below(8) === 0) {
      this.use(restored(this.commands));
      this.view = null;
      if (draw.below(2) === 0) this.commands.machine.keyspace.listen(listener);
    }
    if (draw.below(8) === 0) {
      this.view?.close();
      this.view = draw.below(2) === 0 ? null : this.commands.machine.openSnapshot();
    }
    for (let left = draw.below(3); left > 0; left--) this.serveRead();
    return super.observe(entry);
  }

  private serveRead(): void {
    const { draw, replies } = this;
    const { machine } = this.commands;
    const isScript = draw.below(2) === 0;
    const sent = draw.of(isScript ? tableSpecs : reads);
    const words = sampleOf(sent, draw, machine.nowMs);
    const spec = isScript ? specOf('eval_ro') : specOf(fullName(sent));
    const args = isScript ? argsOf('eval_ro', probingScript, '0', ...words) : argsOf(...words);
    if (spec.kind !== 'read' || !arityFits(spec.arity, args.count)) return;
    const context = machine.readContext(machine.nowMs + draw.below(50), () => draw.below(2 ** 32));
    spec.read(context, args, draw.below(4) === 0 ? nullSink : replies);
    replies.take();
  }
}

export const replicaKinds = {
  plain: Replica,
  recovering: RecoveringReplica,
  restoring: RestoringReplica,
};
