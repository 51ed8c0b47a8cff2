/**
 * TGCACHE EDITS, with which `tgcache-node export serve` reads the changes of all databases in the
 * order of the log. README.md describes the reply.
 */

import type { Group } from '../../group/group.js';
import type { GroupReport } from '../../group/group-report.js';
import { logNumber } from '../../group/log-number.js';
import { limits } from '../../limits.js';
import type { Args } from '../../resp/args.js';
import type { Client } from '../../server/clients/client.js';
import type { CommandTable } from '../../server/command-table.js';
import { type LocalSpec, local } from '../../server/local-spec.js';
import { streamingBuffer } from '../../server/streaming-buffer.js';
import { ABSENT, DATABASES_MAX, type StreamedView } from '../../statemachine/api/keys.js';
import { isTree, replyRange, typeOfValue } from '../../statemachine/api/values.js';
import { type Position, positionIn, positionText } from '../changes/change.js';
import type { Cursor } from '../changes/change-ring.js';
import { moveReplies } from '../changes/feed-entries.js';
import { changeLimits } from '../changes/limits.js';
import type { EditLog } from './edit-log.js';

export interface EditsParts {
  readonly group: Group;
  readonly report: GroupReport;
  readonly table: CommandTable;
  readonly editLog: EditLog;
}

const needsAllKeys = 'NOPERM the user needs the permission to run DUMP on all keys (+dump ~*)';
const tooOld = 'TOOOLD the changes after this position are no longer available: copy all keys';
const notNow = 'TRYAGAIN no leader confirmed in time that this node has all changes';
const wrongArguments = 'ERR syntax error. Try TGCACHE HELP.';

type KeyName = readonly [database: number, key: Buffer];

export function editsCommand(parts: EditsParts): LocalSpec {
  return local(
    'edits',
    -3,
    {
      group: 'server',
      acl: ['keyspace', 'read', 'slow'],
      flags: ['readonly', 'noscript', 'no_multi', 'skip_slowlog'],
      ruledAs: 'dump',
      since: '7.2.4',
      summary:
        'Returns the changes to all keys after a log position, for replication to another server.',
      syntax: '<$ | position> [database key ...]',
    },
    (client, args, reply) => {
      if (!client.user.readsAll(parts.table.named('dump')!)) return reply.error(needsAllKeys);
      const [log, text = ''] = args.text(2, 64).split(':');
      const after = log === '$' ? undefined : positionIn(text);
      const wanted = keysIn(args);
      if (after === null || wanted === null) return reply.error(wrongArguments);
      const isOurs = after === undefined || Number(log) === logNumber(parts.report.clusterId);
      return isOurs ? read(parts, client, after, wanted) : reply.error(tooOld);
    },
  );
}

function keysIn(args: Args): KeyName[] | null {
  if (args.count % 2 === 0 || args.count > 3 + 2 * limits.editsAtOnceMax) return null;
  const keys: KeyName[] = [];
  for (let at = 3; at < args.count; at += 2) {
    const database = /^\d\d?$/.test(args.text(at, 3)) ? Number(args.text(at)) : DATABASES_MAX;
    if (database >= DATABASES_MAX) return null;
    keys.push([database, Buffer.from(args.view(at + 1))]);
  }
  return keys;
}

async function read(
  { group, report, editLog }: EditsParts,
  client: Client,
  after: Position | undefined,
  wanted: readonly KeyName[],
): Promise<void> {
  await editLog.holdEverywhere();
  if (!(await group.catchUp())) return client.reply.error(notNow);
  const { now } = editLog;
  const cursor = editLog.after(after ?? now);
  if (cursor === null || (after?.index ?? 0) > now.index) return client.reply.error(tooOld);
  const batch = new EditBatch(group.keyspace(), now);
  for (const [database, key] of wanted) batch.addWhole(database, key);
  let last = after ?? now;
  for (; cursor.isAtChange && !batch.isFull; cursor.step()) {
    // A reply has no form for SWAPDB, so the reader must copy all keys again.
    if (cursor.event === 'swapdb') {
      batch.encoded.clear();
      return client.reply.error(tooOld);
    }
    batch.add(cursor);
    last = cursor.position;
  }
  const { reply } = client;
  const isComplete = !cursor.isAtChange;
  reply.array(2 + batch.count);
  reply.text(`${logNumber(report.clusterId)}:${positionText(isComplete ? now : last)}`);
  reply.integer(isComplete ? 1 : 0);
  moveReplies(batch.encoded, reply);
}

/** The changes in one reply. Long values are not copied until they are sent. */
class EditBatch {
  readonly encoded = streamingBuffer();
  count = 0;
  /** The number of changes from the ring that this batch has processed. */
  private checked = 0;
  private bytes = 0;
  /**
   * The keys whose current state has been added to the batch since its last FLUSHDB or FLUSHALL.
   */
  private readonly whole = new Set<string>();

  constructor(
    private readonly keyspace: StreamedView,
    private readonly now: Position,
  ) {}

  get isFull(): boolean {
    return this.checked >= limits.editsAtOnceMax || this.bytes >= changeLimits.feedBytesMax;
  }

  /** Adds a change from the ring. */
  add(cursor: Cursor): void {
    const { event, database, bytes, keyStart, keyBytes, heldBytes, position } = cursor;
    this.checked++;
    const key = Buffer.from(bytes.buffer, bytes.byteOffset + keyStart, keyBytes);
    if (event === 'whole') return this.addWhole(database, key);
    this.begin(event, position, database, key, 0);
    if (event === 'edit') {
      this.encoded.raw(bytes.subarray(keyStart + keyBytes, keyStart + keyBytes + heldBytes!));
      this.bytes += heldBytes!;
    } else {
      this.encoded.nil();
      this.whole.clear();
    }
  }

  /** Adds a key's current state, unless the batch already has it. */
  addWhole(database: number, key: Buffer): void {
    const { encoded, keyspace, now, whole } = this;
    const name = `${database} ${key.toString('latin1')}`;
    if (whole.has(name)) return;
    whole.add(name);
    const record = keyspace.find(key, 0, key.length, database);
    if (record === ABSENT) {
      this.begin('gone', now, database, key, 0);
      return encoded.nil();
    }
    const dueMs = keyspace.dueMs(record);
    const isString = !isTree(keyspace.typeOf(record));
    const wallMs = dueMs === 0 ? 0 : Math.round(dueMs + keyspace.wallAheadMs);
    this.begin(
      isString ? 'string' : 'dump',
      now,
      database,
      key,
      wallMs,
      keyspace.protections.isBlessed(record) ? ' blessed' : '',
    );
    this.bytes += keyspace.valueSize(record);
    if (isString) replyRange(keyspace, record, 0, keyspace.valueLength(record), encoded);
    else typeOfValue(keyspace, record).dump(keyspace, record, encoded);
  }

  private begin(
    form: string,
    { index }: Position,
    database: number,
    key: Buffer,
    due: number,
    marks = '',
  ) {
    const { encoded } = this;
    this.count++;
    this.bytes += key.length;
    encoded.array(3);
    encoded.text(`${form} ${index} ${database} ${BigInt(due)}${marks}`);
    encoded.bulk(key, 0, key.length);
  }
}
