/** What `connect` does with each answer, and when there is none: on nodes that are made up. */
import { describe, expect, it } from 'vitest';
import { monotonicMs } from '../../../src/client/clock.js';
import { ClusterMap } from '../../../src/client/connect/cluster-map.js';
import { CommandPipeline } from '../../../src/client/connect/command-pipeline.js';
import { identityAt, type NodeClient } from '../../../src/client/connect/connection.js';
import { type Kind, Operation } from '../../../src/client/connect/operation.js';
import { UncertainError } from '../../../src/client/connect/outcome.js';
import { parseAddress } from '../../../src/client/connect/servers.js';
import type { Address } from '../../../src/client/driver/driver.js';

class ErrorReply extends Error {}

/** The answer to a command; an error that is no ErrorReply ends the connection. */
type Answer = (words: readonly string[], port: number, nthConnection: number) => unknown;

function lineTo(answer: Answer, numbersWrites = true) {
  const seen: string[] = [];
  let connections = 0;
  const makeClient = ({ port }: Address) => {
    const nth = ++connections;
    let lost: (error: Error) => void = () => {};
    let destroy = () => {};
    const destroyed = new Promise((resolve) => {
      destroy = () => resolve(new Error('destroyed'));
    });
    const sendCommand = async (words: readonly string[]) => {
      // What each connection begins with.
      if (['FORWARD', 'IDENTITY', 'INPUT', undefined].includes(words[1])) return 'OK';
      if (words[1] === 'SESSION') return `s${port}`;
      seen.push(words.join(' '));
      const said = await Promise.race([answer(words, port, nth), destroyed]);
      if (!(said instanceof Error)) return said;
      if (!(said instanceof ErrorReply)) lost(said);
      throw said;
    };
    const on = (_: string, listener: typeof lost) => {
      lost = listener;
    };
    const connect = async () => {};
    return { connect, destroy, on, sendCommand, unref: () => {} } as unknown as NodeClient;
  };
  const preference = { preferred: [], zone: null, location: null };
  const servers = [parseAddress('one:1'), parseAddress('two:2')];
  const line = new CommandPipeline({
    map: new ClusterMap(() => servers, preference),
    makeClient,
    identity: identityAt(() => servers, { makeClient, database: 0 }),
    numbersWrites,
    database: 0,
    queueMax: null,
    timeoutMs: 5000,
    notify: () => {},
    isErrorReply: (error) => error instanceof ErrorReply,
    timeoutError: (text) => new Error(text),
  });
  const run = (words: string, resend: Kind['resend'], timeoutMs = 5000) =>
    new Promise((resolve, reject) => {
      const kind = { name: words, resend, mayBlock: false };
      const deadline = monotonicMs() + timeoutMs;
      const send: Operation['send'] = (connection, attempt) =>
        connection.send([...attempt, ...words.split(' ')]);
      line.submit(new Operation(kind, 0, deadline, send, resolve, reject));
    });
  return { line, run, seen };
}

/** One after the other, and the last one from then on. */
function inTurn(...answers: readonly unknown[]): Answer {
  let at = 0;
  return () => answers[Math.min(at++, answers.length - 1)];
}

describe('a write', () => {
  it('keeps its number when it may have been done', async () => {
    const uncertain = new ErrorReply('UNCERTAIN the leader was lost');
    const { line, run, seen } = lineTo(inTurn(new Error('cut'), uncertain, 7));
    await line.start();
    expect(await run('INCR n', 'numbered')).toBe(7);
    expect(new Set(seen)).toEqual(new Set(['TGCACHE ONCE s1 1 INCR n']));
    expect(seen).toHaveLength(3);
    line.destroy(new Error('end'));
  });

  it('is uncertain when the client is destroyed before the answer, and a read is not', async () => {
    const { line, run, seen } = lineTo(() => new Promise(() => {}));
    await line.start();
    const outcomes = [run('INCR n', 'numbered'), run('GET n', 'as-is')].map((each) =>
      each.catch((error) => error),
    );
    await expect.poll(() => seen).toHaveLength(2);
    line.destroy(new Error('end'));
    const [write, read] = await Promise.all(outcomes);
    expect(write).toBeInstanceOf(UncertainError);
    expect(read).toEqual(new Error('end'));
  });

  it('gets a new one when it surely was not done', async () => {
    const later = new ErrorReply('TRYAGAIN too much to do');
    const { line, run, seen } = lineTo(inTurn(later, 1));
    await line.start();
    expect(await run('INCR n', 'numbered')).toBe(1);
    expect(seen).toEqual(['TGCACHE ONCE s1 1 INCR n', 'TGCACHE ONCE s1 2 INCR n']);
    line.destroy(new Error('end'));
  });

  it('is not sent in a new session when what became of it is forgotten', async () => {
    const unknown = new ErrorReply('NOSESSION this session is not known');
    const { line, run, seen } = lineTo(inTurn(new Error('cut'), unknown, 1));
    await line.start();
    await expect(run('INCR n', 'numbered')).rejects.toThrow(UncertainError);
    expect(seen).toHaveLength(2);
    line.destroy(new Error('end'));
  });

  it('is sent once at most when it has no number', async () => {
    const { line, run, seen } = lineTo(inTurn(new Error('cut'), 1), false);
    await line.start();
    await expect(run('INCR n', 'numbered')).rejects.toThrow(
      'may or may not have been executed: cut',
    );
    expect(seen).toEqual(['INCR n']);
    line.destroy(new Error('end'));
  });
});

describe('all commands', () => {
  it('go out again in their order', async () => {
    const answer: Answer = (words, _, nth) =>
      nth === 1 && words.at(-1) !== 'a' ? new Error('cut') : 'OK';
    const { line, run, seen } = lineTo(answer);
    await line.start();
    await Promise.all(['a', 'b', 'c', 'd'].map((value) => run(`SET k ${value}`, 'numbered')));
    expect(seen.map((words) => words.at(-1)).join('')).toBe('abcdbcd');
    line.destroy(new Error('end'));
  });

  it('go to another node when one cannot serve', async () => {
    const down = new ErrorReply('CLUSTERDOWN no leader is known');
    const { line, run } = lineTo((_, port) => (port === 1 ? down : port));
    await line.start();
    expect(await run('GET k', 'as-is')).toBe(2);
    line.destroy(new Error('end'));
  });

  it('go to another node when one refuses all reads for a while, as it lacks data', async () => {
    const lags = new ErrorReply('TRYAGAIN the node is overloaded or lags behind');
    const answer: Answer = (words, port) => (port === 1 && words[0] === 'GET' ? lags : port);
    const { line, run } = lineTo(answer);
    await line.start();
    const read = run('GET k', 'as-is');
    expect(await run('INCR n', 'numbered')).toBe(1);
    expect(await read).toBe(2);
    line.destroy(new Error('end'));
  });

  it('leave a connection that hangs, though its node answers on others', async () => {
    const { line, run } = lineTo((_, __, nth) => (nth === 1 ? new Promise(() => {}) : nth));
    await line.start();
    await expect(run('GET k', 'as-is', 1)).rejects.toThrow('GET K was not executed');
    expect(await run('GET k', 'as-is', 60_000)).toBeGreaterThan(1);
    line.destroy(new Error('end'));
  });

  it('do not end while the process is busy and cannot read the answer', async () => {
    const { line, run } = lineTo(() => new Promise((resolve) => setTimeout(resolve, 250, 'v')));
    await line.start();
    const answer = run('GET k', 'as-is', 500);
    await new Promise((resolve) => setImmediate(resolve));
    for (const endMs = performance.now() + 1500; performance.now() < endMs; );
    expect(await answer).toBe('v');
    line.destroy(new Error('end'));
  });

  it('end in time', async () => {
    const { line, run } = lineTo(() => new Promise(() => {}));
    await line.start();
    await expect(run('GET k', 'as-is', 1)).rejects.toThrow('GET K was not executed');
    await expect(run('INCR n', 'numbered', 1)).rejects.toThrow(UncertainError);
    line.destroy(new Error('end'));
  });
});
