/**
 * Copies the sources' ACL users to the cluster, because neither the snapshot nor the replication
 * stream contains them. Users that the cluster already had are never changed.
 */

import { createHash } from 'node:crypto';
import type { OnceWriter } from '../../admin/client/once-writer.js';
import type { Reply } from '../../resp/reply.js';
import type { LossLedger } from '../losses/loss-ledger.js';
import { isUnknown, type SourceReader, withRights } from '../source/source-reader.js';

/** Maps each user name to its rules, which are the words after the name in ACL LIST. */
type Users = ReadonlyMap<string, readonly string[]>;

interface Loss {
  readonly line: string;
  readonly advice: string;
}

const byHand = 'Create these users in the cluster with the same passwords, or change their rules.';

export class UserCopier {
  /** A digest of the rules of each user that has come from a source. */
  readonly copied = new Map<string, string>();
  /** A message about passwords that the operator must handle manually, or null. */
  note: string | null = null;
  /** What the last copy left out, by user name. The name `''` stands for all users. */
  private lost: ReadonlyMap<string, Loss> = new Map();

  constructor(
    private readonly writer: Pick<OnceWriter, 'ask'>,
    private readonly ledger: LossLedger,
    /** The user that this import logs in as at the sources. It isn't copied. */
    private readonly own: string | undefined,
  ) {}

  /** Copies what has changed, and returns the names of these users. Calls must not overlap. */
  async copy(sources: readonly Pick<SourceReader, 'ask'>[]): Promise<string[]> {
    const lost = new Map<string, Loss>();
    const names = await this.copyAll(sources, lost);
    for (const name of this.lost.keys()) {
      if (!lost.has(name)) this.ledger.resolve({ kind: 'user', name });
    }
    for (const [name, { line, advice }] of lost) {
      this.ledger.lose({ kind: 'user', name }, line, advice);
    }
    this.lost = lost;
    return names;
  }

  private async copyAll(
    sources: readonly Pick<SourceReader, 'ask'>[],
    lost: Map<string, Loss>,
  ): Promise<string[]> {
    const lists = await Promise.all(sources.map((each) => each.ask(0, [['ACL', 'LIST']])));
    const refusal = lists.flat().find((list) => list instanceof Error);
    this.note = null;
    if (refusal !== undefined) {
      // Redis before 6.0 only has a password, and managed services keep their users elsewhere.
      if (isUnknown(refusal)) this.note = "users and passwords, which can't be read";
      else lost.set('', unseen(withRights(refusal.message)));
      return [];
    }
    const wanted = new Map(lists.flatMap(([list]) => [...usersIn(list!)]));
    if (this.own !== undefined && this.own !== 'default') wanted.delete(this.own);
    const list = await this.ask('LIST');
    if (!(list instanceof Error)) return this.change(wanted, usersIn(list), lost);
    // Every server has the `default` user, so users are only lost if the source has others too.
    if (wanted.size > 1) lost.set('', unseen(`the cluster replied: ${list.message}`));
    else this.note = `the default user's password, which can't be read (${list.message})`;
    return [];
  }

  /** Applies the sources' users (`wanted`) to the cluster, whose current users are `existing`. */
  private async change(wanted: Users, existing: Users, lost: Map<string, Loss>): Promise<string[]> {
    const { copied } = this;
    const names: string[] = [];
    for (const name of copied.keys()) {
      if (wanted.has(name)) continue;
      const reply = await this.ask('DELUSER', name);
      if (!(reply instanceof Error)) copied.delete(name);
      else
        lost.set(name, { line: `the user ${name} was not deleted: ${reply.message}`, advice: '' });
    }
    for (const [name, rules] of wanted) {
      const present = existing.get(name);
      const digest = createHash('sha256').update(rules.join(' ')).digest('base64url');
      if (present === undefined || (copied.get(name) ?? digest) !== digest) {
        const refusal = await this.set(name, rules);
        if (refusal === null) {
          copied.set(name, digest);
          names.push(name);
          continue;
        }
        lost.set(name, { line: `the user ${name} ${refusal}`, advice: byHand });
        // The cluster must not keep its older rules.
        if (copied.has(name) && !((await this.ask('DELUSER', name)) instanceof Error)) {
          copied.delete(name);
        }
      } else if (loginOf(present) !== loginOf(rules)) {
        const line = `the user ${name} has a different password in the cluster`;
        const command = `ACL SETUSER ${name} resetpass ${loginOf(rules)}`;
        const advice = `To use the source's password, run: ${command}`;
        // Every cluster has its own `default` user, so a different password isn't a loss.
        if (name === 'default') this.note = `${line}. ${advice}`;
        else lost.set(name, { line, advice });
      }
    }
    return names;
  }

  /** Creates or replaces a user. Returns the reason if that fails, or null. */
  private async set(name: string, rules: readonly string[]): Promise<string | null> {
    // Valkey 9.1 can restrict users and selectors to some databases, but tgcache can't.
    if (rules.some((rule) => /(^|[( ])(db=|resetdbs\b)/.test(rule))) {
      return 'may use only some databases, which tgcache cannot enforce';
    }
    const usual = rules
      .filter((rule) => rule !== 'alldbs')
      .map((rule) => (rule.startsWith('(') ? rule.replace(/(?<=[( ])alldbs /, '') : rule));
    const reply = await this.ask('SETUSER', name, 'reset', ...usual);
    return reply instanceof Error ? `was refused: ${reply.message}` : null;
  }

  private ask(...words: readonly string[]): Promise<Reply> {
    return this.writer.ask(['ACL', ...words]).catch((error: Error) => error);
  }
}

function unseen(why: string): Loss {
  return { line: `the users cannot be copied: ${why}`, advice: 'Allow ACL LIST on both sides.' };
}

function usersIn(list: Reply): Users {
  // Selectors are in parentheses, and contain blanks.
  const lines = (list as readonly Reply[]).map(
    (line) => String(line).match(/\([^)]*\)|\S+/g) ?? [],
  );
  return new Map(lines.map(([, name, ...rules]) => [name!, rules]));
}

/** Returns the rules about passwords: their hashes, or `nopass`. */
function loginOf(rules: readonly string[]): string {
  return rules
    .filter((rule) => rule === 'nopass' || rule.startsWith('#'))
    .sort()
    .join(' ');
}
