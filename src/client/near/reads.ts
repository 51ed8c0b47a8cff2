/**
 * Reads keys from the cluster. Keys that are requested in one event loop iteration are sent in one
 * command.
 */
import { elapsedMs } from '../clock.js';
import { isPermissionDenied, isUnknownCommand } from '../connect/outcome.js';
import type { Argument, Reply } from '../driver/driver.js';
import { TgcacheError } from '../errors.js';
import type { Keyspace } from '../keyspace.js';
import { type LogPosition, parseReadPosition } from '../log-position.js';
import { checkName } from '../names.js';
import { slotOf } from '../shards/hash-slots.js';
import { nextTick } from '../timers.js';

export interface Answer {
  readonly sentAtMs: number;
  /** Without shards, all keys have the same position. */
  positionOf(key: string): LogPosition;
  /** Returns the stored bytes, or null if the key does not exist. */
  value(key: string): Buffer | null;
  /** Returns the position exactly as the cluster sent it, to be passed back in a guarded fill. */
  positionTextOf(key: string): string;
}

/** Maximum number of keys in one command. */
const keysMax = 500;

export class Reads {
  /**
   * The unsent batches. Without shards there is just one, under `''`. With shards, reads only share
   * a batch if they have the same first key, and it is stored under that key. That way, a shard
   * that is down doesn't delay reads from the others.
   */
  private readonly nextBatches = new Map<string, Batch>();

  constructor(private readonly keyspace: Keyspace) {}

  /**
   * Reads keys. Keys in the same hash slot are read at the same log position, and without shards,
   * all keys are.
   */
  async read(keys: readonly string[]): Promise<Answer> {
    // An invalid name must not make the reads of others fail.
    for (const key of keys) checkName(key, 'key');
    const name = this.keyspace.directory.isSharded ? keys[0]! : '';
    const next = this.nextBatches.get(name);
    const batch = next && next.keys.size + keys.length <= keysMax ? next : this.startBatch();
    this.nextBatches.set(name, batch);
    for (const key of keys) batch.add(key);
    try {
      return await batch.answer;
    } catch (error) {
      if (isUnknownCommand(error)) {
        const text = 'this server is not a tgcache node, or its version is too old';
        throw new TgcacheError('UNSUPPORTED', text, error);
      }
      // The denied key may belong to another caller in the batch, so retry with only these keys.
      if (!isPermissionDenied(error) || batch.keys.size <= keys.length) throw error;
      const alone = this.startBatch();
      for (const key of keys) alone.add(key);
      return alone.answer;
    }
  }

  private startBatch(): Batch {
    return new Batch(this.keyspace, () => this.nextBatches.clear());
  }
}

class Batch implements Answer {
  /** The requested keys, each with its index in `values` and `positions`. */
  readonly keys = new Map<string, number>();
  readonly answer: Promise<Answer>;
  sentAtMs = 0;
  private readonly positionTexts: string[] = [];
  private readonly values: Reply[] = [];
  private readonly positions: LogPosition[] = [];

  constructor(
    private readonly keyspace: Keyspace,
    onSend: () => void,
  ) {
    this.answer = this.run(onSend);
  }

  add(key: string): void {
    if (!this.keys.has(key)) this.keys.set(key, this.keys.size);
  }

  value(key: string): Buffer | null {
    return this.values[this.keys.get(key)!] as Buffer | null;
  }

  positionOf(key: string): LogPosition {
    return this.positions[this.keys.get(key)!]!;
  }

  positionTextOf(key: string): string {
    return this.positionTexts[this.keys.get(key)!]!;
  }

  private async run(onSend: () => void): Promise<Answer> {
    // Other callers in this event loop iteration may add keys.
    await new Promise<void>((resolve) => nextTick(resolve));
    this.sentAtMs = elapsedMs();
    onSend();
    await this.keyspace.bySlot([...this.keys.keys()], async (fullKeys, keys) => {
      this.take(keys, fullKeys[0]!, await this.keyspace.read(['TGCACHE', 'GET', ...fullKeys]));
    });
    return this;
  }

  private take(keys: readonly string[], firstFullKey: Argument, reply: Reply): void {
    if (!Array.isArray(reply) || reply.length !== keys.length + 1) {
      throw new Error(`invalid answer to TGCACHE GET: ${String(reply)}`);
    }
    const { directory } = this.keyspace;
    const text = String(reply[0]);
    let { position } = parseReadPosition(text);
    if (position.shard === undefined) {
      // A cluster's only shard leaves its ID out of positions.
      if (directory.shards.length === 1) position = { ...position, shard: directory.shards[0]!.id };
    } else directory.checkOwner(slotOf(firstFullKey), position.shard);
    for (const [nth, key] of keys.entries()) {
      const at = this.keys.get(key)!;
      this.values[at] = reply[nth + 1];
      this.positions[at] = position;
      this.positionTexts[at] = text;
    }
  }
}
