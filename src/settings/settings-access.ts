/**
 * The interface through which the server reads and changes settings, and conversions between their
 * text and the bytes that clients send.
 */
export interface SettingsAccess {
  /** Returns the value in the format of CONFIG GET, or null if there is no such setting. */
  redisValue(name: string): string | null;
  /** The values from flags, the environment and the file. CONFIG SET doesn't change them. */
  readonly configured: ReadonlyMap<string, string>;
  /** Returns the text that this node was last given for a setting, before it was normalized. */
  requested(name: string): string | null;
  /** Returns the value that a setting has unless it is configured. */
  defaultValue(name: string): string;
  list(): readonly string[];
  /** Sets the value. Returns an error text, or null if it is in effect. */
  set(name: string, value: string): string | null;
  /** Checks that the current values are compatible. Returns an error text, or null if they are. */
  conflict(): string | null;
  /** Returns whether the value is a path, in which case setting it again reloads the file. */
  isFile(name: string): boolean;
  /** Logs a warning for the operator, if the settings table has one for this valid value. */
  remark(name: string, value: string): void;
  /**
   * Returns true for a setting that is the same on all nodes, such as `maxmemory`. It is stored in
   * the Raft log, so it is changed by logging an entry.
   */
  isClusterWide(name: string): boolean;
  /** Returns whether CONFIG SET can change the setting. */
  isMutable(name: string): boolean;
}

/** The settings that the table marks as secret, for code that can't import the table. */
export const secretSettings: ReadonlySet<string> = new Set([
  'requirepass',
  'cluster-secret',
  'second-cluster-secret',
  'tls-key-file-pass',
  'tls-client-key-file-pass',
]);

/** Converts a setting to UTF-8 bytes, written as latin1. */
export function bytesOfSetting(value: string): string {
  return Buffer.from(value).toString('latin1');
}

/**
 * The inverse of bytesOfSetting(). Returns null if the bytes aren't valid UTF-8, because they
 * couldn't be stored in the configuration file.
 */
export function settingOfBytes(bytes: string): string | null {
  const value = Buffer.from(bytes, 'latin1').toString();
  return bytesOfSetting(value) === bytes ? value : null;
}
