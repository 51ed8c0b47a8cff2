/**
 * The commands that a selector allows. The rules are kept in the order in which they were given, as
 * in Redis, so that the description of a user creates the same user again.
 */
import { fullName } from '../../statemachine/api/specs.js';
import { type AclCommands, categoryOf, type RuledCommand } from './acl-commands.js';
import { type AclFault, hasSpaces } from './acl-fault.js';

export class CommandRules {
  private readonly allowed = new Set<RuledCommand>();
  /** Allowed first arguments of commands that are not allowed as a whole, as in "+select|0". */
  private readonly firstArguments = new Map<RuledCommand, Set<string>>();
  /** True after "+@all", which also allows commands of later versions. */
  private startsWithAll = false;
  /** The rules that followed +@all or -@all. */
  private rules: string[] = [];
  /** The result of `allowsReading`; null if the rules have changed since. */
  private reads: boolean | null = null;

  constructor(private readonly commands: AclCommands) {}

  get allowsAll(): boolean {
    return this.startsWithAll && this.rules.length === 0;
  }

  /** Whether any command is allowed that reads values. */
  get allowsReading(): boolean {
    const allowed = () => [...this.allowed, ...this.firstArguments.keys()];
    this.reads ??= allowed().some(({ acl }) => acl.includes('read'));
    return this.reads;
  }

  allows(called: RuledCommand, firstArgument: () => string | null): boolean {
    const spec = this.commands.ruled(called);
    if (this.allowsAll || this.allowed.has(spec)) return true;
    const accepted = this.firstArguments.get(spec);
    if (accepted === undefined) return false;
    const given = firstArgument();
    return given !== null && accepted.has(given.toLowerCase());
  }

  /** Applies a rule such as "+get", "-config|set" or "+@read". */
  change(rule: string): AclFault | null {
    this.reads = null;
    const allow = rule[0] === '+';
    const named = rule.slice(1);
    if (named.startsWith('@')) return this.changeCategory(named, allow);
    const spec = this.commands.find(named);
    if (allow && named.includes('|')) return this.allowPart(named, spec);
    if (spec === null) return 'unknown-command';
    this.set(spec, allow);
    this.note(fullName(spec), allow);
    return null;
  }

  describe(): string {
    return [this.startsWithAll ? '+@all' : '-@all', ...this.rules].join(' ');
  }

  private changeCategory(named: string, allow: boolean): AclFault | null {
    if (named.toLowerCase() === '@all') {
      this.changeAll(allow);
      return null;
    }
    const category = categoryOf(named);
    if (category === null) return 'unknown-command';
    this.note(named, allow);
    for (const spec of this.commands.all) {
      if (spec.acl.includes(category)) this.set(spec, allow);
    }
    return null;
  }

  changeAll(allow: boolean): void {
    this.reads = null;
    this.startsWithAll = allow;
    this.rules = [];
    this.firstArguments.clear();
    this.allowed.clear();
    if (allow) for (const spec of this.commands.all) this.allowed.add(spec);
  }

  /** Applies "+config|set", or "+select|0" if the command has no subcommands. */
  private allowPart(named: string, found: RuledCommand | null): AclFault | null {
    const at = named.lastIndexOf('|');
    const parent = this.commands.find(named.slice(0, at));
    const part = named.slice(at + 1);
    if (parent === null) return 'unknown-command';
    if (named.slice(0, at).includes('|')) return 'argument-of-subcommand';
    if (part === '' || hasSpaces(part)) return 'syntax';
    if (this.commands.subcommandsOf(parent.name).length > 0) {
      if (found === null) return 'unknown-command';
      this.set(found, true);
    } else {
      const accepted = this.firstArguments.get(parent) ?? new Set();
      this.firstArguments.set(parent, accepted.add(part.toLowerCase()));
    }
    this.note(named, true);
    return null;
  }

  /** Allows or denies a command with all its subcommands. */
  private set(spec: RuledCommand, allow: boolean): void {
    if (allow) this.allowed.add(spec);
    else this.allowed.delete(spec);
    this.firstArguments.delete(spec);
    if (spec.container !== undefined) return;
    for (const sub of this.commands.subcommandsOf(spec.name)) this.set(sub, allow);
  }

  /**
   * Records a rule. It replaces earlier rules for the same command and its subcommands (Redis:
   * ACLUpdateCommandRules).
   */
  private note(name: string, allow: boolean): void {
    const lower = name.toLowerCase();
    this.rules = this.rules.filter((rule) => {
      const other = rule.slice(1);
      return other !== lower && !other.startsWith(`${lower}|`);
    });
    this.rules.push(`${allow ? '+' : '-'}${lower}`);
  }
}
