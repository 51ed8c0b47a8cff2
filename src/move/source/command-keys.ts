/**
 * Determines which keys a replicated command changes. For commands that tgcache doesn't implement,
 * such as some module commands, it relies on the key positions in the source's COMMAND reply.
 */
import type { Args } from '../../resp/args.js';
import type { Reply } from '../../resp/reply.js';
import { keyspaceSpecs, keyspaceSubcommands } from '../../statemachine/api/commands.js';
import {
  fullName,
  type KeyspaceSpec,
  keyPositions,
  useOfKey,
} from '../../statemachine/api/specs.js';

interface Rule {
  /** Positions of the first and last key. A negative last position counts from the end. */
  readonly first: number;
  readonly last: number;
  readonly step: number;
  /** The positions depend on the other arguments. */
  readonly isMovable: boolean;
  readonly isWrite: boolean;
}

const subcommandLengthMax = 50;
/** The descriptions (specs) of the commands that tgcache implements, by name. */
const implementedSpecs: ReadonlyMap<string, KeyspaceSpec> = new Map(
  [...keyspaceSpecs, ...keyspaceSubcommands].map((spec) => [fullName(spec), spec]),
);

const numberOf = (reply: Reply | undefined) => Number(String(reply));
const listOf = (reply: Reply | undefined) => (Array.isArray(reply) ? (reply as Reply[]) : []);

const changesKeyAt = (at: number): Rule => ({
  first: at,
  last: at,
  step: 1,
  isMovable: false,
  isWrite: true,
});
/** Redis sends these to replicas for its Roaring bitmaps, but leaves them out of COMMAND. */
const internalRules: readonly (readonly [string, Rule])[] = [
  ['bitconvert', changesKeyAt(1)],
  ['bitroarop', changesKeyAt(2)],
];

export class CommandKeys {
  private readonly rules = new Map<string, Rule>(internalRules);

  /** Takes the reply to COMMAND. */
  constructor(commands: Reply) {
    for (const command of listOf(commands)) this.add(listOf(command));
  }

  /** Whether set members can expire at the source. */
  get hasMemberTtls(): boolean {
    return this.rules.has('spexpireat');
  }

  private add(command: readonly Reply[]): void {
    const [name, , flags, first, last, step] = command;
    this.rules.set(String(name).toLowerCase(), {
      first: numberOf(first),
      last: numberOf(last),
      step: numberOf(step),
      isMovable: listOf(flags).some((flag) => String(flag) === 'movablekeys'),
      isWrite: listOf(flags).some((flag) => String(flag) === 'write'),
    });
    // Redis 7.0 and later also list subcommands, with names such as xgroup|create.
    for (const subcommand of listOf(command[9])) this.add(listOf(subcommand));
  }

  /** Returns whether the source says that this command writes. */
  isWrite(name: string): boolean {
    return this.rules.get(name)?.isWrite === true;
  }

  /**
   * Returns true for a write command that belongs to a module or that tgcache doesn't implement.
   */
  isForeignWrite(name: string): boolean {
    return this.isWrite(name) && (name.includes('.') || !implementedSpecs.has(name));
  }

  /** Returns the names of the keys, or null if any key may have changed. */
  changedBy(args: Args, name: string): string[] | null {
    const hasWord = args.count > 1 && args.length(1) <= subcommandLengthMax;
    const inner = hasWord ? `${name}|${args.text(1).toLowerCase()}` : name;
    const spec = implementedSpecs.get(inner) ?? implementedSpecs.get(name);
    if (spec !== undefined) {
      // A read command such as PFCOUNT is only replicated if it has modified its key.
      const isRead = spec.flags.includes('readonly');
      // For a write command, leave out the keys that it only reads, whose use starts with RO.
      return keyPositions(spec, args)
        .filter((_, nth) => isRead || !useOfKey(spec, args, nth).startsWith('RO '))
        .map((at) => args.text(at));
    }
    const rule = this.rules.get(inner) ?? this.rules.get(name);
    // An unknown command could be any standard command that the source has renamed.
    if (rule === undefined || rule.isMovable) return null;
    if (rule.first <= 0) return [];
    const last = rule.last < 0 ? args.count + rule.last : Math.min(rule.last, args.count - 1);
    const keys: string[] = [];
    for (let at = rule.first; at <= last; at += rule.step) keys.push(args.text(at));
    return keys;
  }
}
