/** A user with its state, passwords and selectors (Redis: user in acl.c). */
import type { Args } from '../../resp/args.js';
import type { AclCommands } from './acl-commands.js';
import type { AclFault } from './acl-fault.js';
import { hashPassword, isOneOf, isPasswordHash } from './passwords.js';
import { type CheckedSpec, type Denial, Selector } from './selector.js';

/** If all selectors deny a command, the reason with the highest number is reported. */
const severity = { command: 0, key: 1, channel: 2 } as const;

/** The passwords with which a user can log in. */
export interface Passwords {
  /** True if any password is accepted. */
  readonly noPassword: boolean;
  /** The hashes of the passwords. */
  readonly passwords: readonly string[];
}

export class User implements Passwords {
  /** What the rules `on` and `off` have set. */
  isOn = false;
  /** True while an operator has locked the user out of all shards. Set by acl.ts. */
  isBlocked = false;
  noPassword = false;
  /** Redis's `sanitize-payload` flag for RESTORE. We store and report it, but it has no effect. */
  sanitizePayload = true;
  passwords: readonly string[] = [];
  /** The first selector is the one that rules outside of parentheses change. */
  selectors: readonly Selector[];
  /** True if the user was deleted. It has no rights until its clients are closed. */
  deleted = false;
  /** True if the user may do everything, so that checks can be skipped. Set by acl.ts. */
  unrestricted = false;
  /** Index of the last log entry that changed the user's permissions since this node started. */
  changedIndex = 0;

  constructor(
    readonly name: string,
    private readonly commands: AclCommands,
  ) {
    this.selectors = [new Selector(commands)];
  }

  /** Whether the user can log in at all. */
  get enabled(): boolean {
    return this.isOn && !this.isBlocked;
  }

  get root(): Selector {
    return this.selectors[0]!;
  }

  get allowsAll(): boolean {
    return !this.deleted && this.root.allowsAll;
  }

  /**
   * Copies the state of another user into this one, so that clients of this user continue with it.
   */
  become(other: User): void {
    this.isOn = other.isOn;
    this.noPassword = other.noPassword;
    this.sanitizePayload = other.sanitizePayload;
    this.passwords = other.passwords;
    this.selectors = other.selectors;
  }

  /** Returns a copy that keeps the current rights when the user is changed later. */
  copy(): User {
    const copy = new User(this.name, this.commands);
    copy.become(this);
    copy.unrestricted = this.unrestricted;
    return copy;
  }

  /** Applies one rule of ACL SETUSER. A selector in parentheses is one rule. */
  change(rule: string): AclFault | null {
    if (rule.startsWith('>') || rule.startsWith('#')) return this.addPassword(rule);
    if (rule.startsWith('<') || rule.startsWith('!')) return this.removePassword(rule);
    if (rule.length > 1 && rule.startsWith('(') && rule.endsWith(')')) return this.select(rule);
    const word = this.words.get(rule.toLowerCase());
    if (word === undefined) return this.root.change(rule);
    word();
    return null;
  }

  private readonly words: ReadonlyMap<string, () => void> = new Map([
    [
      'on',
      () => {
        this.isOn = true;
      },
    ],
    [
      'off',
      () => {
        this.isOn = false;
      },
    ],
    ['nopass', () => this.setNoPassword(true)],
    ['resetpass', () => this.setNoPassword(false)],
    [
      'sanitize-payload',
      () => {
        this.sanitizePayload = true;
      },
    ],
    [
      'skip-sanitize-payload',
      () => {
        this.sanitizePayload = false;
      },
    ],
    [
      'clearselectors',
      () => {
        this.selectors = [this.root];
      },
    ],
    ['reset', () => this.become(new User(this.name, this.commands))],
  ]);

  private setNoPassword(on: boolean): void {
    this.noPassword = on;
    this.passwords = [];
  }

  private addPassword(rule: string): AclFault | null {
    const given = rule.slice(1);
    if (rule[0] === '#' && !isPasswordHash(given)) return 'bad-hash';
    const hash = rule[0] === '#' ? given : hashPassword(given);
    if (!this.passwords.includes(hash)) this.passwords = [...this.passwords, hash];
    this.noPassword = false;
    return null;
  }

  private removePassword(rule: string): AclFault | null {
    const given = rule.slice(1);
    if (rule[0] === '!' && !isPasswordHash(given)) return 'bad-hash';
    const hash = rule[0] === '!' ? given : hashPassword(given);
    if (!this.passwords.includes(hash)) return 'no-such-password';
    this.passwords = this.passwords.filter((each) => each !== hash);
    return null;
  }

  private select(rule: string): AclFault | null {
    const selector = new Selector(this.commands);
    for (const part of rule.slice(1, -1).split(/[ \t\n\v\f\r]+/)) {
      const fault = selector.change(part);
      if (fault !== null) return fault;
    }
    this.selectors = [...this.selectors, selector];
    return null;
  }

  /**
   * Returns whether the user can log in with this password. Pass `among` to check against other
   * passwords than the user's own, as when the default user also accepts this node's `requirepass`.
   */
  acceptsPassword(passwordHash: string, among: Passwords = this): boolean {
    const matches = isOneOf(passwordHash, among.passwords);
    return this.enabled && !this.deleted && (among.noPassword || matches);
  }

  /**
   * Returns null if the command is allowed. As in Redis, the denial names the last key or channel
   * that no selector allows.
   */
  check(spec: CheckedSpec, args: Args): Denial | null {
    let worst: Denial = { reason: 'command', index: 0 };
    if (this.deleted) return worst;
    for (const selector of this.selectors) {
      const denial = selector.check(spec, args);
      if (denial === null) return null;
      const more = severity[denial.reason] - severity[worst.reason];
      if (more > 0 || (more === 0 && denial.index > worst.index)) worst = denial;
    }
    return worst;
  }

  /**
   * Returns whether the user may run the command at all, possibly on some keys only. A rule for one
   * first argument, such as `+select|0`, doesn't count.
   */
  mayRun(spec: CheckedSpec): boolean {
    return (
      !this.deleted && this.selectors.some(({ commands }) => commands.allows(spec, () => null))
    );
  }

  /**
   * Like Selector.allowsReading(), for any selector. It creates no Denial, so it is fast enough for
   * many keys.
   */
  mayRead(spec: CheckedSpec | null, args: Args): boolean {
    return !this.deleted && this.selectors.some((each) => each.allowsReading(spec, args));
  }

  mayWrite(spec: CheckedSpec, args: Args): boolean {
    return !this.deleted && this.selectors.some((each) => each.allowsWriting(spec, args));
  }

  /** Returns whether the user may run this command and read all keys. */
  readsAll(spec: CheckedSpec): boolean {
    if (this.deleted) return false;
    return this.selectors.some(
      ({ commands, keys }) => keys.allowsReadingAll && commands.allows(spec, () => null),
    );
  }

  /** Returns whether the user may run this command on all keys that can have this prefix. */
  mayUsePrefix(spec: CheckedSpec, prefix: string, use: 'read' | 'write'): boolean {
    if (this.deleted) return false;
    return this.selectors.some(
      ({ commands, keys }) => keys.allowPrefix(prefix, use) && commands.allows(spec, () => null),
    );
  }

  /** Returns whether the user may subscribe to this channel or pattern. */
  maySubscribe(channel: string, isPattern: boolean): boolean {
    return !this.deleted && this.selectors.some((each) => each.channels.allow(channel, isPattern));
  }

  get flags(): string[] {
    return [
      this.isOn ? 'on' : 'off',
      ...(this.noPassword ? ['nopass'] : []),
      this.sanitizePayload ? 'sanitize-payload' : 'skip-sanitize-payload',
    ];
  }

  /** The rules that create this user from a new one. */
  get rules(): readonly string[] {
    const [root, ...others] = this.selectors.map((selector) => selector.describe());
    return [
      ...this.flags,
      ...this.passwords.map((hash) => `#${hash}`),
      ...root!.split(' '),
      ...others.map((selector) => `(${selector})`),
    ];
  }
}

/** Returns whether a rule of ACL SETUSER changes the passwords of the user. */
export function isAboutPasswords(rule: string): boolean {
  return /^[<>#!]|^(nopass|resetpass|reset)$/i.test(rule);
}

/**
 * Joins selectors that are split into several arguments, such as "(~a" and "+get)". If a selector
 * is not closed, returns its first argument as `open` (Redis: ACLMergeSelectorArguments).
 */
export function mergeSelectors(words: readonly string[]): readonly string[] | { open: string } {
  const rules: string[] = [];
  let open: string[] = [];
  for (const word of words) {
    const opens = open.length === 0 && word.startsWith('(') && !word.endsWith(')');
    if (!opens && open.length === 0) rules.push(word);
    else {
      open.push(word);
      if (opens || !word.endsWith(')')) continue;
      rules.push(open.join(' '));
      open = [];
    }
  }
  return open.length > 0 ? { open: open[0]! } : rules;
}
