/**
 * Encodes the batches of client writes that a follower forwards to the leader. The commands are
 * already in the log's format, so the leader only has to copy them. There is no reply on success:
 * the follower answers its clients when it applies the entry. If the leader doesn't log the batch,
 * it sends `forwardBatchRefused`.
 */
import { limits } from '../limits.js';
import { ApplicationKind } from './application.js';
import { type ByteReader, ByteWriter } from './byte-cursor.js';
import { Layout } from './layout.js';

/** The header of a forwarded batch. */
export interface BatchHead {
  /** A random id for the sending process. `message` numbers that process's batches. */
  readonly sender: number;
  readonly message: number;
  /** The leader only logs the batch if this is still its term. */
  readonly term: number;
  /** Identifies the version of the ACL users against which the follower checked the commands. */
  readonly usersMark: number;
}

const batchHead = new Layout<BatchHead>({
  sender: 'integer',
  message: 'integer',
  term: 'integer',
  usersMark: 'u32',
});

export interface BatchRefusal {
  readonly sender: number;
  readonly message: number;
  /** Null if the sender may send the commands to the next leader. */
  readonly error: string | null;
}

const batchRefusal = new Layout<BatchRefusal>({
  sender: 'integer',
  message: 'integer',
  error: 'textOrNull',
});

/** Returns the message as a list of buffers, so that large commands needn't be copied. */
export function encodeForwardBatch(head: BatchHead, commands: Uint8Array): Uint8Array[] {
  // The leader will take over these bytes without a copy, so we don't copy them either, and send
  // them as a separate buffer after the header.
  const isLong = commands.length >= limits.takenBytesMin;
  const writer = new ByteWriter(1 + batchHead.fixedBytes + (isLong ? 0 : commands.length));
  writer.u8(ApplicationKind.forwardBatch);
  batchHead.put(writer, head);
  if (isLong) return [writer.since(0), commands];
  writer.raw(commands);
  return [writer.since(0)];
}

/** The commands are the rest of the message. */
export function readBatchHead(reader: ByteReader): BatchHead {
  return batchHead.take(reader, {});
}

export function encodeBatchRefusal(refusal: BatchRefusal): Uint8Array {
  const writer = new ByteWriter(1 + batchRefusal.bytes(refusal));
  writer.u8(ApplicationKind.forwardBatchRefused);
  batchRefusal.put(writer, refusal);
  return writer.since(0);
}

export function readBatchRefusal(reader: ByteReader): BatchRefusal {
  return batchRefusal.take(reader, {});
}
