/**
 * Replays a trace on the state machine as a node does: writes are entries of the log, GETs are
 * local reads, their touches are logged at the end of each window, and a pulse follows a deadline.
 */
import { newestLevel } from '../../src/levels.js';
import { Touches } from '../../src/node/operations/touches.js';
import { tickMs } from '../../src/node/time/ticker.js';
import { Args } from '../../src/resp/args.js';
import { nullSink } from '../../src/resp/reply-sink.js';
import { latin1Bytes } from '../../src/statemachine/bytes/latin1.js';
import { keyspaceSpecs } from '../../src/statemachine/commands/client-commands.js';
import {
  BatchWriter,
  encodeLevel,
  encodePulse,
  encodeSettings,
} from '../../src/statemachine/entries/batch-format.js';
import { settingsOfPolicy } from '../../src/statemachine/keyspace/eviction/policy-setting.js';
import { StateMachine } from '../../src/statemachine/state-machine.js';
import { keyName } from '../lib/load/loads.js';
import {
  type Cache,
  type Capacity,
  keyBytes,
  noTtlMs,
  replay,
  type Trace,
  valueBytesOf,
} from './trace.js';

export interface OwnOptions {
  readonly capacity: Capacity;
  readonly policy: string;
  /** The cluster level, by default the newest. */
  readonly level?: number;
  /** Requests per second of real time: how many fall into one window of touches. */
  readonly requestsPerSecond: number;
}

export interface OwnResult {
  readonly hits: number;
  /** Bytes of log entries that record uses of keys, per GET. */
  readonly logBytesPerGet: number;
}

const specs = new Map(keyspaceSpecs.map((spec) => [spec.name, spec]));
const epochMs = 1_700_000_000_000;

export class OwnReplay implements Cache {
  private readonly machine = new StateMachine();
  private readonly touches = new Touches({
    state: { machine: this.machine },
    consensus: {
      isLeader: true,
      log: (encode) => {
        const payload = encode(this.nowMs, 0);
        this.touchBytes += payload.length;
        this.entry(payload);
      },
    },
    space: { isMajorityFull: false },
    sendToLeader: () => {},
  });
  private readonly writer = new BatchWriter();
  private readonly args = new Args();
  private readonly words: Uint8Array;
  private ticks = 0;
  private touchBytes = 0;
  private nowMs = epochMs;

  constructor(
    private readonly trace: Trace,
    private readonly options: OwnOptions,
  ) {
    const longest = trace.size?.reduce((most, bytes) => Math.max(most, bytes), 0) ?? 1024;
    this.words = new Uint8Array(longest + 64).fill(0x78);
    const { keys, bytes } = options.capacity;
    const settings = [
      ['maxkeys', String(keys)],
      ['maxmemory', String(bytes)],
      ...settingsOfPolicy(options.policy),
      // Every key has this prefix, and only `reloadable-tlru` looks at it.
      ['evict-prefixes', 'key:'],
    ] as const;
    this.entry(encodeLevel(epochMs, 0, options.level ?? newestLevel()));
    this.entry(encodeSettings(epochMs, 0, settings));
    this.machine.onTouch = this.touches.note;
    this.machine.onMiss = this.touches.noteMiss;
  }

  run(): OwnResult {
    const { hits, gets } = replay(this.trace, this);
    return { hits: hits / gets, logBytesPerGet: this.touchBytes / gets };
  }

  beginRequest(at: number): void {
    const perTick = (this.options.requestsPerSecond * tickMs) / 1000;
    this.nowMs = epochMs + Math.floor(at * this.trace.dtMs);
    for (; at >= (this.ticks + 1) * perTick; this.ticks++) this.touches.tick();
  }

  has(key: number): boolean {
    this.begin(key);
    return this.machine.presentContext(0).peek(this.args, 1) >= 0;
  }

  private entry(payload: Uint8Array): void {
    const { machine } = this;
    const commands = machine.beginEntry(machine.appliedIndex + 1, payload);
    for (let at = 0; at < commands; at++) machine.applyNext(nullSink);
    machine.endEntry();
  }

  get(key: number): boolean {
    const { machine, args, nowMs } = this;
    const dueMs = machine.keyspace.expiry.nextDueMs();
    if (dueMs !== 0 && dueMs <= nowMs) this.entry(encodePulse(nowMs, 0));
    this.begin(key);
    return machine.readContext(nowMs, () => 0).find(args, 1) >= 0;
  }

  /** Arguments: the command's name, left empty, and the key. */
  private begin(key: number): void {
    const { args, words } = this;
    const name = keyName(key);
    for (let at = 0; at < keyBytes; at++) words[at] = name.charCodeAt(at);
    args.reset(words);
    args.push(0, 0);
    args.push(0, keyBytes);
  }

  set(key: number): void {
    const { args, words, trace } = this;
    this.begin(key);
    const ttlMs = trace.ttlMs[key]!;
    const more = ttlMs < noTtlMs ? latin1Bytes(`px${Math.ceil(ttlMs)}`) : new Uint8Array(0);
    words.set(more, keyBytes);
    const valueAt = keyBytes + more.length;
    args.push(valueAt, valueAt + valueBytesOf(trace, key));
    if (more.length > 0) {
      args.push(keyBytes, keyBytes + 2);
      args.push(keyBytes + 2, valueAt);
    }
    this.write('set');
  }

  delete(key: number): void {
    this.begin(key);
    this.write('del');
  }

  /** Sends a command whose first argument is the key. */
  send(name: string, key: number, ...more: readonly string[]): void {
    const { args, words, machine } = this;
    this.begin(key);
    let at = keyBytes;
    for (const word of more) {
      words.set(latin1Bytes(word), at);
      args.push(at, at + word.length);
      at += word.length;
    }
    const spec = specs.get(name)!;
    if (spec.kind === 'write') return this.write(name);
    spec.read(
      machine.readContext(this.nowMs, () => 0),
      args,
      nullSink,
    );
  }

  get probationShare(): number {
    return this.machine.keyspace.limits.evictionPreview.probationShare;
  }

  private write(name: string): void {
    this.writer.begin();
    this.writer.append(specs.get(name)!.opcode, this.args);
    this.entry(this.writer.finish(this.nowMs, 0));
  }
}
