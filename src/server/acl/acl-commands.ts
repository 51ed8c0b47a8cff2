/**
 * Lists the commands that ACL rules can refer to, with their full names, categories and
 * subcommands. It includes Redis commands that tgcache doesn't have.
 */

import { type AclCategory, fullName, type SpecBase } from '../../statemachine/api/specs.js';
import { lackingCategories, lackingCommands, laterCommands } from './later-commands.js';

/** The categories in the order in which ACL CAT returns them (Redis: ACLCommandCategories). */
export const aclCategories: readonly AclCategory[] = [
  'keyspace',
  'read',
  'write',
  'set',
  'sortedset',
  'list',
  'hash',
  'string',
  'bitmap',
  'hyperloglog',
  'geo',
  'stream',
  'pubsub',
  'admin',
  'fast',
  'slow',
  'blocking',
  'dangerous',
  'connection',
  'transaction',
  'scripting',
  'json',
  'bloom',
  'search',
];

/** A command that a rule can name. */
export type RuledCommand = Pick<SpecBase, 'name' | 'container' | 'unnamed' | 'acl'>;

/** The parts of a command spec that matter here. Every spec in the command table has them. */
export interface ListedCommand extends SpecBase {
  readonly ruledAs?: string;
  readonly oneCommand?: boolean;
  readonly subcommands?: ReadonlyMap<string, ListedCommand>;
}

export class AclCommands {
  private readonly byName = new Map<string, RuledCommand>();
  private readonly subcommands = new Map<string, RuledCommand[]>();
  /** The command whose rules apply, for each specification that was checked. */
  private ruledBy = new WeakMap<RuledCommand, RuledCommand>();

  constructor(specs: readonly ListedCommand[]) {
    this.replace(specs);
  }

  /** Replaces the list of commands. Parse the existing users' rules again afterward. */
  replace(specs: readonly ListedCommand[]): void {
    this.byName.clear();
    this.subcommands.clear();
    this.ruledBy = new WeakMap();
    const listed = specs.flatMap((spec) =>
      spec.oneCommand === true ? [spec] : [spec, ...(spec.subcommands?.values() ?? [])],
    );
    for (const each of listed) {
      const { ruledAs } = each;
      const other =
        ruledAs === undefined ? undefined : listed.find((spec) => fullName(spec) === ruledAs);
      if (other === undefined) this.add(each);
      else this.ruledBy.set(each, other);
    }
    // Both lists contain commands that tgcache has since implemented, which are skipped here.
    for (const [full, acl] of [...laterCommands, ...lackingCommands]) {
      if (this.byName.has(full)) continue;
      const [first, second] = full.split('|') as [string, string?];
      this.add(
        second === undefined ? { name: first, acl } : { name: second, container: first, acl },
      );
    }
  }

  private add(command: RuledCommand): void {
    this.byName.set(fullName(command), command);
    if (command.container === undefined) return;
    this.subcommands.set(command.container, [...this.subcommandsOf(command.container), command]);
  }

  /**
   * Returns a command's subcommands. The list is empty if Redis treats them as a single command.
   */
  subcommandsOf(name: string): readonly RuledCommand[] {
    return this.subcommands.get(name) ?? [];
  }

  /**
   * Returns the command whose rules apply to `spec`. Rules refer to commands by name, and several
   * specs can share a name: all the DEBUG subcommands, SORT and its read-only form, or EVAL and the
   * form that carries a user's permissions.
   */
  ruled(spec: RuledCommand): RuledCommand {
    let ruled = this.ruledBy.get(spec);
    if (ruled === undefined) {
      ruled = this.byName.get(fullName(spec)) ?? spec;
      this.ruledBy.set(spec, ruled);
    }
    return ruled;
  }

  /** Finds a command such as "config|set", ignoring case. */
  find(name: string): RuledCommand | null {
    return this.byName.get(name.toLowerCase()) ?? null;
  }

  /** All commands and subcommands. */
  get all(): Iterable<RuledCommand> {
    return this.byName.values();
  }
}

/** Returns the category that a text such as "@read" names, ignoring case, or null. */
export function categoryOf(text: string): AclCategory | null {
  const name = text.slice(1).toLowerCase();
  return [...aclCategories, ...lackingCategories].find((category) => category === name) ?? null;
}
