/** Parses the options in the first line of a script, such as `#!lua name=mylib flags=no-writes`. */

export const scriptFlags = [
  'no-writes',
  'allow-oom',
  'allow-stale',
  'no-cluster',
  'allow-cross-slot-keys',
] as const;
export type ScriptFlag = (typeof scriptFlags)[number];

/** Upstash's SDK sets this flag. It has no meaning here, because there are no locks. */
const ignoredFlags = ['allow-key-locking'];

export interface FirstLine {
  /**
   * Null if the script has no shebang line. Such a script doesn't declare whether it writes, so
   * checks such as the one for full memory apply to each command that it calls instead.
   */
  readonly flags: readonly ScriptFlag[] | null;
  /** The source with an empty first line instead, so that the line numbers stay the same. */
  readonly body: string;
}

/** Returns an error text if the line is invalid. */
export function firstLineOf(source: string): FirstLine | string {
  if (!source.startsWith('#!')) return { flags: null, body: source };
  const end = source.indexOf('\n');
  if (end < 0) return 'ERR Invalid script shebang';
  const [engine = '', ...options] = source.slice(0, end).trim().split(/\s+/);
  if (engine !== '#!lua') return `ERR Unexpected engine in script shebang: ${engine}`;
  let flags: ScriptFlag[] = [];
  for (const option of options) {
    if (!option.startsWith('flags=')) return `ERR Unknown lua shebang option: ${option}`;
    const named = option
      .slice('flags='.length)
      .split(',')
      .filter((flag) => flag !== '');
    const unknown = named.find((flag) => !isFlag(flag) && !ignoredFlags.includes(flag));
    if (unknown !== undefined) return `ERR Unexpected flag in script shebang: ${unknown}`;
    flags = named.filter(isFlag);
  }
  return { flags, body: source.slice(end) };
}

export function isFlag(text: string): text is ScriptFlag {
  return (scriptFlags as readonly string[]).includes(text);
}
