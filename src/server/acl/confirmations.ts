/**
 * Confirms logins against users that are as current as a linearizable read: this node asks the
 * leader for the commit index and applies the log up to it. If that is not possible, the users
 * known here decide, so that operators can log in while there is no majority or a disk hangs.
 * Such a login is provisional (provisional.ts).
 */

import type { Group } from '../../group/group.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { AclClient } from './acl-client.js';
import type { Login } from './login.js';

interface ConfirmationsParts {
  readonly group: Pick<Group, 'leader' | 'catchUp' | 'status' | 'hasCurrentSettingsByLease'>;
  readonly clock: Pick<Clock, 'every'>;
}

/** How often a waiting login checks whether the log has stalled. */
const stallCheckMs = 100;

export class Confirmations {
  /**
   * True if the last confirmation failed. While no leader is known, the next logins then do not
   * wait.
   */
  private isCutOff = false;
  /** Clients that were accepted based on the users known here, with the login to confirm. */
  private waiting = new Map<AclClient, Login>();
  private isAsking = false;

  constructor(private readonly parts: ConfirmationsParts) {}

  /** Resolves to true once this node has applied every user change acknowledged before the call. */
  async ask(): Promise<boolean> {
    const { group } = this.parts;
    const isLeaderless = group.leader() === null;
    if ((isLeaderless && this.isCutOff) || group.status.isStalled) return false;
    const isSure = await this.catchUp(isLeaderless ? limits.waitMsMax : Number.POSITIVE_INFINITY);
    this.isCutOff = !isSure;
    return isSure;
  }

  /** Like Group.catchUp(), but gives up after `msMax`, or when the log stalls. */
  private catchUp(msMax: number): Promise<boolean> {
    const { group, clock } = this.parts;
    return new Promise((resolve) => {
      let waitedMs = 0;
      const end = (isSure: boolean) => {
        cancel();
        resolve(isSure);
      };
      const cancel = clock.every(stallCheckMs, () => {
        waitedMs += stallCheckMs;
        if (waitedMs >= msMax || group.status.isStalled) end(false);
      });
      void group.catchUp().then(end);
    });
  }

  /** Confirms the login in the background. */
  confirmLater(client: AclClient): void {
    if (this.parts.group.hasCurrentSettingsByLease) return client.session.confirmed();
    this.waiting.set(client, client.session.login);
    void this.confirmWaiting();
  }

  forget(client: AclClient): void {
    this.waiting.delete(client);
  }

  /**
   * Confirms all waiting logins with one request, and tries failed ones again. Called periodically.
   */
  async confirmWaiting(): Promise<void> {
    if (this.isAsking || this.waiting.size === 0) return;
    if (this.parts.group.leader() === null) return;
    const asked = this.waiting;
    this.waiting = new Map();
    this.isAsking = true;
    const isSure = await this.ask();
    this.isAsking = false;
    for (const [client, login] of asked) {
      // The client may have logged in again meanwhile.
      if (client.closed || client.session.login !== login) continue;
      if (isSure) client.session.confirmed();
      else this.waiting.set(client, login);
    }
    if (isSure) void this.confirmWaiting();
  }
}
