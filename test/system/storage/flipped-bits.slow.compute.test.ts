/**
 * Bits flipped in every record of every file of a stopped node, after histories with replaced
 * entries, snapshots, restarts and a ring that has no room for all: each start finds the log, the
 * vote and the term as they were, or is refused.
 */

import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TgError } from '../../../src/errors.js';
import type { LogStore, SnapshotStore } from '../../../src/ports.js';
import type { Entry, LogIndex, SnapshotMeta, Term } from '../../../src/raft/types.js';
import { DataDirectory } from '../../../src/storage/data-directory.js';
import { blockBytes } from '../../../src/storage/journal/journal-record.js';
import type { Layout } from '../../../src/storage/layout.js';
import { append, appendOnly, entryAt, metaAt } from '../../harness/conformance/log-store.js';
import { currentLimits, setLimits } from '../../harness/set-limits.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { generator } from '../../raft/support.js';
import { layouts } from '../../storage/layouts.js';
import { memoryDir } from '../../storage/memory-dir.js';
import { afterAllVerbs, codeOf } from '../../storage/unchanged.js';

const options = { nodeId: 'n1', durability: 'fsync' } as const;
const seeds = byTier({ usual: 1, full: 8 });
const flipsPerFile = byTier({ usual: 3, full: 50 });
const stepsPerSeed = 40;
/** A damaged version byte looks like a newer format. */
const refusals = ['CORRUPT', 'UNKNOWN_FORMAT'];
const real = currentLimits();

let root: string;
beforeAll(() => {
  root = mkdtempSync(path.join(memoryDir, 'tgcache-flips-'));
  setLimits({
    journalBytes: 8 * blockBytes,
    journalBytesMax: 8 * blockBytes,
    journalMoveBytes: 2 * blockBytes,
  });
});
afterAll(() => {
  setLimits(real);
  rmSync(root, { recursive: true, force: true });
});

/** A node's log as its core writes it, and what of it must be there after the next start. */
class History {
  private term: Term = 0;
  private commit: LogIndex = 0;
  private first: LogIndex = 1;
  /** By index; those below `first` may be gone. */
  private readonly entries: Entry[] = [];
  private directory!: DataDirectory;
  private store!: LogStore;
  private snapshots!: SnapshotStore;

  constructor(
    readonly dir: string,
    private readonly layout: Layout,
    private readonly random: (bound: number) => number,
  ) {}

  private get last(): LogIndex {
    return this.entries.length;
  }

  async run(): Promise<void> {
    await this.start();
    await this.vote();
    for (let step = 0; step < stepsPerSeed; step++) await this.step();
    // More than the ring holds, and not committed: some of what is replaced is in LevelDB.
    const { commit } = this;
    for (let more = 0; more < 12; more++) await this.append();
    this.commit = commit;
    await this.replace();
    await this.directory.close();
  }

  private async start(): Promise<void> {
    this.directory = await DataDirectory.open(this.dir, { ...options, layout: this.layout });
    this.store = this.directory.logStore(1);
    await this.store.load(1e9);
    this.snapshots = await this.directory.snapshotStore(1);
  }

  private step(): Promise<void> {
    const kind = this.random(16);
    if (kind < 8) return this.append();
    if (kind < 10) return this.vote();
    if (kind < 13) return this.replace();
    if (kind < 14) return this.compact();
    if (kind < 15) return this.reset();
    return this.directory.close().then(() => this.start());
  }

  private make(count: number): Entry[] {
    const bytes = this.random(4) === 0 ? 3000 : 40;
    return Array.from({ length: count }, (_, at) => entryAt(this.last + 1 + at, this.term, bytes));
  }

  private async append(): Promise<void> {
    const made = this.make(1 + this.random(4));
    this.entries.push(...made);
    await this.store.write(appendOnly(made));
    if (this.random(2) === 0) this.commit = this.last;
  }

  private async vote(): Promise<void> {
    this.term++;
    const votedFor = `n${this.random(3)}`;
    const hardState = { term: this.term, votedFor, commit: this.commit };
    await this.store.write(append([], { hardState }));
  }

  private async replace(): Promise<void> {
    if (this.last <= this.commit) return this.append();
    const truncateFrom = this.commit + 1 + this.random(this.last - this.commit);
    await this.vote();
    this.entries.length = truncateFrom - 1;
    const made = this.make(1 + this.random(3));
    this.entries.push(...made);
    await this.store.write(append(made, { hardState: null, truncateFrom }));
  }

  private async compact(): Promise<void> {
    const index = this.commit;
    if (index < this.first) return;
    const through = this.first - 1 + this.random(index - this.first + 2);
    const meta = metaAt(index, this.entries[index - 1]!.term);
    await this.saveSnapshot(meta);
    await this.store.compact(through, meta);
    this.first = Math.max(this.first, through + 1);
  }

  private async reset(): Promise<void> {
    const index = this.commit + 1 + this.random(this.last - this.commit + 3);
    this.entries.length = Math.min(this.last, index);
    while (this.last < index) this.entries.push(...this.make(1));
    this.entries[index - 1] = entryAt(index, this.term);
    const meta = metaAt(index, this.term);
    await this.saveSnapshot(meta);
    await this.store.reset(meta);
    this.first = index + 1;
    this.commit = index;
  }

  private async saveSnapshot(meta: SnapshotMeta): Promise<void> {
    const writer = await this.snapshots.stage(meta, 0);
    await writer.write(stateAt(meta));
    await writer.commit();
  }

  /** Returns "whole" or what is wrong, unless the directory is refused. */
  async found(dir: string): Promise<string> {
    let directory: DataDirectory | null = null;
    try {
      directory = await DataDirectory.open(dir, options);
      const store = directory.logStore(1);
      const log = await store.inspect!(1e9);
      const snapshots = await directory.snapshotStore(1);
      const newest = await snapshots.latest();
      // A node refuses that too (node/snapshots/recovery.ts).
      if (indexOf(newest) < indexOf(log.snapshot)) throw new TgError('CORRUPT', 'no snapshot');
      if (newest !== null) {
        for await (const chunk of snapshots.read(newest)) {
          if (!stateAt(newest).equals(chunk)) return `the state at ${indexOf(newest)}`;
        }
      }
      const { term, votedFor } = log.hardState;
      const vote = this.directory.identity;
      if (term !== vote.term || votedFor !== vote.votedFor) return `vote ${term} for ${votedFor}`;
      await snapshots.accept!();
      await store.accept!();
      const last = log.beforeIndex + log.entries.length;
      // A compaction may be undone: the same entries, and more of them.
      if (last !== this.last || log.firstIndex > this.first) return `${log.firstIndex} to ${last}`;
      const other = log.entries.find((entry) => !this.has(entry));
      return other === undefined ? 'whole' : `entry ${other.index} of term ${other.term}`;
    } finally {
      await directory?.close();
    }
  }

  private has({ index, term, data }: Entry): boolean {
    const mine = this.entries[index - 1]!;
    return mine.term === term && (index < this.first || mine.data.length === data.length);
  }
}

const indexOf = (snapshot: SnapshotMeta | null) => snapshot?.lastIncludedIndex ?? 0;
const stateAt = (meta: SnapshotMeta) => Buffer.alloc(300, `state at ${indexOf(meta)}`);

/** LevelDB's own log and list of tables: a record has a head of seven bytes, its length inside. */
function recordsOf(bytes: Buffer): number[] {
  const places: number[] = [];
  for (let at = 0; at + 7 < bytes.length; at += 7 + bytes.readUInt16LE(at + 4)) {
    const rest = 32_768 - (at % 32_768);
    if (rest < 7) at += rest;
    places.push(at);
  }
  return places;
}

describe.each(layouts)('a stopped node with storage %s and a flipped bit', (layout) => {
  /** Places in the records of LevelDB's logs and of the journal, and anywhere in other files. */
  function placesIn(name: string, bytes: Buffer, random: (bound: number) => number): number[] {
    let records = Array.from({ length: flipsPerFile }, () => random(bytes.length));
    if (name.startsWith('journal')) {
      const blocks = Array.from({ length: bytes.length / blockBytes }, (_, at) => at * blockBytes);
      records = blocks.map((at) => at + random(60));
    } else if (/MANIFEST|\.log$/.test(name)) {
      const heads = recordsOf(bytes);
      const some = heads.filter(
        () => random(heads.length) < byTier({ usual: flipsPerFile, full: heads.length }),
      );
      records = some.flatMap((at) => [at + 4 + random(2), at + 7 + random(20)]);
    }
    return records.filter((at) => at < bytes.length);
  }

  it.each(Array.from({ length: seeds }, (_, at) => at + 1))(
    'requirement 5: starts with the log, vote and term it had, or not at all (seed %i)',
    async (seed) => {
      const random = generator(seed);
      const history = new History(path.join(root, `${layout}-${seed}`), layout, random);
      await history.run();
      const copy = path.join(root, 'copy');
      const tried = { whole: 0, refused: 0 };
      const outcome = async (name: string, bytes: Buffer) => {
        rmSync(copy, { recursive: true, force: true });
        cpSync(history.dir, copy, { recursive: true });
        writeFileSync(path.join(copy, name), bytes);
        return afterAllVerbs(copy, () => history.found(copy)).catch(codeOf);
      };
      const files = readdirSync(history.dir, { recursive: true, encoding: 'utf8' }).filter(
        (name) => statSync(path.join(history.dir, name)).isFile() && !/LOCK|LOG/.test(name),
      );
      const intact = readFileSync(path.join(history.dir, 'identity'));
      expect(await outcome('identity', intact)).toBe('whole');
      for (const name of files) {
        const bytes = readFileSync(path.join(history.dir, name));
        for (const at of placesIn(name, bytes, random)) {
          const changed = Buffer.from(bytes);
          const bit = random(8);
          changed[at]! ^= 1 << bit;
          // Some say something else altogether.
          if (random(4) === 0)
            for (let more = 1; more < 8; more++) changed[at + more] = random(256);
          const found = await outcome(name, changed);
          const what = `${name}, byte ${at}, bit ${bit}`;
          expect(['whole', ...refusals], what).toContain(found);
          if (found === 'whole') tried.whole++;
          else tried.refused++;
          // The first start must not hide the damage from the next one.
          expect(['whole', ...refusals], `${what}, again`).toContain(
            await history.found(copy).catch(codeOf),
          );
        }
      }
      expect(tried.refused).toBeGreaterThan(10);
    },
  );
});
