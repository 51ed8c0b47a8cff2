/**
 * Defines the JSON value type, including its DUMP and RESTORE format. DUMP writes encoding version
 * 3, a single JSON string, which every Redis and Valkey module can read. RESTORE also accepts
 * version 4, the CBOR that Redis has written since 8.8.
 */

import { Level } from '../../../levels.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import type { MutableTrees, StreamedView } from '../../keyspace/keyspace-view.js';
import { DumpWriter } from '../../payloads/dump-format.js';
import type { DumpReader } from '../../payloads/dump-reader.js';
import {
  ModuleReader,
  moduleDump,
  moduleField,
  moduleHead,
  moduleKind,
} from '../../payloads/module-values.js';
import { handleOf } from '../../values/tree-access.js';
import type { JsonForm, ValueType } from '../../values/value-type.js';
import { parseCbor } from './cbor.js';
import { Editor } from './editor.js';
import { jsonCode } from './json-call.js';
import { memberCommands } from './json-links.js';
import { jsonReads } from './json-reads.js';
import { compact } from './json-text.js';
import { jsonWrites } from './json-writes.js';
import { tooDeep, tooLarge } from './packer.js';
import { Document, locationOf } from './pages.js';
import { parseJson } from './parse-json.js';
import { Reader } from './reader.js';
import { type Frame, replyText, textOf } from './text-reply.js';
import { Refusal, Work } from './work.js';

const name = 'ReJSON-RL';
const Version = { json: 3, cbor: 4 } as const;

const otherVersion =
  'ERR Bad data format: only the documents of RedisJSON 2.0 to 8.x and of Valkey are supported';

/** Wraps a JSON text of this length in a DUMP payload, while the text is written in parts. */
const dumpFrame: Frame = (length) => {
  const head = Uint8Array.of(...moduleHead(name, Version.json), ...moduleField.stringHead(length));
  const end = moduleField.end();
  const writer = new DumpWriter(head, length + end.length);
  return {
    length: writer.length,
    head,
    add: (part) => writer.add(part),
    finish: () => Uint8Array.of(...writer.add(end), ...writer.finish()),
  };
};

function dump(keyspace: StreamedView, record: number, reply: ReplySink): void {
  const document = keyspace.collection(Document);
  keyspace.openTree(record, document);
  const shown = new Reader(document, new Work()).root();
  replyText({ keyspace, document, shown, layout: compact, frame: dumpFrame }, reply);
}

function packedIn(payload: DumpReader): Uint8Array {
  const fields = new ModuleReader(payload);
  const { version } = fields;
  if (version !== Version.json && version !== Version.cbor) throw new Refusal(otherVersion);
  const string = fields.string();
  if (string === null || !fields.end()) throw new Refusal('ERR Bad data format');
  return version === Version.json ? parseJson(string) : parseCbor(string);
}

function restore(payload: DumpReader, keyspace: MutableTrees & StreamedView): Uint8Array | null {
  let value: Uint8Array;
  try {
    value = packedIn(payload);
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    if ([tooDeep, tooLarge, otherVersion].includes(error.message)) payload.refusal = error.message;
    return null;
  }
  const document = keyspace.collection(Document);
  document.create();
  const drop = (root: number, charge: number) => keyspace.dropNodes(root, charge);
  const editor = new Editor(document, new Work(), drop);
  editor.replace(editor.root(), value);
  return handleOf(document);
}

/** Returns the document in a payload as JSON.GET does. */
function textIn(payload: DumpReader): Uint8Array {
  const root = locationOf(packedIn(payload));
  return textOf(new Reader({ page: () => root.page }, new Work()), root, compact);
}

/** Rejects integers beyond 2^53, which JSON.parse() may have rounded when it read the file. */
function refuseRounded(_name: string, value: unknown): unknown {
  if (!Number.isInteger(value) || Number.isSafeInteger(value)) return value;
  throw new Error('its document has a very large number: give the document as a text');
}

/** A document is exported as text, because JavaScript values lose digits, `.0` and member order. */
const json: JsonForm = {
  isText: true,
  read: (payload, toText) => toText(textIn(payload)),
  members: (payload, jsonOf) => [jsonOf(textIn(payload))],
  write(value, bytesOf) {
    const text = bytesOf(typeof value === 'string' ? value : JSON.stringify(value, refuseRounded));
    try {
      parseJson(text);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      throw new Error(`its document is not accepted: ${error.message.slice('ERR '.length)}`);
    }
    return moduleDump(name, Version.json, [moduleField.stringHead(text.length), text]);
  },
};

export const jsonType: ValueType = {
  code: jsonCode,
  name,
  module: 'ReJSON',
  level: Level.json,
  commands: [...jsonWrites, ...jsonReads],
  isQueue: false,
  hasOwnOrder: true,
  openMembers: null,
  json,
  memberCommands,
  encodingOf: () => 'raw',
  dump,
  dumpKinds: [moduleKind],
  restore,
  // Estimate an eighth of the text's length. The stored form has no quotes, commas or white space,
  // so it can be far smaller.
  restoredBytes: (payload) => Math.max(0, new ModuleReader(payload).skipString()) >>> 3,
};
