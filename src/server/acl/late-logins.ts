/**
 * A node that learns of a user change late may have accepted logins that the change forbids. This
 * file maintains each user's history (user-history.ts), and uses it to end those logins.
 */
import type { SettingPairs, SharedSettings } from '../../group/shared-settings.js';
import type { Clock } from '../../ports.js';
import type { AclClient, AclSession } from './acl-client.js';
import {
  fateOf,
  historyPrefix,
  historySetting,
  type LoginFate,
  noHistory,
  type UserHistory,
  withChange,
} from './user-history.js';
import { loginRulesIn, userNameOf, userPrefix } from './user-settings.js';

interface LateLoginsParts {
  readonly sharedSettings: Pick<SharedSettings, 'clusterSetting' | 'clusterSettings'>;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly clients: ReadonlyMap<number, AclClient>;
}

const historyIn = (text: string | null | undefined): UserHistory =>
  text ? JSON.parse(text) : noHistory;

export class LateLogins {
  /** The histories as they were last applied, by the names of their settings. */
  private readonly known = new Map<string, string>();

  constructor(private readonly parts: LateLoginsParts) {}

  /**
   * Returns the histories that must be stored together with this change. `isShared` is true if the
   * change also applies to other shards.
   */
  historiesFor(pairs: SettingPairs, isShared: boolean): SettingPairs {
    const { sharedSettings, clock } = this.parts;
    return pairs.flatMap(([setting, rules]): SettingPairs => {
      if (!setting.startsWith(userPrefix)) return [];
      const user = userNameOf(setting);
      const name = historySetting(user);
      const before = sharedSettings.clusterSetting(setting);
      if (rules === '') return [[name, '']];
      if (before === null && user !== 'default') {
        return [[name, JSON.stringify({ ...noHistory, createdMs: clock.wallMs() })]];
      }
      // Only shards need the times of changes, and only for the rules that decide whether a login
      // is accepted: passwords, `nopass`, `on` and `off`.
      if (!isShared || loginRulesIn(before ?? '') === loginRulesIn(rules)) return [];
      const history = historyIn(sharedSettings.clusterSetting(name));
      return [[name, JSON.stringify(withChange(history, clock.wallMs()))]];
    });
  }

  /** Call this after updating the users. `changed` is null if any setting may have changed. */
  follow(changed: ReadonlySet<string> | null): void {
    const { sharedSettings, clock } = this.parts;
    const stored = () => sharedSettings.clusterSettings(historyPrefix).map(([name]) => name);
    const replaced = new Map<string, readonly [UserHistory, UserHistory]>();
    for (const name of changed ?? [...this.known.keys(), ...stored()]) {
      if (!name.startsWith(historyPrefix)) continue;
      const [before, after] = [this.known.get(name), sharedSettings.clusterSetting(name)];
      if (after === (before ?? null)) continue;
      if (after === null) this.known.delete(name);
      else this.known.set(name, after);
      replaced.set(name, [historyIn(before), historyIn(after)]);
    }
    if (replaced.size === 0) return;
    this.judge(({ user, loginMs }) => {
      const histories = replaced.get(historySetting(user.name));
      return histories ? fateOf(loginMs, ...histories, clock.wallMs()) : 'keep';
    });
  }

  /** Revokes logins according to `fate`. Acl.endLoggedOut() then closes their clients. */
  judge(fate: (session: AclSession) => LoginFate): void {
    for (const { session } of this.parts.clients.values()) {
      const { login } = session;
      // A client normally stays logged in after a password change, but beginning its session again
      // makes it depend on the login's validity once more.
      const found = fate(session);
      if (found === 'end') session.begin({ user: login.user, isOpen: false, holds: () => false });
      else if (found === 'check' && !login.holds()) session.begin(login);
    }
  }
}
