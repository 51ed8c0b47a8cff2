/** Short runs of workers and their jobs, each with what one of the bugs in queues.ts needs. */
import type { Profile } from '../profile.js';
import { JobQueues, type JobQueuesOptions, wholeRun } from '../queues/job-queues.js';
import { type Stage, scripted } from './scripts.js';

interface QueueScript extends Partial<JobQueuesOptions> {
  readonly limits?: Profile['limits'];
  /** The delay of all messages between nodes. */
  readonly delayMs?: number;
  readonly calmMs?: number;
  /** Strikes after the workers have begun. Without it, the run lasts for `calmMs` more. */
  readonly fault?: (stage: Stage, queues: JobQueues) => Promise<void>;
}

function withWorkers({ limits = {}, delayMs = 2, calmMs = 200, fault, ...options }: QueueScript) {
  return scripted({ limits }, async (stage, seed) => {
    const { nodes, wires, links } = stage.cluster;
    Object.assign(links, { delayMinMs: delayMs, delayMaxMs: delayMs });
    const queues = new JobQueues(wires, nodes, {
      seed,
      kinds: ['min'],
      habits: [],
      refusals: null,
      endlessPercent: 0,
      workers: 8,
      numberedWorkers: 0,
      thinkMs: 20,
      ...options,
    });
    await stage.pass(100);
    await (fault?.(stage, queues) ?? stage.pass(calmMs));
    queues.stopPushing();
    await queues.finish(fault === undefined ? [] : [wholeRun], 1000);
  });
}

/** A follower is given jobs for its workers while it hangs, and is then lost for ever. */
async function loseFollower(stage: Stage, queues: JobQueues): Promise<void> {
  const lost = stage.followers[0]!;
  lost.pause();
  await stage.pass(100);
  lost.crash(false);
  queues.moveTo(stage.cluster.nodes.filter((node) => node !== lost));
}

export const queueAims = {
  'lost workers': withWorkers({ workers: 12, fault: loseFollower }),
  'lost answers': withWorkers({
    workers: 0,
    numberedWorkers: 12,
    limits: { onceBytesMax: 1 },
    fault: loseFollower,
  }),
  'workers that reset': withWorkers({ habits: ['reset'] }),
  'killed workers': withWorkers({
    kinds: ['streams'],
    habits: ['kill'],
    delayMs: 10,
    workers: 2,
    thinkMs: 1000,
    endlessPercent: 100,
    calmMs: 1200,
  }),
  'many workers': withWorkers({}),
  'a backlog': withWorkers({ delayMs: 10, workers: 12, thinkMs: 5 }),
  'hanging followers': withWorkers({
    kinds: ['streams'],
    workers: 12,
    thinkMs: 5,
    limits: { endedWaitMsMax: 10 },
    async fault(stage) {
      for (const node of stage.followers) node.pause();
      await stage.pass(400);
      for (const node of stage.followers) node.resume();
    },
  }),
  'stopping nodes': withWorkers({
    workers: 20,
    thinkMs: 500,
    endlessPercent: 50,
    async fault(stage, queues) {
      const stopped = stage.followers[0]!;
      stopped.stopGently();
      queues.moveTo(stage.cluster.nodes.filter((node) => node !== stopped));
      await stage.pass(200);
    },
  }),
};
