/** The responses of /v1/keys and /v1/folders. */
import type { CommandWord } from './command.js';

export interface KeyRow {
  /** The key, percent-encoded. */
  readonly key: string;
  readonly type: string;
  /**
   * The remaining TTL in milliseconds, or null if the key doesn't expire. Absent if the user may
   * not run PTTL.
   */
  readonly ttlMs?: number | null;
  /** The memory that the key uses, in bytes. Null if the user may not run MEMORY USAGE. */
  readonly bytes: number | null;
}

export interface KeyPage {
  readonly keys: readonly KeyRow[];
  /** The cursor for the next page, or null on the last page. */
  readonly cursor: string | null;
}

/** A page of a request with `order`. Sorting scans all keys, so the totals are known. */
export interface OrderedKeyPage extends KeyPage {
  /** The number of matching keys, on all pages. */
  readonly found: number;
  /** The number of keys in the database that the user may read, whether or not they match. */
  readonly looked: number;
}

/** The response of GET /v1/keys. */
export type ListedKeys = KeyPage | OrderedKeyPage;

/** A group of keys whose names share a prefix that ends with the separator, such as `user:`. */
export interface Folder {
  /** The last part of the folder's name, including the separator, percent-encoded. */
  readonly name: string;
  readonly keys: number;
  /** The memory that the folder's keys use, in bytes. */
  readonly bytes: number;
}

export interface Folders {
  /** The folders with the most keys, sorted by name. */
  readonly folders: readonly Folder[];
  /** The number of folders that aren't listed. */
  readonly moreFolders: number;
  /** The number of keys in the unlisted folders. */
  readonly moreKeys: number;
  /** The memory that the keys in the unlisted folders use, in bytes. */
  readonly moreBytes: number;
  /** The number of keys at this level that aren't in any folder. */
  readonly ownKeys: number;
  /** The memory that the keys in `ownKeys` use, in bytes. */
  readonly ownBytes: number;
}

/** The response of GET /v1/keys/{key} for a value that isn't a string. */
export interface CollectionAnswer {
  /** The value's type, as TYPE reports it. */
  readonly type: string;
  /**
   * The members as text, in the same form as in a JSON export: for example, `["a", "b"]` for a list
   * or set, and `{"a": 1}` for a sorted set. A JSON document is one string. Absent if the value is
   * large, contains a string that isn't UTF-8, or has a field that expires.
   */
  readonly value?:
    | string
    | readonly string[]
    | Readonly<Record<string, string | number>>
    | readonly (readonly string[])[];
  /** The value as DUMP returns it, in base64. Only present if `value` is absent. */
  readonly base64?: string;
  /** All of the members, if `value` is absent. Large values don't have this field either. */
  readonly members?: readonly MemberJson[];
}

/** A hash field, a member of a set or sorted set, a list element, or a stream entry. */
export type MemberJson = HashField | ScoredMember | CommandWord | StreamEntry;

export interface StreamEntry {
  readonly id: string;
  /** The entry's field names and values, alternating. */
  readonly fields: readonly CommandWord[];
}

export interface HashField {
  readonly field: CommandWord;
  readonly value: CommandWord;
  /** The field's remaining TTL in milliseconds. Absent if the field doesn't expire. */
  readonly ttlMs?: number;
}

export interface ScoredMember {
  readonly member: CommandWord;
  /** The score. Infinite scores are the strings `inf` and `-inf`. */
  readonly score: number | string;
}
