/**
 * Scripted runs for bugs that need an order of events which random faults seldom bring about. They
 * have no checks of their own, but those of all runs: invariants, progress and histories.
 */
import type { Kind, Operation } from '../operations.js';
import { type Profile, quietProfile, useLimits } from '../profile.js';
import { quietCluster } from '../quiet-cluster.js';
import { meaningOf } from '../refusals.js';
import { plain, type Recorder, record } from '../requests.js';
import { ErrorReply } from '../resp.js';
import type { SimNode } from '../sim-node.js';

type Cluster = Awaited<ReturnType<typeof quietCluster>>;

const withinMs = 4000;
const key = 'count';
const serves = ({ core }: SimNode) => core?.role === 'leader' && core.readyToServe;

/** The steps of a script. Its clients increment and read one counter. */
export class Stage {
  readonly leader: SimNode;
  readonly followers: readonly SimNode[];
  private open = 0;

  constructor(readonly cluster: Cluster) {
    this.leader = cluster.leader;
    this.followers = cluster.followers;
  }

  increment(node: SimNode): Operation {
    return this.send(node, 'incr', ['incr', key]);
  }

  /** Increments the counter. Later commands are sent after the reply, and not at the same time. */
  async acknowledged(node: SimNode): Promise<void> {
    const operation = this.increment(node);
    await this.cluster.reach(withinMs, () => operation.return !== null);
    await this.pass(0.01);
  }

  read(node: SimNode): void {
    this.send(node, 'read', ['get', key]);
  }

  async pass(ms: number): Promise<void> {
    const { scheduler } = this.cluster;
    await scheduler.run(scheduler.now + ms);
  }

  /** Lets time pass until all commands have their replies. */
  async answers(): Promise<void> {
    await this.cluster.reach(withinMs, () => this.open === 0);
  }

  async successor(): Promise<SimNode> {
    await this.cluster.reach(withinMs, () => this.followers.some(serves));
    return this.followers.find(serves)!;
  }

  /** Cuts the first leader off, or heals that. */
  isolation(change: 'cut' | 'heal'): void {
    for (const { id } of this.followers) {
      this.cluster.links[change](id, this.leader.id);
      this.cluster.links[change](this.leader.id, id);
    }
  }

  private send(node: SimNode, kind: Kind, command: readonly string[]): Operation {
    const { history, pool, scheduler } = this.cluster;
    const recorder: Recorder = {
      now: scheduler.now,
      process: history.nextProcess++,
      add: (one) => history.add(one),
      drop: (one) => history.drop(one),
    };
    const operation = record(recorder, kind, key, '1');
    this.open++;
    pool.ask(node, command, (reply) => {
      this.open--;
      if (!(reply instanceof ErrorReply)) {
        Object.assign(operation, { result: plain(reply), return: scheduler.now });
      } else if (meaningOf(reply) === 'refused') history.drop(operation);
    });
    return operation;
  }
}

export function scripted(
  changes: Partial<Pick<Profile, 'settings' | 'limits'>>,
  script: (stage: Stage, seed: number) => Promise<void>,
): (seed: number) => Promise<void> {
  const timing = { 'election-timeout-ms': '100', 'heartbeat-interval-ms': '20' };
  const settings = { ...timing, ...changes.settings };
  return async (seed) => {
    const restoreLimits = useLimits(changes.limits ?? {});
    try {
      const stage = new Stage(await quietCluster({ ...quietProfile(seed), settings }));
      await script(stage, seed);
      await stage.answers();
      stage.cluster.history.check();
    } finally {
      restoreLimits();
    }
  };
}

/** The followers get the entries and heartbeats of a leader that receives nothing. */
export const deafLeader = scripted({}, async (stage) => {
  const { leader, followers, cluster } = stage;
  for (const { id } of followers) cluster.links.cut(id, leader.id);
  stage.increment(leader);
  const successor = await stage.successor();
  await stage.answers();
  stage.read(successor);
});

/**
 * A leader is paused while it confirms a read. When it resumes, it gets another read and then the
 * late confirmations, and does not know that its successor has changed the key.
 */
export const frozenLeader = (consistency: string) =>
  scripted({ settings: { 'read-consistency': consistency } }, async (stage) => {
    const { leader, followers, cluster } = stage;
    const { links, scheduler } = cluster;
    const delay = (ms: number) => Object.assign(links, { delayMinMs: ms, delayMaxMs: ms });
    const lateMs = 1000;
    stage.read(leader);
    await stage.pass(20);
    delay(5);
    stage.read(leader);
    await stage.pass(3);
    leader.pause();
    const resumeMs = scheduler.now + lateMs;
    delay(lateMs);
    await stage.pass(5);
    delay(2);
    for (const { id } of followers) links.clog(id, leader.id, 1000 * lateMs);
    await stage.acknowledged(await stage.successor());
    await scheduler.run(resumeMs - 1);
    stage.read(leader);
    await stage.pass(1);
    leader.resume();
    await stage.pass(100);
    for (const { id } of followers) links.unclog(id, leader.id);
  });

/** A follower gets reads before and after each write, and learns late of both. */
export const slowFollower = scripted({}, async (stage) => {
  const { leader, followers, cluster } = stage;
  const follower = followers[0]!;
  cluster.links.clog(leader.id, follower.id, 60);
  for (let round = 0; round < 10; round++) {
    stage.read(follower);
    await stage.pass(4);
    await stage.acknowledged(leader);
    stage.read(follower);
    await stage.answers();
  }
});

/** An old leader with the longest log returns when its successor is lost. */
export const longOldLog = scripted({ limits: { batchCommandsMax: 1 } }, async (stage) => {
  const { leader, cluster } = stage;
  stage.isolation('cut');
  for (let nth = 0; nth < 12; nth++) stage.increment(leader);
  const successor = await stage.successor();
  await stage.acknowledged(successor);
  successor.crash(false);
  stage.isolation('heal');
  const { term } = leader.core!;
  const isNext = (node: SimNode) => serves(node) && node.core!.term > term;
  await cluster.reach(withinMs, () => cluster.nodes.some(isNext));
  stage.read(cluster.nodes.find(isNext)!);
});

/** A node becomes the leader and gets its lease while it still applies acknowledged writes. */
export const laggingSuccessor = scripted(
  {
    settings: { 'read-consistency': 'lease' },
    limits: { applyCommandsPerIterationMax: 1, batchCommandsMax: 1, committedBytesMax: 64 },
  },
  async (stage) => {
    const { leader, followers, cluster } = stage;
    const successor = followers[0]!;
    const writer = cluster.client(leader);
    successor.pause();
    for (let nth = 0; nth < 400; nth++) writer.send('set', 'other', 'v');
    await writer.replies();
    await stage.acknowledged(leader);
    successor.resume();
    await cluster.reach(withinMs, () => successor.core!.lastLogIndex >= leader.core!.lastLogIndex);
    leader.enter(() => leader.host!.driver!.act((core) => core.transferLeadership(successor.id)));
    await stage.successor();
    for (let nth = 0; nth < 20; nth++) {
      stage.read(successor);
      await stage.pass(2);
    }
  },
);
