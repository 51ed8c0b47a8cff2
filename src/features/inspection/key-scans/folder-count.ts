/**
 * Counts the keys in each folder below a prefix, for the console's key tree. A folder is the next
 * part of a key's name, up to a separator: `user:` for the key `user:42`. There may be as many
 * folders as keys, so when a limit is reached, the smallest folders are discarded. The
 * counts of large folders remain nearly correct, and a second scan makes the displayed ones exact.
 */

import { hashBytes, rehash } from '../../../statemachine/api/bytes.js';
import type { StreamedView } from '../../../statemachine/api/keys.js';
import { inspectionLimits } from '../limits.js';

interface Folder {
  readonly name: Uint8Array;
  keys: number;
  bytes: number;
}

/** A key whose folder would have a longer name counts as a key in no folder. */
const nameBytesMax = 1024;
/** Maximum number of probes after a hash collision. An attacker could choose names that collide. */
const attemptsMax = 8;

export class FolderCount {
  /** Keys that are in no folder, and their memory. */
  private ownKeys = 0;
  private ownBytes = 0;
  /** True if some folders were discarded. */
  isRough = false;
  /** Keys that are in a folder, including discarded folders, and their memory. */
  private inFolders = 0;
  private bytesInFolders = 0;
  /**
   * Folders by the hash of their name. Creating a string for each key would cost more than
   * everything else.
   */
  private readonly folders = new Map<number, Folder>();
  private readonly names = new DistinctNames();
  /** True if no more folders are added. */
  private isFixed = false;

  constructor(
    private readonly prefix: Uint8Array,
    private readonly separator: Uint8Array,
  ) {}

  add(keyspace: StreamedView, record: number): void {
    const bytes = keyspace.keyBuffer(record);
    const start = keyspace.keyStart(record);
    const end = start + keyspace.keyLength(record);
    const { prefix, separator } = this;
    if (!isAt(prefix, bytes, start, end)) return;
    const from = start + prefix.length;
    const first = separator[0]!;
    let at = from;
    const last = Math.min(end, from + nameBytesMax);
    while (at < last && (bytes[at] !== first || !isAt(separator, bytes, at, end))) at++;
    if (at === last) {
      this.ownKeys++;
      this.ownBytes += keyspace.charge(record);
      return;
    }
    const charge = keyspace.charge(record);
    this.inFolders++;
    this.bytesInFolders += charge;
    const folder = this.folderAt(bytes, from, at + separator.length);
    if (folder === null) return;
    folder.keys++;
    folder.bytes += charge;
  }

  /** Returns null if the folder is not counted separately. */
  private folderAt(bytes: Uint8Array, start: number, end: number): Folder | null {
    const hash = hashBytes(bytes, start, end);
    let bucket = hash;
    for (let tried = 0; tried < attemptsMax; tried++) {
      const known = this.folders.get(bucket);
      if (known === undefined) {
        return this.isFixed ? null : this.insert(bucket, hash, bytes.subarray(start, end));
      }
      if (known.name.length === end - start && isAt(known.name, bytes, start, end)) return known;
      bucket = rehash(bucket);
    }
    return null;
  }

  private insert(bucket: number, hash: number, name: Uint8Array): Folder {
    if (this.folders.size >= inspectionLimits.foldersCountedMax) this.forgetSmall();
    const folder = { name: new Uint8Array(name), keys: 0, bytes: 0 };
    this.folders.set(bucket, folder);
    this.names.add(hash);
    return folder;
  }

  /** Discards the smaller half of the folders. */
  private forgetSmall(): void {
    this.isRough = true;
    const most = inspectionLimits.foldersCountedMax / 2;
    const least = this.sizeOfLargest(most);
    for (const [bucket, folder] of this.folders) {
      if (this.folders.size <= most) return;
      if (folder.keys <= least) this.folders.delete(bucket);
    }
  }

  /** Returns the size of the smallest of the `count` largest folders. */
  private sizeOfLargest(count: number): number {
    const sizes = new Float64Array(this.folders.size);
    let at = 0;
    for (const folder of this.folders.values()) sizes[at++] = folder.keys;
    return sizes.sort().at(-count) ?? 0;
  }

  /** The largest folders. */
  private get shown(): readonly Folder[] {
    const most = inspectionLimits.foldersShownMax;
    const least = this.sizeOfLargest(most);
    const larger: Folder[] = [];
    const equal: Folder[] = [];
    for (const folder of this.folders.values()) {
      const size = folder.keys;
      if (size > least) larger.push(folder);
      else if (size === least && equal.length < most) equal.push(folder);
    }
    return [...larger, ...equal].slice(0, most);
  }

  /** Starts to count the shown folders again, and no others. */
  recountShown(): void {
    const { shown } = this;
    this.folders.clear();
    for (const { name } of shown) this.folderAt(name, 0, name.length);
    this.isFixed = true;
    this.ownKeys = 0;
    this.ownBytes = 0;
    this.inFolders = 0;
    this.bytesInFolders = 0;
  }

  /** The shown folders ordered by name, and the totals of the remaining ones. */
  get result() {
    const { shown, inFolders, bytesInFolders } = this;
    const all = this.isRough ? this.names.about : this.folders.size;
    return {
      folders: [...shown].sort((a, b) => Buffer.compare(a.name, b.name)),
      moreFolders: Math.max(0, all - shown.length),
      moreKeys: shown.reduce((left, { keys }) => left - keys, inFolders),
      moreBytes: shown.reduce((left, { bytes }) => left - bytes, bytesInFolders),
      ownKeys: this.ownKeys,
      ownBytes: this.ownBytes,
    };
  }
}

function isAt(part: Uint8Array, bytes: Uint8Array, start: number, end: number): boolean {
  if (end - start < part.length) return false;
  for (let at = 0; at < part.length; at++) {
    if (bytes[start + at] !== part[at]) return false;
  }
  return true;
}

/**
 * Estimates the number of different names with an error of about one percent. Each name sets a bit,
 * and the estimate corrects for names that share one (linear counting).
 */
class DistinctNames {
  private readonly bits = new Uint8Array(2 ** 20);
  /** The number of bits that are set. */
  private set = 0;

  add(hash: number): void {
    const at = (hash >>> 3) & (this.bits.length - 1);
    const bit = 1 << (hash & 7);
    if ((this.bits[at]! & bit) !== 0) return;
    this.bits[at]! |= bit;
    this.set++;
  }

  /** The estimated number of distinct names. */
  get about(): number {
    const bitCount = this.bits.length * 8;
    const free = Math.max(1, bitCount - this.set);
    return Math.round(bitCount * Math.log(bitCount / free));
  }
}
