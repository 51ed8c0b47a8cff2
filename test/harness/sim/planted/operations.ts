/** Bugs in the handling of operations between the log and the clients, and between the nodes. */

import { inEntry } from '../../../../src/node/operations/batch.js';
import { DeferredOps } from '../../../../src/node/operations/deferred-ops.js';
import type { LostReplies } from '../../../../src/node/operations/failed-batches.js';
import { FormingBatch } from '../../../../src/node/operations/forming-batch.js';
import { OperationQueue } from '../../../../src/node/operations/operation-queue.js';
import { Proposer } from '../../../../src/node/operations/proposer.js';
import { Pulse } from '../../../../src/node/operations/pulse.js';
import { CurrentReadFacts } from '../../../../src/node/operations/read-facts.js';
import { SentBatches } from '../../../../src/node/operations/sent-batches.js';
import { WaitingReads } from '../../../../src/node/operations/waiting-reads.js';
import { ClusterLevel } from '../../../../src/node/shared-settings/cluster-level.js';
import { LogClock } from '../../../../src/node/time/log-clock.js';
import { MemoryTransport } from '../../in-memory/memory-transport.js';
import { type Inside, type Plant, replace, together } from './plant.js';

const nothing = () => () => {};

const waiterByIndexOnly = together(
  replace(Proposer, 'failWrites', nothing),
  replace(
    OperationQueue,
    'takeBatch',
    (take: Inside) =>
      function (this: Inside, index: number, term: number) {
        const batch = this.segments.find((one: Inside) => one.kind === 'batch');
        if (batch?.position?.index === index) batch.position.term = term;
        return take.call(this, index, term);
      },
  ),
);

const repliesReversed = replace(
  OperationQueue,
  'walk',
  (walk: Inside) =>
    function (this: Inside, batch: Inside, command: Inside) {
      const hasOnlyWrites = batch.places.every((place: number) => place === inEntry);
      if (hasOnlyWrites && !batch.origins.includes(null)) batch.origins.reverse();
      walk.call(this, batch, command);
    },
);

const readJoinsSentRound = replace(
  OperationQueue,
  'readsOfThisIteration',
  (reads: Inside) =>
    function (this: Inside) {
      const last = this.segments[this.segments.length - 1];
      return last?.kind === 'reads' && !last.confirmed ? last : reads.call(this);
    },
);

const pipelinedReadRunsAhead = together(
  replace(FormingBatch, 'hasWriteOf', () => () => false),
  replace(
    DeferredOps,
    'push',
    (push: Inside) =>
      function (this: Inside, origin: Inside, spec: Inside, args: Inside) {
        return push.call(this, origin, spec, args, 0);
      },
  ),
);

const cutFrame = replace(
  MemoryTransport,
  'send',
  (send: Inside) =>
    function (this: Inside, to: string, messages: Inside[]) {
      const cut = messages.map((message) => {
        if (message.kind !== 'append-request' || message.entries.length < 2) return message;
        const entries = [...message.entries];
        const last = entries.pop();
        entries.push({ ...last, data: last.data.slice(0, last.data.length - 2) });
        return { ...message, entries };
      });
      send.call(this, to, cut);
    },
);

const logClockIsWall = replace(
  LogClock,
  'now',
  () =>
    function (this: Inside) {
      return Math.floor(this.clock.wallMs());
    },
);

const forwardedTwice = replace(
  Proposer,
  'writeReceived',
  (write: Inside) =>
    function (this: Inside, commands: Inside, bytes: Uint8Array) {
      write.call(this, commands, bytes);
      write.call(this, commands, bytes);
    },
);

const sentAgainInDoubt = replace(
  SentBatches,
  'peerDown',
  () =>
    function (this: Inside, peer: string) {
      if (this.hasSent && peer === this.target) this.sendAgain(0);
    },
);

const uncertainReportedAsRefused = replace(
  OperationQueue,
  'failWrites',
  (failWrites: Inside) =>
    function (this: Inside, replies: LostReplies, { onWait }: Inside) {
      failWrites.call(this, { ...replies, unknown: replies.unlogged }, { onWait });
    },
);

const readsBeforeApply = replace(
  WaitingReads,
  'ready',
  (ready: Inside) =>
    function (this: Inside, read: Inside) {
      ready.call(this, { ...read, index: Math.min(read.index, this.appliedIndex) });
    },
);

export const operationBugs = {
  'waiter by index only': waiterByIndexOnly,
  'reply mapping: reversed': repliesReversed,
  'read joins a round already sent': readJoinsSentRound,
  'pipelined read runs ahead of its session': pipelinedReadRunsAhead,
  'cut frame taken as whole': cutFrame,
  'log clock is the wall clock': logClockIsWall,
  'forwarded write logged twice': forwardedTwice,
  'batch sent again while in doubt': sentAgainInDoubt,
  'unknown outcome reported as refused': uncertainReportedAsRefused,
  'confirmed read before its index is applied': readsBeforeApply,
  'a follower reads without asking': replace(CurrentReadFacts, 'acceptsStale', () => () => true),
  'no pulse for deadlines': replace(Pulse, 'tick', nothing),
  'older members do not count': replace(ClusterLevel, 'others', () => () => []),
} satisfies Record<string, Plant>;
