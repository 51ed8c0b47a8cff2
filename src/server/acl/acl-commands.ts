/**
 * The commands as ACL rules name them, with their full names, categories and subcommands. It
 * includes commands of Redis that tgcache does not have.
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

/** A command with what matters here. All specifications of the command table are such. */
export interface ListedCommand extends SpecBase {
  /** See LocalSpec. */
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

  /** Users that exist must be parsed again afterwards. */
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
   * Returns the subcommands of the command with that name; none where Redis treats them as one
   * command.
   */
  subcommandsOf(name: string): readonly RuledCommand[] {
    return this.subcommands.get(name) ?? [];
  }

  /**
   * Returns the command whose rules apply. Rules name a command, and several specifications can
   * have that name: all subcommands of DEBUG, SORT without STORE as the read that runs it, and EVAL
   * with the rights of a user.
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
