/**
 * The same generated scripts to a redis-server and to a state machine, with equal replies.
 * DIFFERENTIAL_SCRIPTS and DIFFERENTIAL_SEED make it a soak, which generated-soak.ts is too.
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { compareFractions, compareScripts } from '../../harness/conformance/script-comparison.js';
import { RedisProcess, redisVersion } from '../../harness/processes/redis-process.js';
import { byTier } from '../../harness/tiers/by-tier.js';

const scriptsWanted = Number(
  process.env.DIFFERENTIAL_SCRIPTS ?? byTier({ usual: 400, full: 20_000 }),
);
const firstSeed = Number(process.env.DIFFERENTIAL_SEED ?? 1);
/** With a hundred of them each. */
const fractionScripts = Math.ceil(scriptsWanted / 20);
const differencesMax = 20;
const version = redisVersion();

describe(`scripts do the same as in Redis ${version}`, () => {
  let redis: RedisProcess;
  let pipe: RespPipe;

  beforeAll(async () => {
    redis = await RedisProcess.start();
    pipe = await RespPipe.open(redis.port, 2);
  });
  afterAll(async () => {
    pipe?.close();
    await redis?.stop();
  });

  it(
    'generated ones',
    async () => {
      const all: string[] = [];
      const compared = compareScripts(pipe, firstSeed, firstSeed + scriptsWanted);
      for await (const { differences } of compared) {
        all.push(...differences);
        if (all.length >= differencesMax) break;
      }
      expect(all.join('\n\n')).toBe('');
    },
    60_000 + 50 * scriptsWanted,
  );

  it('fractions that they pass to commands', async () => {
    const differences: string[] = [];
    for (let seed = firstSeed; seed < firstSeed + fractionScripts; seed++) {
      differences.push(...(await compareFractions(pipe, seed)).differences);
    }
    expect(differences.slice(0, differencesMax)).toEqual([]);
  });
});
