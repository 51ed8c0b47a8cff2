/** Defines the list value type: its commands, Redis encodings, payloads and JSON form. */

import { Level } from '../../../levels.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import { ListItems } from '../../keyspace/trees/list-items.js';
import { dumpedLength, dumpedString, dumpOf } from '../../payloads/dump-format.js';
import type { DumpReader } from '../../payloads/dump-reader.js';
import { listpackOf, readListpack } from '../../payloads/listpack.js';
import { readZiplist } from '../../payloads/ziplist.js';
import { replyDumped } from '../../values/dumped-items.js';
import { arrayJson } from '../../values/json-members.js';
import { newTree } from '../../values/tree-access.js';
import type { ValueType } from '../../values/value-type.js';
import { blockingListPops } from './blocking-pops.js';
import { listMoves } from './list-moves.js';
import { listReads } from './list-reads.js';
import { chooseEncoding, Encoding, elements, listCode } from './list-values.js';
import { listWrites } from './list-writes.js';

/**
 * The RDB type bytes for lists: plain strings, one ziplist, a quicklist of ziplists, or a quicklist
 * whose nodes are each a listpack or a single element.
 */
const Kind = { strings: 1, ziplist: 10, ziplists: 14, nodes: 18 } as const;
/** The kinds of nodes. */
const Node = { element: 1, listpack: 2 } as const;

function open(keyspace: StreamedView, record: number): ListItems {
  keyspace.openTree(record, keyspace.collection(ListItems));
  return keyspace.collection(ListItems);
}

function encodingOf(keyspace: StreamedView, record: number): string {
  return open(keyspace, record).encoding === Encoding.listpack ? 'listpack' : 'quicklist';
}

function dump(keyspace: StreamedView, record: number, reply: ReplySink): void {
  const list = open(keyspace, record);
  if (list.encoding !== Encoding.listpack) {
    return replyDumped(keyspace, list, Kind.strings, elements, reply);
  }
  const { tree } = list;
  const { nodes } = tree;
  const found: Uint8Array[] = [];
  tree.seekAt(0);
  for (let more = tree.exists(); more; more = tree.next()) {
    tree.read();
    found.push(nodes.bytes.subarray(nodes.start, nodes.end));
  }
  const head = [dumpedLength(1), dumpedLength(Node.listpack)];
  const payload = dumpOf(Kind.nodes, [...head, ...dumpedString(listpackOf(found))]);
  reply.bulk(payload, 0, payload.length);
}

/** Passes each element of a payload to `add`. Returns false if the payload is damaged. */
function readElements(payload: DumpReader, add: (element: Uint8Array) => unknown): boolean {
  for (let left = payload.kind === Kind.ziplist ? 1 : payload.length(); left !== 0; left--) {
    const strings = left < 0 ? null : stringsIn(payload);
    if (strings === null) return false;
    for (const string of strings) add(string);
  }
  return true;
}

/** Returns the elements in the next part of the payload, or null if it is damaged. */
function stringsIn(payload: DumpReader): readonly Uint8Array[] | null {
  const { kind } = payload;
  const node = kind === Kind.nodes ? payload.length() : null;
  const string = payload.string();
  if (string === null) return null;
  if (kind === Kind.strings || node === Node.element) return [string];
  if (node === null) return readZiplist(string);
  return node === Node.listpack ? readListpack(string, payload.level) : null;
}

export const listType: ValueType = {
  code: listCode,
  name: 'list',
  level: Level.lists,
  commands: [...listWrites, ...listReads, ...blockingListPops, ...listMoves],
  isQueue: true,
  hasOwnOrder: true,
  openMembers: (keyspace, record) => ({
    collection: open(keyspace, record),
    strings: elements,
    isOrdered: true,
  }),
  json: arrayJson('list', Kind.strings, 'keep-duplicates', readElements),
  encodingOf,
  dump,
  dumpKinds: Object.values(Kind),
  restore: (payload, keyspace) =>
    newTree(keyspace, keyspace.collection(ListItems), (list) => {
      const add = (element: Uint8Array) => list.insert(list.count, element, 0, element.length);
      const isWhole = readElements(payload, add);
      chooseEncoding(list);
      return isWhole;
    }),
  restoredBytes: (payload) =>
    payload.kind === Kind.ziplist ? payload.stringBytes() : payload.byteLength,
};
