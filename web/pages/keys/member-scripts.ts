/**
 * Scripts that change members only if they still are as the user saw them. Each runs as one
 * command, so no change of another client is lost.
 *
 * Arguments of all scripts: whether the key must be `present` or `absent`, and the TTL in ms of a
 * key that they create. Replies: `present` or `absent` if the key is not as required; `changed`,
 * with what was found instead; or `done`, with the previous TTL of the key, whether the key exists
 * now, and for lists the index and the element that follows a removed one.
 */
import type { CollectionType } from './member-kinds.js';

const begin = `
local key = KEYS[1]
local before = redis.call('EXISTS', key) == 1 and 'present' or 'absent'
if ARGV[1] ~= before then return {before} end
local ttl = redis.call('PTTL', key)
local index, follower
local function given(at) return ARGV[at] == '1' and ARGV[at + 1] end
`;

const end = `
if before == 'absent' and ARGV[2] ~= '' then redis.call('PEXPIRE', key, ARGV[2]) end
return {'done', ttl, redis.call('EXISTS', key), index, follower}
`;

/**
 * Seven arguments for each member: its name, the expected and the new value (each after a 1, or 0
 * for none), and the new and the expected TTL in ms. A TTL of 0 means none, and an empty one is
 * ignored. Only hash fields have TTLs, and the expected one may be off by two seconds.
 */
const members = `
for at = 3, #ARGV, 7 do
  local found = get(ARGV[at], given(at + 1))
  if found ~= given(at + 1) then return {'changed', found} end
  local expected = tonumber(ARGV[at + 6])
  if expected then
    local left = redis.call('HPTTL', key, 'FIELDS', 1, ARGV[at])[1]
    local isSame = (left < 0) == (expected == 0) and math.abs(left - expected) < 2000
    if not isSame then return {'changed', found} end
  end
end
for at = 3, #ARGV, 7 do set(ARGV[at], given(at + 3), ARGV[at + 5]) end
`;

const hash = `
local function get(name) return redis.call('HGET', key, name) end
local function set(name, value, ttl)
  if not value then return redis.call('HDEL', key, name) end
  local left = -1
  if get(name) then left = redis.call('HPTTL', key, 'FIELDS', 1, name)[1] end
  if ttl == '' then ttl = left == 0 and 1 or left end
  if get(name) ~= value then redis.call('HSET', key, name, value) end
  if tonumber(ttl) > 0 then redis.call('HPEXPIRE', key, ttl, 'FIELDS', 1, name)
  else redis.call('HPERSIST', key, 'FIELDS', 1, name) end
end
`;

const set = `
local function get(name) return redis.call('SISMEMBER', key, name) == 1 and '' end
local function set(name, value) redis.call(value and 'SADD' or 'SREM', key, name) end
`;

/** A score can be written in several ways. */
const zset = `
local function get(name, expected)
  local score = redis.call('ZSCORE', key, name)
  local number = score and expected and tonumber(score)
  return number and number == tonumber(expected) and expected or score
end
local function set(name, score)
  if score then redis.call('ZADD', key, score, name) else redis.call('ZREM', key, name) end
end
`;

/**
 * Arguments: what to do, the index, the element that must be there now, the new element, and a
 * unique text. This text marks the place for LREM and LINSERT, which find elements by their value.
 */
const list = `
local what, expected, element, mark = ARGV[3], given(5), ARGV[7], ARGV[8]
index = ARGV[4]
if what ~= 'first' and what ~= 'last' then
  local found = redis.call('LINDEX', key, index)
  if found ~= expected then return {'changed', found} end
end
if what == 'first' then
  redis.call('LPUSH', key, element)
  index = 0
elseif what == 'last' or (what == 'insert' and not expected) then
  index = redis.call('RPUSH', key, element) - 1
elseif what == 'set' then
  redis.call('LSET', key, index, element)
else
  redis.call('LSET', key, index, mark)
  if what == 'insert' then
    redis.call('LINSERT', key, 'BEFORE', mark, element)
    redis.call('LSET', key, index + 1, expected)
  else
    redis.call('LREM', key, 1, mark)
    follower = redis.call('LINDEX', key, index)
  end
end
`;

export const memberScripts: Readonly<Record<CollectionType, string>> = {
  hash: begin + hash + members + end,
  set: begin + set + members + end,
  zset: begin + zset + members + end,
  list: begin + list + end,
};
