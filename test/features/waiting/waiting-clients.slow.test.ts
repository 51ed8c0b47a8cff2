/** Clients that wait for elements at a single node, and elements whose clients are lost. */

import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import * as features from '../../../src/features/features.js';
import type { PastChanges } from '../../../src/features/inspection/key-history/key-history.js';
import { LogWriter } from '../../../src/group/log-writer.js';
import {
  handOutSpec,
  settleSpec,
} from '../../../src/statemachine/parts/handed-out/hand-out-commands.js';
import {
  type Client,
  encode,
  pass,
  type ScenarioNode,
  startNode,
  until,
  waitFor,
} from '../../harness/scenario/index.js';
import { blockedAt, eventually } from '../../harness/scenario/situations.js';
import { currentLimits, setLimits } from '../../harness/set-limits.js';
import { plainOrigin } from '../../node/plain-origin.js';
import { moveHome } from '../links/moved-home.js';

let node: ScenarioNode;
let worker: Client;
let other: Client;

async function use(chosen: ScenarioNode): Promise<void> {
  node = chosen;
  [worker, other] = [await node.connect(), await node.connect()];
}

beforeEach(async () => use(await startNode()));
const real = currentLimits();
afterEach(() => {
  setLimits(real);
});

async function ask(...words: string[]): Promise<string> {
  other.received = '';
  other.send(encode(...words));
  await other.until(() => other.received.endsWith('\r\n'));
  return other.received;
}

const blocked = () => blockedAt(node);

/** Lets the worker wait, until it is in the queue of the leader. */
async function block(...words: string[]): Promise<void> {
  worker.send(encode(...words));
  await until(() => blocked().length === 1);
  await pass(5);
}

const job = '*2\r\n$1\r\nk\r\n$3\r\njob\r\n';
const noJob = '*-1\r\n';
const jobs = () => ask('LLEN', 'k');
const nothingIsOpen = () => until(() => node.group.state.handedOut.count === 0);

describe('a client that waits', () => {
  it('gets the element of a later push, and INFO counts it until then', async () => {
    await block('BLPOP', 'none', 'k', '0');
    expect(await ask('INFO', 'clients')).toContain('blocked_clients:1\r\n');
    expect(await ask('RPUSH', 'k', 'job')).toBe(':1\r\n');
    expect(await worker.take(job.length)).toBe(job);
    expect(await ask('INFO', 'clients')).toContain('blocked_clients:0\r\n');
    expect(await jobs()).toBe(':0\r\n');
    await nothingIsOpen();
  });

  it('is counted with its keys and its time-out', async () => {
    await ask('XGROUP', 'CREATE', 's', 'g', '0', 'MKSTREAM');
    await block('BLPOP', 'k', 'l', '60');
    const others = [
      ['BLPOP', 'k', '0'],
      ['XREAD', 'BLOCK', '0', 'STREAMS', 's', '$'],
      ['XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', '0', 'STREAMS', 's', '>'],
    ];
    const clients = await Promise.all(others.map(() => node.connect()));
    for (const [at, client] of clients.entries()) client.send(encode(...others[at]!));
    await until(() => blocked().length === 4);
    const info = await ask('INFO', 'clients');
    expect(info).toContain('blocked_clients:4\r\n');
    expect(info).toContain('clients_in_timeout_table:1\r\n');
    expect(info).toContain('total_blocking_keys:3\r\ntotal_blocking_keys_on_nokey:1\r\n');
    for (const client of clients) client.close();
  });

  it('is in the slow log once, when it was served', async () => {
    await ask('CONFIG', 'SET', 'slowlog-log-slower-than', '0');
    await block('BLPOP', 'k', '0');
    expect(await ask('SLOWLOG', 'GET')).not.toContain('BLPOP');
    await ask('RPUSH', 'k', 'job');
    await worker.take(job.length);
    await nothingIsOpen();
    const log = await ask('SLOWLOG', 'GET');
    expect(log.match(/blpop|hand-out|settle/gi)).toEqual(['BLPOP']);
  });

  it('gets elements of another key if an earlier client takes all of the first', async () => {
    const earlier = await node.connect();
    const words = ['BLMPOP', '0', '2', 'k', 'l', 'LEFT', 'COUNT', '10'];
    earlier.send(encode(...words));
    await until(() => blocked().length === 1);
    worker.send(encode(...words));
    await until(() => blocked().length === 2);
    await ask('EVAL', "redis.call('rpush', 'k', 1, 2, 3) redis.call('rpush', 'l', 4)", '0');
    const [first, second] = ['*2\r\n$1\r\nk\r\n*3\r\n', '*2\r\n$1\r\nl\r\n*1\r\n'];
    expect(await earlier.take(first.length)).toBe(first);
    expect(await worker.take(second.length)).toBe(second);
    earlier.close();
  });

  it.each([
    ['BLPOP', 'k', '0.001'],
    ['BLMOVE', 'k', 'to', 'LEFT', 'LEFT', '0.02'],
    ['BZPOPMIN', 'k', '0.02'],
  ])('%s gets nil after a fraction of a second', async (...words) => {
    expect(await worker.ask(encode(...words), noJob.length)).toBe(noJob);
  });

  it('gets an element that is there, however short the time-out is', async () => {
    await ask('RPUSH', 'k', 'job');
    expect(await worker.ask(encode('BLPOP', 'k', '0.000001'), job.length)).toBe(job);
  });

  it.each([[['BLPOP', 'k', '0']], [['XREAD', 'BLOCK', '0', 'STREAMS', 'k', '$']]])(
    'gets no reply to %s after it has closed its side, and its later commands do not run',
    async (wait) => {
      worker.send(encode('SET', 'a', '1') + encode(...wait) + encode('SET', 'b', '1'));
      await until(() => blocked().length === 1);
      worker.socket.end();
      expect(await worker.rest()).toBe('+OK\r\n');
      expect(await ask('EXISTS', 'a', 'b')).toBe(':1\r\n');
    },
  );

  it('costs no work while it does not read earlier replies', async () => {
    await ask('SET', 'long', 'x'.repeat(4 * 2 ** 20));
    worker.socket.pause();
    const words = [
      ['GET', 'long'],
      ['GET', 'long'],
      ['BLPOP', 'k', '0'],
    ];
    worker.send(words.map((each) => encode(...each)).join(''));
    await until(() => blocked().length === 1);
    await ask('RPUSH', 'k', 'job');
    await until(() => node.group.state.handedOut.count === 1 && blocked().length === 0);
    const iterations = vi.spyOn(node.server.clock, 'nextIteration');
    expect(await ask('BLPOP', 'none', '0.1')).toBe(noJob);
    expect(node.group.state.handedOut.count).toBe(1);
    expect(iterations.mock.calls.length).toBeLessThan(20);
    iterations.mockRestore();
    worker.socket.resume();
    await nothingIsOpen();
  });

  it('is not idle when it gets its element after a long time', { tags: 'release' }, async () => {
    await ask('CONFIG', 'SET', 'timeout', '60');
    await block('BLPOP', 'k', '0');
    const client = blocked()[0]!;
    await pass(120_000);
    await node.command('RPUSH', 'k', 'job');
    expect(await worker.take(job.length)).toBe(job);
    await pass(1000);
    expect(client.closed).toBe(false);
  });

  it('gets the error of CLIENT UNBLOCK, and takes nothing afterwards', async () => {
    await block('BLPOP', 'k', '0');
    const { id } = blocked()[0]!;
    expect(await ask('CLIENT', 'UNBLOCK', String(id), 'ERROR')).toBe(':1\r\n');
    const error = '-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n';
    expect(await worker.take(error.length)).toBe(error);
    await ask('RPUSH', 'k', 'job');
    expect(await jobs()).toBe(':1\r\n');
  });

  it('is served although the log lost the first command for it', async () => {
    await block('BLPOP', 'k', '0');
    const { group } = node;
    const write = group.writeAsLeader.bind(group);
    group.writeAsLeader = (origin, spec, args) => {
      if (spec !== handOutSpec) return write(origin, spec, args);
      group.writeAsLeader = write;
      // The leader accepted the command, but a transfer of the leadership had begun, and failed.
      node.server.clock.nextIteration(() => {
        origin.reply.error('TRYAGAIN');
        origin.answered();
      });
      return null;
    };
    await ask('RPUSH', 'k', 'job');
    expect(await worker.take(job.length)).toBe(job);
  });

  it('may lose its permission meanwhile', async () => {
    await ask('ACL', 'SETUSER', 'w', 'on', 'nopass', '~*', '+@all');
    await worker.ask(encode('AUTH', 'w', 'x'), 5);
    await block('BLPOP', 'k', '0');
    await ask('ACL', 'SETUSER', 'w', '-blpop');
    await ask('RPUSH', 'k', 'job');
    expect(await worker.take(7)).toBe('-NOPERM');
    await eventually(jobs, ':1\r\n');
  });
});

describe('a client that waits to move an element', () => {
  beforeEach(async () => {
    await ask('ACL', 'SETUSER', 'w', 'on', 'nopass', '~*', '+@all');
    await worker.ask(encode('AUTH', 'w', 'x'), 5);
    await block('BLMOVE', 'k', 'to', 'LEFT', 'LEFT', '0');
  });

  it('moves nothing after it has lost its permission for the target', async () => {
    await ask('ACL', 'SETUSER', 'w', 'resetkeys', '~k');
    await ask('RPUSH', 'k', 'job');
    expect(await worker.take(7)).toBe('-NOPERM');
    expect(await jobs()).toBe(':1\r\n');
    expect(await ask('LLEN', 'to')).toBe(':0\r\n');
  });

  it('is served after its permissions were changed', async () => {
    await ask('ACL', 'SETUSER', 'w', 'resetkeys', '~k', '~to');
    await ask('RPUSH', 'k', 'job');
    expect(await worker.take(9)).toBe('$3\r\njob\r\n');
  });
});

it('the history of a key names the client that waited, and its command', async () => {
  await block('BLPOP', 'k', '0');
  const { id } = blocked()[0]!;
  await ask('RPUSH', 'k', 'job', 'next');
  await worker.take(job.length);
  const asked = { key: 'k', database: 0, count: 1 };
  const { changes } = (await node.server.clusterRpc.handle('key-history', asked)) as PastChanges;
  expect(changes).toMatchObject([{ event: 'lpop', command: 'blpop', client: { id } }]);
});

describe('a key that is written in another cluster', () => {
  it('lets no client wait', async () => {
    await moveHome(node, 'k');
    expect(await ask('BLPOP', 'k', '0')).toMatch(/^-NOTHOME .* 'eu'/);
  });

  it('lets the clients go that waited before', async () => {
    await block('BRPOPLPUSH', 'other', 'k', '0');
    await moveHome(node, 'k');
    expect(await worker.take(8)).toBe('-NOTHOME');
  });
});

describe('a connection that is reset', () => {
  it.each([0, 300])('keeps its element if the reply has left %d ms before', async (ms) => {
    await block('BLPOP', 'k', '0');
    await ask('RPUSH', 'k', 'job');
    await worker.take(job.length);
    if (ms > 0) await pass(ms);
    worker.socket.resetAndDestroy();
    await pass(200);
    expect(await jobs()).toBe(':0\r\n');
  });

  it('returns an element whose reply could not be sent whole', async () => {
    await block('BLPOP', 'k', '0');
    worker.socket.pause();
    await ask('RPUSH', 'k', 'x'.repeat(3 * 2 ** 20));
    await pass(200);
    worker.socket.resetAndDestroy();
    await eventually(jobs, ':1\r\n');
  });
});

it('an element that was read does not return when the next reply is lost', async () => {
  // The node checks whether a reply has left before or after it sends it, as chance has it.
  for (let round = 0; round < 20; round++) {
    await block('BLPOP', 'k', '0');
    await ask('RPUSH', 'k', 'job');
    await worker.take(job.length);
    await pass(2);
    worker.send(encode('PING'));
    worker.socket.resetAndDestroy();
    await nothingIsOpen();
    expect(await jobs()).toBe(':0\r\n');
    worker = await node.connect();
  }
});

describe('with `lost-pops return-on-reset` an element returns', () => {
  beforeEach(() => ask('CONFIG', 'SET', 'lost-pops', 'return-on-reset'));

  it('when its client was killed before it had read the reply', async () => {
    await block('BLPOP', 'k', '0');
    worker.socket.pause();
    await ask('RPUSH', 'k', 'job');
    await nothingIsOpen();
    worker.socket.resetAndDestroy();
    await eventually(jobs, ':1\r\n');
  });

  it('also if earlier clients have got as much as a node keeps', async () => {
    setLimits({ unreadElementsBytesMax: job.length + 1 });
    await ask('RPUSH', 'k', 'job');
    expect(await ask('BLPOP', 'k', '0')).toBe(job);
    await block('BLPOP', 'k', '0');
    worker.socket.pause();
    await ask('RPUSH', 'k', 'job');
    await nothingIsOpen();
    worker.socket.resetAndDestroy();
    await eventually(jobs, ':1\r\n');
  });

  it('when its client was killed while the log was learning that it had the reply', async () => {
    const { group } = node;
    const write = group.write.bind(group);
    let isHeld = false;
    group.write = (origin, spec, args) => {
      if (spec === settleSpec) {
        node.disk.hold();
        isHeld = true;
      }
      return write(origin, spec, args);
    };
    await block('BLPOP', 'k', '0');
    worker.socket.pause();
    await ask('RPUSH', 'k', 'job');
    await until(() => isHeld);
    worker.socket.resetAndDestroy();
    await until(() => node.server.clients.size === 1);
    group.write = write;
    node.disk.release();
    await eventually(jobs, ':1\r\n');
  });

  it('once, even if this node does not learn that the log has it', async () => {
    const { group } = node;
    const write = group.write.bind(group);
    let attempts = 0;
    group.write = (origin, spec, args) => {
      if (spec !== settleSpec || !args.is(1, 'RESTORE') || attempts++ > 0) {
        return write(origin, spec, args);
      }
      write(plainOrigin(), spec, args);
      origin.reply.error('UNCERTAIN');
      origin.answered();
      return null;
    };
    await block('BLPOP', 'k', '0');
    worker.socket.pause();
    await ask('RPUSH', 'k', 'job');
    await nothingIsOpen();
    worker.socket.resetAndDestroy();
    await until(() => attempts === 2);
    await nothingIsOpen();
    await waitFor('the element to return', async () => (await jobs()) !== ':0\r\n' || null);
    expect(await jobs()).toBe(':1\r\n');
  });

  it('not after another command, if the node learns late that the reply has left', async () => {
    await block('BLPOP', 'k', '0');
    const sent: ((isSent: boolean) => void)[] = [];
    // An I/O process reports that later.
    blocked()[0]!.whenSent = (done) => void sent.push(done);
    await ask('RPUSH', 'k', 'job');
    await worker.take(job.length);
    await block('BLPOP', 'other', '0');
    worker.socket.resetAndDestroy();
    await until(() => node.server.clients.size === 1 && sent.length === 1);
    sent[0]!(true);
    await nothingIsOpen();
    expect(await jobs()).toBe(':0\r\n');
  });

  it('not when the client has sent another command since', async () => {
    await block('BLPOP', 'k', '0');
    await ask('RPUSH', 'k', 'job');
    await worker.take(job.length);
    await worker.ask(encode('PING'), 7);
    await nothingIsOpen();
    worker.socket.resetAndDestroy();
    await until(() => node.server.clients.size === 1);
    await pass(200);
    expect(await jobs()).toBe(':0\r\n');
  });

  it.each([
    [['FLUSHALL'], ':0\r\n'],
    [['FLUSHDB'], ':0\r\n'],
    [['SWAPDB', '0', '1'], ':1\r\n'],
  ])('after %j only if its key would still be there', async (words, count) => {
    await block('BLPOP', 'k', '0');
    worker.socket.pause();
    await ask('RPUSH', 'k', 'job');
    await nothingIsOpen();
    await ask(...words);
    worker.socket.resetAndDestroy();
    await until(() => node.server.clients.size === 1);
    await pass(200);
    expect(await jobs()).toBe(':0\r\n');
    await ask('SELECT', '1');
    expect(await jobs()).toBe(count);
  });

  it('although a script that was undone had removed its key', async () => {
    await block('BLPOP', 'k', '0');
    worker.socket.pause();
    await ask('RPUSH', 'k', 'job');
    await nothingIsOpen();
    const script = "redis.call('SWAPDB', 0, 1) redis.call('FLUSHALL') while true do end";
    expect(await ask('EVAL', script, '0')).toContain('nothing was changed');
    worker.socket.resetAndDestroy();
    await eventually(jobs, ':1\r\n');
  });

  it('and the client gets the next one, given before this node had caught up', async () => {
    await block('BLPOP', 'k', '0');
    const { handedOut } = node.machine;
    const { group } = node;
    const catchUp = group.catchUp.bind(group);
    vi.spyOn(group, 'isCurrent', 'get').mockReturnValue(false);
    // By then the leader has returned the element, and has given another one to the same client.
    vi.spyOn(group, 'catchUp').mockImplementationOnce(() => {
      const [handed] = handedOut.all;
      handedOut.take(handed!.owner, handed!.wait);
      handedOut.add({ ...handed!, answer: job });
      return catchUp();
    });
    await ask('RPUSH', 'k', 'first');
    expect(await worker.take(job.length)).toBe(job);
  });
});

describe('what no node can take back', () => {
  beforeEach(async () => {
    await ask('XGROUP', 'CREATE', 's', 'g', '0', 'MKSTREAM');
    // A consumer that exists waits at once.
    await ask('XGROUP', 'CREATECONSUMER', 's', 'g', 'c');
  });

  it('is not given to a client that has left', async () => {
    await block('XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', '60000', 'STREAMS', 's', '>');
    await until(() => [...node.use(features.waiting).waitingClients.queue.owners].length === 1);
    blocked()[0]!.close();
    await pass(5);
    await ask('XADD', 's', '1-0', 'a', 'job');
    expect(await ask('XPENDING', 's', 'g')).toMatch(/^\*4\r\n:0\r\n/);
  });
});

describe('TGCACHE ONCE with a command that waits', () => {
  let session: string;
  const once = (number: number, ...words: string[]) => [
    'TGCACHE',
    'ONCE',
    session,
    String(number),
    ...words,
  ];

  beforeEach(async () => {
    session = (await ask('TGCACHE', 'SESSION')).split('\r\n')[1]!;
  });

  it('gives the same element to each attempt', async () => {
    await block(...once(1, 'BLPOP', 'k', '0'));
    await ask('RPUSH', 'k', 'job', 'next');
    expect(await worker.take(job.length)).toBe(job);
    expect(await ask(...once(1, 'BLPOP', 'k', '0'))).toBe(job);
    expect(await jobs()).toBe(':1\r\n');
    expect(node.group.state.handedOut.count).toBe(0);
  });

  it('gives an element that is there, also to the next attempt', async () => {
    await ask('RPUSH', 'k', 'job');
    expect(await worker.ask(encode(...once(1, 'BLPOP', 'k', '0')), job.length)).toBe(job);
    expect(await ask(...once(1, 'BLPOP', 'k', '0'))).toBe(job);
  });

  it('remembers that there was no element, so that no late attempt takes one', async () => {
    expect(await ask(...once(1, 'BLPOP', 'k', '0.001'))).toBe(noJob);
    await ask('RPUSH', 'k', 'job');
    expect(await ask(...once(1, 'BLPOP', 'k', '0'))).toBe(noJob);
    expect(await jobs()).toBe(':1\r\n');
  });

  it('does not end with nil when its node stops', async () => {
    await block(...once(1, 'BLPOP', 'k', '0'));
    await node.stop();
    expect(await worker.take(10)).toBe('-UNCERTAIN');
  });

  it('refuses an unknown session at once', async () => {
    session = session.replace(/^\d+/, '99');
    expect(await ask(...once(1, 'BLPOP', 'k', '0'))).toMatch(/^-NOSESSION /);
  });
});

it('a client waits again when the leader has given up its node', async () => {
  await block('BLPOP', 'k', '0');
  const { queue } = node.use(features.waiting).waitingClients;
  await until(() => [...queue.owners].length === 1);
  const [owner] = queue.owners;
  await new LogWriter(node.group, node.server.clock).write(settleSpec, ['return', owner!]);
  await ask('RPUSH', 'k', 'job');
  expect(await worker.take(job.length)).toBe(job);
});
