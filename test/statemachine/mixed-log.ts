/**
 * Creates a log that sends every command in the table in each possible way: alone, in a session, in
 * a transaction and from scripts, also by restricted users. The cluster has links for the first
 * half of the log, and is a shard for the second.
 */
import { Level } from '../../src/levels.js';
import type { Args } from '../../src/resp/args.js';
import { arityFits } from '../../src/server/command-table.js';
import { execSpec, scriptAsUser, TransactionBuilder } from '../../src/statemachine/api/commands.js';
import {
  BatchWriter,
  encodeLevel,
  encodePulse,
  encodeSettings,
} from '../../src/statemachine/entries/batch-format.js';
import { allParts } from '../../src/statemachine/machine/parts.js';
import { homePrefix, homeText } from '../../src/statemachine/parts/links/homes.js';
import { newsOf, type Shard } from '../../src/statemachine/parts/shards/shard-state.js';
import {
  fullName,
  type KeyspaceSpec,
  neededLevel,
} from '../../src/statemachine/specs/command-spec.js';
import { readingLibrary, sampleOf, tableSpecs } from './command-samples.js';
import { type Observation, probingScript, type Replica } from './replicas.js';
import { argsOf, specOf } from './words.js';
import { Draw, sampleLibrary } from './write-samples.js';

interface Command {
  readonly spec: KeyspaceSpec;
  readonly args: Args;
}

/** These would keep the state empty if they were as common as the other commands. */
const rare = /^(flush|swapdb|script\|flush|function\|(flush|delete))/;

/** These create values that commands of other groups need. */
const creators = ['incr', 'restore', 'function|load', 'eval'];

/** Rules as the log has them. Some name commands that only the server or a feature knows. */
const restrictedUsers = [
  'on ~* &* +@all -@dangerous',
  'on ~k* %R~h* ~j* resetchannels &news -@all +@read +@write +@scripting +publish',
  'on ~* &* +@all -@admin +config|get -client|id -select -xgroup|create -ft.search',
].map((rules) => rules.replaceAll(' ', '\t'));

/** Its garbage makes the node count the memory that it can still reach. */
const wastefulScript =
  'local kept = {_G, cjson.null, redis.call} for name in pairs(_G) do kept[#kept + 1] = name end ' +
  'for i = 1, 40 do kept.last = string.rep(ARGV[1], 40000) .. i end ' +
  "return table.concat(kept, '', 4)";

const shardOf = (id: string): Shard => ({
  id,
  name: id,
  cluster: id,
  users: '',
  nodes: [
    {
      id,
      host: id,
      port: 1,
      tls: null,
      peerPort: 2,
      httpAddress: null,
      zone: null,
      connected: true,
    },
  ],
  repairs: 0,
  version: 0,
  isRemoved: false,
});

const internalSpecs = allParts.flatMap(({ commands }) => commands);

export class MixedLog {
  readonly entries: Uint8Array[] = [];
  readonly observations: Observation[] = [];
  /** The full names of the commands that have succeeded outside of scripts. */
  readonly succeeded = new Set<string>();
  readonly specs: readonly KeyspaceSpec[];
  private readonly draw: Draw;
  private readonly writer = new BatchWriter();
  private nowMs = 1_700_000_000_000;
  private waits = 0;

  /** `allNames` includes the commands that the server and its features answer themselves. */
  constructor(
    private readonly replica: Replica,
    private readonly allNames: readonly string[],
    private readonly level: number,
    seed: number,
  ) {
    this.draw = new Draw(seed);
    this.specs = tableSpecs.filter((spec) => (spec.level ?? 1) <= level);
  }

  make(count: number): void {
    this.add(encodeLevel(this.nowMs, 1, this.level));
    this.configure({
      'maxmemory-policy': 'allkeys-tlru',
      maxmemory: '0',
      'command-work-limit': '200000',
      'command-memory-limit': '1000000',
    });
    for (const library of [sampleLibrary, readingLibrary])
      this.log(this.command('function|load', library));
    this.log(this.internal('session', 'tgcache', 'session', 'secret'));
    this.sendEverything(count);
    this.configure({ maxmemory: '150000' });
    this.useLinks(count / 4);
    this.configure({ 'evictable-queues': 'l[01]' });
    this.useShards(count / 4);
  }

  private sendEverything(count: number): void {
    for (const name of this.allNames) this.log(this.probe(name.split('|')));
    this.mix(count / 2);
    for (let round = 0; round < count; round++) {
      const missing = this.specs.filter((spec) => !this.succeeded.has(fullName(spec)));
      if (missing.length === 0) return;
      const wanted = this.draw.of(missing);
      // Other writes create the values that it needs, and replace those of the wrong type.
      const related = this.specs.filter(
        ({ kind, group }) => kind === 'write' && group === wanted.group,
      );
      const other = this.draw.of(round % 2 === 0 ? [wanted, ...related] : creators.map(specOf));
      for (const spec of [other, wanted]) this.log(this.sample(spec));
      if (round % 100 === 99) this.log(this.sample(specOf('flushall')));
    }
  }

  /** The prefixes are added in another order than a snapshot has them. */
  private useLinks(count: number): void {
    const homes = { r2: 'far', r1: 'near', k5: 'here', k4: 'far' };
    const settings = Object.entries(homes).map(
      ([prefix, home]) => [homePrefix + prefix, homeText({ home, epoch: 1, via: [] })] as const,
    );
    this.log(this.internal('link-set', '', 'link-name', '', 'here'));
    for (const [name, text] of settings) this.log(this.internal('link-set', '', name, '', text));
    for (let batch = 0; batch < 10; batch++) {
      const position = JSON.stringify({ at: String(batch), prefixes: ['r1'], copies: null });
      const copy = ['s 0 0', `r1${batch}`, this.draw.value()];
      this.log(this.internal('link-apply', '', 'near', String(batch), position, '', ...copy));
      this.log(this.sample(specOf('flushdb')));
      this.mix(count / 10);
    }
    for (const [name, text] of settings) this.log(this.internal('link-set', '', name, text, ''));
  }

  /** Optional fields of the shard's state come and go. */
  private useShards(count: number): void {
    const [own, other] = ['aaaaaaaa', 'bbbbbbbb'];
    const state = () => this.replica.commands.machine.shards.state!;
    const rule = (name: string, details: object) => {
      this.log(this.internal('shard-rule', '', name, JSON.stringify(details)));
      this.mix(count / 5);
    };
    const owners = [
      [0, 14_999, 1, own],
      [15_000, 16_383, 1, other],
    ];
    const beginning = { id: own, key: 'key', shards: [own, other].map(shardOf), owners };
    this.log(this.internal('shard-begin', '', JSON.stringify(beginning)));
    const claim = [
      [0, 7999, 1, own],
      [8000, 16_383, 9, other],
    ];
    const reclaim = (told: unknown[]) => {
      const all = [newsOf(state()), { ...newsOf(state()), id: other, owners: told }];
      rule('reclaim', { all, lost: [], usedEpoch: 0 });
    };
    reclaim(owners);
    rule('share', {});
    rule('learn', { news: { ...newsOf(state()), id: other, owners: claim } });
    reclaim(claim);
    this.log(this.internal('shard-sweep', ''));
    this.mix(count / 5);
  }

  private mix(count: number): void {
    const { draw } = this;
    for (let at = 0; at < count; at++) {
      this.nowMs += draw.below(40);
      const kind = draw.below(20);
      if (kind === 0) this.add(encodePulse(this.nowMs, draw.below(2 ** 32)));
      else if (kind === 1) this.log(this.internalWrite());
      else if (kind < 4) this.log(this.inSession(this.transaction()));
      else this.log(this.inSession(this.clientCommand()));
    }
  }

  private clientCommand(): Command {
    const { draw } = this;
    const kind = draw.below(40);
    if (kind < 14) return this.sample(this.anySpec());
    if (kind < 32) return this.probe(sampleOf(this.anySpec(), draw, this.nowMs));
    if (kind < 35) {
      const given = draw.of([[], ['k1'], ['news', 'text'], ['PROTOCOL', 'true']]);
      return this.probe([...draw.of([draw.of(this.allNames), 'debug']).split('|'), ...given]);
    }
    if (kind === 35) return this.command('eval', wastefulScript, '0', draw.of(['a', 'bc']));
    if (kind === 36) return this.command('json.set', 'j0', '$', '{"b":[1,2,3],"a":[4],"c":[5,6]}');
    return this.probe(['json.set', 'j0', draw.of(['$.*[*]', '$.b[*]', '$.*[0]']), '7']);
  }

  private anySpec(): KeyspaceSpec {
    const spec = this.draw.of(this.specs);
    return rare.test(fullName(spec)) && this.draw.below(4) > 0 ? this.anySpec() : spec;
  }

  /** Returns a call that a node would log. */
  private sample(spec: KeyspaceSpec): Command {
    for (let tries = 0; tries < 500; tries++) {
      const args = argsOf(...sampleOf(spec, this.draw, this.nowMs));
      const isLogged =
        arityFits(spec.arity, args.count) &&
        (spec.kind === 'read' || spec.check(args, this.level) === null) &&
        neededLevel(spec, args) <= this.level;
      if (isLogged) return { spec, args };
    }
    throw new Error(`command-samples.ts has no valid arguments for ${fullName(spec)}`);
  }

  /** Sends the words from a script, sometimes as a restricted user. */
  private probe(words: readonly string[]): Command {
    const { spec, args } = this.command('eval', probingScript, '0', ...words);
    if (this.draw.below(2) === 0) return { spec, args };
    const sender = `n9 1 app ${this.draw.of(restrictedUsers)}`;
    return { spec: scriptAsUser(spec)!, args: args.with(sender) };
  }

  private transaction(): Command {
    const builder = new TransactionBuilder();
    for (let left = this.draw.below(4); left >= 0; left--) {
      const { spec, args } = this.clientCommand();
      builder.queue(spec, args);
    }
    return { spec: execSpec, args: builder.build() };
  }

  /** Some numbers are repeated, usually with another command. */
  private inSession(command: Command): Command {
    if (command.spec.kind === 'write' && this.draw.below(4) === 0)
      command.args.attempt = argsOf('1-secret', String(this.entries.length - this.draw.below(9)));
    return command;
  }

  private internalWrite(): Command {
    const { draw } = this;
    const list = `l${draw.below(4)}`;
    const kind = draw.below(5);
    if (kind === 0) return this.internal('keep', '', list);
    if (kind === 1) return this.internal('index-set', '', `index${draw.below(9)}`, '', '{}');
    if (kind === 2 && this.level >= Level.guardedFills)
      return this.internal('fence', 'tgcache', 'fence', draw.key());
    if (kind === 3) return this.internal('settle', '', draw.of(['done', 'return']), 'n1/a');
    const wait = ['n1/a', String(++this.waits), '0', '', '0'];
    return this.internal('hand-out', '', ...wait, 'blpop', list, '0');
  }

  private command(name: string, ...given: string[]): Command {
    return { spec: specOf(name), args: argsOf(...name.split('|'), ...given) };
  }

  /** Returns one of the commands that nodes create themselves. */
  private internal(name: string, ...words: string[]): Command {
    return { spec: internalSpecs.find((spec) => spec.name === name)!, args: argsOf(...words) };
  }

  private configure(settings: Readonly<Record<string, string>>): void {
    this.add(encodeSettings(this.nowMs, 1, Object.entries(settings)));
  }

  private log({ spec, args }: Command): void {
    const { writer, draw } = this;
    writer.begin();
    writer.append(spec.opcode, args, draw.below(10) === 0 ? 1 : 0);
    const { reply } = this.add(new Uint8Array(writer.finish(this.nowMs, draw.below(2 ** 32))));
    if (!reply!.startsWith('-')) this.succeeded.add(fullName(spec));
  }

  private add(entry: Uint8Array): Observation {
    this.entries.push(entry);
    this.observations.push(this.replica.observe(entry));
    return this.observations.at(-1)!;
  }
}
