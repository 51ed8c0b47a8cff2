/** Bytes between nodes as the releases wrote them: other ones would part a cluster. */
import { describe, expect, it } from 'vitest';
import {
  decodePublished,
  decodeSharedChange,
  decodeSharedChanged,
  decodeSubscribers,
  decodeTouchesMessage,
  decodeWallClock,
  encodePublished,
  encodeSharedChange,
  encodeSharedChanged,
  encodeTouchesMessage,
  encodeWallClock,
  type SharedChange,
  SubscribersWriter,
} from '../../src/codec/application.js';
import { ByteReader } from '../../src/codec/byte-cursor.js';
import {
  encodeBatchRefusal,
  encodeForwardBatch,
  readBatchHead,
  readBatchRefusal,
} from '../../src/codec/forwarding.js';
import { decodeHello, encodeHello } from '../../src/codec/hello.js';
import { decodeMessages, encodeMessages } from '../../src/codec/messages.js';
import {
  decodeChunk,
  decodeSnapshotEnd,
  decodeSnapshotResult,
  decodeSnapshotStart,
  encodeChunkPosition,
  encodeSnapshotEnd,
  encodeSnapshotResult,
  encodeSnapshotStart,
} from '../../src/codec/snapshot-stream.js';
import type { PeerHello } from '../../src/ports.js';
import type { Message } from '../../src/raft/messages.js';
import type { Entry } from '../../src/raft/types.js';

const hexOf = (...parts: Uint8Array[]) => Buffer.concat(parts).toString('hex');
const bytesOf = (hex: string) => Buffer.from(hex, 'hex');

const e = { group: 1, from: 'a', to: 'b', term: 5 };
const entry: Entry = {
  term: 5,
  index: 42,
  kind: 'command',
  data: Buffer.from('ab'),
  configuration: null,
};
const messages: readonly [Message, string][] = [
  [
    { kind: 'vote-response', ...e, preVote: false, granted: true, requestTerm: 4, leaseMs: 500 },
    '000000018200000001401400000000000000014010000000000000000001f4',
  ],
  [
    { kind: 'lease-request', ...e, holder: 1, askedMs: 2 },
    '000000010a0000000140140000000000003ff00000000000004000000000000000',
  ],
  [
    { kind: 'lease-grant', ...e, holder: 1, askedMs: 2, index: 3, logMs: 4 },
    '000000010b0000000140140000000000003ff00000000000004000000000' +
      '00000040080000000000004010000000000000',
  ],
  [{ kind: 'lease-return', ...e, holder: 1 }, '000000010c0000000140140000000000003ff0000000000000'],
  [
    { kind: 'vote-request', ...e, preVote: true, transfer: false, lastLogIndex: 7, lastLogTerm: 3 },
    '00000001010000000140140000000000000100401c0000000000004008000000000000',
  ],
  [
    { kind: 'vote-response', ...e, preVote: false, granted: true, requestTerm: 4 },
    '000000010200000001401400000000000000014010000000000000',
  ],
  [
    {
      kind: 'append-request',
      ...e,
      prevLogIndex: 41,
      prevLogTerm: 4,
      leaderCommit: 40,
      entries: [entry],
    },
    '0000000103000000014014000000000000404480000000000040100000000000004044000000000000' +
      '0000000100000018020168dda5c8000000000000144000000000000045406162',
  ],
  [
    { kind: 'append-response', ...e, success: true, index: 41, hintIndex: 2, hintTerm: 3 },
    '0000000104000000014014000000000000014044800000000000400000000000000040080000000000' + '00',
  ],
  [
    {
      kind: 'heartbeat-request',
      ...e,
      leaderCommit: 41,
      committed: 42,
      round: 7,
      answered: 6,
      majorityAnswered: 5,
      leaseMs: 500,
    },
    '00000001c500000001401400000000000040448000000000004045000000000000401c000000000000' +
      '40180000000000004014000000000000000001f4',
  ],
  [
    { kind: 'heartbeat-response', ...e, round: 7 },
    '0000000106000000014014000000000000401c000000000000',
  ],
  [
    { kind: 'read-index-request', ...e, token: 7 },
    '0000000107000000014014000000000000401c000000000000',
  ],
  [
    { kind: 'read-index-response', ...e, token: 7, index: -1 },
    '0000000108000000014014000000000000401c000000000000bff0000000000000',
  ],
  [{ kind: 'timeout-now', ...e }, '0000000109000000014014000000000000'],
];

const configuration = {
  voters: ['a'],
  outgoing: [],
  learners: ['b'],
  members: [
    { id: 'a', peerAddress: 'h:1', incarnation: 'i' },
    { id: 'b', peerAddress: 'h:2', incarnation: 'j', staysLearner: true as const },
  ],
};
const hello: PeerHello = {
  nodeId: 'a',
  clusterId: null,
  incarnation: 'i',
  peerAddress: 'h:1',
  configuration,
  configurationIndex: 9,
  joining: true,
  clientAddress: 'h:2',
  httpAddress: null,
  zone: 'west',
  location: '1,2',
  level: 3,
  clusterLevel: 2,
  messageKinds: 9,
  leaseMs: 500,
  isSpare: false,
};

describe('bytes of the releases', () => {
  it.each(messages)('are those of $kind', (message, hex) => {
    expect(hexOf(...encodeMessages([message]))).toBe(hex);
    const [read] = decodeMessages(bytesOf(hex), 'a', 'b');
    expect(hexOf(...encodeMessages([read!]))).toBe(hex);
    if (message.kind !== 'append-request') expect(read).toEqual(message);
  });

  it('are those of a hello', () => {
    const hex =
      '5447505200010100000007000161ffff0001690003683a310003683a32ffff000477657374001d312c' +
      '323b6c6576656c3d333b636c75737465723d323b6b696e64733d39000001f440220000000000000100' +
      '000024950191a1619091a1629293a161a3683a31a16994a162a3683a32a16aa76c6561726e6572';
    const said = { hello, purpose: 'snapshot', sequence: 7 } as const;
    expect(hexOf(encodeHello(said))).toBe(hex);
    expect(decodeHello(bytesOf(hex))).toEqual(said);
  });

  it('are those of a snapshot on its way', () => {
    const start =
      '00000001401400000000000040220000000000004010000000000000950191a1619091a1629293a161' +
      'a3683a31a16994a162a3683a32a16aa76c6561726e6572';
    const meta = { lastIncludedIndex: 9, lastIncludedTerm: 4, configuration };
    expect(hexOf(...encodeSnapshotStart({ group: 1, term: 5, meta }))).toBe(start);
    expect(decodeSnapshotStart(bytesOf(start))).toEqual({ group: 1, term: 5, meta });
    const position = { chunks: 3, bytes: 1000 };
    const chunk = '00000003408f400000000000';
    expect(hexOf(encodeChunkPosition(position))).toBe(chunk);
    expect(decodeChunk(bytesOf(chunk)).position).toEqual(position);
    const end = { ...position, checksum: 0xfedc_ba98 };
    const last = '00000003408f400000000000fedcba98';
    expect(hexOf(encodeSnapshotEnd(end))).toBe(last);
    expect(decodeSnapshotEnd(bytesOf(last))).toEqual(end);
    expect(hexOf(encodeSnapshotResult(null))).toBe('01');
    expect(hexOf(encodeSnapshotResult('no room'))).toBe('006e6f20726f6f6d');
    expect(decodeSnapshotResult(bytesOf('006e6f20726f6f6d'))).toBe('no room');
  });

  /** Behind the kind. */
  const readerOf = (hex: string) => {
    const reader = new ByteReader(bytesOf(hex));
    reader.u8();
    return reader;
  };

  it('are those of forwarded writes, and of their refusal', () => {
    const head = { sender: 5, message: 9, term: 3, usersMark: 77 };
    const hex = '0c4014000000000000402200000000000040080000000000000000004d636f6d6d616e6473';
    expect(hexOf(...encodeForwardBatch(head, Buffer.from('commands')))).toBe(hex);
    const reader = readerOf(hex);
    expect([readBatchHead(reader), String(reader.rest())]).toEqual([head, 'commands']);
    const refusal = { sender: 5, message: 9, error: 'why' };
    const refused = '0d401400000000000040220000000000000003776879';
    expect(hexOf(encodeBatchRefusal(refusal))).toBe(refused);
    expect(readBatchRefusal(readerOf(refused))).toEqual(refusal);
  });

  it('are those of what nodes tell each other', () => {
    const published = { isShard: true, channel: 'c\xff', payload: Buffer.from('hello') };
    expect(hexOf(encodePublished(published))).toBe('04010000000263ff68656c6c6f');
    expect(decodePublished(readerOf('04010000000263ff68656c6c6f'))).toEqual(published);
    expect(hexOf(encodeWallClock(1_700_000_000_123))).toBe('064278bcfe5687b000');
    expect(decodeWallClock(readerOf('064278bcfe5687b000'))).toBe(1_700_000_000_123);
    const listeners = '070100000000020000000261fe010000000200000002702a';
    const writer = new SubscribersWriter(1);
    writer.add(0, 2, 'a\xfe');
    writer.add(1, 2, 'p*');
    expect(hexOf(writer.take())).toBe(listeners);
    const all = [
      { table: 0, count: 2, name: 'a\xfe' },
      { table: 1, count: 2, name: 'p*' },
    ];
    expect(decodeSubscribers(readerOf(listeners))).toEqual({ messageType: 1, all });
    expect(hexOf(encodeTouchesMessage(Buffer.from([1, 2])))).toBe('010102');
    expect(hexOf(decodeTouchesMessage(readerOf('010102')))).toBe('0102');
  });

  it('are those of changed settings', () => {
    const change: SharedChange = {
      id: 1,
      usersMark: 8,
      basis: ['old', 'old'],
      pairs: [
        ['user x', 'on \xe9'],
        ['maxkeys', '7'],
      ],
    };
    const hex =
      '0800000001000000080100000006757365722078000000046f6e20e9000000036f6c64' +
      '000000076d61786b6579730000000137000000036f6c64';
    expect(hexOf(encodeSharedChange(change))).toBe(hex);
    expect(decodeSharedChange(readerOf(hex))).toEqual(change);
    const without = '08000000020000000800000000076d61786b657973000000013700000000';
    const second = { id: 2, usersMark: 8, pairs: change.pairs.slice(1), basis: null };
    expect(hexOf(encodeSharedChange(second))).toBe(without);
    expect(decodeSharedChange(readerOf(without))).toEqual(second);
    expect(hexOf(encodeSharedChanged(2, 0))).toBe('090000000200');
    expect(decodeSharedChanged(readerOf('090000000200'))).toEqual({ id: 2, outcome: 0 });
  });
});
