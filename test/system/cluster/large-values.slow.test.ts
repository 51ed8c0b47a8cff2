/** Values of any length: no leader loses its place to one, and others are served beside it. */
import { connect } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { Crc64 } from '../../../src/statemachine/bytes/crc64.js';
import { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { defaultElections, TestCluster } from '../../harness/processes/clusters.js';

const MiB = 1024 * 1024;

let cluster: TestCluster;
afterEach(() => cluster.destroy());

const letters = (mib: number, letter: string) => letter.repeat(mib * MiB);

/** The payload that DUMP returns for a string. */
function dumped(value: string): string {
  const length = Buffer.alloc(5);
  length.writeUInt8(0x80);
  length.writeUInt32BE(value.length, 1);
  const body = Buffer.concat([
    Buffer.of(0),
    length,
    Buffer.from(value, 'latin1'),
    Buffer.of(10, 0),
  ]);
  return Buffer.concat([body, new Crc64().add(body, 0, body.length).sum()]).toString('latin1');
}

/** Does this again and again until it is told to stop. */
async function others(
  port: number,
  commands: readonly string[][],
): Promise<() => Promise<{ answers: number; errors: string[] }>> {
  const pipe = await RespPipe.open(port, 2);
  const errors: string[] = [];
  let answers = 0;
  let goesOn = true;
  const run = (async () => {
    while (goesOn) {
      for (const { raw } of await pipe.ask(commands)) {
        if (raw.startsWith('-')) errors.push(raw);
        answers++;
      }
    }
    pipe.close();
  })();
  // A test that has failed does not stop it.
  run.catch(() => {});
  return async () => {
    goesOn = false;
    await run;
    return { answers, errors };
  };
}

/** All that must not be held up, several in one write: reads, and writes that share a batch. */
const otherCommands = [
  ['GET', 'other'],
  ['SET', 'other', 'value'],
  ['APPEND', 'log', '.'],
  ['DEL', 'other'],
];

/** A term is over when its leader loses its place. */
async function termOf(id: string): Promise<string> {
  const raft = await cluster.raft(id);
  return `${raft.get('state')} of ${raft.get('term')}`;
}

/** The leader must never be silent for the default election timeout; see `defaultElections`. */
const undisturbed = { set: [defaultElections] };

describe('a long value', () => {
  it.each([32, 100])(
    'of %i MiB costs the leader nothing, however it is written',
    { timeout: 300_000 },
    async (mib) => {
      cluster = await TestCluster.start(undisturbed);
      const leader = await cluster.leader();
      const term = await termOf(leader);
      const stops = await Promise.all([
        others(cluster.port(leader), otherCommands.slice(0, 1)),
        others(cluster.port(leader), otherCommands),
      ]);
      const pipe = await RespPipe.open(cluster.port(leader), 2);
      const write = async (...words: string[]) => {
        const [reply] = await pipe.ask([words]);
        return reply!.raw;
      };
      const bytes = mib * MiB;
      expect(await write('SET', 'a', letters(mib, 'a'), 'EX', '1000')).toBe('+OK\r\n');
      expect(await write('SETRANGE', 'a', String(bytes - 1), 'z')).toBe(`:${bytes}\r\n`);
      // Longer than what it had room for: all of it moves.
      expect(await write('APPEND', 'a', letters(2, 'b'))).toBe(`:${bytes + 2 * MiB}\r\n`);
      expect(await write('RENAME', 'a', 'b')).toBe('+OK\r\n');
      const many = Array.from({ length: 8 }, (_, at) => [`m${at}`, letters(mib / 8, 'm')]).flat();
      expect(await write('MSET', ...many)).toBe('+OK\r\n');
      expect(await write('RESTORE', 'r', '0', dumped(letters(mib / 2, 'r')))).toBe('+OK\r\n');
      pipe.close();
      const [reads, writes] = await Promise.all(stops.map((stop) => stop()));
      expect([...reads!.errors, ...writes!.errors]).toEqual([]);
      // Each waits for the turns of the others, and there are hundreds.
      expect(reads!.answers).toBeGreaterThan(50);
      await cluster.equalDigest(60_000);
      expect(await termOf(leader)).toBe(term);
    },
  );

  it('may have proto-max-bulk-len', { timeout: 600_000 }, async () => {
    cluster = await TestCluster.start(undisturbed);
    const leader = await cluster.leader();
    const term = await termOf(leader);
    const value = Buffer.alloc(512 * MiB, 'v');
    const socket = connect(cluster.port(leader), '127.0.0.1');
    const answer = new Promise<string>((resolve) =>
      socket.once('data', (bytes) => resolve(bytes.toString())),
    );
    for (const part of [`*3\r\n$3\r\nSET\r\n$1\r\na\r\n$${value.length}\r\n`, value, '\r\n']) {
      socket.write(part);
    }
    expect(await answer).toBe('+OK\r\n');
    socket.destroy();
    await cluster.equalDigest(120_000);
    expect(await termOf(leader)).toBe(term);
    expect(await cluster.command(leader, 'STRLEN', 'a')).toBe(value.length);
  });
});
