/**
 * A cluster in this process, for tests in which answers arrive late, in another order or never. All
 * nodes share one keyspace and one log. Each node can be paused or can delay its answers.
 */
import { vi } from 'vitest';
import {
  type Address,
  type Argument,
  type Command,
  type Driver,
  type OwnConnection,
  ownNode,
  type Reply,
} from '../../src/client/driver/driver.js';

/** Stops the clock. Time passes only when a test advances it, until `vi.useRealTimers()`. */
export function takeTheClock(): void {
  vi.useFakeTimers({
    toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance', 'Date'],
  });
}

interface Change {
  readonly index: number;
  readonly event: string;
  /** The changed key, or null if all keys were deleted. */
  readonly key: string | null;
  readonly value: Buffer | null;
}

/** Keys of the state in one answer: few, so that changes come between them. */
const pageKeys = 2;

export class ScriptedNode {
  /** The requests that wait while the node is paused. Null if it is running. */
  private standing: (() => void)[] | null = null;
  /** The answers that wait while the connection hangs. Null if it works. */
  private held: (() => void)[] | null = null;
  readonly connections = new Set<Connection>();

  constructor(readonly address: Address) {}

  pause(): void {
    this.standing ??= [];
  }

  resume(): void {
    const { standing } = this;
    this.standing = null;
    for (const go of standing ?? []) go();
  }

  holdAnswers(): void {
    this.held ??= [];
  }

  giveAnswers(): void {
    const { held } = this;
    this.held = null;
    for (const give of held ?? []) give();
  }

  /** Closes all connections, as when the process ends and is replaced at once. */
  cut(): void {
    for (const connection of [...this.connections]) connection.close();
  }

  async asked(): Promise<void> {
    const { standing } = this;
    if (standing !== null) await new Promise<void>((resolve) => standing.push(resolve));
  }

  async answered(): Promise<void> {
    const { held } = this;
    if (held !== null) await new Promise<void>((resolve) => held.push(resolve));
  }
}

class Connection implements OwnConnection {
  private end: (error: Error) => void = () => {};
  private readonly ended = new Promise<never>((_, reject) => {
    this.end = reject;
  });
  private node: ScriptedNode | null = null;

  constructor(
    private readonly cluster: ScriptedCluster,
    private readonly address: Address,
  ) {
    this.ended.catch(() => {});
  }

  async send(command: Command): Promise<Reply> {
    const node = this.nodeFor(command);
    const run = async () => {
      await node.asked();
      try {
        return await this.cluster.run(command);
      } finally {
        await node.answered();
      }
    };
    return Promise.race([run(), this.ended]);
  }

  /** The first command shows whether this is the connection of a feed. */
  private nodeFor([name]: Command): ScriptedNode {
    const { home, clientNode, nodes } = this.cluster;
    const first = name === 'XREAD' ? home : clientNode;
    const isOwn = this.address === ownNode;
    this.node ??= isOwn ? first : nodes.find(({ address }) => address.port === this.address.port)!;
    this.node.connections.add(this);
    return this.node;
  }

  close(): void {
    this.node?.connections.delete(this);
    this.end(new Error('the connection ended'));
  }
}

export class ScriptedCluster {
  readonly data = new Map<string, Buffer>();
  /** The keys by slot. A key never changes its slot. */
  private readonly slots: string[] = [];
  readonly commands: string[][] = [];
  /**
   * The values of each key with the time from which they were valid. Null means that there was no
   * value.
   */
  readonly history: {
    readonly key: string;
    readonly value: string | null;
    readonly atMs: number;
  }[] = [];
  private changes: Change[] = [];
  private index = 1;
  private readonly answers = new Map<string, Promise<Reply>>();
  private sessions = 0;
  private wake = new Set<() => void>();
  /** The log index up to which changes are no longer available. */
  private forgottenIndex = 0;
  readonly home = new ScriptedNode({ host: 'home', port: 1 });
  readonly nodes = [1, 2].map((port) => new ScriptedNode({ host: 'other', port }));

  /** As a client that is connected to the first node. */
  readonly driver: Driver = {
    isSafe: false,
    isOpen: true,
    timeoutMs: null,
    keyPrefix: '',
    addresses: () => [],
    send: () => Promise.reject(new Error('the client of the application is not used')),
    open: (address) => new Connection(this, address),
  };
  /**
   * The first node as commands reach it. Feeds reach it as `home`, so that a test can delay one of
   * them and not the other.
   */
  readonly clientNode = new ScriptedNode({ host: 'client', port: 1 });

  count(name: string): number {
    return this.commands.filter(([first]) => first === name).length;
  }

  /** Writes a key as another client. */
  put(key: string, value: unknown): void {
    this.change('set', key, Buffer.from(JSON.stringify(value)));
  }

  remove(key: string, event = 'del'): void {
    this.change(event, key, null);
  }

  flush(): void {
    this.change('flushall', null, null);
  }

  /** Discards all changes so far. A feed that continues from before gets the error TOOOLD. */
  forgetChanges(): void {
    this.forgottenIndex = ++this.index;
    this.changes = [];
  }

  private change(event: string, key: string | null, value: Buffer | null): void {
    this.index++;
    for (const each of key === null ? this.data.keys() : [key]) {
      const atMs = performance.now();
      this.history.push({ key: each, value: value?.toString() ?? null, atMs });
    }
    if (key === null) this.data.clear();
    else if (value === null) this.data.delete(key);
    else {
      if (!this.slots.includes(key)) this.slots.push(key);
      this.data.set(key, value);
    }
    this.changes.push({ index: this.index, event, key, value });
    for (const wake of this.wake) wake();
  }

  async run(command: Command): Promise<Reply> {
    const words = command.map(String);
    this.commands.push(words);
    const [name, first = '', ...rest] = words;
    if (name === 'XREAD') return this.xread(words);
    if (name === 'TGCACHE' && first === 'GET') {
      return [Buffer.from(String(this.index)), ...rest.map((key) => this.data.get(key) ?? null)];
    }
    if (name === 'TGCACHE' && first === 'NEAR') return 'OK';
    if (name === 'TGCACHE' && first === 'SESSION') return Buffer.from(`session ${++this.sessions}`);
    if (name === 'TGCACHE' && first === 'ONCE')
      return this.once(rest.slice(0, 2).join(), command.slice(4));
    if (name === 'SET') return this.set(first, command[2]!, rest.slice(1));
    if (name === 'DEL') return this.delete([first, ...rest]);
    if (name === 'CLUSTER') return this.clusterSlots();
    throw new Error(`ERR unknown command '${name}'`);
  }

  /** The first answer to that attempt. */
  private once(attempt: string, command: Command): Promise<Reply> {
    const answer = this.answers.get(attempt) ?? this.run(command);
    this.answers.set(attempt, answer);
    return answer;
  }

  private set(key: string, value: Argument, options: readonly string[]): Reply {
    const before = this.data.get(key) ?? null;
    if (!options.includes('NX') || before === null) this.change('set', key, Buffer.from(value));
    return options.includes('GET') ? before : 'OK';
  }

  private delete(keys: readonly string[]): number {
    const there = keys.filter((key) => this.data.has(key));
    for (const key of there) this.remove(key);
    return there.length;
  }

  private clusterSlots(): Reply {
    const nodes = this.nodes.map(({ address: { host, port } }) => [Buffer.from(host), port]);
    return [[0, 16383, ...nodes]];
  }

  // The feed. An ID in the middle of the state has the next slot before its last ten digits.

  private async xread(words: readonly string[]): Promise<Reply> {
    const block = words.indexOf('BLOCK');
    const [stream, id] = words.slice(words.indexOf('STREAMS') + 1) as [string, string];
    const [, kind, prefix] = /^tgcache:(changes|changed-keys):(.*)$/.exec(stream)!;
    const [first = '', second = ''] = id === '$' ? [String(this.index)] : id.split('-');
    const from = id === '0' ? this.index : Number(first);
    const given = id === '0' ? 0 : second.length > 10 ? Number(second.slice(0, -10)) : null;
    const refuse = () => {
      if (from < this.forgottenIndex) throw new Error('TOOOLD begin again with 0');
    };
    refuse();
    const behind = () => this.changes.filter(({ index }) => index > from);
    if (block >= 0 && given === null && behind().length === 0) {
      await this.changeWithin(Number(words[block + 1]));
      refuse();
    }
    const entries = behind()
      .filter(({ key }) => key === null || key.startsWith(prefix!))
      .map((change) => entry(`${change.index}-1`, fieldsOf(change, kind === 'changes')));
    return [[Buffer.from(stream), [...entries, ...this.page(given, prefix!)]]];
  }

  /** Keys as they are now, from a slot on, and a mark if there are no more. */
  private page(from: number | null, prefix: string): Reply[] {
    const keys: Reply[] = [];
    let slot = from ?? this.slots.length;
    for (; slot < this.slots.length && keys.length < pageKeys; slot++) {
      const key = this.slots[slot]!;
      const value = this.data.get(key);
      if (value === undefined || !key.startsWith(prefix)) continue;
      const id = `${this.index}-${slot + 1}${'5000000'.padStart(10, '0')}`;
      keys.push(entry(id, { key, value }));
    }
    const isWhole = slot === this.slots.length;
    return isWhole ? [...keys, entry(`${this.index}-5000000`, { event: 'mark' })] : keys;
  }

  private changeWithin(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        clearTimeout(timer);
        this.wake.delete(end);
        resolve();
      };
      const timer = setTimeout(end, ms);
      this.wake.add(end);
    });
  }
}

function fieldsOf({ event, key, value }: Change, hasValues: boolean): Record<string, Argument> {
  return {
    event,
    ...(key !== null && { key }),
    ...(hasValues && value !== null && { value }),
    later: 'a field of another release',
  };
}

function entry(id: string, fields: Record<string, Argument>): Reply {
  return [
    Buffer.from(id),
    Object.entries(fields)
      .flat()
      .map((each) => Buffer.from(each)),
  ];
}
