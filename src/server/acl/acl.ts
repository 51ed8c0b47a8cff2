/**
 * The users of the cluster (Redis: acl.c). They are stored as shared settings in the log, so that
 * all nodes agree. This class keeps them parsed, updates them when a change is applied, and closes
 * the clients of deleted users.
 *
 * A node's `requirepass` is the default user's password there until ACL SETUSER, CONFIG SET or an
 * edit sets one for all nodes. From then on, only the log determines that user's passwords.
 */

import type { Group } from '../../group/group.js';
import {
  blockedUsersSetting,
  type SettingPairs,
  type SharedSettings,
} from '../../group/shared-settings.js';
import type { Clock, Random } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import { fullName } from '../../statemachine/api/specs.js';
import { serverLimits } from '../limits.js';
import { AclChanges, type AclOutcome, type ChangeRoute } from './acl-changes.js';
import type { AclClient } from './acl-client.js';
import { AclCommands, type ListedCommand } from './acl-commands.js';
import { faultText } from './acl-fault.js';
import { type AclEvent, AclLog } from './acl-log.js';
import { ConfiguredPassword } from './configured-password.js';
import { Confirmations } from './confirmations.js';
import { denialText, execDenialText, mayWhileLoading } from './denials.js';
import { LateLogins } from './late-logins.js';
import type { Login } from './login.js';
import { Logouts } from './logouts.js';
import { hashPassword } from './passwords.js';
import { digestOfRules, lastRulesSetting } from './repeated-rules.js';
import type { Sender } from './script-rights.js';
import type { SecurityLog } from './security-log.js';
import type { CheckedSpec, Denial } from './selector.js';
import { Tokens } from './tokens.js';
import { isAboutPasswords, type Passwords, User } from './user.js';
import {
  settingOf,
  storedRights,
  storedRules,
  storedUser,
  userNameOf,
  userPrefix,
} from './user-settings.js';

/**
 * The result of a login. 'wait' stalls the command, which is dispatched again later. 'needs-none'
 * means that a password was sent although the default user has none.
 */
export type LogIn = 'done' | 'refused' | 'needs-none' | 'wait' | LoginGap;
/**
 * Why this node may not recognize a valid login yet. After it starts, it lacks recent users,
 * passwords and tokens until it has received them from a leader.
 */
export type LoginGap = 'loading' | 'no-leader';
/** The result of a permission check: null allows the command, and 'wait' stalls it. */
export type Verdict = 'wait' | { readonly error: string } | null;

export interface AclParts {
  readonly random: Random;
  readonly nodeId: string;
  readonly group: Group;
  readonly sharedSettings: SharedSettings;
  readonly report: { readonly clusterId: string | null };
  readonly live: {
    readonly requirepassHash: string | null;
    readonly certificateUserPart: string;
    readonly aclLogMax: number;
    onRefresh(run: () => void): void;
  };
  readonly clock: Clock;
  readonly clients: ReadonlyMap<number, AclClient>;
  readonly table: { readonly all: readonly ListedCommand[] };
  readonly securityLog: Pick<SecurityLog, 'recordFailedLogin'>;
  /** Describes a client for ACL LOG. */
  describe(client: AclClient): string;
  /** Ends all subscriptions of a client. */
  unsubscribe(client: AclClient): void;
}

/** The initial rules of the default user (Redis: ACLCreateDefaultUser). */
const defaultRules = 'on\tnopass\t~*\t&*\t+@all';
const defaultSetting = settingOf('default');
/** This shared setting exists if the default user's passwords are stored in the log. */
export const passwordIsShared = 'default-password';
const sharedPassword = [passwordIsShared, 'yes'] as const;
/** The value of `passwordIsShared` if `requirepass` was the last to set the passwords. */
const byRequirepass = 'requirepass';

export class Acl {
  readonly log: AclLog;
  readonly commands: AclCommands;
  readonly defaultUser: User;
  readonly configuredPassword: ConfiguredPassword;
  readonly tokens: Tokens;
  readonly logouts: Logouts;
  /** The login of clients that haven't authenticated. It holds while no password is required. */
  readonly openLogin: Login;
  readonly confirmations: Confirmations;
  readonly lateLogins: LateLogins;
  /** Set by the feature that propagates changes to other shards. */
  route: ChangeRoute | null = null;
  /** The parsed shared setting from which `User.isBlocked` is set. */
  private blocked: readonly string[] = [];
  private readonly users = new Map<string, User>();
  /** The text from which each user was parsed, by the name of its setting. */
  private readonly known = new Map<string, string>();
  private readonly changes: AclChanges;
  private loading = false;
  /** Incremented with each change of users. */
  version = 0;

  constructor(private readonly parts: AclParts) {
    const { sharedSettings, live, table } = parts;
    this.log = new AclLog(() => live.aclLogMax);
    this.commands = new AclCommands(table.all);
    this.changes = new AclChanges(sharedSettings);
    this.tokens = new Tokens(sharedSettings, parts.random);
    this.logouts = new Logouts(sharedSettings);
    this.defaultUser = storedUser('default', defaultRules, this.commands);
    this.users.set('default', this.defaultUser);
    this.configuredPassword = new ConfiguredPassword({
      sharedSettings,
      report: parts.report,
      isSharedByShards: () => this.reachesOtherShards,
      sharedHash: () => {
        const isByRequirepass = sharedSettings.clusterSetting(passwordIsShared) === byRequirepass;
        return (isByRequirepass && this.defaultUser.passwords[0]) || null;
      },
    });
    this.openLogin = { user: this.defaultUser, isOpen: true, holds: () => this.defaultIsOpen };
    this.confirmations = new Confirmations(parts);
    this.lateLogins = new LateLogins(parts);
    sharedSettings.onSettings((changed) => this.follow(changed));
    this.follow(null);
    let { requirepassHash, certificateUserPart } = live;
    live.onRefresh(() => {
      if (live.certificateUserPart !== certificateUserPart) this.letInCertified();
      else if (live.requirepassHash === requirepassHash) return;
      ({ requirepassHash, certificateUserPart } = live);
      this.endLoggedOut();
    });
  }

  /** Called when the table has its commands. */
  commandsAdded(): void {
    this.commands.replace(this.parts.table.all);
    this.known.clear();
    this.follow(null);
  }

  /**
   * Whether clients are authenticated as the default user without a login (Redis: authRequired).
   */
  get defaultIsOpen(): boolean {
    return this.defaultUser.enabled && this.passwordsOf(this.defaultUser).noPassword;
  }

  find(name: string): User | null {
    return this.users.get(name) ?? null;
  }

  /** All users, ordered by name. */
  get all(): readonly User[] {
    return [...this.users.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** If false, the default user's password at each node is the `requirepass` of that node. */
  get sharesDefaultPassword(): boolean {
    return this.parts.sharedSettings.clusterSetting(passwordIsShared) !== null;
  }

  /** Whether ACL SETUSER chose the default user's passwords. `nopass` doesn't count. */
  get hasPasswordFromSetUser(): boolean {
    const origin = this.parts.sharedSettings.clusterSetting(passwordIsShared);
    return origin !== byRequirepass && !this.defaultUser.noPassword;
  }

  /** Whether changes to users, and to settings that shards keep equal, must reach all shards. */
  get reachesOtherShards(): boolean {
    return this.route?.reachesOtherShards === true;
  }

  /** Whether `requirepass` has no effect, because other passwords were set for all nodes. */
  get ignoresRequirepass(): boolean {
    const { requirepassHash } = this.parts.live;
    if (requirepassHash === null || !this.sharesDefaultPassword) return false;
    return !this.passwordsOf(this.defaultUser).passwords.includes(requirepassHash);
  }

  /** Returns the passwords that this node accepts, including `requirepass` where it applies. */
  passwordsOf(user: User): Passwords {
    const { requirepassHash } = this.parts.live;
    const counts = user === this.defaultUser && requirepassHash !== null;
    if (!counts) return user;
    // The log gets this node's password shortly, but the backup's mustn't work in the meantime.
    if (this.configuredPassword.isRestored)
      return { noPassword: false, passwords: [requirepassHash] };
    if (this.sharesDefaultPassword) return user;
    return { noPassword: false, passwords: [...new Set([requirepassHash, ...user.passwords])] };
  }

  /** Returns a copy of the user with the passwords that this node accepts. */
  effective(user: User): User {
    const { noPassword, passwords } = this.passwordsOf(user);
    return Object.assign(this.copyOf(user), { noPassword, passwords });
  }

  private copyOf(user: User): User {
    return storedUser(user.name, storedRules(user), this.commands);
  }

  /** Returns null if the user does not exist or is disabled, or if the password is wrong. */
  passwordLogin(name: string, password: string): Login | null {
    const user = this.find(name);
    if (user === null) return null;
    const hash = hashPassword(password);
    const holds = () => user.acceptsPassword(hash, this.passwordsOf(user));
    return holds() ? { user, isOpen: false, holds } : null;
  }

  /** Returns null if the token is unknown or its user cannot log in now. */
  tokenLogin(token: string): Login | null {
    const found = this.tokens.find(token);
    const user = this.find(found?.user ?? '');
    if (found === null || user === null) return null;
    const holds = () => user.enabled && !user.deleted && found.isKnown();
    return holds() ? { user, isOpen: false, holds } : null;
  }

  /** Null once this node knows all users, which means that an unrecognized login is invalid. */
  get loginGap(): LoginGap | null {
    const { settingsKnown } = this.parts.sharedSettings;
    if (settingsKnown === 'current') return null;
    return settingsKnown === 'loading' ? 'loading' : 'no-leader';
  }

  /** Pass true for `isConfirmed` if the login needs no further confirmation (confirmations.ts). */
  letIn(client: AclClient, login: Login, isConfirmed: boolean): void {
    const { session } = client;
    session.begin(login);
    session.loginMs = this.parts.clock.wallMs();
    if (isConfirmed) session.confirmed();
    // A client that ends with its login is closed whenever that becomes invalid, so it needs no
    // later confirmation.
    else if (!session.endsWithLogin && login.holds()) this.confirmations.confirmLater(client);
  }

  /**
   * Called when a client connects and after RESET. Makes it the user that its certificate names, or
   * the default user without a login.
   */
  assignInitialUser(client: AclClient): void {
    this.letIn(client, this.certificateLogin(client) ?? this.openLogin, false);
  }

  /** Returns null if the client has no certificate, or one that names no known user. */
  certificateLogin(client: AclClient): Login | null {
    const name = client.certificateUser;
    const user = name === null ? null : this.find(name);
    // `tls-auth-clients-user` may change, and the certificate then identifies a different user.
    const holds = () => user!.enabled && !user!.deleted && client.certificateUser === name;
    return user && { user, isOpen: false, holds };
  }

  /** Logs in clients whose certificates name users that were not known when they connected. */
  private letInCertified(): void {
    for (const client of this.parts.clients.values()) {
      const { certificateUser, session } = client;
      const isLate = certificateUser !== null && session.login.isOpen;
      if (isLate && this.users.has(certificateUser)) this.assignInitialUser(client);
    }
  }

  /**
   * Logs the client in. The login is refused and recorded in ACL LOG if the user does not exist or
   * is disabled, or if the password is wrong. Without a name, the password is that of the default
   * user, who must have one.
   */
  authenticate(client: AclClient, name: string | null, password: string, args: Args): LogIn {
    // Commands inside EXEC cannot wait.
    if (client.session.queued === null && this.retriesLogin(client)) return 'wait';
    const isOpen = name === null && this.passwordsOf(this.defaultUser).noPassword;
    const login = isOpen ? null : this.passwordLogin(name ?? 'default', password);
    if (login !== null) {
      this.letIn(client, login, client.session.secondCheck === 'sure');
      return 'done';
    }
    if (this.loginGap !== null) return this.loginGap;
    if (isOpen) return 'needs-none';
    this.note(client, 'auth', args.text(0), name ?? 'default');
    const known = this.find(name ?? 'default')?.name ?? null;
    this.parts.securityLog.recordFailedLogin(client.address, known, 'password');
    return 'refused';
  }

  /**
   * Returns true while the command has to wait for this node to refresh its users. The command is
   * dispatched again afterward. A user change takes effect when it is acknowledged, but other nodes
   * apply it a moment later. So before this node accepts a login or refuses a command, it catches
   * up with the leader, unless its lease proves that it is already up to date.
   */
  private retriesLogin(client: AclClient): boolean {
    if (client.session.secondCheck === 'asked') return true;
    if (client.session.secondCheck !== 'none') return false;
    if (this.parts.group.hasCurrentSettingsByLease) {
      client.session.secondCheck = 'sure';
      return false;
    }
    client.session.secondCheck = 'asked';
    void this.confirmations.ask().then((isSure) => {
      client.session.secondCheck = isSure ? 'sure' : 'unsure';
      client.resume();
    });
    return true;
  }

  /**
   * Returns true while the command has to wait until the login of its client is confirmed. Reads do
   * not have to wait, because the login is checked again when they are executed. Neither do writes
   * at the leader: they take effect only if no other leader exists that could have changed the
   * users.
   */
  mustConfirm(client: AclClient, spec: CheckedSpec & { readonly kind: string }): boolean {
    const { session } = client;
    if (spec.flags.includes('no_auth')) return false;
    if (spec.kind !== 'local') {
      // A follower's write from a client without credentials needn't wait either, because the
      // leader refuses forwarded commands from a node whose users differ from its own
      // (node/shared-settings/current-users.ts).
      const needsNoWait =
        spec.kind !== 'write' || this.parts.group.isLeader || session.login.isOpen;
      if (needsNoWait) return false;
    } else if (session.login.isOpen && !spec.flags.includes('admin')) return false;
    if (this.retriesLogin(client)) return true;
    if (client.session.secondCheck === 'sure') session.confirmed();
    return false;
  }

  /**
   * Checks a command that has just arrived, and returns null if the user may run it. Callers can
   * skip this if `user.unrestricted` is true. Without a leader, it decides immediately, based on
   * the users that this node knows.
   */
  judge(client: AclClient, spec: CheckedSpec, args: Args): Verdict | 'loading' {
    const { group, sharedSettings } = this.parts;
    if (this.loading && sharedSettings.settingsKnown !== 'loading') this.follow(null);
    if (this.loading) return mayWhileLoading(spec) ? null : 'loading';
    const { user } = client.session;
    if (user.check(spec, args) === null) return null;
    if (group.leader() !== null && this.retriesLogin(client)) return 'wait';
    const error = this.refusal(client, spec, args);
    return error === null ? null : { error };
  }

  /** Returns null if the user may run the command, otherwise the error. */
  refusal(client: AclClient, spec: CheckedSpec, args: Args): string | null {
    const denial = this.check(client, spec, args);
    if (denial === null) return null;
    const { user } = client.session;
    return denialText(denial, user.name, fullName(spec));
  }

  /**
   * Checks the permission for a command other than the one that the client sent, ignoring keys. For
   * example, managing other users' tokens requires ACL SETUSER. Returns null if the user may run
   * it, and otherwise the error.
   */
  refusalOfOther(client: AclClient, spec: CheckedSpec): string | null {
    const { user } = client.session;
    if (user.unrestricted || user.mayRun(spec)) return null;
    const name = fullName(spec);
    this.note(client, 'command', name, user.name);
    return denialText({ reason: 'command', index: 0 }, user.name, name);
  }

  /** Checks a queued command at EXEC. */
  execRefusal(client: AclClient, spec: CheckedSpec, args: Args): string | null {
    if (client.session.user.unrestricted) return null;
    const denial = this.check(client, spec, args);
    return denial === null ? null : execDenialText(denial);
  }

  private check(client: AclClient, spec: CheckedSpec, args: Args): Denial | null {
    const denial = client.session.user.check(spec, args);
    if (denial !== null) {
      const object = deniedObject(denial, spec, args);
      this.note(client, denial.reason, object, client.session.user.name);
    }
    return denial;
  }

  /**
   * Records in ACL LOG that a script's command, with the arguments `args`, was denied. Every node
   * that runs the script calls this, but only the client's node records it, unless `isOnlyHere`
   * indicates that no other node runs the script.
   */
  scriptDenied(
    { nodeId, clientId, userName }: Sender,
    denial: Denial,
    spec: CheckedSpec,
    args: Args,
    isOnlyHere: boolean,
  ): void {
    const { clients, clock } = this.parts;
    const isOwn = nodeId === this.parts.nodeId;
    if (!isOwn && !isOnlyHere) return;
    const client = isOwn ? clients.get(clientId) : undefined;
    // After a restart, the log is applied again, and another client may have the same id.
    if (isOwn && client?.session.user.name !== userName) return;
    const described =
      client === undefined
        ? `id=${clientId} node=${nodeId} user=${userName}`
        : this.parts.describe(client);
    const { reason } = denial;
    const object = deniedObject(denial, spec, args);
    const event = { reason, context: 'lua', object, userName, client: described } as const;
    this.log.note(event, clock.wallMs());
  }

  private note(
    client: AclClient,
    reason: AclEvent['reason'],
    object: string,
    userName: string,
  ): void {
    const context = client.session.queued === null ? 'toplevel' : 'multi';
    const described = this.parts.describe(client);
    const now = this.parts.clock.wallMs();
    this.log.note({ reason, context, object, userName, client: described }, now);
  }

  /** Changes shared settings without a permission check, for example during a login. */
  share(make: () => SettingPairs): Promise<AclOutcome> {
    return this.changes.run(make);
  }

  /**
   * Changes shared settings on behalf of the current command. The client must still have permission
   * for that command when the change runs.
   */
  change(
    client: AclClient,
    args: Args,
    make: () => SettingPairs | { readonly error: string },
  ): Promise<AclOutcome> {
    const spec = client.lastSpec!;
    return this.changeAsNode(() => {
      const error = client.denied(spec, args);
      return error === null ? make() : { error };
    });
  }

  /** Like change(), which reaches the other shards too, but without a client to check. */
  changeAsNode(make: () => SettingPairs | { readonly error: string }): Promise<AclOutcome> {
    return this.changes.run(() => {
      const made = make();
      if ('error' in made) return made;
      return [...made, ...this.lateLogins.historiesFor(made, this.reachesOtherShards)];
    }, this.route);
  }

  /** Implements ACL SETUSER. */
  setUser(
    client: AclClient,
    args: Args,
    name: string,
    rules: readonly string[],
  ): Promise<AclOutcome> {
    return this.change(client, args, () => {
      const existing = this.users.get(name);
      // Cluster clients may send the same ACL SETUSER to every shard, although the first has
      // already changed them all. This digest of the user's last change reveals such a repeat.
      const last = this.parts.sharedSettings.clusterSetting(lastRulesSetting(name));
      const isShared = this.reachesOtherShards;
      if (isShared && existing && last === digestOfRules(rules, storedRules(existing))) return [];
      const sharesPassword = name === 'default' && rules.some(isAboutPasswords);
      const user = this.beforeChange(name, existing, sharesPassword);
      for (const rule of rules) {
        const fault = user.change(rule);
        if (fault === null) continue;
        return { error: `ERR Error in ACL SETUSER modifier '${rule}': ${faultText(fault)}` };
      }
      const stored = storedRules(user);
      const digest = isShared ? digestOfRules(rules, stored) : '';
      return [
        [settingOf(name), stored],
        ...(sharesPassword ? [sharedPassword, ...this.configuredPassword.forget()] : []),
        ...(digest === (last ?? '') ? [] : [[lastRulesSetting(name), digest] as const]),
      ];
    });
  }

  /**
   * Returns a copy of the user to modify. With `withRequirepass`, the copy includes this node's
   * `requirepass`, because the change will share the passwords with all nodes.
   */
  private beforeChange(name: string, existing: User | undefined, withRequirepass: boolean): User {
    if (existing === undefined) return new User(name, this.commands);
    return withRequirepass ? this.effective(existing) : this.copyOf(existing);
  }

  /** Returns the change for a new value of `requirepass` (Redis: updateRequirePass). */
  settingsForPassword(password: string): SettingPairs {
    const user = this.copyOf(this.defaultUser);
    user.change('resetpass');
    user.change(password === '' ? 'nopass' : `>${password}`);
    return [
      [settingOf(user.name), storedRules(user)],
      [passwordIsShared, byRequirepass],
      ...this.configuredPassword.forget(),
    ];
  }

  /** Implements ACL DELUSER. `onFound` receives the names of the users that existed. */
  deleteUsers(
    client: AclClient,
    args: Args,
    names: readonly string[],
    onFound: (names: readonly string[]) => void,
  ): Promise<AclOutcome> {
    return this.change(client, args, () => {
      const present = [...new Set(names)].filter((name) => this.users.has(name));
      onFound(present);
      const users = present
        .flatMap((name) => [settingOf(name), lastRulesSetting(name)])
        .filter((setting) => this.parts.sharedSettings.clusterSetting(setting) !== null)
        .map((setting) => [setting, ''] as const);
      return [...users, ...this.tokens.revokeOf(present)];
    });
  }

  /**
   * Updates the users from the shared settings. `settings` lists the ones that may have changed, or
   * is null if any may have. There can be thousands of users, so the rest aren't read.
   */
  private follow(settings: ReadonlySet<string> | null): void {
    const { sharedSettings } = this.parts;
    const isLoading = sharedSettings.settingsKnown === 'loading';
    const all = settings === null || isLoading !== this.loading;
    this.loading = isLoading;
    const stored = all ? sharedSettings.clusterSettings(userPrefix).map(([name]) => name) : [];
    const names = all ? new Set([...this.known.keys(), ...stored, defaultSetting]) : settings;
    const changed = new Set<User>();
    for (const name of names) {
      if (!name.startsWith(userPrefix)) continue;
      const rules =
        sharedSettings.clusterSetting(name) ?? (name === defaultSetting ? defaultRules : null);
      if ((this.known.get(name) ?? null) === rules) continue;
      changed.add(rules === null ? this.remove(name) : this.replace(name, rules));
    }
    if (all || changed.size > 0 || settings.has(blockedUsersSetting)) this.followBlocks(changed);
    for (const user of all ? this.users.values() : changed) {
      user.unrestricted = !this.loading && user.allowsAll;
    }
    this.lateLogins.follow(all ? null : settings);
    if (changed.size > 0) {
      this.version++;
      this.closeAffected(changed);
      this.letInCertified();
    }
    this.endLoggedOut();
  }

  /** Updates which users are blocked, and adds the affected ones to `changed`. */
  private followBlocks(changed: Set<User>): void {
    const before = this.blocked;
    this.blocked = JSON.parse(
      this.parts.sharedSettings.clusterSetting(blockedUsersSetting) ?? '[]',
    );
    for (const name of [...before, ...this.blocked]) {
      const user = this.users.get(name);
      if (user === undefined || user.isBlocked === this.blocked.includes(name)) continue;
      user.isBlocked = !user.isBlocked;
      changed.add(user);
    }
  }

  /**
   * Returns an unrestricted login for other shards' nodes. Its user is hidden from all commands.
   */
  loginOfShards(): Login {
    const user = storedUser('(shard)', defaultRules, this.commands);
    user.unrestricted = true;
    return { user, isOpen: false, holds: () => true };
  }

  private replace(setting: string, rules: string): User {
    this.known.set(setting, rules);
    const name = userNameOf(setting);
    const made = storedUser(name, rules, this.commands);
    const user = this.users.get(name) ?? made;
    if (user === made || storedRights(user) !== storedRights(made)) {
      user.changedIndex = this.parts.group.appliedIndex;
    }
    if (user !== made) user.become(made);
    this.users.set(name, user);
    return user;
  }

  private remove(setting: string): User {
    const name = userNameOf(setting);
    const user = this.users.get(name)!;
    user.deleted = true;
    user.changedIndex = this.parts.group.appliedIndex;
    user.unrestricted = false;
    this.users.delete(name);
    this.known.delete(setting);
    return user;
  }

  /**
   * Closes clients whose user was deleted or blocked, or may no longer use its channels (Redis:
   * ACLFreeUserAndKillClients, ACLKillPubsubClientsIfNeeded).
   */
  private closeAffected(changed: ReadonlySet<User>): void {
    for (const client of [...this.parts.clients.values()]) {
      const { user } = client.session;
      const isGone = changed.has(user) && (user.deleted || user.isBlocked);
      if (!isGone && client.subscriptions.areAllowed(changed)) continue;
      // A client that changes its own user still receives the reply, but no more messages.
      if (client.stall === 'busy' && (isGone || client.lastSpec?.container === 'acl')) {
        this.parts.unsubscribe(client);
        client.finish();
      } else client.close();
    }
  }

  /**
   * Closes clients whose login is no longer valid: HTTP requests, event streams and the web
   * console's bulk jobs, and clients whose login was not confirmed yet. Commands in progress are
   * still answered. Call this when users, tokens or `requirepass` have changed.
   */
  endLoggedOut(): void {
    for (const client of [...this.parts.clients.values()]) {
      const { session, listens, stall } = client;
      // A client without a login may still log in. A command that waits is refused when it is
      // dispatched again.
      const staysConnected = session.login.isOpen ? !listens && stall !== 'busy' : stall === 'wait';
      if (!client.isAuthenticated && !staysConnected) client.finish();
    }
  }
}

/** Returns the name of the denied object for ACL LOG. */
function deniedObject({ reason, index }: Denial, spec: CheckedSpec, args: Args): string {
  return reason === 'command' ? fullName(spec) : args.text(index, serverLimits.aclLogNameBytesMax);
}
