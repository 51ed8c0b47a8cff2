/** Restarts this machine's node once the cluster can do without it. README.md has the reasoning. */
import { setTimeout as sleep } from 'node:timers/promises';
import { errorForPeople, isUserRefused } from '../client/refusals.js';
import { CommandError } from '../command-error.js';
import { type Claim, Claims } from './claims.js';
import { Patience, stillMsMax } from './patience.js';
import { type Member, type OwnNode, type Survey, survey } from './survey.js';

/** The service that runs the node. */
export interface Unit {
  isActive(): Promise<boolean>;
  /** True if the node has exited, and won't be started again. */
  hasFailed(): Promise<boolean>;
  /** Resolves when the old process has exited and the new one has been started. */
  restart(): Promise<void>;
}

const pollMs = 500;
/**
 * How long a claim must be the only one before its caller takes the turn. If the previous caller
 * crashed just after signaling its node, that node has closed its port by then (`handOverMs`).
 */
const settleMs = 2000;
const forceAdvice = "To restart it regardless, run 'sudo systemctl restart tgcache'";
const stillText = `${stillMsMax / 60_000} minutes`;

const isReady = ({ state }: Member) => state === 'ready';

export class Restart {
  private readonly claims: Claims;
  private claim: Omit<Claim, 'node'> | null = null;
  /**
   * The nodes that we have seen ready or restarting. If one doesn't come back, we give up even if a
   * majority remains, because whatever stopped it would probably stop this node too.
   */
  private readonly expected = new Set<string>();
  private lastReport = '';

  constructor(
    private readonly node: OwnNode,
    private readonly unit: Unit,
    private readonly say: (line: string) => void,
  ) {
    this.claims = new Claims(node.id, node.login);
  }

  /** Resolves when the node is ready again. Throws CommandError if it gives up. */
  async run(): Promise<void> {
    let renewing: NodeJS.Timeout | undefined;
    try {
      this.say(`Restarting ${this.node.id}${await this.awaitTurn()}.`);
      renewing = setInterval(() => void this.claims.show(this.claim), pollMs);
      await this.unit.restart();
      await this.awaitReady();
      this.say(`${this.node.id} is ready.`);
    } finally {
      clearInterval(renewing);
      this.claims.close();
    }
  }

  /** Returns a remark if the node needs no turn. */
  private async awaitTurn(): Promise<string> {
    const patience = new Patience();
    let unopposedSinceMs: number | null = null;
    for (; ; await sleep(pollMs)) {
      const isSettled = performance.now() - (unopposedSinceMs ?? Infinity) >= settleMs;
      const found = await survey(this.node);
      const remark = await this.needsNoTurn(found);
      if (remark !== null) return remark;
      const { obstacle, isBusy } = await this.compete(found, isSettled);
      if (obstacle === null) {
        if (isSettled) return '';
        unopposedSinceMs ??= performance.now();
        continue;
      }
      unopposedSinceMs = null;
      // A caller that has the turn gives up by itself.
      if (isBusy) patience.renew();
      patience.watch([found.own, ...(found.others ?? [])]);
      if (patience.isExhausted) {
        const text = `gave up after waiting ${stillText} for ${obstacle}`;
        throw new CommandError(`${text}. ${this.node.id} wasn't restarted. ${forceAdvice}`, 3);
      }
      this.report(`Waiting for ${obstacle}.`);
    }
  }

  /** Returns why the node can restart immediately, or null. Throws if waiting wouldn't help. */
  private async needsNoTurn({ own, others, hasNoCluster, refusal }: Survey) {
    if (refusal !== null && isUserRefused(new Error(refusal))) {
      throw new CommandError(`the running node refuses the login: ${errorForPeople(refusal)}`);
    }
    if (hasNoCluster) return ", which isn't in a cluster yet";
    if (others === null) {
      return own.state === 'down' && !(await this.unit.isActive()) ? ', which is down' : null;
    }
    const otherVoters = others.filter(({ isVoter }) => isVoter).length;
    if (!own.isVoter || otherVoters > 1) return null;
    if (otherVoters === 0) return ', the only voter';
    const text = `this cluster has only two voters, so it can't serve without ${own.id}`;
    throw new CommandError(`${text}. ${forceAdvice}`, 3);
  }

  /**
   * Shows or withdraws our claim, and returns what stands in its way. With `takesTurn`, no obstacle
   * means that we have the turn.
   */
  private async compete(found: Survey, takesTurn: boolean) {
    const { own } = found;
    const voters = (found.others ?? []).filter(({ isVoter }) => isVoter);
    const ready = voters.filter(isReady);
    const majority = Math.floor((voters.length + Number(own.isVoter)) / 2) + 1;
    for (const { id } of ready) this.expected.add(id);
    const unready = this.unreadyIn(found, ready.length < majority ? voters : []);
    const rank = this.claims.rankOf(own);
    if (unready !== null) this.claim = null;
    else if (takesTurn) this.claim = { state: 'has', rank };

    await this.claims.connect(ready);
    const { witnesses, rivals, errors } = await this.claims.show(this.claim);
    const denial = errors.find(isUserRefused);
    if (denial !== undefined) throw new CommandError(errorForPeople(denial.message));
    const holder = rivals.find(({ state }) => state === 'has');
    if (holder !== undefined) this.expected.add(holder.node);
    const rival = holder ?? rivals[0];
    const isWitnessed = ready.filter(({ id }) => witnesses.includes(id)).length >= majority;
    const obstacle =
      (rival && `${rival.node} to restart`) ??
      unready ??
      (isWitnessed ? null : 'a majority of the voters to answer');

    const yields = holder !== undefined || rivals.some((each) => each.rank < rank);
    if (yields || unready !== null || !isWitnessed) this.claim = null;
    else if (obstacle !== null || !takesTurn) this.claim = { state: 'wants', rank };
    return { obstacle, isBusy: holder !== undefined };
  }

  /** Describes the nodes that have to become ready first, or returns null. */
  private unreadyIn({ own, others, refusal }: Survey, needed: readonly Member[]): string | null {
    if (others === null) return `${own.id} to list its cluster (${refusal ?? own.state})`;
    const names = others
      .filter((each) => !isReady(each) && (needed.includes(each) || this.expected.has(each.id)))
      .map(({ id, state }) => `${id} (${state})`);
    return names.length === 0 ? null : `${names.join(' and ')} to be ready`;
  }

  private async awaitReady(): Promise<void> {
    const patience = new Patience();
    for (; ; await sleep(pollMs)) {
      const { own, refusal } = await survey(this.node);
      if (own.state === 'ready') return;
      patience.watch([own]);
      const advice = "To see why, run 'journalctl -u tgcache'";
      if (await this.unit.hasFailed()) throw new CommandError(`${own.id} has exited. ${advice}`);
      if (patience.isExhausted) {
        const text = `${own.id} was restarted, but isn't ready after ${stillText} without progress`;
        throw new CommandError(`${text}. ${refusal === null ? advice : errorForPeople(refusal)}`);
      }
      if (own.state === 'loading') this.report(`Waiting for ${own.id} to load its data.`);
    }
  }

  private report(line: string): void {
    if (line !== this.lastReport) this.say(line);
    this.lastReport = line;
  }
}
