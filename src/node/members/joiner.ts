/**
 * Implements `start --join`. Until this node is a member, it polls the given addresses (the seeds)
 * for their cluster's member list. It then connects to those members, and its hello asks the leader
 * to add it as a learner.
 */

import type { Logger } from '../../log.js';
import type { Clock, PeerHello } from '../../ports.js';
import type { Member } from '../../raft/types.js';
import type { Introduce } from './callbacks.js';
import { memberOf } from './configuration-changes.js';

const waitMinMs = 200;
const waitMaxMs = 5000;

export interface JoinerOptions {
  readonly self: Pick<Member, 'id' | 'peerAddress' | 'incarnation'>;
  /** Addresses as HOST:PEERPORT. */
  readonly seeds: readonly string[];
  readonly introduce: Introduce;
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'info'>;
  /** Called with the newest known members of the cluster to join. */
  readonly found: (members: readonly Member[]) => void;
}

export class Joiner {
  private ended = false;
  private lastText = '';
  private cancelWait: () => void = () => {};
  private waitMs = waitMinMs;

  constructor(private readonly options: JoinerOptions) {}

  /** True while this node is asking to join. */
  get active(): boolean {
    return this.options.seeds.length > 0 && !this.ended;
  }

  start(): void {
    if (this.active) void this.tryAll();
  }

  /** Stops polling, because this node has become a member or is shutting down. */
  end(): void {
    this.ended = true;
    this.cancelWait();
  }

  private async tryAll(): Promise<void> {
    const { seeds, clock } = this.options;
    const answers = await Promise.all(seeds.map((seed) => this.ask(seed)));
    if (!this.active) return;
    this.take(answers.filter((answer) => answer !== null));
    this.cancelWait = clock.after(this.waitMs, () => void this.tryAll());
    this.waitMs = Math.min(waitMaxMs, this.waitMs * 2);
  }

  private async ask(seed: string): Promise<PeerHello | null> {
    try {
      const hello = await this.options.introduce(seed);
      if (hello.clusterId !== null && hello.configuration !== null) return hello;
      this.say(`cannot join yet: ${seed} (node ${hello.nodeId}) is not in a cluster yet`);
    } catch (error) {
      this.say(`cannot join yet: ${error instanceof Error ? error.message : String(error)}`);
    }
    return null;
  }

  private take(answers: readonly PeerHello[]): void {
    const [first] = answers;
    if (first === undefined) return;
    if (answers.some((answer) => answer.clusterId !== first.clusterId)) {
      return this.say('cannot join: the --join addresses belong to different clusters');
    }
    const newest = answers.reduce((best, each) =>
      each.configurationIndex > best.configurationIndex ? each : best,
    );
    const refusal = this.refusal(newest);
    this.say(refusal ?? `asking to join cluster ${newest.clusterId}`);
    if (refusal === null) this.options.found(newest.configuration!.members);
  }

  private refusal({ configuration }: PeerHello): string | null {
    const { id, peerAddress, incarnation } = this.options.self;
    const named = memberOf(configuration!, id);
    if (named === undefined || named.incarnation === incarnation) return null;
    if (named.peerAddress === peerAddress) return null;
    return `cannot join: ${idTaken(named, peerAddress)}`;
  }

  /** Logs a message unless it repeats the previous one. */
  private say(text: string): void {
    if (text === this.lastText) return;
    this.lastText = text;
    this.options.logger.info(text);
  }
}

/** Returns the error message for a node whose ID belongs to a member at another address. */
export function idTaken(named: Pick<Member, 'id' | 'peerAddress'>, peerAddress: string): string {
  return (
    `${named.id} is already a member at ${named.peerAddress}, not ${peerAddress}: choose ` +
    "another id or, if this node replaces it, run 'tgcache-node member add " +
    `${named.id}=${peerAddress}'`
  );
}
