/**
 * Checks whether a migration's target can take this shard's keys unchanged, by comparing the two
 * shards' levels, clocks and settings. The target's side of these requests is here too.
 */

import type { Server } from '../../../server/server.js';
import { comparable } from '../../../settings/shard-settings.js';
import { policySetting } from '../../../statemachine/api/admission.js';
import { raiseLevelSpec } from '../../../statemachine/api/commands.js';
import { indexBytesSetting } from '../../../statemachine/api/entries.js';
import { allSlots } from '../../../statemachine/api/shards.js';
import { shardLimits } from '../limits.js';
import type { ShardHandlers, Space, TargetFacts } from '../peers/methods.js';
import type { PeerConnection } from '../peers/peer-connections.js';
import { expected, ShardError, type ShardLog } from '../shard-log.js';
import { measureSlots, sumOver } from './slot-sizes.js';

/** A permanent failure, which ends the migration instead of causing a retry. */
export class MoveFailure extends ShardError {}

type SpaceParts = Pick<Server, 'group' | 'sharedSettings' | 'extensions' | 'report'>;
type FactsParts = SpaceParts & Pick<Server, 'live' | 'settings'>;

/** Space to allow for the other arguments of the command that carries a batch. */
const batchHeadBytesMax = 1024;
const equalSettings = [
  'databases',
  'evict-prefixes',
  'evictable-queues',
  'keep-prefixes',
  policySetting,
];
const upgradeFirst = 'upgrade all its nodes first, and send it TGCACHE RAISE-LEVEL';

const lowerLevel = (remedy: string) =>
  new MoveFailure(`ERR the target works at a lower level: ${remedy}`);

/** Returns the space that is left if this many bytes and keys are in use. */
function spaceBeside(parts: SpaceParts, bytes: number, keys: number): Space {
  const { group, sharedSettings, report } = parts;
  const maxmemory = Number(sharedSettings.clusterSetting('maxmemory'));
  const { maxkeys } = group.keyspace();
  return {
    freeBytes: maxmemory === 0 ? null : Math.max(0, report.memory.usedBytesMax - bytes),
    freeKeys: maxkeys === 0 ? null : Math.max(0, maxkeys - keys),
  };
}

export function freeSpace(parts: SpaceParts): Space {
  const { usedBytes, size } = parts.group.keyspace();
  // The size that the leader has logged lags behind the indexes' growth, so use their current size
  // if it is larger.
  const reserved = Number(parts.sharedSettings.clusterSetting(indexBytesSetting));
  return spaceBeside(parts, usedBytes + Math.max(reserved, parts.extensions.usedBytes), size);
}

async function spaceAfterEviction(parts: SpaceParts & Pick<Server, 'clock'>): Promise<Space> {
  const { protectedBytes, protectedKeys } = await measureSlots(parts);
  return spaceBeside(parts, sumOver(protectedBytes, allSlots), sumOver(protectedKeys, allSlots));
}

/**
 * Returns the highest level that all nodes support, ignoring those that haven't reported theirs.
 */
function supportedLevel({ group }: Pick<Server, 'group'>): number {
  return Math.min(...group.nodes().flatMap(({ level }) => level ?? []));
}

export function factsAsTarget(parts: FactsParts): TargetFacts {
  const { group, sharedSettings, live, settings } = parts;
  const { wallAheadMs, level, policy } = group.keyspace();
  // The other policies are stored under the name of one that may evict the same keys.
  const settingOf = (name: string) =>
    name === policySetting && policy === 'reloadable-tlru'
      ? policy
      : (sharedSettings.clusterSetting(name) ?? '');
  return {
    ...freeSpace(parts),
    batchBytesMax: Math.min(live.bulkBytesMax, live.queryBytesMax - batchHeadBytesMax),
    level,
    wallAheadMs,
    unixMs: group.clockMs + wallAheadMs,
    supportedLevel: supportedLevel(parts),
    unreported: group.nodes().flatMap(({ id, level }) => (level === null ? id : [])),
    holdsLevel: settings.redisValue('auto-raise-level') === 'no',
    settings: equalSettings.map((name) => [name, settingOf(name)]),
  };
}

/** The target's clock is at most `behindMs` behind this shard's clock. */
export type CheckedTarget = TargetFacts & { readonly behindMs: number };

/**
 * Throws a MoveFailure if the keys wouldn't arrive unchanged. It doesn't raise the target's level.
 */
export async function checkTarget(
  parts: FactsParts,
  target: PeerConnection,
): Promise<CheckedTarget> {
  const beforeMs = factsAsTarget(parts).unixMs;
  const facts = await target.ask('target', null);
  const own = factsAsTarget(parts);
  if (facts.level < own.level) {
    if (facts.supportedLevel < own.level) throw lowerLevel(upgradeFirst);
    if (facts.holdsLevel)
      throw lowerLevel('auto-raise-level is no, so send it TGCACHE RAISE-LEVEL');
    if (facts.unreported.length > 0) {
      throw new ShardError(
        'TRYAGAIN the target works at a lower level, and not all its nodes have reported their ' +
          `version: start or remove ${facts.unreported.join(', ')}`,
      );
    }
  }
  // The target read its clock between our two readings, so the clocks differ by at least this much.
  const apartMs = Math.round(Math.max(beforeMs - facts.unixMs, facts.unixMs - own.unixMs));
  if (apartMs > shardLimits.clockDifferenceMsMax) {
    throw new MoveFailure(
      `ERR the clocks of the two shards differ by ${apartMs} ms, which would change TTLs: ` +
        'synchronize them',
    );
  }
  for (const [name, value] of own.settings) {
    const other = new Map(facts.settings).get(name) ?? '';
    if (comparable(name, other) === comparable(name, value)) continue;
    throw new MoveFailure(
      `ERR ${name} is '${value}' in the source and '${other}' in the target: make them equal`,
    );
  }
  return { ...facts, behindMs: own.unixMs - facts.unixMs };
}

/**
 * Asks the target to raise its level to this shard's, and throws if it can't. The target can't be
 * downgraded afterwards, so call this only once every target has passed all checks.
 */
export async function matchLevel(
  { group }: Pick<Server, 'group'>,
  target: PeerConnection,
): Promise<void> {
  const { level } = group;
  await target.ask('reachLevel', level, shardLimits.shardWriteMs).catch((cause: unknown) => {
    const { code, reason } = expected(cause);
    throw code === 'ERR' ? lowerLevel(reason) : cause;
  });
}

/**
 * Raises this shard's level at a source's request. It would rise in the same way if a client sent a
 * command that needs the higher level.
 */
async function reachLevel(
  parts: Pick<Server, 'group'>,
  log: ShardLog,
  wanted: number,
): Promise<true> {
  if (!Number.isInteger(wanted)) throw new ShardError('ERR a level must be a whole number');
  if (parts.group.level >= wanted) return true;
  // `supportedLevel` includes this node, which must not log a level that it doesn't support.
  if (supportedLevel(parts) < wanted) throw new ShardError(`ERR ${upgradeFirst}`);
  await log.write(raiseLevelSpec, String(wanted));
  return true;
}

/** Handlers for the requests that a source may send after it has read this target's facts. */
export function targetAnswers(server: Server, log: ShardLog) {
  return {
    spaceAfterEviction: () => spaceAfterEviction(server),
    reachLevel: (level) => reachLevel(server, log, level),
  } satisfies Partial<ShardHandlers>;
}
