/**
 * `node dist/test/harness/conformance/generated-soak.js [--streams] [--minutes N] [--number N]
 * [--first-seed S]`: new generated scripts, or commands for streams, against a redis-server, for
 * this time or this many. Prints each difference, and at the end a line of JSON with what was
 * covered. Exit code 1: there was a difference.
 */

import { parseArgs } from 'node:util';
import { RedisProcess, redisVersion } from '../processes/redis-process.js';
import { RespPipe } from './resp-pipe.js';
import { compareScripts } from './script-comparison.js';
import { compareStreams } from './stream-comparison.js';

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      streams: { type: 'boolean', default: false },
      minutes: { type: 'string', default: 'Infinity' },
      number: { type: 'string', default: 'Infinity' },
      'first-seed': { type: 'string', default: '1' },
    },
  });
  const version = redisVersion();
  const first = Number(values['first-seed']);
  const most = Number(values.number);
  const until = performance.now() + Number(values.minutes) * 60_000;
  const redis = await RedisProcess.start();
  const pipe = await RespPipe.open(redis.port, 2);
  let compared = 0;
  let different = 0;
  const all = values.streams
    ? compareStreams(pipe, version, first)
    : compareScripts(pipe, first, first + most);
  for await (const part of all) {
    compared += part.compared;
    different += part.differences.length;
    for (const text of part.differences) console.log(`DIFFERENT: ${text}`);
    if (compared >= most || performance.now() > until) break;
  }
  pipe.close();
  await redis.stop();
  const name = values.streams ? 'stream commands' : 'scripts';
  console.log(JSON.stringify({ [name]: compared, different }));
  if (different > 0) process.exitCode = 1;
}

await main();
