/** Defines the set value type: its commands, Redis encodings, payloads and JSON form. */

import { Level } from '../../../levels.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import { shiftFieldDeadline } from '../../keyspace/trees/hash-items.js';
import { SetItems } from '../../keyspace/trees/set-items.js';
import { arrayJson } from '../../values/json-members.js';
import { changesOf } from '../../values/member-commands.js';
import { newTree } from '../../values/tree-access.js';
import type { JsonForm, MemberCommands, ValueType, Words } from '../../values/value-type.js';
import { HashStrings } from '../hashes/hash-values.js';
import { memberExpiry } from './member-expiry.js';
import { dumpSet, Kind, memberBytes, readMembers, restoreMembers } from './set-payload.js';
import { setReads } from './set-reads.js';
import { setCode } from './set-values.js';
import { setWrites } from './set-writes.js';

function open(keyspace: StreamedView, record: number): SetItems {
  keyspace.openTree(record, keyspace.collection(SetItems));
  return keyspace.collection(SetItems);
}

function encodingOf(keyspace: StreamedView, record: number): string {
  const set = open(keyspace, record);
  if (set.hasInts) return 'intset';
  if (set.isHashtable) return 'hashtable';
  return set.hasHadDeadlines ? 'listpackex' : 'listpack';
}

const kindLevels = { [Kind.timedListpack]: Level.memberTtls, [Kind.timed]: Level.memberTtls };

const asArray = arrayJson('set', Kind.strings, 'drop-duplicates', readMembers);
const json: JsonForm = {
  ...asArray,
  // An array can't express the members' deadlines.
  read: (payload, textOf) => (payload.kind in kindLevels ? null : asArray.read(payload, textOf)),
};

const memberCommands: MemberCommands = {
  names: ['sadd', 'srem', 'saddex'],
  commandsFor(keyspace, record, members) {
    const set = open(keyspace, record);
    // SADD would leave an earlier deadline in the copy, but SADDEX replaces it.
    const added: Words[] = [];
    const changes = changesOf('sadd', 'srem', members, (member) => {
      if (!set.find(member, 0, member.length)) return null;
      if (!set.hasHadDeadlines) return [member];
      const { deadline } = set;
      const time =
        deadline === 0 ? [] : ['PXAT', String(Math.ceil(deadline) + keyspace.wallAheadMs)];
      added.push(['saddex', ...time, 'MEMBERS', '1', member]);
      return [];
    });
    return [...added, ...changes];
  },
};

export const setType: ValueType = {
  code: setCode,
  name: 'set',
  level: Level.sets,
  commands: [...setWrites, ...setReads, ...memberExpiry],
  isQueue: false,
  shiftTimes: shiftFieldDeadline,
  openMembers: (keyspace, record) => {
    const set = open(keyspace, record);
    return { collection: set, strings: new HashStrings(set, 'fields'), isOrdered: false };
  },
  json,
  memberCommands,
  encodingOf,
  dump: (keyspace, record, reply) => dumpSet(keyspace, open(keyspace, record), reply),
  dumpKinds: Object.values(Kind),
  kindLevels,
  restore: (payload, keyspace) =>
    newTree(keyspace, keyspace.collection(SetItems), (set) =>
      restoreMembers(set, payload, keyspace),
    ),
  restoredBytes: memberBytes,
};
