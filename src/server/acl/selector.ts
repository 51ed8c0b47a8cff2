/** A set of rules for commands, keys and channels (Redis: aclSelector). A user has one or more. */
import type { Args } from '../../resp/args.js';
import {
  type KeyUse,
  keyPositions,
  type SpecBase,
  useOfKey,
} from '../../statemachine/api/specs.js';
import type { AclCommands } from './acl-commands.js';
import type { AclFault } from './acl-fault.js';
import { CommandRules } from './command-rules.js';
import { ChannelPatterns, KeyPatterns } from './patterns.js';

/** What was denied. `index` is the position of the argument that names the key or channel. */
export interface Denial {
  readonly reason: 'command' | 'key' | 'channel';
  readonly index: number;
  /** The option that needs the permission to read all keys, if that was denied (SORT ... BY). */
  readonly option?: string;
}

/** The arguments of a command that are channels or channel patterns. */
export interface ChannelSpec {
  readonly first: number;
  /** A negative number counts from the end. */
  readonly last: number;
  readonly pattern: boolean;
}

/** The parts of a command's specification that the check needs. */
export type CheckedSpec = SpecBase & { readonly channels?: ChannelSpec };

const neither = { read: false, write: false };
const reading = { read: true, write: false };
const writing = { read: false, write: true };
const both = { read: true, write: true };
/**
 * The permissions that each use of a key needs. The uses are Redis's key specification flags: RO is
 * read-only, RW read-write, OW overwrite and RM remove, and `access` returns stored data.
 */
const rightsFor: Readonly<Record<KeyUse, { readonly read: boolean; readonly write: boolean }>> = {
  RO: neither,
  'RO access': reading,
  'RW access': reading,
  'RW access insert': both,
  'RW access update': both,
  'RW access delete': both,
  'RW insert': writing,
  'RW update': writing,
  'RW delete': writing,
  'OW insert': writing,
  'OW update': writing,
  'RM delete': writing,
};

export class Selector {
  readonly commands: CommandRules;
  readonly keys = new KeyPatterns();
  readonly channels = new ChannelPatterns();

  constructor(private readonly known: AclCommands) {
    this.commands = new CommandRules(known);
  }

  get allowsAll(): boolean {
    return this.commands.allowsAll && this.keys.all && this.channels.all;
  }

  change(rule: string): AclFault | null {
    const word = this.words.get(rule.toLowerCase());
    if (word !== undefined) word();
    else if (rule[0] === '~' || rule[0] === '%') return this.keys.add(rule);
    else if (rule[0] === '&') return this.channels.add(rule.slice(1));
    else if (rule[0] === '+' || rule[0] === '-') return this.commands.change(rule);
    else if (rule !== '') return 'syntax';
    return null;
  }

  private readonly words: ReadonlyMap<string, () => void> = new Map([
    ['allkeys', () => this.keys.reset(true)],
    ['~*', () => this.keys.reset(true)],
    ['resetkeys', () => this.keys.reset(false)],
    ['allchannels', () => this.channels.reset(true)],
    ['&*', () => this.channels.reset(true)],
    ['resetchannels', () => this.channels.reset(false)],
    // Valkey lists this rule for users who may use every database, which here is all users.
    ['alldbs', () => {}],
    ['allcommands', () => this.commands.changeAll(true)],
    ['nocommands', () => this.commands.changeAll(false)],
  ]);

  check(spec: CheckedSpec, args: Args): Denial | null {
    if (!spec.flags.includes('no_auth') && !this.allowsCommand(spec, args)) {
      return { reason: 'command', index: 0 };
    }
    return this.checkKeys(spec, args) ?? this.checkChannels(spec, args);
  }

  /** Returns whether this command, or any if it is null, may read the key in argument 0. */
  allowsReading(spec: CheckedSpec | null, args: Args): boolean {
    const { commands, keys } = this;
    const allows = spec === null ? commands.allowsReading : commands.allows(spec, () => null);
    return allows && keys.allowReading(args, 0);
  }

  /** Returns whether this command may write the key in argument 0. */
  allowsWriting(spec: CheckedSpec, args: Args): boolean {
    return this.keys.allowWriting(args, 0) && this.commands.allows(spec, () => null);
  }

  describe(): string {
    const channels = this.channels.all ? '&*' : `resetchannels ${this.channels.describe()}`;
    const parts = [this.keys.describe(), channels.trim(), this.commands.describe()];
    return parts.filter((part) => part !== '').join(' ');
  }

  private allowsCommand(spec: SpecBase, args: Args): boolean {
    // Users lose SCAN to hide other users' key names, which BLESS SCAN would reveal too.
    if (spec.container === 'bless' && spec.name === 'scan' && !this.mayListKeys) return false;
    return this.commands.allows(spec, () => (args.count > 1 ? args.text(1) : null));
  }

  private get mayListKeys(): boolean {
    return this.keys.allowsReadingAll || this.commands.allows(this.known.find('scan')!, () => null);
  }

  private checkKeys(spec: SpecBase, args: Args): Denial | null {
    if (this.keys.all) return null;
    const { prefixAt } = spec.keys;
    if (prefixAt !== undefined && !this.keys.allowPrefix(args.text(prefixAt), 'write')) {
      return { reason: 'key', index: prefixAt };
    }
    for (const [nth, index] of keyPositions(spec, args).entries()) {
      if (spec.keys.isFree?.(args, index)) continue;
      const { read, write } = rightsFor[useOfKey(spec, args, nth)];
      if (!this.keys.allow(args, index, read, write)) return { reason: 'key', index };
    }
    for (const index of spec.keys.guardsAt?.(args) ?? []) {
      if (!this.keys.allowReading(args, index)) return { reason: 'key', index };
    }
    const index = spec.keys.patternAt?.(args) ?? 0;
    if (index === 0 || this.keys.allowsReadingAll) return null;
    return { reason: 'key', index, option: args.text(index - 1).toUpperCase() };
  }

  private checkChannels({ channels }: CheckedSpec, args: Args): Denial | null {
    if (this.channels.all || channels === undefined) return null;
    const last = channels.last < 0 ? args.count + channels.last : channels.last;
    for (let index = channels.first; index <= last; index++) {
      if (!this.channels.allow(args.text(index), channels.pattern)) {
        return { reason: 'channel', index };
      }
    }
    return null;
  }
}
