/**
 * Logs who has changed access to the cluster, who has downloaded its keys, and who has failed to
 * log in. Every line has the field `security`, by which a log collector can select it.
 */
import type { Clock } from '../../ports.js';
import { secretSettings } from '../../settings/settings-access.js';
import { serverLimits } from '../limits.js';
import { type AclOutcome, isUncertain } from './acl-changes.js';

/** The values of the field `security`, which are public, and their messages. */
const messages = {
  'user-changed': 'a user was created or changed',
  'users-deleted': 'users were deleted',
  'token-created': 'a token was created',
  'token-revoked': 'a token was revoked',
  'settings-changed': 'security settings were changed',
  'members-changed': "the cluster's members were changed",
  'export-started': 'a download of keys was started',
  'monitor-started': "a client started to monitor other clients' commands",
  'acl-log-reset': 'ACL LOG was cleared',
  'login-failed': 'a login failed',
  'logins-omitted': 'more logins failed than were logged',
} as const;

type SecurityEvent = keyof typeof messages;
type Details = Readonly<Record<string, unknown>>;

/** The client that has acted, or null if the node did so by itself. */
type Actor = { readonly logFields: object } | null;

const hidden = '(hidden)';
const minuteMs = 60_000;
const securitySetting =
  /^(tls-|http-tls)|^(http-allow-origin|protected-mode|loglevel|acllog-max-len)$/;

export class SecurityLog {
  /** The addresses whose failed logins were logged since `sinceMs`. */
  private readonly failedHosts = new Set<string>();
  private sinceMs = 0;
  private omitted = 0;

  constructor(
    private readonly clock: Pick<Clock, 'monotonicMs'>,
    private readonly write: (fields: object, text: string) => void,
  ) {}

  record(event: SecurityEvent, actor: Actor, details: Details = {}): void {
    this.write({ security: event, ...actor?.logFields, ...details }, messages[event]);
  }

  /** Records a change unless it has certainly failed. */
  recordChange(event: SecurityEvent, actor: Actor, outcome: AclOutcome, details: Details): void {
    if (outcome === null) this.record(event, actor, details);
    else if (isUncertain(outcome)) this.record(event, actor, { ...details, uncertain: true });
  }

  /** Records those of the new values that concern security. */
  recordSettings(
    actor: Actor,
    outcome: AclOutcome,
    values: readonly { readonly name: string; readonly value: string }[],
  ): void {
    const shown = values
      .filter(({ name }) => secretSettings.has(name) || securitySetting.test(name))
      .map(({ name, value }) => [name, secretSettings.has(name) && value !== '' ? hidden : value]);
    if (shown.length === 0) return;
    this.recordChange('settings-changed', actor, outcome, { settings: Object.fromEntries(shown) });
  }

  /**
   * Logs one failure per address and minute, for a few addresses, and counts the rest. `user` is
   * null unless it exists, because an unknown name may be a password in the wrong field.
   */
  recordFailedLogin(address: string, user: string | null, by: 'password' | 'token'): void {
    const { failedHosts } = this;
    const host = address.replace(/:\d+$/, '');
    if (failedHosts.has(host) || failedHosts.size >= serverLimits.failedLoginHostsMax) {
      this.omitted++;
      return;
    }
    if (failedHosts.size === 0) this.sinceMs = this.clock.monotonicMs();
    failedHosts.add(host);
    this.record('login-failed', null, { user, client: address, by });
  }

  /** Must be called periodically. Reports the failures that the last minute has left out. */
  tick(): void {
    if (this.failedHosts.size === 0 || this.clock.monotonicMs() - this.sinceMs < minuteMs) return;
    if (this.omitted > 0) this.record('logins-omitted', null, { count: this.omitted });
    this.failedHosts.clear();
    this.omitted = 0;
  }
}

/** Returns the rules of ACL SETUSER without their passwords and password hashes. */
export function rulesForLog(rules: readonly string[]): string {
  const text = rules.map((rule) => (/^[<>#!]/.test(rule) ? rule[0] + hidden : rule)).join(' ');
  const { loggedRulesMax } = serverLimits;
  return text.length > loggedRulesMax ? `${text.slice(0, loggedRulesMax)}...` : text;
}
