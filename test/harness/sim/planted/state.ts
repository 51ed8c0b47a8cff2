/** Bugs in the replicated state, which make it depend on more than the log. */
import { Applier } from '../../../../src/node/operations/applier.js';
import { TouchCollector } from '../../../../src/statemachine/entries/touches.js';
import { Compaction } from '../../../../src/statemachine/keyspace/compaction/compaction.js';
import { Keyspace } from '../../../../src/statemachine/keyspace/keyspace.js';
import { KeyspaceRestorer } from '../../../../src/statemachine/keyspace/keyspace-restorer.js';
import { Num } from '../../../../src/statemachine/keyspace/memory/header.js';
import { OpenViews } from '../../../../src/statemachine/keyspace/memory/paged-region.js';
import { BlockStore } from '../../../../src/statemachine/keyspace/memory/slab.js';
import { RecordTable } from '../../../../src/statemachine/keyspace/records/record-table.js';
import { LocalReadContext } from '../../../../src/statemachine/machine/machine-context.js';
import { Sessions } from '../../../../src/statemachine/parts/once/sessions.js';
import { SessionsRestorer } from '../../../../src/statemachine/parts/once/stored-sessions.js';
import { StateMachine, StateMachineRestorer } from '../../../../src/statemachine/state-machine.js';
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
      if (slot >= 0) this.keyspace.uses.touch(slot);
      return slot;
    },
);

const markKept = replace(
  RecordTable,
  'setWritten',
  (setWritten: Inside) =>
    function (this: Inside, record: number, type: number, isReloadable: boolean) {
      setWritten.call(this, record, type, isReloadable || this.isMarkedReloadable(record));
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
const freedSlowly = replace(Keyspace, 'reclaimAfterWrite', () => () => {});

const blockCutShort = replace(
  BlockStore,
  'copy',
  (copy: Inside) =>
    function (this: Inside, address: number, length: number) {
      return copy.call(this, address, Math.min(length, 256));
    },
);

const restsBesideViews = replace(
  Compaction,
  'advance',
  (advance: Inside) =>
    function (this: Inside, ...entry: number[]) {
      return this.state.views.count > 0 ? 0 : advance.apply(this, entry);
    },
);

const passLeftOut = replace(
  KeyspaceRestorer,
  'finish',
  (finish: Inside) =>
    function (this: Inside, names: Inside) {
      this.state.header.nums.fill(0, Num.compactionSteps);
      return finish.call(this, names);
    },
);

export const stateBugs = {
  'TTL by local clock': ttlByLocalClock,
  'settings left out of the snapshot': settingsLeftOut,
  'sessions left out of the snapshot': sessionsLeftOut,
  'answers to sessions are not kept': answersNotKept,
  'eviction order follows local reads': evictionByLocalReads,
  'a plain write keeps the reloadable mark': markKept,
  'deleted values are freed slowly': freedSlowly,
  'touch batch not sorted': touchesUnsorted,
  'snapshot view without copies': viewWithoutCopies,
  'snapshot said to be of an earlier index': snapshotOfLaterState,
  'compaction copies only the beginning of a block': blockCutShort,
  'compaction rests beside a snapshot': restsBesideViews,
  'a pass of compaction is left out of the snapshot': passLeftOut,
} satisfies Record<string, Plant>;
