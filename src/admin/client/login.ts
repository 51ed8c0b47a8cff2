/** Works out how commands connect to nodes: the user, the password and the TLS options. */

import type { ConnectionOptions } from 'node:tls';
import { listOf } from '../../settings/node-config.js';
import { Settings } from '../../settings/settings.js';
import { gatherSettings } from '../../settings/sources.js';
import { parseRedisUrl, type RedisUrl } from './redis-url.js';
import { type TlsOptions, tlsOf } from './tls-options.js';

export interface Login {
  /** If absent, the default user. */
  readonly user?: string | undefined;
  /** If empty, no password is sent. */
  readonly password: string;
  /** A second password to try, in case it has been changed since the nodes started. */
  readonly otherPassword?: string;
  /** If absent or null, the connection is not encrypted. */
  readonly tls?: ConnectionOptions | null;
  /** True if the password came from the installed node's files, rather than from the operator. */
  readonly isInstalled?: boolean;
}

/**
 * Returns whether the login may only go to members that the cluster is connected to. Another
 * machine may have a lost member's address, and without TLS, nothing would reveal that.
 */
export function avoidsLostMembers({ isInstalled = false, tls }: Login): boolean {
  return isInstalled && !tls;
}

export interface LoginOptions extends TlsOptions {
  readonly user?: string;
  readonly password?: string;
  /** The nodes to connect to. URLs may contain the login, and `rediss:` stands for TLS. */
  readonly connect?: string;
}

/** Returns a setting's value from the environment, or its default. */
function fromEnvironment(setting: 'requirepass' | 'tls-key-file-pass'): string {
  const sources = gatherSettings([], null).filter(({ name }) => name === setting);
  return new Settings(sources).get(setting);
}

/** `startupPassword` is the password with which the nodes were started, if it is known. */
export function loginOf(options: LoginOptions, startupPassword?: string): Login {
  const [first] = urlsIn(options.connect ?? '');
  const user = options.user ?? (first?.user || undefined);
  const given = options.password ?? (first?.password || undefined);
  const environmentPassword = fromEnvironment('requirepass');
  const tls = first?.url.protocol === 'rediss:' ? { tls: true } : {};
  const keyPass = options.keyPass ?? fromEnvironment('tls-key-file-pass');
  return {
    user,
    password: given ?? startupPassword ?? environmentPassword,
    ...(given === undefined && environmentPassword !== ''
      ? { otherPassword: environmentPassword }
      : {}),
    tls: tlsOf({ ...options, ...tls, keyPass }),
  };
}

const urlForm = /^rediss?:\/\//;

/** Returns the URLs in --connect. Throws CommandError if one is not valid. */
export function urlsIn(text: string): RedisUrl[] {
  const urls = listOf(text).filter((value) => urlForm.test(value));
  return urls.map((value) => parseRedisUrl(value, 'a URL in --connect'));
}

/** Returns one AUTH command per candidate password. The login succeeds if any of them does. */
export function authentication({ user, password, otherPassword = password }: Login): string[][] {
  const passwords = [...new Set([otherPassword, password])];
  if (user !== undefined) return passwords.map((each) => ['AUTH', user, each]);
  return passwords.filter((each) => each !== '').map((each) => ['AUTH', each]);
}
