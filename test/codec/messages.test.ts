import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ByteReader, ByteWriter, textBytes } from '../../src/codec/byte-cursor.js';
import { decodeHello, encodeHello } from '../../src/codec/hello.js';
import {
  announcedBytes,
  decodeMessages,
  encodeMessages,
  messageBytes,
} from '../../src/codec/messages.js';
import { TgError } from '../../src/errors.js';
import type { Message } from '../../src/raft/messages.js';
import type { Entry } from '../../src/raft/types.js';
import { append, entryOf, heartbeat, helloOf, metaAt } from '../transport/peer-fixtures.js';

const whole = fc.maxSafeNat();
const envelope = {
  group: fc.nat(0xffff_ffff),
  from: fc.constant('a'),
  to: fc.constant('b'),
  term: whole,
};
const kinds: fc.Arbitrary<Message>[] = [
  fc.record({
    ...envelope,
    kind: fc.constant('vote-request'),
    preVote: fc.boolean(),
    lastLogIndex: whole,
    lastLogTerm: whole,
    transfer: fc.boolean(),
  }),
  fc.record({
    ...envelope,
    kind: fc.constant('vote-response'),
    preVote: fc.boolean(),
    granted: fc.boolean(),
    requestTerm: whole,
  }),
  fc.record({
    ...envelope,
    kind: fc.constant('append-request'),
    prevLogIndex: fc.constant(41),
    prevLogTerm: whole,
    leaderCommit: whole,
    entries: fc
      .array(fc.uint8Array({ maxLength: 50 }), { maxLength: 4 })
      .map((all) => all.map((data, i) => entryOf(42 + i, data))),
  }),
  fc.record({
    ...envelope,
    kind: fc.constant('append-response'),
    success: fc.boolean(),
    index: whole,
    hintIndex: whole,
    hintTerm: whole,
  }),
  fc.record({
    ...envelope,
    kind: fc.constant('heartbeat-request'),
    leaderCommit: whole,
    committed: whole,
    round: whole,
    answered: whole,
    majorityAnswered: whole,
  }),
  fc.record({ ...envelope, kind: fc.constant('heartbeat-response'), round: whole }),
  fc.record({ ...envelope, kind: fc.constant('read-index-request'), token: whole }),
  fc.record({
    ...envelope,
    kind: fc.constant('read-index-response'),
    token: whole,
    index: fc.oneof(whole, fc.constant(-1)),
  }),
  fc.record({ ...envelope, kind: fc.constant('timeout-now') }),
  fc.record({ ...envelope, kind: fc.constant('lease-request'), holder: whole, askedMs: whole }),
  fc.record({
    ...envelope,
    kind: fc.constant('lease-grant'),
    holder: whole,
    askedMs: whole,
    index: whole,
    logMs: whole,
  }),
  fc.record({ ...envelope, kind: fc.constant('lease-return'), holder: whole }),
];
const someMessage = fc
  .tuple(fc.oneof(...kinds), fc.boolean(), fc.integer({ min: 1, max: 0xffff_ffff }))
  .map(([message, hasLease, leaseMs]): Message => {
    const mayHave = message.kind === 'heartbeat-request' || message.kind === 'vote-response';
    return mayHave && hasLease ? { ...message, leaseMs } : message;
  });
const someMessages = fc.array(someMessage, { maxLength: 6 });

/** Without the memo of the codec, and with plain bytes. */
function plain(messages: readonly Message[]): unknown {
  const entry = ({ record: _, data, ...rest }: Entry) => ({ ...rest, data: [...data] });
  return messages.map((message) =>
    message.kind === 'append-request'
      ? { ...message, entries: message.entries.map(entry) }
      : message,
  );
}

function protocolError(run: () => unknown): boolean {
  try {
    run();
    return false;
  } catch (error) {
    if (error instanceof TgError && error.code === 'PROTOCOL') return true;
    throw error;
  }
}

describe('messages as bytes', () => {
  it('say at their begin how long they become when they carry a long entry', () => {
    const bytesOf = (...messages: Message[]) => Buffer.concat(encodeMessages(messages));
    const long = append('a', 'b', [entryOf(3, Buffer.alloc(100_000))]);
    const told = bytesOf(long);
    expect(announcedBytes(told.subarray(0, 64))).toBe(told.length);
    expect(announcedBytes(bytesOf(heartbeat('a', 'b', 1), long).subarray(0, 64))).toBe(0);
  });

  it('come back as they were, in as many bytes as announced', () => {
    const run = (messages: Message[]) => {
      const bytes = Buffer.concat(encodeMessages(messages));
      expect(plain(decodeMessages(bytes, 'a', 'b'))).toEqual(plain(messages));
      expect(bytes.length).toBe(messages.reduce((sum, message) => sum + messageBytes(message), 4));
    };
    fc.assert(fc.property(someMessages, run), { seed: 1 });
  });

  it('carry configuration entries', () => {
    const { configuration } = metaAt(1);
    const entry: Entry = {
      term: 3,
      index: 1,
      kind: 'config',
      data: new Uint8Array(0),
      configuration,
    };
    const sent: Message = {
      kind: 'append-request',
      group: 1,
      from: 'a',
      to: 'b',
      term: 3,
      prevLogIndex: 0,
      prevLogTerm: 0,
      leaderCommit: 0,
      entries: [entry],
    };
    const bytes = Buffer.concat(encodeMessages([sent]));
    expect(plain(decodeMessages(bytes, 'a', 'b'))).toEqual(plain([sent]));
  });

  it('do not copy large entries, neither out nor in', () => {
    const entry = entryOf(42, Buffer.alloc(100_000, 1));
    const sent: Message = {
      kind: 'append-request',
      group: 1,
      from: 'a',
      to: 'b',
      term: 3,
      prevLogIndex: 41,
      prevLogTerm: 0,
      leaderCommit: 0,
      entries: [entry, entryOf(43, Buffer.alloc(10))],
    };
    const parts = encodeMessages([sent]);
    expect(parts.length).toBe(3);
    expect(parts[1]).toBe(entry.record);
    const bytes = Buffer.concat(parts);
    const [got] = decodeMessages(bytes, 'a', 'b');
    if (got?.kind !== 'append-request') throw new Error('not the message sent');
    expect(got.entries[0]!.data.buffer).toBe(bytes.buffer);
  });

  it('that are cut are refused at every length', () => {
    const run = (messages: Message[], offset: number) => {
      const bytes = Buffer.concat(encodeMessages(messages));
      const cut = bytes.subarray(0, offset % bytes.length);
      expect(protocolError(() => decodeMessages(cut, 'a', 'b'))).toBe(true);
    };
    fc.assert(fc.property(someMessages, fc.nat(), run), { seed: 2 });
  });

  it('requirement 26: damaged or random ones never throw anything but PROTOCOL', () => {
    const run = (messages: Message[], offset: number, value: number, noise: Uint8Array) => {
      const bytes = Buffer.concat(encodeMessages(messages));
      bytes[offset % bytes.length] = value;
      protocolError(() => decodeMessages(bytes, 'a', 'b'));
      expect(protocolError(() => decodeMessages(Buffer.concat([bytes, noise]), 'a', 'b'))).toBe(
        true,
      );
      protocolError(() => decodeMessages(noise, 'a', 'b'));
    };
    const noise = fc.uint8Array({ minLength: 1, maxLength: 60 });
    const byte = fc.nat(255);
    fc.assert(fc.property(someMessages, fc.nat(), byte, noise, run), { seed: 3, numRuns: 1000 });
  });

  it('with a huge claimed count are refused without making room for it', () => {
    const bytes = Buffer.from([0xff, 0xff, 0xff, 0xff]);
    expect(protocolError(() => decodeMessages(bytes, 'a', 'b'))).toBe(true);
  });

  it('refuse entries that do not follow each other', () => {
    const sent: Message = {
      kind: 'append-request',
      group: 1,
      from: 'a',
      to: 'b',
      term: 3,
      prevLogIndex: 41,
      prevLogTerm: 0,
      leaderCommit: 0,
      entries: [entryOf(43, Buffer.alloc(1))],
    };
    const bytes = Buffer.concat(encodeMessages([sent]));
    expect(protocolError(() => decodeMessages(bytes, 'a', 'b'))).toBe(true);
  });
});

describe('hellos as bytes', () => {
  const { configuration } = metaAt(1);
  const [first, second] = configuration.members;
  const members = [first!, { ...second!, staysLearner: true as const }];
  const withKeptLearner = { ...configuration, members };
  const full = { ...helloOf('näme'), zone: 'west', location: '1,2', httpAddress: 'h:1' };
  const notes = `cluster=${full.clusterLevel};kinds=${full.messageKinds}`;

  it.each([
    helloOf('a'),
    { ...full, configuration: withKeptLearner, configurationIndex: 2 ** 40, joining: true },
    full,
    { ...full, configuration: metaAt(1).configuration, clusterId: null },
    { ...full, isSpare: true },
    { ...full, isSpare: true, joining: true },
    { ...full, restores: true as const, isFilling: true as const },
    { ...full, isPortClosed: true as const },
    { ...full, diskId: '0123456789abcdef' },
    { ...full, joinsAsLearner: true as const, joining: true },
  ])('come back as they were', (hello) => {
    const said = { hello, purpose: 'snapshot', sequence: 7 } as const;
    expect(decodeHello(encodeHello(said))).toEqual(said);
  });

  it.each([{ isSpare: true }, { joinsAsLearner: true as const }])(
    'of %o ask only releases that know this, as others would give the node a vote',
    (kind) => {
      const joining = { ...full, ...kind, joining: true };
      const bytes = encodeHello({ hello: joining, purpose: 'peer', sequence: 0 });
      const [asks, waits] = [true, false].map((flag) =>
        encodeHello({ hello: { ...full, joining: flag }, purpose: 'peer', sequence: 0 }),
      );
      // The flag is the last byte before the length of the configuration.
      const flagOf = (hello: Uint8Array) => hello.at(-5);
      expect([flagOf(bytes), flagOf(asks!)]).toEqual([flagOf(waits!), 1]);
    },
  );

  it('end for nodes of level 1 where they expect it, and say their level in the location', () => {
    const bytes = encodeHello({ hello: { ...full, level: 7 }, purpose: 'peer', sequence: 0 });
    const reader = new ByteReader(bytes);
    reader.view(11);
    const texts = Array.from({ length: 8 }, () => reader.textOrNull());
    expect(texts.at(-1)).toBe(`${full.location};level=7;${notes}`);
    reader.view(4 + 8 + 1);
    reader.view(reader.u32());
    reader.end();
  });

  it.each([
    [null, { location: null, level: 1, clusterLevel: 1, messageKinds: 0 }],
    ['52.5,13.4', { location: '52.5,13.4', level: 1, clusterLevel: 1, messageKinds: 0 }],
    [
      ';level=9;later=x=y;cluster=8;;z;kinds=3',
      { location: null, level: 9, clusterLevel: 8, messageKinds: 3 },
    ],
  ])('with the location %s, and more behind the end, are read', (offset, read) => {
    const said = encodeHello({ hello: full, purpose: 'peer', sequence: 0 });
    const own = Buffer.from(`${full.location};level=${full.level};${notes}`);
    const at = Buffer.from(said).indexOf(own);
    const writer = new ByteWriter(textBytes(offset));
    writer.text(offset);
    const rest = said.subarray(at + own.length);
    const bytes = Buffer.concat([said.subarray(0, at - 2), writer.since(0), rest, own]);
    expect(decodeHello(bytes).hello).toEqual({ ...full, ...read });
  });

  it('name a wrong magic and a wrong version', () => {
    const bytes = Buffer.from(encodeHello({ hello: full, purpose: 'peer', sequence: 0 }));
    const version = Buffer.from(bytes);
    version[5] = 9;
    expect(() => decodeHello(version)).toThrow('peer protocol version 9, this node speaks 1');
    bytes[0] = 0;
    expect(() => decodeHello(bytes)).toThrow('not a tgcache peer');
  });

  it('that are cut, damaged or random never throw anything but PROTOCOL', () => {
    const hello = encodeHello({
      hello: { ...full, configuration: metaAt(1).configuration },
      purpose: 'peer',
      sequence: 0,
    });
    const run = (offset: number, value: number, noise: Uint8Array) => {
      const bytes = Buffer.from(hello);
      expect(protocolError(() => decodeHello(bytes.subarray(0, offset % bytes.length)))).toBe(true);
      bytes[offset % bytes.length] = value;
      protocolError(() => decodeHello(bytes));
      expect(protocolError(() => decodeHello(noise))).toBe(true);
    };
    const noise = fc.uint8Array({ maxLength: 60 });
    fc.assert(fc.property(fc.nat(), fc.nat(255), noise, run), { seed: 4, numRuns: 1000 });
  });
});
