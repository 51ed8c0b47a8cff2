/**
 * Holds a near cache's entries, and evicts some of them to stay within its limits. It uses the
 * server's TLRU policy, whose queues are based on S3-FIFO. New keys start in a small probation
 * queue, and move to the main queue if they are used. Recently evicted keys are remembered
 * (ghosts.ts), and a scan that keeps cycling through more keys than fit is detected (see
 * LoopDetector). TTLs play no part, because the cluster reports expired keys. The rule numbers
 * refer to src/statemachine/keyspace/eviction/README.md.
 */
import { type Entry, entryBytes } from './entry.js';
import { Ghosts, hashOf } from './ghosts.js';

/** Maximum number of keys that are examined to find one to evict, as on the server. */
const stepsMax = 256;
/** An entry's count of recent uses stops at this number. */
const usesMax = 3;
/** Evicted keys are only remembered once the cache has reached this fraction of a limit. */
const fullShare = 0.75;

export interface Bounds {
  readonly entriesMax: number;
  readonly bytesMax: number;
}

export class Entries {
  private readonly byKey = new Map<string, Entry>();
  private readonly main = new Queue();
  private readonly probation = new Queue();
  /** Null while there is so much free space that ghosts are not worth their memory. */
  private ghosts: Ghosts | null = null;
  private readonly duel = new LoopDetector();

  constructor(
    private readonly bounds: Bounds,
    private readonly onRemove: (entry: Entry, isEvicted: boolean) => void,
  ) {}

  get size(): number {
    return this.byKey.size;
  }

  get bytes(): number {
    return this.main.bytes + this.probation.bytes;
  }

  /** Returns an entry without counting a use, see `use`. */
  get(key: string): Entry | undefined {
    return this.byKey.get(key);
  }

  use(entry: Entry): void {
    if (entry.uses < usesMax) entry.uses++;
  }

  values(): Iterable<Entry> {
    return this.byKey.values();
  }

  /** Adds or replaces an entry. Returns false if it alone exceeds the limit for all entries. */
  put(entry: Entry): boolean {
    const before = this.byKey.get(entry.key);
    if (before !== undefined) this.replace(before, entry);
    if (entry.charge > this.bounds.bytesMax) return false;
    if (before === undefined) this.insert(entry);
    this.byKey.set(entry.key, entry);
    this.evictUntilWithinLimits(entry);
    return true;
  }

  /**
   * Removes an entry whose key was deleted or changed. If it was useful, its key is remembered and
   * starts in the main queue when it returns.
   */
  delete(entry: Entry): void {
    if (entry.isMain || entry.uses > 0) this.ghosts?.add(hashOf(entry.key), true);
    this.take(entry, false);
  }

  clear(): void {
    for (const entry of this.byKey.values()) this.take(entry, false);
  }

  /** Replaces an entry. The new one stays in the same queue, and this counts as a use. */
  private replace(before: Entry, entry: Entry): void {
    this.take(before, false);
    if (entry.charge > this.bounds.bytesMax) return;
    entry.uses = before.uses;
    this.use(entry);
    (before.isMain ? this.main : this.probation).push(entry);
    entry.isMain = before.isMain;
  }

  private insert(entry: Entry): void {
    const { entriesMax, bytesMax } = this.bounds;
    if (this.size > entriesMax * fullShare || this.bytes > bytesMax * fullShare) {
      // No entry is smaller than `entryBytes`, which bounds their number.
      this.ghosts ??= new Ghosts(Math.min(entriesMax, bytesMax / entryBytes));
    }
    const hash = this.ghosts === null ? 0 : hashOf(entry.key);
    const isLooping = this.ghosts !== null && this.duel.countInsert(hash);
    const ghost = this.ghosts?.take(hash) ?? null;
    entry.uses = Math.max(this.firstUses(entry), ghost === 'hot' ? 1 : 0);
    entry.isMain = ghost !== null || (isLooping && this.duel.shouldAdmitToMain());
    if (entry.isMain) this.main.push(entry);
    else if (isLooping) this.probation.pushOldest(entry);
    else this.probation.push(entry);
  }

  private evictUntilWithinLimits(newest: Entry): void {
    const { entriesMax, bytesMax } = this.bounds;
    while (this.size > entriesMax || this.bytes > bytesMax) {
      const victim = this.victim(newest);
      this.ghosts?.countEviction();
      if (!victim.isMain) this.ghosts?.add(hashOf(victim.key), false);
      this.take(victim, true);
    }
  }

  /**
   * Chooses the entry to evict (rule 4). There are always entries other than `newest`, because a
   * single entry is within the limits.
   */
  private victim(newest: Entry): Entry {
    for (let step = 0; ; step++) {
      const onProbation = this.probation.oldestBut(newest);
      const inMain = this.main.oldestBut(newest);
      const takesProbation = onProbation !== null && (inMain === null || this.probationIsFull());
      const entry = takesProbation ? onProbation : inMain!;
      if (step >= stepsMax || !(takesProbation ? this.promote(entry) : this.requeue(entry))) {
        return entry;
      }
    }
  }

  /** Returns true if probation holds more than a tenth of whichever limit is exceeded. */
  private probationIsFull(): boolean {
    const { entriesMax, bytesMax } = this.bounds;
    if (this.bytes > bytesMax) return this.probation.bytes * 10 > bytesMax;
    return this.probation.count * 10 > entriesMax;
  }

  /** Moves an entry from probation to the main queue. Returns false if it has too few uses. */
  private promote(entry: Entry): boolean {
    if (entry.uses < 2) return false;
    this.probation.remove(entry);
    entry.uses = this.firstUses(entry);
    entry.isMain = true;
    this.main.push(entry);
    return true;
  }

  /**
   * Spends an entry's uses on another round in the main queue. Returns false if it has too few. A
   * round costs one use, or two if the entry is more than four times the average size.
   */
  private requeue(entry: Entry): boolean {
    const cost = entry.charge > 4 * this.meanCharge ? 2 : 1;
    if (entry.uses < cost) return false;
    entry.uses -= cost;
    this.main.remove(entry);
    this.main.push(entry);
    return true;
  }

  /**
   * Returns the initial number of uses (rule 3). Small entries start with more, because they are
   * cheap to keep.
   */
  private firstUses({ charge }: Entry): number {
    if (charge * 8 < this.meanCharge) return 2;
    return charge * 2 < this.meanCharge ? 1 : 0;
  }

  private get meanCharge(): number {
    return this.size === 0 ? 0 : this.bytes / this.size;
  }

  private take(entry: Entry, isEvicted: boolean): void {
    (entry.isMain ? this.main : this.probation).remove(entry);
    this.byKey.delete(entry.key);
    this.onRemove(entry, isEvicted);
  }
}

class Queue {
  count = 0;
  bytes = 0;
  private newest: Entry | null = null;
  private oldest: Entry | null = null;

  push(entry: Entry): void {
    this.link(entry, null, this.newest);
  }

  pushOldest(entry: Entry): void {
    this.link(entry, this.oldest, null);
  }

  oldestBut(entry: Entry): Entry | null {
    return this.oldest === entry ? entry.newer : this.oldest;
  }

  remove(entry: Entry): void {
    const { newer, older } = entry;
    if (newer === null) this.newest = older;
    else newer.older = older;
    if (older === null) this.oldest = newer;
    else older.newer = newer;
    this.count--;
    this.bytes -= entry.charge;
  }

  private link(entry: Entry, newer: Entry | null, older: Entry | null): void {
    entry.newer = newer;
    entry.older = older;
    if (newer === null) this.newest = entry;
    else newer.older = entry;
    if (older === null) this.oldest = entry;
    else older.newer = entry;
    this.count++;
    this.bytes += entry.charge;
  }
}

/**
 * Detects looping access patterns by set dueling (rule 6). One sample of the keys is always
 * inserted as the newest, and another as the next to evict. The sample that has to be reinserted
 * less often shows which policy to use for all other keys.
 */
class LoopDetector {
  private usual = 0;
  private looping = 0;
  private counted = 0;
  private inserts = 0;

  /**
   * Counts an insert. Returns true if the key is to be inserted as the next to evict. For a key
   * outside the samples, `usual` must exceed 1.5 times `looping` by more than 32, so that noise
   * doesn't switch the policy. Both counts are halved after every 1,024 sampled inserts, so that
   * old behavior fades.
   */
  countInsert(hash: number): boolean {
    // Of 64 groups, group 0 is the sample that is inserted as the newest, and group 1 the sample
    // that is inserted as the next to evict. `usual` and `looping` count their inserts.
    const group = hash >>> 26;
    if (group > 1) return this.usual * 2 > this.looping * 3 + 64;
    if (group === 0) this.usual++;
    else this.looping++;
    if (++this.counted === 1024) {
      this.counted = 0;
      this.usual /= 2;
      this.looping /= 2;
    }
    return group === 1;
  }

  /**
   * Returns true for one key in 32, which enters the main queue so that a part of the loop stays
   * cached.
   */
  shouldAdmitToMain(): boolean {
    return ++this.inserts % 32 === 0;
  }
}
