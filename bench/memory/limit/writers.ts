/** Writes data of one kind at full speed. */
import { randomBytes, randomInt } from 'node:crypto';
import type { Client, Clients, Word } from '../clients/clients.js';

export interface Kind {
  /** What one write counts towards maxmemory, at least. */
  readonly bytes: number;
  readonly prepare?: readonly Word[];
  /** Returns the words before `value`. */
  head(key: string): readonly string[];
  readonly value: readonly Buffer[];
}

function strings(bytes: number): Kind {
  return { bytes: bytes + 60, head: (key) => ['SET', key], value: [randomBytes(bytes)] };
}

const dimensions = 768;
const members = 200;

export const kinds = {
  // With its key, such a value is just above a size class, and so takes the most memory.
  strings: strings(1024),
  'short-strings': strings(100),
  'medium-strings': strings(16 * 1024),
  'large-strings': strings(300_000),
  'huge-strings': strings(3_000_000),
  'sorted-sets': {
    bytes: members * 200,
    head: (key) => ['ZADD', key],
    value: Array.from({ length: members }, () => [
      Buffer.from(String(randomInt(1e9))),
      randomBytes(100),
    ]).flat(),
  },
  vectors: {
    bytes: 4 * dimensions,
    prepare: [
      'FT.CREATE',
      'vectors',
      'PREFIX',
      1,
      'k:',
      'SCHEMA',
      'v',
      'VECTOR',
      'FLAT',
      6,
      'TYPE',
      'FLOAT32',
      'DIM',
      dimensions,
      'DISTANCE_METRIC',
      'COSINE',
    ],
    head: (key) => ['HSET', key, 'v'],
    value: [Buffer.from(Float32Array.from({ length: dimensions }, Math.random).buffer)],
  },
} satisfies Record<string, Kind>;

export type KindName = keyof typeof kinds;

const connections = 16;
const pipelineBytes = 128 * 1024;

const bulk = (text: string) => `$${text.length}\r\n${text}\r\n`;

/**
 * Writes the keys with the numbers that `keyOf` returns, until `count` writes are sent or one gets
 * OOM. Returns that error, or null.
 */
export async function write(
  clients: Clients,
  kind: Kind,
  count: number,
  keyOf: (nth: number) => number,
): Promise<string | null> {
  const value = kind.value.map((word) => bulk(word.toString('latin1'))).join('');
  const depth = Math.ceil(pipelineBytes / kind.bytes);
  let sent = 0;
  let refusal: string | null = null;
  const command = () => {
    const head = kind.head(`k:${keyOf(sent++)}`);
    return `*${head.length + kind.value.length}\r\n${head.map(bulk).join('')}${value}`;
  };
  const run = async (client: Client) => {
    while (sent < count && refusal === null) {
      const commands = Buffer.from(Array.from({ length: depth }, command).join(''), 'latin1');
      const reply = await client.pipeline(commands, depth);
      if (!client.isOpen) throw new Error('the node has closed the connection of a writer');
      if (reply instanceof Error && reply.message.startsWith('OOM')) refusal = reply.message;
    }
    client.close();
  };
  await Promise.all(Array.from({ length: connections }, () => run(clients.connect())));
  return refusal;
}
