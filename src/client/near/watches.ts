/**
 * Closes the race between a read and the feed. A watch collects the changes to its keys from before
 * they are read until their values are cached. If a value turns out to be older than such a change,
 * it is still a correct result for its caller, but it must not be cached.
 */
import { isAfter, type LogPosition } from '../log-position.js';

export class Watch {
  /** True if this process has written one of the keys, at a position that is not known. */
  isWritten = false;
  /** Called when the feed reports a change. */
  onChange: (() => void) | null = null;
  /**
   * The two newest changes of each key, newest first. Two are enough for onlyChangeAfter() to tell
   * one change from several.
   */
  private readonly changes = new Map<string, readonly LogPosition[]>();
  /** The newest flush of each shard. */
  private flushes: readonly LogPosition[] = [];
  private isClosed = false;

  constructor(private readonly byKey: Map<string, Set<Watch>>) {}

  add(keys: readonly string[]): void {
    for (const key of keys) {
      if (this.isClosed || this.changes.has(key)) continue;
      this.changes.set(key, []);
      this.byKey.set(key, (this.byKey.get(key) ?? new Set<Watch>()).add(this));
    }
  }

  close(): void {
    this.isClosed = true;
    for (const key of this.changes.keys()) {
      const watches = this.byKey.get(key);
      if (watches?.delete(this) && watches.size === 0) this.byKey.delete(key);
    }
  }

  changed(key: string, position: LogPosition): void {
    this.changes.set(key, [position, ...this.changes.get(key)!.slice(0, 1)]);
    this.onChange?.();
  }

  flushed(position: LogPosition): void {
    this.flushes = [position, ...this.flushes.filter(({ shard }) => shard !== position.shard)];
    this.onChange?.();
  }

  /** Returns true if a change after this position was reported, or may have been missed. */
  hasChanged(key: string, position: LogPosition): boolean {
    if (this.isClosed) return true;
    const newest = this.changes.get(key)![0];
    if (newest !== undefined && isAfter(newest, position)) return true;
    return this.flushes.some((flush) => flush.shard === position.shard && isAfter(flush, position));
  }

  /** Returns the change after this position if exactly one was reported, and otherwise null. */
  onlyChangeAfter(key: string, position: LogPosition): LogPosition | null {
    const later = this.changes.get(key)!.filter((change) => isAfter(change, position));
    return later.length === 1 ? later[0]! : null;
  }
}

export class Watches {
  private readonly byKey = new Map<string, Set<Watch>>();

  /** Close the result after use. */
  open(): Watch {
    return new Watch(this.byKey);
  }

  changed(key: string, position: LogPosition): void {
    const watches = this.byKey.get(key);
    if (watches !== undefined) for (const watch of watches) watch.changed(key, position);
  }

  flushed(position: LogPosition): void {
    for (const watches of this.byKey.values()) for (const watch of watches) watch.flushed(position);
  }

  /** Called after a write by this process. */
  written(key: string): void {
    for (const watch of this.byKey.get(key) ?? []) watch.isWritten = true;
  }

  /**
   * Like written(), but also unregisters the key's watches, so that later writes needn't visit them
   * again. It is used for a tag's key, which every running load with that tag watches.
   */
  writtenForAll(key: string): void {
    this.written(key);
    this.byKey.delete(key);
  }

  /** Called after this process has deleted all keys that begin with this text. */
  cleared(start: string): void {
    for (const key of this.byKey.keys()) if (key.startsWith(start)) this.written(key);
  }
}
