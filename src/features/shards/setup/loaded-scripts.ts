/** Copies the loaded scripts to a new shard, because clients do not expect to load them again. */
import { specByName } from '../../../statemachine/api/commands.js';
import type { WriteSpec } from '../../../statemachine/api/specs.js';
import { shardLimits } from '../limits.js';
import type { ShardLog } from '../shard-log.js';

export async function loadScripts(log: ShardLog, sources: readonly string[]): Promise<void> {
  const load = specByName('script|load') as WriteSpec;
  for (let at = 0; at < sources.length; at += shardLimits.scriptsAtOnce) {
    const some = sources.slice(at, at + shardLimits.scriptsAtOnce);
    await Promise.all(some.map((code) => log.write(load, 'LOAD', Buffer.from(code, 'latin1'))));
  }
}
