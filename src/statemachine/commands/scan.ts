/**
 * Implements KEYS and SCAN. A key stays in the same record for as long as it exists, so SCAN
 * iterates over records and uses a record number as its cursor. The cursor is valid on every
 * replica, and a key that exists throughout the scan is returned exactly once.
 */
import { agreedLimits } from '../../agreed-limits.js';
import { Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { LimitedGlob } from '../bytes/glob.js';
import type { KeyspaceView } from '../keyspace/keyspace-view.js';
import type { KeyspaceSpec, ReadContext } from '../specs/command-spec.js';
import { noKeys, readSpec } from '../specs/spec-helpers.js';
import { invalidCursor, parseCursor, scanBytesMax, scanOptions } from '../values/scan-options.js';
import { type KeyTest, replyKeys } from '../values/streamed-replies.js';
import { typeNamed } from './value-types.js';

const recordsPerKeyMax = 10;
const stepsPerRecord = 2;

const STAR = 0x2a;

/** Number of skipped records that count as one step of a script's work. */
export const skippedPerStep = 16;

function keyMatches(keyspace: KeyspaceView, record: number, glob: LimitedGlob): boolean {
  const start = keyspace.keyStart(record);
  const end = start + keyspace.keyLength(record);
  return glob.matches(keyspace.keyBuffer(record), start, end);
}

/** Replies with a cursor, which is the `next` record to visit, and the keys of these records. */
export function replyPage(
  keyspace: KeyspaceView,
  next: number,
  records: readonly number[],
  reply: ReplySink,
): void {
  reply.array(2);
  reply.text(next >= keyspace.recordLimit ? '0' : String(next));
  reply.array(records.length);
  for (const record of records) {
    const start = keyspace.keyStart(record);
    reply.bulk(keyspace.keyBuffer(record), start, start + keyspace.keyLength(record));
  }
}

function keys(context: ReadContext, args: Args, reply: ReplySink): void {
  const { keyspace, database } = context;
  const pattern = new Uint8Array(args.view(1));
  const all = pattern.length === 1 && pattern[0] === STAR;
  // Empty records are charged too.
  keyspace.budget.visited(stepsPerRecord * keyspace.recordLimit);
  const glob = new LimitedGlob(pattern, keyspace.budget);
  const wants: KeyTest = (...key) => all || glob.matches(...key);
  replyKeys(keyspace, database, wants, reply, undefined, () => glob.finish('streamed'));
}

function scan(context: ReadContext, args: Args, reply: ReplySink): void {
  const { keyspace, database } = context;
  const cursor = parseCursor(args.text(1));
  if (cursor === null) return reply.error(invalidCursor);
  const options = scanOptions(args, 2, 'keys');
  if (typeof options === 'string') return reply.error(options);
  const type = options.type === null ? null : typeNamed(options.type);
  const glob = options.pattern && new LimitedGlob(options.pattern, keyspace.budget);
  const found: number[] = [];
  const canSkip = context.level >= Level.scanSkipsOtherDatabases;
  const skipsMax = canSkip ? agreedLimits.scanSkippedRecords : 0;
  let skipped = 0;
  let record = canSkip && keyspace.sizeOf(database) === 0 ? keyspace.recordLimit : cursor;
  let budget = options.count * recordsPerKeyMax;
  const bytesMax = scanBytesMax(context.level);
  let [seen, seenBytes] = [0, 0];
  for (; record < keyspace.recordLimit && seen < options.count && budget > 0; record++) {
    if (seenBytes >= bytesMax) break;
    const end = Math.min(keyspace.recordLimit, record + skipsMax - skipped);
    const next = keyspace.nextRecordIn(database, record, end);
    skipped += next - record;
    record = next;
    budget--;
    if (!keyspace.isLiveIn(record, database)) continue;
    seen++;
    seenBytes += keyspace.keyLength(record);
    if (options.type !== null && keyspace.typeOf(record) !== type?.code) continue;
    if (glob !== null && !keyMatches(keyspace, record, glob)) continue;
    found.push(record);
  }
  if (skipped > 0) keyspace.budget.visited(skipped / skippedPerStep);
  const refusal = glob?.finish() ?? null;
  if (refusal !== null) return reply.error(refusal);
  replyPage(keyspace, record, found, reply);
}

export const scanCommands: readonly KeyspaceSpec[] = [
  readSpec(
    60,
    'keys',
    2,
    {
      group: 'generic',
      acl: ['dangerous'],
      keys: noKeys,
      flags: [],
      complexity: 'O(N)',
      summary: 'Returns all keys that match a pattern.',
      syntax: 'pattern',
    },
    keys,
  ),
  readSpec(
    61,
    'scan',
    -2,
    {
      group: 'generic',
      keys: noKeys,
      flags: [],
      since: '2.8.0',
      summary: 'Lists the keys one page at a time.',
      syntax: 'cursor [MATCH pattern] [COUNT count] [TYPE type]',
    },
    scan,
  ),
];
