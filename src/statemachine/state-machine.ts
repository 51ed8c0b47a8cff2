/**
 * The replicated state machine. It applies entries in order and answers reads, and depends on
 * nothing but the log. For each entry, call beginEntry(), then applyNext() for each command, and
 * then endEntry(). An unknown entry or command throws, so that the node stops instead of diverging
 * (requirement 33 in src/raft/REQUIREMENTS.md).
 */

import { agreedLimits } from '../agreed-limits.js';
import { assert, assertFollows, TgError } from '../errors.js';
import { firstLevel, Level, newestLevel } from '../levels.js';
import { Args } from '../resp/args.js';
import type { ReplySink } from '../resp/reply-sink.js';
import { memoryLimitSetting, plannedMemorySetting, workLimitSetting } from './bytes/budget.js';
import { mix } from './bytes/fingerprints.js';
import { latin1Bytes } from './bytes/latin1.js';
import { Prng } from './bytes/prng.js';
import { specByName } from './commands/client-commands.js';
import { execOpcode } from './commands/transaction.js';
import {
  databaseOf,
  decodeSettings,
  decodeWallClock,
  formedSetting,
  levelSetting,
  opcodeOf,
  PayloadKind,
  PayloadReader,
} from './entries/batch-format.js';
import { decodeTouches } from './entries/touches.js';
import { Steps } from './keyspace/compaction/steps.js';
import {
  policyFlagsToClear,
  policyInForce,
  policySetting,
} from './keyspace/eviction/policy-setting.js';
import { Keyspace } from './keyspace/keyspace.js';
import { KeyspaceRestorer, type RestoreMode } from './keyspace/keyspace-restorer.js';
import { DATABASES_MAX } from './keyspace/records/databases.js';
import { memoryCapacitySetting, memoryHeadroomSetting } from './keyspace/state/capacity.js';
import { AHEAD_MAX } from './keyspace/state/key-prefetcher.js';
import { type PolicyName, policyNumbers } from './keyspace/state/policy-numbers.js';
import { machineLimits } from './limits.js';
import { FirstKeys } from './machine/first-keys.js';
import { needsFreeSpace, outOfMemoryText } from './machine/growth.js';
import { specByOpcode } from './machine/logged-commands.js';
import { LocalReadContext, LogApplyContext, type MissListener } from './machine/machine-context.js';
import { NamedKeys } from './machine/named-keys.js';
import { type PartSource, Parts, PartsRestorer } from './machine/parts.js';
import { Preparation } from './machine/preparation.js';
import { HandedOut } from './parts/handed-out/handed-out.js';
import { IndexDefinitions } from './parts/indexes/indexes-part.js';
import type { Homes } from './parts/links/homes.js';
import { LinkState } from './parts/links/link-state.js';
import { AnswerRecorder, replayAnswer } from './parts/once/answers.js';
import { heldDatabase, isHeld, noSpaceToHold } from './parts/once/held-answers.js';
import { Sessions } from './parts/once/sessions.js';
import type { PartView } from './parts/part.js';
import { Shards } from './parts/shards/shards.js';
import { SharedSettingsMap } from './parts/shared-settings.js';
import { Scripts } from './scripts/scripts.js';
import { applyWrite, fullText } from './specs/apply-write.js';
import type { KeyspaceSpec, ReadContext, WriteSpec } from './specs/command-spec.js';
import { readIfServed, slotRefusal } from './specs/slot-guard.js';

/** A snapshot as a sequence of chunks. The result of next() is valid until the next call. */
export interface StateView {
  next(): Uint8Array | null;
  close(): void;
  /** Frees some of the memory that the view used. Call it after close() until it returns false. */
  giveBack(): boolean;
}

/** The header version of a snapshot below level 2. Later ones have `headerVersion`. */
const firstHeaderVersion = 1;
const headerVersion = 2;
const headerBytes = 9;

export interface TransactionWatcher {
  beforeTransaction(args: Args): void;
}

export class StateMachine {
  appliedIndex: number;
  readonly scripts: Scripts;
  private readonly settings: SharedSettingsMap;
  /** Caches `settingsInitialised`. Every command checks it, and a lookup would cost 3% of a GET. */
  private hasPolicy = false;
  private readonly parts: Parts;
  readonly sessions: Sessions;
  readonly handedOut: HandedOut;
  /**
   * The links, which copy keys from other clusters. In a running cluster, only log entries may
   * change them. A restore changes them directly, to pause them before the new cluster starts.
   */
  readonly links: LinkState;
  readonly shards: Shards;
  readonly indexes: IndexDefinitions;
  /** Counts the entries that have changed the settings or the level, for `settingsVersion`. */
  private settingsEntries = 0;
  private readonly reader = new PayloadReader();
  private readonly args = new Args();
  /** The first key of each upcoming command, for prefetching. */
  private readonly ahead = new Args();
  private readonly firstKeys = new FirstKeys();
  private readonly prng = new Prng();
  private readonly applyContext: LogApplyContext;
  private readonly localContext: LocalReadContext;
  private readonly silentReadContext: LocalReadContext;
  private readonly preparation: Preparation;
  private readonly namedKeys: NamedKeys;
  /** Records the reply to a write of TGCACHE ONCE, so that a retry can get the same one. */
  private readonly recorder = new AnswerRecorder();
  /** Like `recorder`, for the commands that isHeld() selects. Their size limit differs. */
  private readonly heldRecorder = new AnswerRecorder(agreedLimits.onceHeldAnswerBytesMax);
  /** The last command of the current entry that was applied, or is being applied. */
  command: KeyspaceSpec | null = null;
  /** The number of the current entry's commands that haven't been read yet. */
  private remaining = 0;
  /** Number of the next commands whose keys the keyspace has already prefetched. */
  private announced = 0;

  constructor(
    readonly keyspace: Keyspace = new Keyspace(),
    appliedIndex = 0,
    settings: readonly (readonly [string, string])[] = [],
    partSource?: PartSource,
  ) {
    this.appliedIndex = appliedIndex;
    this.scripts = new Scripts(specByName, keyspace.budget);
    const { store } = this.scripts;
    const ordinarySettings = settings.filter(([name, value]) => !store.restore(name, value));
    this.settings = new SharedSettingsMap(ordinarySettings);
    this.parts = new Parts({ keyspace, settings: this.settings }, partSource);
    this.sessions = this.parts.get(Sessions);
    this.handedOut = this.parts.get(HandedOut);
    this.links = this.parts.get(LinkState);
    this.shards = this.parts.get(Shards);
    this.indexes = this.parts.get(IndexDefinitions);
    this.applyContext = new LogApplyContext(keyspace, this.prng, this.scripts, this.parts);
    this.localContext = new LocalReadContext(keyspace, this.scripts);
    this.silentReadContext = new LocalReadContext(keyspace, this.scripts);
    this.preparation = new Preparation(keyspace, (database) => this.presentContext(database));
    this.namedKeys = new NamedKeys(keyspace, this.args);
    this.useLevel(levelIn(this.settings.get(levelSetting)));
    // A restored keyspace already reflects these settings, so don't recheck each key's protection.
    keyspace.names.usePrefixes(this.protectedPrefixes);
    keyspace.names.usePatterns(this.evictableQueues);
    keyspace.names.useEvictPrefixes(this.evictPrefixes);
    this.useSettings();
  }

  /** The log's time in unix ms. */
  get nowMs(): number {
    return this.keyspace.nowMs;
  }

  /**
   * Number of writes that changed a key since this object was created. It is not part of the state.
   */
  changingWrites = 0;

  /**
   * A running total of the background work, such as expiry and compaction, measured in commands. It
   * counts toward `applyCommandsPerIterationMax`.
   */
  get maintenanceWork(): number {
    const { expired, expiredMembers, evicted, cowBytesTotal, compactionSteps } =
      this.keyspace.stats;
    const compacted = compactionSteps / Steps.move;
    return (
      expired +
      expiredMembers +
      evicted +
      compacted +
      this.keyspace.stats.freeingEntries * machineLimits.applyCommandsPerFreeingEntry +
      cowBytesTotal / machineLimits.applyCopiedPieceBytes
    );
  }

  get hits(): number {
    return this.localContext.hits;
  }

  get misses(): number {
    return this.localContext.misses;
  }

  resetHitCounts(): void {
    this.localContext.hits = 0;
    this.localContext.misses = 0;
  }

  set onTouch(run: ((record: number) => void) | null) {
    this.localContext.onTouch = run;
  }

  set onMiss(run: MissListener | null) {
    this.localContext.onMiss = run;
  }

  /**
   * False until the first leader has written its settings to the log. ACL users may be there
   * earlier.
   */
  get settingsInitialised(): boolean {
    return this.hasPolicy;
  }

  /** The level of the cluster (levels.ts). */
  get level(): number {
    return this.keyspace.level;
  }

  /**
   * Increases when shared settings, links, indexes or shards change. See the `version` fields for
   * the changes that don't count.
   */
  get settingsVersion(): number {
    return this.settingsEntries + this.links.version + this.indexes.version + this.shards.version;
  }

  /** The home cluster of each linked prefix, which is where its keys are written. */
  get homes(): Homes {
    return this.links.homes;
  }

  clusterSetting(name: string): string | null {
    return this.settings.get(name);
  }

  /** Names and values of the shared settings whose names begin with `prefix`, in any order. */
  clusterSettings(prefix: string): readonly (readonly [string, string])[] {
    return this.settings.unsorted(prefix);
  }

  takeChangedSettings(): ReadonlySet<string> {
    return this.settings.takeChanged();
  }

  /**
   * Prefaults memory for an entry's large values, for a few ms per call. Before beginEntry(), call
   * it once per event loop iteration until it returns true.
   */
  prepare(data: Uint8Array): boolean {
    this.command = null;
    return this.preparation.prepare(data);
  }

  /** Starts an entry and returns the number of its commands. */
  beginEntry(index: number, data: Uint8Array): number {
    assertFollows(index, this.appliedIndex);
    const { reader } = this;
    if (data.length >= machineLimits.preparedBytesMin)
      this.keyspace.budget.noteGarbage(2 * data.length);
    reader.open(data);
    this.applyContext.entryIndex = index;
    this.scripts.beginEntry();
    this.announced = 0;
    this.command = null;
    this.prng.seed(reader.seed ^ index);
    this.keyspace.advance(reader.stampMs, data.length);
    if (reader.kind !== PayloadKind.batch) {
      this.remaining = 0;
      this.applyOther(reader.kind, reader.rest());
    } else this.remaining = reader.count;
    this.keyspace.listener?.settled();
    return this.remaining;
  }

  /** Reads the next command of the entry. `commandArgs` has its arguments until the next call. */
  nextCommand(): KeyspaceSpec {
    assert(this.remaining > 0, 'no command is left in the entry');
    if (this.announced === 0) this.prefetch();
    this.announced--;
    this.remaining--;
    const code = this.reader.next(this.args);
    const database = databaseOf(code);
    if (database >= DATABASES_MAX) {
      throw new TgError('UNKNOWN_FORMAT', `the log holds a command of database ${database}`);
    }
    this.applyContext.database = database;
    this.command = specByOpcode(opcodeOf(code));
    return this.command;
  }

  /** Passes the next keys to the keyspace, which finds several keys faster together. */
  private prefetch(): void {
    this.announced = Math.min(AHEAD_MAX, this.remaining);
    if (this.announced === 1) return;
    this.reader.peek(this.announced, this.ahead, this.firstKeys);
    this.keyspace.prefetch(this.ahead, this.applyContext.database);
  }

  get commandArgs(): Args {
    return this.args;
  }

  /**
   * Applies the command that nextCommand() returned and writes its reply. `watcher` receives the
   * arguments of a transaction before any of its commands runs.
   */
  apply(spec: KeyspaceSpec, reply: ReplySink, watcher: TransactionWatcher | null = null): void {
    if (spec.kind === 'read') readIfServed(this.applyContext, spec, this.args, reply);
    else if (this.args.attempt === null) this.carryOut(spec, reply, watcher);
    else this.executeOnce(this.args.attempt, spec, reply, watcher);
    this.keyspace.listener?.settled();
  }

  /** Executes a write of TGCACHE ONCE, or repeats its stored answer. */
  private executeOnce(
    attempt: Args,
    spec: WriteSpec,
    reply: ReplySink,
    watcher: TransactionWatcher | null,
  ): void {
    const { sessions, nowMs } = this;
    const storedAnswer = sessions.find(attempt);
    if (storedAnswer !== null) {
      // A retry of a blocking command gets its job, which it took before the flush. Any other
      // command with that number is a lookup by a client that would put the job back.
      const isDropped = spec.waiting === undefined && sessions.isFlushed(attempt);
      return isDropped ? reply.nil() : replayAnswer(storedAnswer, reply);
    }
    const holds = isHeld(spec, this.level);
    if (holds && !sessions.makeRoomToHold(nowMs)) return reply.error(noSpaceToHold);
    const recorder = holds ? this.heldRecorder : this.recorder;
    recorder.begin(reply);
    // The leader normally refuses a write before logging it if memory is full. It can't do that for
    // one that may be a retry, which must get its stored reply, so the check happens here.
    const isRefused =
      needsFreeSpace(spec, this.args, this.level) &&
      !this.applyContext.hasRoomFor(this.args.byteLength) &&
      slotRefusal(this.keyspace, spec, this.args) === null;
    const { changingWrites } = this;
    if (isRefused) recorder.error(outOfMemoryText(spec, fullText(this.keyspace)));
    else this.carryOut(spec, recorder, watcher);
    if (this.changingWrites === changingWrites && sessions.staysOpenAfter(recorder.answer)) return;
    sessions.keep(recorder.shortAnswer);
    if (holds) sessions.hold(recorder.answer, nowMs, heldDatabase(spec, this.applyContext));
  }

  /** Executes a write and sends its reply. */
  private carryOut(spec: WriteSpec, reply: ReplySink, watcher: TransactionWatcher | null): void {
    if (watcher !== null && spec.opcode === execOpcode) watcher.beforeTransaction(this.args);
    const { changes, size } = this.keyspace;
    this.keyspace.beginWrite(this.namedKeys.of(spec, this.applyContext.database));
    applyWrite(this.applyContext, spec, this.args, reply);
    // A limit may have ended a script in the middle of a command.
    this.applyContext.writeArgs = null;
    this.applyContext.hasBegunWriting = false;
    this.keyspace.endWrite();
    if (this.keyspace.changes !== changes || this.keyspace.size !== size) this.changingWrites++;
  }

  /** Reads and applies the next command of the entry. */
  applyNext(reply: ReplySink): void {
    this.apply(this.nextCommand(), reply);
  }

  endEntry(): void {
    assert(this.remaining === 0, 'commands are left in the entry');
    this.preparation.end();
    this.reader.close();
    this.args.release();
    this.ahead.release();
    this.scripts.endEntry();
    this.applied(this.applyContext.entryIndex);
  }

  /** Skips an entry without a payload, which is a no-op or a configuration change. */
  skipEntry(index: number): void {
    assertFollows(index, this.appliedIndex);
    this.applied(index);
  }

  private applied(index: number): void {
    this.appliedIndex = index;
    if (this.level < Level.guardedFills) return;
    this.keyspace.history.endEntry(index, this.keyspace.changes, this.level);
  }

  /**
   * Returns a cheap 32-bit summary of what the last entry did, which is the same on every node that
   * applied it correctly. It covers the contents of state that rarely changes, but only
   * counters for the keys. Call it once after each entry.
   */
  takeEntrySummary(): number {
    const { keyspace } = this;
    let hash = mix(this.appliedIndex, keyspace.changes);
    hash = mix(hash, keyspace.size);
    hash = mix(hash, keyspace.usedBytes);
    hash = mix(hash, keyspace.wallAheadMs);
    hash = mix(hash, this.settings.fingerprint);
    hash = mix(hash, this.parts.fingerprint);
    hash = mix(hash, this.scripts.store.fingerprint);
    hash = mix(hash, keyspace.budget.scriptTally);
    keyspace.budget.scriptTally = 0;
    return hash;
  }

  /** Returns the context for a local read, valid until the next call. */
  readContext(clockMs: number, random: () => number, counts = true, database = 0): ReadContext {
    this.localContext.database = database;
    this.localContext.counts = counts;
    this.localContext.clockMs = clockMs;
    this.localContext.random = random;
    return this.localContext;
  }

  /** Like readContext(), but the read counts neither as a use of its keys nor as a hit or miss. */
  silentContext(clockMs: number, random: () => number, database: number): ReadContext {
    return Object.assign(this.silentReadContext, { clockMs, random, database });
  }

  /**
   * Returns a context to inspect the current state. It has no clock or randomness and records no
   * use.
   */
  presentContext(database: number): ReadContext {
    return this.readContext(this.nowMs, () => 0, false, database);
  }

  /**
   * Makes this the state of a new cluster, whose log begins after `index`. The old cluster's
   * clients may have seen later changes that are now lost. So their sessions end, and key versions
   * jump ahead so that none is reused.
   */
  beginLog(index: number): void {
    assert(index > this.appliedIndex, `a log from ${index} on after ${this.appliedIndex}`);
    this.appliedIndex = index;
    this.parts.beginLog();
    this.keyspace.versions.skip();
  }

  /** Only call this while building a new cluster's first state. */
  removeSetting(name: string): void {
    this.settings.set(name, '');
  }

  openSnapshot(): StateView {
    const parts = this.parts.openViews();
    let header: Uint8Array | null = this.encodeHeader(parts);
    const view = this.keyspace.openView();
    const views = [...parts.values(), view];
    return {
      next() {
        let chunk = header;
        header = null;
        for (const each of views) chunk ??= each.next();
        return chunk;
      },
      close() {
        for (const each of views) each.close?.();
      },
      giveBack: () => view.giveBack(),
    };
  }

  private applyOther(kind: number, body: Uint8Array): void {
    switch (kind) {
      case PayloadKind.pulse:
      case PayloadKind.check:
        return;
      case PayloadKind.touches: {
        const { records, validAt, missed = [] } = decodeTouches(body, 0, body.length);
        for (const hash of missed) this.keyspace.uses.misses?.missed(hash);
        return this.keyspace.uses.applyTouches(records, validAt);
      }
      case PayloadKind.settings:
        for (const [name, value] of decodeSettings(body)) this.settings.set(name, value);
        this.settingsEntries++;
        return this.useSettings();
      case PayloadKind.level:
        return this.raiseLevel(decodeSettings(body));
      case PayloadKind.wallClock:
        return this.keyspace.expiry.correctWall(decodeWallClock(body));
      default:
        throw new TgError('UNKNOWN_FORMAT', `an entry of kind ${kind}`);
    }
  }

  /** Sets the level unless it is already higher: two leaders may have logged the change. */
  private raiseLevel(pairs: readonly (readonly [string, string])[]): void {
    const level = levelIn(pairs.find(([name]) => name === levelSetting)?.[1]);
    const before = this.level;
    if (level <= before) return;
    this.settings.set(levelSetting, String(level));
    // A policy flag is a shared setting that selects an eviction policy, but only from a certain
    // level on. Clear the flags that would take effect now, so that an upgrade doesn't change the
    // policy. A new cluster logs its settings before its level, so flags up to the level at which
    // it was formed stay.
    const earlier = Math.max(before, Number(this.settings.get(formedSetting)));
    for (const flag of policyFlagsToClear(earlier, level)) this.settings.set(flag, '');
    this.settingsEntries++;
    this.useLevel(level);
    this.useSettings();
    this.keyspace.levelRaised(before);
  }

  private get protectedPrefixes(): string {
    return this.level < Level.protectedKeys ? '' : (this.settings.get('keep-prefixes') ?? '');
  }

  private get evictableQueues(): string {
    return this.level < Level.evictableQueues ? '' : (this.settings.get('evictable-queues') ?? '');
  }

  private get evictPrefixes(): string {
    return this.level < Level.reloadableKeys ? '' : (this.settings.get('evict-prefixes') ?? '');
  }

  private useLevel(level: number): void {
    this.keyspace.level = level;
    this.scripts.level = level;
  }

  private useSettings(): void {
    this.hasPolicy = this.settings.has(policySetting);
    if (!this.hasPolicy) return;
    const number = (name: string) => Number(this.settings.get(name) ?? 0);
    const policy = policyInForce(this, this.level) as PolicyName;
    if (policyNumbers[policy] === undefined) {
      throw new TgError('UNKNOWN_FORMAT', `the log asks for the policy ${policy}`);
    }
    this.keyspace.configure({
      maxmemory: this.indexes.limitOfKeys(number('maxmemory')),
      maxkeys: number('maxkeys'),
      policy,
      memoryCapacity:
        this.level < Level.memoryCapacity
          ? 0
          : this.indexes.limitOfKeys(number(memoryCapacitySetting)),
      memoryHeadroom: number(memoryHeadroomSetting),
    });
    this.keyspace.protections.protectPrefixes(this.protectedPrefixes);
    this.keyspace.protections.setEvictableQueues(this.evictableQueues);
    this.keyspace.protections.setEvictPrefixes(this.evictPrefixes);
    this.applyContext.defaultTtlMs = number('default-ttl') * 1000;
    this.applyContext.databaseCount = Number(this.settings.get('databases') ?? DATABASES_MAX);
    this.applyContext.maxTtlMs = number('max-ttl') * 1000;
    if (this.level < Level.commandBudgets) return;
    // The planned memory bounds the compiled scripts even if the setting isn't `auto`.
    const planned = number(plannedMemorySetting);
    const isAuto = this.settings.get(memoryLimitSetting) === 'auto';
    const bytes = isAuto ? planned : number(memoryLimitSetting);
    this.keyspace.budget.limit(number(workLimitSetting), bytes);
    this.scripts.fitInto(planned);
  }

  private encodeHeader(parts: ReadonlyMap<string, PartView>): Uint8Array {
    const stored = [...this.settings.startingWith('')];
    for (const [name, { summary }] of parts) if (summary !== null) stored.push([name, summary]);
    for (const script of this.scripts.store.stored) stored.push(script);
    const text = stored.map(([name, value]) => `${name}=${value}\n`);
    const settings = latin1Bytes(text.join(''));
    const bytes = new Uint8Array(headerBytes + settings.length);
    bytes[0] = this.level === firstLevel ? firstHeaderVersion : headerVersion;
    new DataView(bytes.buffer).setFloat64(1, this.appliedIndex, true);
    bytes.set(settings, headerBytes);
    return bytes;
  }
}

/** @throws TgError UNKNOWN_FORMAT if this build does not know the level. */
function levelIn(setting: string | null | undefined): number {
  const level = Number(setting ?? firstLevel);
  const newest = newestLevel();
  if (level <= newest) return level;
  const text = `the cluster works at level ${level}, and this version knows ${newest} at most`;
  throw new TgError('UNKNOWN_FORMAT', text);
}

/** Builds a new state machine from the chunks of a snapshot. */
export class StateMachineRestorer {
  private appliedIndex = 0;
  private settings: readonly (readonly [string, string])[] | null = null;
  private readonly parts = new PartsRestorer();
  private readonly keyspace: KeyspaceRestorer;

  constructor(mode?: RestoreMode) {
    this.keyspace = new KeyspaceRestorer(mode);
  }

  chunk(bytes: Uint8Array): void {
    if (this.settings !== null) {
      if (!this.parts.takeChunk(bytes)) this.keyspace.chunk(bytes);
      return;
    }
    const version = bytes[0];
    const isKnown = version === firstHeaderVersion || version === headerVersion;
    if (bytes.length < headerBytes || !isKnown) {
      throw new TgError('UNKNOWN_FORMAT', `a snapshot of version ${version}`);
    }
    this.appliedIndex = new DataView(bytes.buffer, bytes.byteOffset).getFloat64(1, true);
    this.settings = decodeSettings(bytes.subarray(headerBytes));
    // Refuse an unknown level before the rest of the snapshot is read.
    levelIn(this.settings.find(([name]) => name === levelSetting)?.[1]);
  }

  finish(): StateMachine {
    const { settings, appliedIndex } = this;
    if (settings === null) throw new TgError('CORRUPT', 'a snapshot without a header');
    const shared = settings.filter(([name, value]) => !this.parts.takeSummary(name, value));
    return new StateMachine(this.keyspace.finish(), appliedIndex, shared, this.parts.source);
  }
}

/** The parts of the state that features read, in addition to the keys. */
export type FeatureState = Readonly<Pick<StateMachine, 'command' | 'handedOut' | 'homes'>> & {
  readonly sessions: Pick<Sessions, 'isOpen'>;
  readonly indexes: Pick<IndexDefinitions, 'inSlots'>;
  readonly scripts: { readonly store: Pick<Scripts['store'], 'allLibraries' | 'allScripts'> };
  readonly shards: Readonly<Pick<Shards, 'state' | 'formerEpoch' | 'keyspace' | 'facts'>>;
};
