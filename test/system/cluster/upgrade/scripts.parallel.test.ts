/** What a script does is the same on all nodes, so it depends on the level of the cluster. */
import { afterEach, expect, it } from 'vitest';
import { newestLevel } from '../../../../src/levels.js';
import { VersionedCluster } from './versions.js';

let cluster: VersionedCluster | null = null;
afterEach(() => cluster?.nodes.destroy());

const keepRest = `local function keep(life, ...)
  redis.call('MSET', unpack(arg))
  return arg.n
end
return keep(5000, 'arg', ARGV[1])`;
const keepFraction = "return redis.call('SET', 'fraction', 0.005)";
/** Stores whether the script knows a command that 0.2.0 does not have. */
const keepWhetherKnown = `local isKnown = pcall(redis.acl_check_cmd, 'SHOUT', 'k', 'v')
return redis.call('SET', 'known', tostring(isKnown))`;
const sample = "return redis.call('DEBUG', 'PROTOCOL', 'integer')";

it('scripts do what they did in 0.2.0 until the level of the cluster rises', async () => {
  cluster = await VersionedCluster.start('0.2.0', { set: ['follower-writes=forward'] });
  const { nodes } = cluster;
  const run = async (script: string) =>
    nodes.command(await nodes.leader(), 'EVAL', script, '0', 'x');
  const stored = async () => {
    const values = (await nodes.command('n3', 'MGET', 'arg', 'fraction', 'known')) as unknown[];
    return values.map(String);
  };
  const before = async () => {
    await expect(run(keepRest)).rejects.toThrow("nonexistent global variable 'arg'");
    await expect(run(sample)).rejects.toThrow('not allowed from script');
    expect(await run(keepFraction)).toBe('OK');
    expect(await run(keepWhetherKnown)).toBe('OK');
    expect(await stored()).toEqual(['null', '0.0050000000000000001', 'false']);
    await nodes.equalDigest();
  };
  await cluster.works(3);
  await before();
  await cluster.replaceAll('next');
  await before();
  // The level rises an hour later, or as soon as somebody asks for a command that needs it.
  expect(await nodes.command('n1', 'SHOUT', 'k', 'v')).toBe('OK');
  await cluster.works(newestLevel() + 1);
  expect([await run(keepRest), await run(sample)].map(Number)).toEqual([2, 12345]);
  expect(await run(keepFraction)).toBe('OK');
  expect(await run(keepWhetherKnown)).toBe('OK');
  expect(await stored()).toEqual(['x', '0.005', 'true']);
  await nodes.equalDigest();
}, 300_000);
