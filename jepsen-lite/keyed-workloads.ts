/**
 * Workloads whose operations each touch a single key, so the checker can verify them key by key.
 * Every written value is unique. Each key is retired after a limited number of operations, because
 * unknown outcomes accumulate and make a long history hard to check.
 */
import { afterErrorMs, type Client, outcomeOf, pause, type Result } from './client.js';
import type { Reply } from './connection.js';
import { Recorder } from './recorder.js';
import {
  closeAll,
  type MakeWorkload,
  makeClients,
  readEverywhere,
  type Workload,
  type WorkloadContext,
} from './workload.js';

const clientsPerWorkload = 5;
const activeKeys = 2;
/** Maximum number of attempts in `untilAnswered`, which is enough to outlast any fault. */
const triesMax = 1000;

interface Key {
  readonly name: string;
  uses: number;
  /** A recent value of the key. */
  seen: string | null;
}

class Keys {
  readonly all: Key[] = [];
  private readonly active: Key[] = [];

  constructor(
    private readonly prefix: string,
    private readonly context: WorkloadContext,
    private readonly usesMax: number,
  ) {
    for (let at = 0; at < activeKeys; at++) this.active.push(this.fresh());
  }

  pick(): Key {
    const at = this.context.random.next() % activeKeys;
    if (this.active[at]!.uses >= this.usesMax) this.active[at] = this.fresh();
    const key = this.active[at]!;
    key.uses++;
    return key;
  }

  private fresh(): Key {
    const name = `${this.prefix}:${this.context.phase}:${this.all.length}`;
    const key: Key = { name, uses: 0, seen: null };
    this.all.push(key);
    return key;
  }
}

/** Runs one operation. `dice` is a random number from 0 to 99, and `unique` is an unused value. */
type Step = (client: Client, key: Key, dice: number, unique: string) => Promise<unknown>;

interface KeyedOptions {
  /**
   * False if keys can change without a write, as they do when they expire. The workload's own
   * clients then do the final reads, instead of a new client on every node.
   */
  readonly settles?: boolean;
  /** Reads a key. The default is GET. */
  readonly readKey?: (client: Client, key: Key) => Promise<unknown>;
}

/** Defines a workload. `usesMax` is the number of operations after which a key is retired. */
function keyed(
  name: string,
  usesMax: number,
  makeStep: (context: WorkloadContext) => Step,
  { settles = true, readKey = read }: KeyedOptions = {},
) {
  return (context: WorkloadContext): Workload => {
    const keys = new Keys(name, context, usesMax);
    const clients = makeClients(context, clientsPerWorkload);
    const step = makeStep(context);
    let written = 0;
    const next = (client: Client) => async () => {
      const key = keys.pick();
      await step(client, key, context.random.next() % 100, `v${written++}`);
    };
    return {
      name,
      steps: clients.map(next),
      finish: async () => {
        const look = async (client: Client) => {
          for (const key of keys.all) await readKey(client, key);
        };
        if (settles) await readEverywhere(context, look);
        else await Promise.all(clients.map(look));
      },
      close: () => closeAll(clients),
    };
  };
}

async function read(client: Client, key: Key): Promise<void> {
  const result = await client.reader.command(key.name, 'read', undefined, ['GET', key.name]);
  if (result?.st === 'ok' && typeof result.r === 'string') key.seen = result.r;
}

async function write(client: Client, key: Key, value: string): Promise<void> {
  key.seen = value;
  await client.command(key.name, 'write', value, ['SET', key.name, value]);
}

/**
 * Compares and sets with WATCH, GET, MULTI, SET and EXEC. Only EXEC can write the key, so after an
 * error in an earlier round trip, the operation has certainly failed.
 */
function compareAndSet(client: Client, key: Key, from: string, to: string) {
  return client.operation(key.name, 'cas', [from, to], async (exchange) => {
    const looked = await exchange(['WATCH', key.name], ['GET', key.name]);
    if (looked.kind !== 'done') return { st: 'fail' };
    if (looked.replies[1] !== from) {
      const undone = await exchange(['UNWATCH']);
      return undone.kind === 'done' ? { st: 'ok', r: false } : { st: 'fail' };
    }
    const set = await exchange(['MULTI'], ['SET', key.name, to], ['EXEC']);
    if (set.kind !== 'done') return outcomeOf(set);
    // A null reply means that another client changed the key and EXEC was aborted. That reveals
    // nothing about the key's value, so the operation counts as failed.
    return set.replies[2] === null ? { st: 'fail' } : { st: 'ok', r: true };
  });
}

export const register = keyed('register', 100, () => async (client, key, dice, unique) => {
  if (dice < 45) return read(client, key);
  if (dice < 70 || key.seen === null) return write(client, key, unique);
  return compareAndSet(client, key, key.seen, unique);
});

export const counter = keyed('counter', 80, () => async (client, key, dice) => {
  if (dice < 30) return read(client, key);
  const delta = 1 + (dice % 3);
  return client.command(key.name, 'incr', delta, ['INCRBY', key.name, String(delta)]);
});

/** Resends a command until it succeeds. Returns null after `triesMax` attempts. */
async function untilAnswered(client: Client, words: readonly string[]): Promise<Reply | null> {
  for (let tries = 0; tries < triesMax; tries++) {
    if (!(await client.connect())) continue;
    const outcome = await client.exchange([words]);
    if (outcome.kind === 'done') return outcome.replies[0]!;
    await pause(afterErrorMs);
  }
  return null;
}

/** Like `counter`, but each write is numbered with TGCACHE ONCE and resent until it is answered. */
export const once = keyed('once', 80, () => {
  const sessions = new WeakMap<Client, { readonly name: string; number: number }>();
  return async (client, key, dice) => {
    if (dice < 30) return read(client, key);
    if (!sessions.has(client)) {
      const name = await untilAnswered(client, ['TGCACHE', 'SESSION']);
      if (name === null) return;
      sessions.set(client, { name: String(name), number: 0 });
    }
    const session = sessions.get(client)!;
    const attempt = ['TGCACHE', 'ONCE', session.name, String(++session.number)];
    const delta = 1 + (dice % 3);
    return client.operation(key.name, 'incr', delta, async () => {
      const sum = await untilAnswered(client, [...attempt, 'INCRBY', key.name, String(delta)]);
      return sum === null ? { st: 'unknown' } : { st: 'ok', r: sum };
    });
  };
});

export const setIfAbsent = keyed('set-if-absent', 80, () => async (client, key, dice, unique) => {
  const { name } = key;
  if (dice < 25) return read(client, key);
  if (dice < 60) {
    // This converts the reply to the result that the history records.
    const isSet = (reply: unknown) => reply === 'OK';
    return client.command(name, 'setnx', unique, ['SET', name, unique, 'NX'], isSet);
  }
  if (dice < 80) return client.command(name, 'del', undefined, ['DEL', name]);
  if (dice < 90) return client.command(name, 'getset', unique, ['SET', name, unique, 'GET']);
  return client.command(name, 'getdel', undefined, ['GETDEL', name]);
});

export const append = keyed('append', 60, () => async (client, key, dice, unique) => {
  if (dice < 40) return read(client, key);
  return client.command(key.name, 'sappend', `,${unique}`, ['APPEND', key.name, `,${unique}`]);
});

/** Reads the whole list, which exposes any lost, duplicated or reordered element. */
const readList = (client: Client, { name }: Key) =>
  client.reader.command(name, 'lread', undefined, ['LRANGE', name, '0', '-1']);

export const list = keyed(
  'list',
  60,
  () => async (client, key, dice, unique) => {
    if (dice < 40) return readList(client, key);
    return client.command(key.name, 'append', unique, ['RPUSH', key.name, unique]);
  },
  { readKey: readList },
);

/**
 * Creates a counter workload whose counter is a sorted set member's score or a hash field. `add`
 * may also insert the unique value `other`, so that the collection changes around the counter.
 */
function countsWithin(
  name: string,
  add: (key: string, delta: string, other: string) => readonly string[],
  get: (key: string) => readonly string[],
) {
  const readKey = (client: Client, key: Key) =>
    client.reader.command(key.name, 'read', undefined, get(key.name));
  const step: Step = async (client, key, dice, unique) => {
    if (dice < 30) return readKey(client, key);
    const delta = 1 + (dice % 3);
    const words = add(key.name, String(delta), unique);
    return client.command(key.name, 'incr', delta, words, (reply) => Number(reply));
  };
  return keyed(name, 80, () => step, { readKey });
}

/** Also adds a new member each time, so that the sorted set's tree grows beyond a single node. */
const addScore = `
  redis.call('ZADD', KEYS[1], #ARGV[2], ARGV[2])
  return redis.call('ZINCRBY', KEYS[1], ARGV[1], 'count')`;

export const score = countsWithin(
  'score',
  (key, delta, other) => ['EVAL', addScore, '1', key, delta, other.repeat(10)],
  (key) => ['ZSCORE', key, 'count'],
);

export const field = countsWithin(
  'field',
  (key, delta) => ['HINCRBY', key, 'count', delta],
  (key) => ['HGET', key, 'count'],
);

/**
 * The tolerances for a key's expiry. The clock that timestamps log entries may run up to 1% fast or
 * slow (`slew`), and a write gets its timestamp between its call and its return. Beyond that, a key
 * may expire at most `earlyMs` early or `lateMs` late. Of `earlyMs`, 1 ms is for rounding, and the
 * rest is for the difference between the nodes' clocks when the leader changes.
 */
const slew = 0.01;
const earlyMs = 5;
const lateMs = 50;
/**
 * After a failed write, the clients only read until this many reads have succeeded. Keys expire by
 * the timestamp of the newest log entry, which falls behind during an outage. A write would update
 * it, and so hide a bug that returns expired keys in the meantime.
 */
const readsAfterError = 30;

const getScript = "return redis.call('GET', KEYS[1])";

/**
 * Reads a key in one of six ways. Commands that could write use the client that follows redirects
 * to the leader.
 */
function readSomehow(client: Client, { name }: Key, dice: number): Promise<Result | null> {
  const { reader } = client;
  const get = ['GET', name];
  // `place` is the index of the command whose reply contains the key's value.
  const by = (asked: Client, place: number, ...commands: readonly (readonly string[])[]) =>
    asked.operation(name, 'read', undefined, async (exchange) => {
      const read = await exchange(...commands);
      if (read.kind !== 'done') return outcomeOf(read);
      return { st: 'ok', r: [read.replies[place]].flat()[0] };
    });
  switch (dice % 6) {
    case 0:
      return by(reader, 0, ['EVAL_RO', getScript, '1', name]);
    case 1:
      return by(client, 0, ['EVAL', getScript, '1', name]);
    case 2:
      return by(reader, 2, ['MULTI'], get, ['EXEC']);
    case 3:
      return by(client, 1, ['WATCH', name], get, ['UNWATCH']);
    case 4:
      return reader.operation(name, 'read', undefined, () => reader.httpGet(name));
    default:
      return by(reader, 0, get);
  }
}

/**
 * The `ttl` workload. Each write with a TTL also adds an `expire` operation to the history, whose
 * call and return are the earliest and latest times at which the value may expire.
 */
export const timeToLive: MakeWorkload = (context) => {
  const { history, random } = context;
  /** When each value expires, as measured by the client that wrote it. */
  const ends = new Map<unknown, { readonly atNs: number; readonly lifeMs: number }>();
  let readsLeft = 0;
  const step: Step = async (client, key, dice, unique) => {
    const { name } = key;
    if (dice < 75 || readsLeft > 0) {
      const read = await readSomehow(client, key, dice);
      if (read?.st === 'ok') readsLeft--;
      return;
    }
    if (dice < 80) return write(client, key, unique);
    const lifeMs = 50 + (random.next() % 1500);
    const from = Recorder.now();
    const words = ['SET', name, unique, 'PX', String(lifeMs)];
    const result = await client.command(name, 'write', unique, words);
    if (result?.st !== 'ok') readsLeft = readsAfterError;
    if (result === null || result.st === 'fail') return;
    const answered = Recorder.now();
    if (result.st === 'ok') ends.set(unique, { atNs: answered + lifeMs * 1e6, lifeMs });
    const call = from + Math.round((lifeMs * (1 - slew) - earlyMs) * 1e6);
    const ret = answered + Math.round((lifeMs * (1 + slew) + lateMs) * 1e6);
    const { st } = result;
    history.add({ p: history.newProcess(), k: name, f: 'expire', a: unique, call, ret, st });
  };
  /** Returns the reads that were sent after the expiry of the value that they returned. */
  const lateReads = () =>
    history.operations.flatMap(({ k, f, call, r }) => {
      const end = f === 'read' && k.startsWith('ttl:') ? ends.get(r) : undefined;
      if (end === undefined || call <= end.atNs) return [];
      return [{ k, r, ms: (call - end.atNs) / 1e6, msMax: end.lifeMs * slew + lateMs }];
    });
  return {
    ...keyed('ttl', 40, () => step, { settles: false })(context),
    check: async () =>
      lateReads()
        .filter(({ ms, msMax }) => ms > msMax)
        .map(({ k, r, ms }) => `${k}: ${r} was read ${Math.round(ms)} ms after its end`),
    measurements: () => {
      const worstMs = Math.max(0, ...lateReads().map(({ ms }) => ms));
      return [`keys read at most ${Math.round(worstMs)} ms after their end`];
    },
  };
};
