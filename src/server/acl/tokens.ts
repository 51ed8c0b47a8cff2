/**
 * Access tokens, with which programs log in as a user without a password. They are stored as shared
 * settings in the log, so that all nodes know them. Only the hash of a token is stored.
 */

import type { SettingPairs, SharedSettings } from '../../group/shared-settings.js';
import type { Random } from '../../ports.js';
import { serverLimits } from '../limits.js';
import { hashPassword, isOneOf } from './passwords.js';

export const tokenPrefix = 'token:';
const separator = '\t';

export interface Token {
  /** The id is also the first part of the token, so that the token can be found. */
  readonly id: string;
  readonly user: string;
  readonly createdMs: number;
}

export class Tokens {
  constructor(
    private readonly settings: Pick<SharedSettings, 'clusterSetting' | 'clusterSettings'>,
    private readonly random: Random,
  ) {}

  /** All tokens, oldest first. */
  get all(): readonly Token[] {
    return this.settings
      .clusterSettings(tokenPrefix)
      .map(([name, text]) => read(name.slice(tokenPrefix.length), text))
      .sort((a, b) => a.createdMs - b.createdMs);
  }

  /**
   * Creates a token. Returns it with the settings to change, or an error text if there are too many
   * tokens.
   */
  create(
    user: string,
    nowMs: number,
  ): { readonly pairs: SettingPairs; readonly token: string } | string {
    if (this.all.length >= serverLimits.tokensMax) {
      return `ERR the maximum of ${serverLimits.tokensMax} tokens is reached: revoke some first`;
    }
    const id = this.random.bytes(6).toString('hex');
    const token = `${id}_${this.random.bytes(24).toString('base64url')}`;
    const text = [user, hashPassword(token), nowMs].join(separator);
    return { pairs: [[tokenPrefix + id, text]], token };
  }

  /** Returns the settings to change to revoke the token; empty if there is no such token. */
  revoke(id: string): SettingPairs {
    const name = tokenPrefix + id;
    return this.settings.clusterSetting(name) === null ? [] : [[name, '']];
  }

  /**
   * Revokes the tokens of deleted users, so that they are not valid for new users with the same
   * names.
   */
  revokeOf(users: readonly string[]): SettingPairs {
    const gone = this.all.filter(({ user }) => users.includes(user));
    return gone.map(({ id }) => [tokenPrefix + id, '']);
  }

  /** Returns null if there is no token with this id. */
  userOf(id: string): string | null {
    const text = this.settings.clusterSetting(tokenPrefix + id);
    return text === null ? null : read(id, text).user;
  }

  /**
   * Returns the name of the user, and a function that tells whether the token is still valid. Null
   * if the token is unknown or was revoked.
   */
  find(token: string): { readonly user: string; readonly isKnown: () => boolean } | null {
    const name = tokenPrefix + token.split('_', 1)[0]!;
    const text = this.settings.clusterSetting(name);
    if (text === null) return null;
    const [user, hash] = text.split(separator) as [string, string];
    if (!isOneOf(hashPassword(token), [hash])) return null;
    return { user, isKnown: () => this.settings.clusterSetting(name) === text };
  }
}

/** Returns whether the text has the format of a token. */
export function looksLikeToken(text: string): boolean {
  return /^[0-9a-f]{12}_[\w-]{32}$/.test(text);
}

function read(id: string, text: string): Token {
  const [user, , createdMs] = text.split(separator) as [string, string, string];
  return { id, user, createdMs: Number(createdMs) };
}
