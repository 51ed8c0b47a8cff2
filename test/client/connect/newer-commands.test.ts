/** connect() with the commands whose timeout or key isn't where the older ones have it. */
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { BlockTime } from '../../../src/client/connect/block-time.js';
import { connect } from '../../../src/client/index.js';
import { firstKeyOf } from '../../../src/client/shards/command-keys.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { startCluster } from '../../harness/scenario/index.js';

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
