/**
 * Encodes the application messages: everything that a group's nodes send each other apart from
 * Raft. Each message starts with a byte for its kind, which the caller reads before choosing a
 * decoder. The two `forward...` kinds are in forwarding.ts. Decoders throw TgError PROTOCOL if a
 * message is malformed.
 */
import type { GroupId, NodeId } from '../raft/types.js';
import { ByteReader, GrowingWriter } from './byte-cursor.js';

/** Sends an application message to a peer. Returns false if it was certainly not sent. */
export type SendToPeer = (to: NodeId, ...payload: readonly Uint8Array[]) => boolean;

/** Don't reuse 2, 3 and 5, which earlier releases used. */
export const ApplicationKind = {
  touches: 1,
  publish: 4,
  wallClock: 6,
  listeners: 7,
  sharedChange: 8,
  sharedChanged: 9,
  rpcRequest: 10,
  rpcResponse: 11,
  forwardBatch: 12,
  forwardBatchRefused: 13,
  clockRequest: 14,
  clockResponse: 15,
  health: 16,
  freeSpace: 17,
} as const;

export const newestApplicationKind = Math.max(...Object.values(ApplicationKind));

export const groupBytes = 4;

function begin(kind: keyof typeof ApplicationKind): GrowingWriter {
  const message = new GrowingWriter();
  message.u8(ApplicationKind[kind]);
  return message;
}

/** Prefixes a message with its group's id, and returns the buffers to send. */
export function encodeForGroup(group: GroupId, message: readonly Uint8Array[]): Uint8Array[] {
  const head = Buffer.allocUnsafe(groupBytes);
  head.writeUInt32BE(group);
  return [head, ...message];
}

export function decodeForGroup(bytes: Uint8Array): { group: GroupId; message: Uint8Array } {
  const reader = new ByteReader(bytes);
  return { group: reader.u32(), message: reader.rest() };
}

/** Touches report which keys were read. See src/statemachine/entries/touches.ts for the format. */
export function encodeTouchesMessage(touches: Uint8Array): Uint8Array {
  const message = begin('touches');
  message.bytes(touches);
  return message.take();
}

export function decodeTouchesMessage(reader: ByteReader): Uint8Array {
  return new Uint8Array(reader.rest());
}

/** Encodes the wall clock of the sender, as Unix time in ms. */
export function encodeWallClock(unixMs: number): Uint8Array {
  const message = begin('wallClock');
  message.integer(unixMs);
  return message.take();
}

export function decodeWallClock(reader: ByteReader): number {
  return reader.integer();
}

/** Asks a node for its clocks. The response echoes `askedMs`, the time on the sender's clock. */
export function encodeClockRequest(askedMs: number): Uint8Array {
  const message = begin('clockRequest');
  message.integer(askedMs);
  return message.take();
}

export function decodeClockRequest(reader: ByteReader): number {
  return reader.integer();
}

export interface ClockResponse {
  readonly askedMs: number;
  readonly unixMs: number;
  /** The log's clock, which stamps entries, as the sender knows it. Null if it doesn't. */
  readonly logMs: number | null;
}

export function encodeClockResponse({ askedMs, unixMs, logMs }: ClockResponse): Uint8Array {
  const message = begin('clockResponse');
  message.integer(askedMs);
  message.integer(unixMs);
  message.integer(logMs ?? -1);
  return message.take();
}

export function decodeClockResponse(reader: ByteReader): ClockResponse {
  const askedMs = reader.integer();
  const unixMs = reader.integer();
  const encodedNull = -1;
  const logMs = reader.integer(encodedNull);
  return { askedMs, unixMs, logMs: logMs < 0 ? null : logMs };
}

const ailments = [null, 'hung-disk', 'slow-disk', 'pauses', 'wrong-data'] as const;
const readinesses = ['ready', 'loading', 'behind'] as const;

/** Encodes a node's health report. */
export function encodeHealth(health: Required<ReturnType<typeof decodeHealth>>): Uint8Array {
  const message = begin('health');
  message.u8(ailments.indexOf(health.ailment));
  message.flag(health.isStuck);
  message.flag(health.isResting);
  message.integer(health.diskMs);
  message.integer(health.worstDiskMs);
  message.u8(health.pausedPercent);
  message.u8(readinesses.indexOf(health.readiness));
  return message.take();
}

/** An ailment that was added in a later release is decoded as null, meaning healthy. */
export function decodeHealth(reader: ByteReader) {
  const health = {
    ailment: ailments[reader.u8()] ?? null,
    isStuck: reader.flag(),
    isResting: reader.flag(),
    diskMs: reader.integer(),
    worstDiskMs: reader.integer(),
    pausedPercent: reader.u8(),
  };
  const readiness = readinesses[reader.u8()];
  return { ...health, ...(readiness && { readiness }) };
}

/** How much more a node's disk can take, if it is short of space. */
export interface FreeSpace {
  readonly bytesForData: number;
  /** The space for commands that don't add data. It includes `bytesForData`. */
  readonly bytesForDeletions: number;
  /** True while the node is writing a snapshot, after which it deletes its old data. */
  readonly isFreeing: boolean;
}

/** Null means that the node has ample space again. */
export function encodeFreeSpace(space: FreeSpace | null): Uint8Array {
  const message = begin('freeSpace');
  message.flag(space !== null);
  if (space === null) return message.take();
  message.integer(space.bytesForData);
  message.integer(space.bytesForDeletions);
  message.flag(space.isFreeing);
  return message.take();
}

export function decodeFreeSpace(reader: ByteReader): FreeSpace | null {
  if (!reader.flag()) return null;
  return {
    bytesForData: reader.integer(),
    bytesForDeletions: reader.integer(),
    isFreeing: reader.flag(),
  };
}

export interface Published {
  /** True for a shard channel (SPUBLISH). */
  readonly isShard: boolean;
  readonly channel: string;
  readonly payload: Uint8Array;
}

export function encodePublished({ isShard, channel, payload }: Published): Uint8Array {
  const message = begin('publish');
  message.flag(isShard);
  message.name(channel);
  message.bytes(payload);
  return message.take();
}

export function decodePublished(reader: ByteReader): Published {
  return { isShard: reader.flag(), channel: reader.name(), payload: reader.rest() };
}

/**
 * Builds a message that tells a peer how many Pub/Sub subscribers this node has, per channel or
 * pattern. The caller can watch `length` to split a long list across several messages.
 * `messageType` is a header byte that the caller defines: it marks the message as a request for the
 * peer's list, the start of a full list, or an update (node/members/subscriber-exchange.ts).
 */
export class SubscribersWriter {
  private readonly message = begin('listeners');

  constructor(messageType: number) {
    this.message.u8(messageType);
  }

  get length(): number {
    return this.message.length;
  }

  /**
   * Adds a subscriber count. `table` is 0 for a channel, 1 for a pattern, and 2 for a shard
   * channel.
   */
  add(table: number, count: number, name: string): void {
    this.message.u8(table);
    this.message.u32(count);
    this.message.name(name);
  }

  take(): Uint8Array {
    return this.message.take();
  }
}

export function decodeSubscribers(reader: ByteReader) {
  const messageType = reader.u8();
  const all: { table: number; count: number; name: string }[] = [];
  while (reader.remaining > 0) {
    all.push({ table: reader.u8(), count: reader.u32(), name: reader.name() });
  }
  return { messageType, all };
}

/** A change to the cluster-wide settings, which a follower sends to the leader. */
export interface SharedChange {
  readonly id: number;
  /**
   * A fingerprint of the ACL users against which the follower checked the client's permissions. The
   * leader refuses the change if its own users differ.
   */
  readonly usersMark: number;
  /** The settings' names and new values. */
  readonly pairs: readonly (readonly [string, string])[];
  /** For a compare-and-set, the value that each setting must currently have. Otherwise null. */
  readonly basis: readonly string[] | null;
}

export function encodeSharedChange({ id, usersMark, pairs, basis }: SharedChange): Uint8Array {
  const message = begin('sharedChange');
  message.u32(id);
  message.u32(usersMark);
  message.flag(basis !== null);
  for (const [at, [name, value]] of pairs.entries()) {
    message.name(name);
    message.name(value);
    message.name(basis?.[at] ?? '');
  }
  return message.take();
}

export function decodeSharedChange(reader: ByteReader): SharedChange {
  const id = reader.u32();
  const usersMark = reader.u32();
  const hasBasis = reader.flag();
  const pairs: [string, string][] = [];
  const basis: string[] = [];
  while (reader.remaining > 0) {
    pairs.push([reader.name(), reader.name()]);
    basis.push(reader.name());
  }
  return { id, usersMark, pairs, basis: hasBasis ? basis : null };
}

/** Encodes the response to a SharedChange. `outcome` is a one-byte result code. */
export function encodeSharedChanged(id: number, outcome: number): Uint8Array {
  const message = begin('sharedChanged');
  message.u32(id);
  message.u8(outcome);
  return message.take();
}

export function decodeSharedChanged(reader: ByteReader): { id: number; outcome: number } {
  return { id: reader.u32(), outcome: reader.u8() };
}

/** A call to one of the `RpcMethods` (group/peer-rpc.ts), with its parameters as JSON. */
export interface RpcRequest {
  readonly id: number;
  readonly method: string;
  readonly params: string;
}

export function encodeRpcRequest({ id, method, params }: RpcRequest): Uint8Array {
  const message = begin('rpcRequest');
  message.u32(id);
  message.name(method);
  message.bytes(Buffer.from(params));
  return message.take();
}

export function decodeRpcRequest(reader: ByteReader): RpcRequest {
  const id = reader.u32();
  return { id, method: reader.name(), params: Buffer.from(reader.rest()).toString() };
}

/** `text` is JSON, or empty if there is no answer. */
export function encodeRpcResponse(id: number, text: string): Uint8Array {
  const message = begin('rpcResponse');
  message.u32(id);
  message.bytes(Buffer.from(text));
  return message.take();
}

export function decodeRpcResponse(reader: ByteReader): { id: number; text: string } {
  return { id: reader.u32(), text: Buffer.from(reader.rest()).toString() };
}
