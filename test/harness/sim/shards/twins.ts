/**
 * Large values of each type get the same commands twice: in a slot that moves, and in one that
 * stays. All replies must be equal.
 */
import { SimFailure } from '../failure.js';
import { pick, type Random } from '../queues/queue-kinds.js';
import type { Command, Reply } from '../resp.js';
import type { RoutedClient, World } from './routed-client.js';
import { keptKey, movingSlots } from './shards-profile.js';

/** In these commands K is the key, M a long member, N a small number, and I a growing one. */
const kinds = [
  {
    fill: ['HSET K M I'],
    changes: ['HDEL K M M', 'HEXPIRE K 9999999 FIELDS 1 M', 'HPERSIST K FIELDS 2 M M'],
    reads: ['HGETALL K'],
  },
  {
    fill: ['ZADD K N M'],
    changes: ['ZREM K M', 'ZINCRBY K N M', 'ZREMRANGEBYRANK K N N'],
    reads: ['ZRANGE K 0 -1 WITHSCORES'],
  },
  { fill: ['SADD K M'], changes: ['SREM K M M', 'SADD K N'], reads: ['SORT_RO K ALPHA'] },
  {
    fill: ['RPUSH K M'],
    changes: ['LPOP K', 'LPUSH K M', 'LSET K N I', 'LREM K 0 M', 'LINSERT K AFTER M M'],
    reads: ['LRANGE K 0 -1'],
  },
  {
    fill: ['APPEND K I'],
    changes: ['SETRANGE K I M', 'SETBIT K I 1', 'SET K M'],
    reads: ['GET K'],
  },
  {
    fill: ['XADD K I f M', 'XGROUP CREATE K g 0'],
    changes: [
      'XREADGROUP GROUP g N COUNT 5 STREAMS K >',
      'XACK K g N N N',
      'XDEL K N',
      'XCLAIM K g N 0 N N JUSTID',
      'XGROUP CREATECONSUMER K g N',
      'XGROUP SETID K g N',
    ],
    reads: ['XRANGE K - +', 'XPENDING K g', 'XINFO GROUPS K'],
  },
  {
    fill: ['JSON.SET K $ {} NX', 'JSON.SET K $.M [I]'],
    changes: ['JSON.DEL K $.M', 'JSON.ARRAPPEND K $.M I'],
    reads: ['JSON.GET K'],
  },
];
type ValueKind = (typeof kinds)[number];

const members = 50;
const ofAnyKey = ['EXPIRE K 9999999', 'PERSIST K'];

/** Runs the lines, and returns a digest of each reply, so that a session can store it. */
const script = `local all = {}
  for _, line in ipairs(ARGV) do
    local words = {}
    for word in line:gmatch('%S+') do words[#words + 1] = word == 'K' and KEYS[1] or word end
    local reply = redis.pcall(unpack(words))
    if words[1] == 'XREADGROUP' and reply and reply[1] then reply = reply[1][2] end
    all[#all + 1] = type(reply) == 'table' and reply.err and 'error' or cjson.encode(reply)
  end
  return redis.sha1hex(table.concat(all))`;

export class Twin {
  private readonly client: RoutedClient;
  private readonly random: Random;
  private readonly kind: ValueKind;
  private readonly slot: number;
  private grown = 0;

  constructor(
    private readonly world: World,
    private readonly name: string,
  ) {
    this.client = world.newClient();
    this.random = this.client.random;
    this.kind = pick(this.random, kinds);
    this.slot = 1 + this.random(movingSlots);
  }

  async run(): Promise<void> {
    const { random, kind } = this;
    await this.change(Array.from({ length: members }, () => kind.fill).flat());
    while (!this.world.isEnding) {
      const line = pick(random, [...kind.fill, ...kind.changes, ...kind.changes, ...ofAnyKey]);
      await this.change(random(40) === 0 ? ['DEL K'] : [line]);
      if (random(10) === 0) await this.finish();
      await this.client.think();
    }
  }

  async finish(): Promise<void> {
    for (const line of this.kind.reads) {
      const read = (key: string) => line.split(' ').map((word) => (word === 'K' ? key : word));
      const guarded = (key: string): Command =>
        line.startsWith('X') ? ['EVAL_RO', script, '1', key, line] : read(key);
      await this.compare(line, (slot, key) => this.client.insist(slot, guarded(key)));
    }
  }

  private change(patterns: readonly string[]): Promise<void> {
    const lines = patterns.map((line) => line.replace(/\b[MNI]\b/g, (mark) => this.wordFor(mark)));
    return this.compare(lines[0]!, (slot, key) =>
      this.client.once(slot, [['EVAL', script, '1', key, ...lines]]),
    );
  }

  private wordFor(mark: string): string {
    if (mark === 'I') return String(++this.grown);
    const number = String(this.random(members));
    return mark === 'N' ? number : `m${number}`.padEnd(70, 'x');
  }

  private async compare(what: string, ask: (slot: number, key: string) => Promise<Reply>) {
    const moved = JSON.stringify(await ask(this.slot, keptKey(this.slot, this.name)));
    const stayed = JSON.stringify(await ask(0, keptKey(0, this.name)));
    this.world.count('comparisons');
    if (moved === stayed) return;
    throw new SimFailure('moved values', `${what} has another reply`, `${moved}\n${stayed}`);
  }
}
