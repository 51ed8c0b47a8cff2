/**
 * Opens values for the editor, and writes them back in the form in which they are stored:
 * compressed, as MessagePack, or both. The editor only knows the opened bytes.
 */
import { textOf } from '../../data/bytes.js';
import { packingOf, unpack } from './formats.js';
import { textOfMsgpack } from './msgpack.js';
import { msgpackOf } from './msgpack-writer.js';
import { keptBytesMax, type Value } from './value.js';

export interface Form {
  readonly packing: CompressionFormat | null;
  /** True if the value is MessagePack that is edited as JSON. */
  readonly isMsgpack: boolean;
}

/** A value whose `bytes` are what the user edits. */
export interface OpenedValue extends Value {
  readonly form: Form;
  /** True if it is too long when it is unpacked. Then it was not opened. */
  readonly isTooLong: boolean;
}

export async function openValue(value: Value): Promise<OpenedValue> {
  const stored = value.bytes;
  const isWhole = value.length === stored.length;
  const packing = isWhole ? packingOf(stored) : null;
  const unpacked = packing === null ? null : await unpack(stored, packing, keptBytesMax);
  const isTooLong = unpacked?.isPart === true;
  const plain = unpacked === null || isTooLong ? stored : unpacked.bytes;
  const msgpack = isWhole && textOf(plain) === null ? textOfMsgpack(plain) : null;
  const isMsgpack = msgpack?.isWhole === true;
  const bytes = isMsgpack ? new TextEncoder().encode(msgpack.text) : plain;
  const form = { packing: plain === stored ? null : packing, isMsgpack };
  return {
    ...value,
    bytes,
    length: isWhole ? bytes.length : value.length,
    stored,
    form,
    isTooLong,
  };
}

/** Returns null if the bytes cannot be written in this form. */
export async function bytesInForm(
  bytes: Uint8Array<ArrayBuffer>,
  { packing, isMsgpack }: Form,
): Promise<Uint8Array<ArrayBuffer> | null> {
  const plain = isMsgpack ? await msgpackOf(textOf(bytes) ?? '') : bytes;
  if (packing === null || plain === null) return plain;
  const packed = new Blob([plain]).stream().pipeThrough(new CompressionStream(packing));
  return new Uint8Array(await new Response(packed).arrayBuffer());
}

export const packingNames: Readonly<Record<string, string>> = { gzip: 'gzip', deflate: 'zlib' };

/** Says how the text is saved. Empty if it is saved as it is. */
export function formText({ packing, isMsgpack }: Form): string {
  const packed = packing === null ? '' : `compressed with ${packingNames[packing]}`;
  if (!isMsgpack) return packed && `Saved ${packed}.`;
  return `Saved as MessagePack${packed && `, ${packed}`}.`;
}

/** Says why a value that looks like text or JSON is edited as bytes. Empty for other values. */
export function whyBytes(bytes: Uint8Array): string {
  if (textOf(bytes) !== null) return 'This value has mixed line endings, so it is edited as hex.';
  if (textOfMsgpack(bytes) === null) return '';
  return "This MessagePack value can't be represented as JSON, so it is edited as hex.";
}
