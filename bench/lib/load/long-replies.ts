/** Loads with one long reply, which has all keys of their shape, or as many members of a value. */
type Words = readonly string[];

interface LongReply {
  /** Returns the command that stores one of the keys or members. Strings are always stored. */
  readonly write?: (name: string, value: string) => Words;
  readonly read: (names: Words) => readonly Words[];
}

const field = (name: string, value: string) => ['HSET', 'hash', name, value];

export const longReplies: Readonly<Record<string, LongReply>> = {
  MGET: { read: (names) => [['MGET', ...names]] },
  EXEC: { read: (names) => [['MULTI'], ...names.map((name) => ['GET', name]), ['EXEC']] },
  HMGET: { write: field, read: (names) => [['HMGET', 'hash', ...names]] },
  HGETALL: { write: field, read: () => [['HGETALL', 'hash']] },
  LRANGE: {
    write: (_, value) => ['RPUSH', 'list', value],
    read: () => [['LRANGE', 'list', '0', '-1']],
  },
  SMEMBERS: {
    write: (name, value) => ['SADD', 'set', name + value],
    read: () => [['SMEMBERS', 'set']],
  },
  ZRANGEBYSCORE: {
    write: (name, value) => ['ZADD', 'sorted', '1', name + value],
    read: () => [['ZRANGEBYSCORE', 'sorted', '-inf', '+inf']],
  },
  XRANGE: {
    write: (_, value) => ['XADD', 'stream', '*', 'field', value],
    read: () => [['XRANGE', 'stream', '-', '+']],
  },
  'JSON.MGET': {
    write: (name, text) => ['JSON.SET', `json:${name}`, '$', JSON.stringify({ text })],
    read: (names) => [['JSON.MGET', ...names.map((name) => `json:${name}`), '$']],
  },
};
