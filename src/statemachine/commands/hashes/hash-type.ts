/** Defines the hash value type: its commands, Redis encodings, payloads and JSON form. */

import { Level } from '../../../levels.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import { HashItems, shiftFieldDeadline } from '../../keyspace/trees/hash-items.js';
import { dumpedString } from '../../payloads/dump-format.js';
import { dumpOfMembers, entriesIn } from '../../values/json-members.js';
import { changesOf } from '../../values/member-commands.js';
import { newTree } from '../../values/tree-access.js';
import type { JsonForm, MemberCommands, ValueType, Words } from '../../values/value-type.js';
import { hashFields } from './expiring-type.js';
import { expiryCommandsOf } from './field-expiry.js';
import {
  dumpHash,
  fieldBytes,
  isTimed,
  Kind,
  payloadForValkey,
  readFields,
  restoreFields,
  templateKinds,
} from './hash-payload.js';
import { hashReads } from './hash-reads.js';
import { Encoding, HashStrings, hashCode } from './hash-values.js';
import { hashWrites } from './hash-writes.js';
import { valuesWithExpiry } from './values-with-expiry.js';

function open(keyspace: StreamedView, record: number): HashItems {
  keyspace.openTree(record, keyspace.collection(HashItems));
  return keyspace.collection(HashItems);
}

const encodingNames = Object.keys(Encoding) as readonly (keyof typeof Encoding)[];

function encodingOf(keyspace: StreamedView, record: number): string {
  const { encoding } = open(keyspace, record);
  return encodingNames.find((name) => Encoding[name] === encoding)!;
}

const json: JsonForm = {
  read(payload, textOf) {
    // A plain JSON object can't express the fields' deadlines, so use members() if there may be
    // any.
    if (isTimed(payload)) return null;
    const fields: [string, string][] = [];
    readFields(payload, (field, value) => fields.push([textOf(field), textOf(value)]));
    return Object.fromEntries(fields);
  },
  members(payload, jsonOf, unixMs) {
    const fields: unknown[] = [];
    readFields(payload, (field, value, timeMs) => {
      const ttl = timeMs === 0 ? {} : { ttlMs: Math.max(1, Math.round(timeMs - unixMs)) };
      return fields.push({ field: jsonOf(field), value: jsonOf(value), ...ttl });
    });
    return fields;
  },
  write(value, bytesOf) {
    const fields = entriesIn(value).map(([field, text]) => {
      const name = dumpedString(bytesOf(field));
      if (typeof text === 'string') return [...name, ...dumpedString(bytesOf(text))];
      throw new Error(`the value of the field '${field}' is not a string: put it in quotes`);
    });
    return dumpOfMembers('hash', Kind.strings, fields);
  },
};

const memberCommands: MemberCommands = {
  names: ['hset', 'hdel', 'hsetex'],
  commandsFor(keyspace, record, fields) {
    const hash = open(keyspace, record);
    const { nodes } = hash.tree;
    const timed: Words[] = [];
    // A field with a deadline gets its own HSETEX, so it adds no arguments to the HSET.
    const changes = changesOf('hset', 'hdel', fields, (field) => {
      if (!hash.find(field, 0, field.length)) return null;
      const { deadline } = hash;
      hash.readValue();
      const value = nodes.bytes.slice(nodes.start, nodes.end);
      if (deadline === 0) return [field, value];
      const time = String(Math.ceil(deadline) + keyspace.wallAheadMs);
      timed.push(['hsetex', 'PXAT', time, 'FIELDS', '1', field, value]);
      return [];
    });
    return [...changes, ...timed];
  },
};

export const hashType: ValueType = {
  code: hashCode,
  name: 'hash',
  level: Level.hashes,
  commands: [...hashWrites, ...hashReads, ...expiryCommandsOf(hashFields), ...valuesWithExpiry],
  isQueue: false,
  shiftTimes: shiftFieldDeadline,
  openMembers: (keyspace, record) => {
    const hash = open(keyspace, record);
    return { collection: hash, strings: new HashStrings(hash, 'both'), isOrdered: false };
  },
  isUnsortable: true,
  json,
  memberCommands,
  encodingOf,
  dump: (keyspace: StreamedView, record: number, reply: ReplySink) =>
    dumpHash(keyspace, open(keyspace, record), reply),
  dumpForValkey: (payload) => (isTimed(payload) ? payloadForValkey(payload) : null),
  dumpKinds: [...Object.values(Kind), ...templateKinds],
  kindLevels: Object.fromEntries(templateKinds.map((kind) => [kind, Level.redis812Payloads])),
  restore: (payload, keyspace) =>
    newTree(keyspace, keyspace.collection(HashItems), (hash) =>
      restoreFields(hash, payload, keyspace),
    ),
  restoredBytes: fieldBytes,
};
