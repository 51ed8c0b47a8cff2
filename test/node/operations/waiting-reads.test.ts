/** Reads on a follower while its leader answers, is silent, is lost, or is replaced. */
import { beforeEach, describe, expect, it } from 'vitest';
import { OperationQueue } from '../../../src/node/operations/operation-queue.js';
import type { Execute } from '../../../src/node/operations/waiting-operations.js';
import { WaitingReads } from '../../../src/node/operations/waiting-reads.js';
import { BatchWriter } from '../../../src/statemachine/entries/batch-format.js';
import { argsOf, specOf } from '../../statemachine/words.js';
import { plainOrigin } from '../plain-origin.js';

const silenceTicks = 3;
const timeoutTicks = 20;

let queue: OperationQueue;
let reads: WaitingReads;
/** Tokens that were sent to the leader. */
let asked: number[];
let isLeader: boolean;
let isLeaderKnown: boolean;
let applied: number;
let answers: string[];

beforeEach(() => {
  asked = [];
  answers = [];
  isLeader = false;
  isLeaderKnown = true;
  applied = 10;
  queue = new OperationQueue(new BatchWriter(), answer);
  reads = begun(0);
});

const answer: Execute = (ops, at, args) => {
  const origin = ops.originAt(at);
  origin.pending--;
  answers.push(args.text(1));
  origin.answered();
};

/** Creates the reads of a process that started at this time. */
function begun(startedMs: number): WaitingReads {
  return new WaitingReads({
    queue,
    executor: { answer, prefetch: () => {}, read: () => expect.unreachable('none runs at once') },
    state: {
      machine: {
        get appliedIndex() {
          return applied;
        },
      },
    },
    consensus: {
      get isLeader() {
        return isLeader;
      },
      get leader() {
        return isLeaderKnown ? 'n2' : null;
      },
      requestRead: (token) => {
        asked.push(token);
        // The core does the same.
        if (!isLeaderKnown) reads.ready({ token, index: -1 });
      },
    },
    scheduleIterationEnd: () => reads.endIteration(),
    startedMs,
    hasKeys: () => true,
    silenceTicks,
    timeoutTicks,
  });
}

function read(key: string, local = false): void {
  const origin = plainOrigin(() => {
    const error = origin.reply.take()?.toString();
    if (error !== undefined) answers.push(`${key}: ${error.split(' ')[0]}`);
  });
  queue.pushRead(origin, specOf('get'), argsOf('get', key), local);
}

function pass(ticks: number): void {
  for (let tick = 0; tick < ticks; tick++) reads.tick();
}

describe('reads at a follower', () => {
  it('run once the index of the leader is applied, all of a turn with one token', () => {
    read('a');
    read('b');
    reads.endIteration();
    reads.ready({ token: asked[0]!, index: 12 });
    expect([asked.length, answers]).toEqual([1, []]);
    applied = 12;
    reads.appliedThrough(12);
    expect(answers).toEqual(['a', 'b']);
  });

  it('ask the next leader when theirs is lost, and no error is told', () => {
    read('a');
    reads.endIteration();
    isLeaderKnown = false;
    reads.leaderChanged();
    reads.ready({ token: asked[0]!, index: -1 });
    pass(timeoutTicks - 5);
    expect([asked.length, answers]).toEqual([1, []]);
    isLeaderKnown = true;
    reads.leaderChanged();
    expect(asked).toHaveLength(2);
    reads.ready({ token: asked[1]!, index: 9 });
    expect(answers).toEqual(['a']);
  });

  it('who only catches up hears whether a leader confirmed that', () => {
    const heard: boolean[] = [];
    const catchUp = () => reads.pushCatchUp((isSure) => heard.push(isSure));
    catchUp();
    reads.ready({ token: asked[0]!, index: 10 });
    expect(heard).toEqual([true]);
    catchUp();
    pass(timeoutTicks + 2);
    expect(heard).toEqual([true, false]);
  });

  it('ask again beside a silent leader, and take whatever answer comes first', () => {
    read('a');
    reads.endIteration();
    pass(silenceTicks + 1);
    expect(asked).toHaveLength(2);
    read('b');
    reads.endIteration();
    reads.ready({ token: asked[0]!, index: 9 });
    expect(answers).toEqual(['a']);
    reads.ready({ token: asked[2]!, index: 9 });
    expect(answers).toEqual(['a', 'b']);
    pass(timeoutTicks);
    expect(asked).toHaveLength(3);
  });

  it('are given up when nobody confirms them for long, and only those', () => {
    isLeaderKnown = false;
    read('old');
    reads.endIteration();
    pass(timeoutTicks - 1);
    read('young');
    reads.endIteration();
    pass(2);
    expect(answers).toEqual(['old: -TRYAGAIN']);
    isLeaderKnown = true;
    reads.leaderChanged();
    reads.ready({ token: asked.at(-1)!, index: 9 });
    expect(answers).toEqual(['old: -TRYAGAIN', 'young']);
  });

  it('accept no answer to a question from before the restart of this node', () => {
    read('before');
    reads.endIteration();
    reads = begun(1);
    read('after');
    reads.endIteration();
    // The core identifies answers by their tokens.
    expect(asked).toHaveLength(2);
    expect(asked[0]).not.toBe(asked[1]);
  });

  it('need nobody where local data will do', () => {
    isLeaderKnown = false;
    read('a', true);
    reads.endIteration();
    expect([asked, answers]).toEqual([[], ['a']]);
  });
});

describe('reads at a leader', () => {
  it('that it cannot confirm now are asked about once a tick', () => {
    isLeader = true;
    isLeaderKnown = false;
    read('a');
    reads.endIteration();
    expect(asked).toHaveLength(1);
    isLeaderKnown = true;
    pass(1);
    expect(asked).toHaveLength(2);
    pass(timeoutTicks + 1);
    expect([asked.length, answers]).toEqual([2, []]);
    reads.ready({ token: asked[1]!, index: 10 });
    expect(answers).toEqual(['a']);
  });
});
