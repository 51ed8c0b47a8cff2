/** connect() with Redis 8.12's commands: their timeouts, keys and retries. */
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { BlockTime } from '../../../src/client/connect/block-time.js';
import { connect } from '../../../src/client/index.js';
import { firstKeyOf } from '../../../src/client/shards/command-keys.js';
import {
  breakConnections,
  hostApplications,
  loseReplies,
} from '../../harness/scenario/applications.js';
import { pass, startCluster } from '../../harness/scenario/index.js';

beforeEach(hostApplications);

it.each([
  ['BLMOVEM a b LEFT LEFT 3 COUNT 5 OBO', 'BLMOVEM a b LEFT LEFT 2 COUNT 5 OBO'],
  ['BZMOVE a b MIN 3 COUNT 5', 'BZMOVE a b MIN 2 COUNT 5'],
])('%s is resent with less time, and the same count', (line, resent) => {
  const words = line.split(' ');
  const time = BlockTime.of(words[0]!.toLowerCase(), words, 0)!;
  time.count(0, true);
  time.count(1000, true);
  expect(time.command.join(' ')).toBe(resent);
});

it.each(['SUNIONCARD 1 key', 'SDIFFCARD 1 key', 'HIMPORT SET key fields v', 'ZMOVE key to MIN'])(
  '%s goes to the shard of its key',
  (line) => expect(firstKeyOf(line.split(' '))).toBe('key'),
);

it('HIMPORT SET fails without effect after a failover, until its fields are prepared', async () => {
  const cluster = await startCluster();
  const client = await connect({ servers: cluster.urls });
  onTestFinished(() => client.destroy());
  const send = (line: string) => client.sendCommand(line.split(' '));
  await send('HIMPORT PREPARE user name');
  expect(await send('HIMPORT SET a user ann')).toBe('OK');
  cluster.leader.crash();
  await expect(send('HIMPORT SET b user bo')).rejects.toThrow('no such fieldset');
  await send('HIMPORT PREPARE user name');
  expect([await send('HIMPORT SET c user cy'), await send('DBSIZE')]).toEqual(['OK', 2]);
});

// Running any of these a second time would give a different reply.
it.each([
  ['BLESS SET set NO-EVICT', '1'],
  ['BLESS CLEAR blessed NO-EVICT', '1'],
  ['SADDEX set MNX EX 100 MEMBERS 1 c', '1'],
  ['SEXPIRE set 100 NX MEMBERS 1 a', '1'],
  ['SPERSIST set MEMBERS 1 b', '1'],
  ['LMOVEM list to LEFT RIGHT COUNT 2 BULK', 'a,b'],
  ['BLMOVEM list to LEFT RIGHT 0 EXACTLY 2 BULK', 'a,b'],
  ['ZMOVE scores to MIN', 'a,1'],
  ['BZMOVE scores to MAX 0', 'b,2'],
  ['ZMOVEMEMBER scores to MEMBERS 1 a', 'a,1'],
  ['HIMPORT SET hash user ann', 'OK'],
])('%s takes effect once if its reply is lost', async (line, reply) => {
  const cluster = await startCluster({ nodes: 1 });
  const client = await connect({ servers: cluster.urls });
  onTestFinished(() => client.destroy());
  const send = (words: string) => client.sendCommand(words.split(' '));
  for (const each of [
    'SADD set a',
    'SADDEX set EX 100 MEMBERS 1 b',
    'SET blessed v',
    'BLESS SET blessed NO-EVICT',
    'RPUSH list a b c d',
    'ZADD scores 1 a 2 b',
    'HIMPORT PREPARE user name',
  ])
    await send(each);
  loseReplies();
  const sending = send(line);
  await pass(50);
  breakConnections();
  expect(String(await sending)).toBe(reply);
});
