/**
 * A key that one client writes, one command after the other. So its state is known after each
 * answer. Values contain increasing numbers, which show the order of the changes.
 */
export const kinds = ['string', 'hash', 'set', 'sorted', 'list'] as const;
export type Kind = (typeof kinds)[number];

/** The contents of a key: its members, each with its value. Elements of a list have their place. */
export type Contents = ReadonlyMap<string, string>;

export interface Change {
  readonly words: readonly string[];
  readonly next: Contents;
}

const none: Contents = new Map();
const membersMax = 12;
const longMs = 10_000_000;

export class Register {
  contents = none;
  /** What the key contains if the last command, whose result is unknown, has taken effect. */
  possible: Contents | null = null;
  /** Whether writes may be lost: another home was forced, the keys were flushed or evicted. */
  isExcused: boolean;
  /** Whether a cluster has left the line, and may join it again through one that is behind. */
  mayGoBack = false;
  private written = 0;

  constructor(
    readonly key: string,
    readonly kind: Kind,
    isExcused: boolean,
    private readonly random: (bound: number) => number,
  ) {
    this.isExcused = isExcused;
  }

  /** The number in the last value that was written. */
  get count(): number {
    return this.written;
  }

  change(): Change {
    const { key, contents, random } = this;
    const chance = random(24);
    if (chance === 0) return { words: ['DEL', key], next: none };
    if (chance === 1) {
      return { words: ['PEXPIRE', key, String(longMs + random(1000))], next: contents };
    }
    if (chance === 2) return { words: ['PERSIST', key], next: contents };
    if (chance === 3 && this.kind === 'hash') {
      const words = ['HPEXPIRE', key, String(longMs), 'FIELDS', '1', 'm0'];
      return { words, next: contents };
    }
    const value = `${++this.written}${'.'.repeat(random(4) === 0 ? 60 : 0)}`;
    if (this.kind === 'string') return { words: ['SET', key, value], next: new Map([['', value]]) };
    if (this.kind === 'list') return this.changeList(value);
    return random(3) === 0 ? this.remove() : this.add(value);
  }

  private get someMembers(): readonly string[] {
    const count = this.random(4) === 0 ? membersMax : 1 + this.random(3);
    const first = this.random(membersMax);
    return Array.from({ length: count }, (_, at) => `m${(first + at) % membersMax}`);
  }

  private add(value: string): Change {
    const { key, kind, contents } = this;
    const members = this.someMembers;
    const held = kind === 'hash' ? value : kind === 'sorted' ? String(this.written) : '';
    const next = new Map([...contents, ...members.map((member) => [member, held] as const)]);
    if (kind === 'set') return { words: ['SADD', key, ...members], next };
    const pairs = members.flatMap((member) => (kind === 'hash' ? [member, held] : [held, member]));
    return { words: [kind === 'hash' ? 'HSET' : 'ZADD', key, ...pairs], next };
  }

  private remove(): Change {
    const members = this.someMembers;
    const next = new Map([...this.contents].filter(([member]) => !members.includes(member)));
    const name = { hash: 'HDEL', set: 'SREM', sorted: 'ZREM' }[this.kind as 'hash'];
    return { words: [name, this.key, ...members], next };
  }

  private changeList(value: string): Change {
    const { key, contents } = this;
    const elements = [...contents.values()];
    if (this.random(4) === 0) {
      return { words: ['LTRIM', key, '-5', '-1'], next: listOf(elements.slice(-5)) };
    }
    return { words: ['RPUSH', key, value], next: listOf([...elements, value]) };
  }

  /** The command that reads the whole key. */
  get reading(): readonly string[] {
    const { key } = this;
    return {
      string: ['GET', key],
      hash: ['HGETALL', key],
      set: ['SMEMBERS', key],
      sorted: ['ZRANGE', key, '0', '-1', 'WITHSCORES'],
      list: ['LRANGE', key, '0', '-1'],
    }[this.kind];
  }

  /** Returns a description of the fault if the key cannot contain this; otherwise null. */
  fault(reply: string | null | readonly string[]): string | null {
    const found = textOf(this.contentsOf(reply));
    const expected = [this.contents, this.possible ?? this.contents].map(textOf);
    if (expected.includes(found)) return null;
    return `${this.key} contains ${found}, not ${[...new Set(expected)].join(' or ')}`;
  }

  private contentsOf(reply: string | null | readonly string[]): Contents {
    if (reply === null) return none;
    if (typeof reply === 'string') return new Map([['', reply]]);
    if (this.kind === 'list') return listOf(reply);
    if (this.kind === 'set') return new Map(reply.map((member) => [member, '']));
    return new Map(
      reply.flatMap((member, at) => (at % 2 === 0 ? [[member, reply[at + 1]!] as const] : [])),
    );
  }
}

function listOf(elements: readonly string[]): Contents {
  return new Map(elements.map((element, place) => [String(place).padStart(6, '0'), element]));
}

function textOf(contents: Contents): string {
  return (
    [...contents]
      .map((pair) => pair.join('='))
      .sort()
      .join(' ') || 'nothing'
  );
}
