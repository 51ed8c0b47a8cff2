/** The keys and channels that a selector allows. */
import type { Args } from '../../resp/args.js';
import { globMatchesRange } from '../../statemachine/api/bytes.js';
import { type AclFault, hasSpaces } from './acl-fault.js';

interface KeyPattern {
  readonly text: string;
  readonly bytes: Uint8Array;
  read: boolean;
  write: boolean;
}

function keyPrefix({ read, write }: KeyPattern): string {
  if (read && write) return '~';
  return read ? '%R~' : '%W~';
}

export class KeyPatterns {
  all = false;
  private patterns: KeyPattern[] = [];

  /** Applies allkeys or resetkeys. */
  reset(all: boolean): void {
    this.all = all;
    this.patterns = [];
  }

  /** Adds "~pattern" or "%RW~pattern". As in Redis, "%RW" alone is an empty pattern. */
  add(rule: string): AclFault | null {
    if (this.all) return 'after-all-keys';
    const [, rights, text] = /^(~|%(?:r|w|rw|wr)(?:~|$))(.*)$/is.exec(rule) ?? [];
    if (rights === undefined || hasSpaces(text!)) return 'syntax';
    const read = rights === '~' || /r/i.test(rights);
    const write = rights === '~' || /w/i.test(rights);
    const existing = this.patterns.find((pattern) => pattern.text === text);
    if (existing === undefined) {
      this.patterns.push({ text: text!, bytes: Buffer.from(text!, 'latin1'), read, write });
    } else {
      existing.read ||= read;
      existing.write ||= write;
    }
    return null;
  }

  /**
   * Returns whether the key may be used. As in Redis, a pattern must match even if neither right is
   * needed.
   */
  allow(args: Args, index: number, read: boolean, write: boolean): boolean {
    if (this.all) return true;
    const start = args.start(index);
    const end = args.end(index);
    return this.patterns.some(
      (pattern) =>
        (pattern.read || !read) &&
        (pattern.write || !write) &&
        globMatchesRange(pattern.bytes, args.bytes, start, end),
    );
  }

  allowReading(args: Args, index: number): boolean {
    return this.allow(args, index, true, false);
  }

  allowWriting(args: Args, index: number): boolean {
    return this.allow(args, index, false, true);
  }

  /**
   * Returns whether one pattern allows all keys with this prefix. That is certain if it matches the
   * prefix and ends with a star, which no backslash or bracket may turn into a plain character.
   */
  allowPrefix(prefix: string, use: 'read' | 'write'): boolean {
    const key = Buffer.from(prefix, 'latin1');
    const covers = ({ text, bytes }: KeyPattern) =>
      text === '*' ||
      (/^(?:\\.|[^\\[])*\*$/s.test(text) && globMatchesRange(bytes, key, 0, key.length));
    return this.all || this.patterns.some((pattern) => pattern[use] && covers(pattern));
  }

  /** True if every key may be read. */
  get allowsReadingAll(): boolean {
    return this.all || this.patterns.some(({ text, read }) => read && text === '*');
  }

  describe(): string {
    if (this.all) return '~*';
    return this.patterns.map((pattern) => keyPrefix(pattern) + pattern.text).join(' ');
  }
}

export class ChannelPatterns {
  all = false;
  private patterns: string[] = [];

  /** Applies allchannels or resetchannels. */
  reset(all: boolean): void {
    this.all = all;
    this.patterns = [];
  }

  add(pattern: string): AclFault | null {
    if (this.all) return 'after-all-channels';
    if (hasSpaces(pattern)) return 'syntax';
    if (!this.patterns.includes(pattern)) this.patterns.push(pattern);
    return null;
  }

  /**
   * Returns whether the channel is allowed. A pattern to subscribe to must be literally equal to
   * one of the rules.
   */
  allow(channel: string, isPattern: boolean): boolean {
    if (this.all) return true;
    if (isPattern) return this.patterns.includes(channel);
    const bytes = Buffer.from(channel, 'latin1');
    return this.patterns.some((pattern) =>
      globMatchesRange(Buffer.from(pattern, 'latin1'), bytes, 0, bytes.length),
    );
  }

  describe(): string {
    if (this.all) return '&*';
    return this.patterns.map((pattern) => `&${pattern}`).join(' ');
  }
}
