/** Bugs in the replicated state, which make it depend on more than the log. */
import { Applier } from '../../../src/node/operations/applier.js';
import { TouchCollector } from '../../../src/statemachine/eviction/touches.js';
import { Keyspace } from '../../../src/statemachine/keyspace/keyspace.js';
import { OpenViews } from '../../../src/statemachine/keyspace/paged-region.js';
import { LocalReadContext } from '../../../src/statemachine/machine-context.js';
import { Sessions } from '../../../src/statemachine/once/sessions.js';
import { SessionsRestorer } from '../../../src/statemachine/once/stored-sessions.js';
import { StateMachine, StateMachineRestorer } from '../../../src/statemachine/state-machine.js';
import { MemorySnapshotStore } from '../../in-memory/memory-snapshot-store.js';
import { type Inside, type Plant, replace, together } from './plant.js';

/** The wall clock of the node that applies an entry. */
let applierWallMs = 0;
const ttlByLocalClock = together(
  replace(
    Applier,
    'apply',
    (apply: Inside) =>
      function (this: Inside, entry: Inside) {
        applierWallMs = this.options.logClock.clock.wallMs();
        return apply.call(this, entry);
      },
  ),
  replace(
    Keyspace,
    'advance',
    (advance: Inside) =>
      function (this: Inside, nowMs: number) {
        advance.call(this, Math.max(nowMs, Math.floor(applierWallMs)));
      },
  ),
);

const settingsLeftOut = replace(
  StateMachineRestorer,
  'finish',
  (finish: Inside) =>
    function (this: Inside) {
      const { keyspace, appliedIndex } = finish.call(this);
      return new StateMachine(keyspace, appliedIndex);
    },
);

const evictionByLocalReads = replace(
  LocalReadContext,
  'find',
  (find: Inside) =>
    function (this: Inside, args: Inside, index: number) {
      const slot = find.call(this, args, index);
      if (slot >= 0) this.keyspace.touch(slot);
      return slot;
    },
);

const touchesUnsorted = replace(
  TouchCollector,
  'drain',
  (drain: Inside) =>
    function (this: Inside, keyspace: Inside) {
      return drain.call(this, keyspace).reverse();
    },
);

const viewWithoutCopies = replace(OpenViews, 'save', () => () => {});

const snapshotOfLaterState = replace(
  MemorySnapshotStore,
  'stage',
  (stage: Inside) =>
    function (this: Inside, meta: Inside) {
      return stage.call(this, { ...meta, lastIncludedIndex: meta.lastIncludedIndex - 1 });
    },
);

const sessionsLeftOut = replace(SessionsRestorer, 'finish', () => () => new Sessions());
const answersNotKept = replace(Sessions, 'keep', () => () => {});

/** Only the start of each entry frees some blocks, as before level 5. */
const freedSlowly = replace(Keyspace, 'keepPace', () => () => {});

export const stateBugs = {
  'TTL by local clock': ttlByLocalClock,
  'settings left out of the snapshot': settingsLeftOut,
  'sessions left out of the snapshot': sessionsLeftOut,
  'answers to sessions are not kept': answersNotKept,
  'eviction order follows local reads': evictionByLocalReads,
  'deleted values are freed slowly': freedSlowly,
  'touch batch not sorted': touchesUnsorted,
  'snapshot view without copies': viewWithoutCopies,
  'snapshot said to be of an earlier index': snapshotOfLaterState,
} satisfies Record<string, Plant>;
