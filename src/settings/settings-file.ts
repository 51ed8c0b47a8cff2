/**
 * Reads the YAML configuration file at startup, and updates it for CONFIG REWRITE. YAML gives some
 * characters a special meaning that people don't expect, such as a # in a password. So if YAML
 * would read a value differently from how it is written, it is refused unless the intent is
 * unambiguous.
 */
import { readFileSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { Document, Pair, Scalar, YAMLMap } from 'yaml';
import { checkName, mayBeEmpty, resemblesSetting, translatedName } from './known-names.js';
import { replaceFile } from './replace-file.js';
import { badConfig, type Given, isSecret } from './settings.js';
import { decodeText, type TextFile } from './text-file.js';

/** Loads the parser lazily, because that takes 50 ms and there may be no file. */
const yaml = (): typeof import('yaml') => createRequire(import.meta.url)('yaml');

/** Throws TgError BAD_CONFIG with file and line. */
export function readConfigFile(file: string): Given[] {
  const source = new Source(file);
  return source.pairs.map((pair) => readPair(pair, source));
}

/**
 * Writes values into the file for CONFIG REWRITE and keeps the rest of it. Replaces the file
 * atomically. Throws errors of the file system, or TgError BAD_CONFIG.
 */
export function rewriteConfigFile(file: string, values: ReadonlyMap<string, string>): void {
  const { document, decoded } = new Source(file);
  if (!decoded.isUnicode) throw badConfig(file, 'is not UTF-8: save it as UTF-8');
  for (const [name, value] of values) {
    const before = document.get(name, true);
    const scalar = new (yaml().Scalar)(value);
    scalar.type = yaml().Scalar.QUOTE_DOUBLE;
    if (yaml().isScalar(before)) scalar.comment = before.comment ?? null;
    document.set(name, scalar);
  }
  const text = document.toString({ lineWidth: 0, doubleQuotedAsJSON: true });
  replaceFile(file, decoded.encode(text), statSync(file).mode);
}

class Source {
  readonly decoded: TextFile;
  readonly document: Document;
  private readonly lines = new (yaml().LineCounter)();

  constructor(private readonly file: string) {
    this.decoded = readText(file);
    // This schema reads all values as strings, so that 0123 keeps its zero when the file is
    // written.
    const options = { lineCounter: this.lines, schema: 'failsafe', prettyErrors: false } as const;
    this.document = yaml().parseDocument(this.text, options);
    this.refuseSyntaxErrors();
  }

  get text(): string {
    return this.decoded.text;
  }

  get pairs(): readonly Pair[] {
    const { contents } = this.document;
    if (yaml().isMap(contents)) return contents.items;
    if (contents === null || (yaml().isScalar(contents) && contents.source === '')) return [];
    throw (
      this.malformedLine() ??
      badConfig(this.file, "must contain names and values, as in 'maxmemory: 1gb'")
    );
  }

  /** Returns `FILE:LINE` for a position in the text. */
  locationOf(offset: number): string {
    return `${this.file}:${this.lineOf(offset)}`;
  }

  private lineOf(offset: number): number {
    return this.lines.linePos(offset).line;
  }

  /**
   * Throws an error that explains the first syntax error, if any. The YAML parser's own messages
   * rarely explain the cause, and may quote a password.
   */
  private refuseSyntaxErrors(): void {
    const [fault] = [...this.document.errors].sort((a, b) => a.pos[0] - b.pos[0]);
    if (fault === undefined) return;
    const [at] = fault.pos;
    if (fault.code === 'MULTIPLE_DOCS') {
      throw badConfig(
        this.locationOf(at),
        "a second document begins here ('---'): join them into one",
      );
    }
    const malformedLine = this.malformedLine();
    if (malformedLine !== null) throw malformedLine;
    const pair = this.valueAround(at);
    if (pair === undefined) {
      const isClear = fault.code === 'DUPLICATE_KEY' || fault.code === 'TAB_AS_INDENT';
      throw badConfig(
        this.locationOf(at),
        isClear ? fault.message : "this line is not 'NAME: VALUE'",
      );
    }
    const from = this.locationOf(startOf(pair));
    const name = nameOf(pair);
    checkName(name, from);
    const isOpen = fault.message.startsWith('Missing closing');
    const what = isOpen ? 'is missing its closing quote' : 'is not a plain YAML string: quote it';
    throw badConfig(from, `the value of ${name} ${what}`);
  }

  private valueAround(offset: number): Pair | undefined {
    const { contents } = this.document;
    const pairs = yaml().isMap(contents) ? (contents as YAMLMap).items : [];
    const broken = pairs.find((pair) => startOf(pair) < offset && this.isBrokenBlock(pair));
    if (broken !== undefined) return broken;
    const around = pairs.filter((pair) => {
      const end = yaml().isNode(pair.value) ? (pair.value.range?.[1] ?? 0) : 0;
      const isSameLine = this.lineOf(startOf(pair)) === this.lineOf(offset);
      return startOf(pair) < offset && (offset <= end || isSameLine);
    });
    return around.at(-1);
  }

  /**
   * Returns whether the value begins like a block, as in `name: | &x`. YAML then reports the error
   * one line too late.
   */
  private isBrokenBlock({ value }: Pair): boolean {
    if (!yaml().isScalar(value) || !value.type?.startsWith('BLOCK')) return false;
    const [line] = this.text.slice(value.range?.[0]).split('\n', 1);
    return !/^[|>][-+\d]*[ \t]*(#.*)?$/.test(line!);
  }

  /**
   * Returns an error for the first line that starts with a setting's name but isn't in the form
   * `name: value`, or isn't aligned with the other lines. Returns null if there is no such line.
   */
  private malformedLine() {
    let column: number | null = null;
    for (const [at, line] of this.text.split('\n').entries()) {
      const [, indent, name] = /^(\s*)["']?([\w.-]+)/.exec(line) ?? [];
      if (name === undefined || !resemblesSetting(name)) continue;
      const from = `${this.file}:${at + 1}`;
      if (!/^\s*(["']?)[\w.-]+\1\s*:([ \t]|$)/.test(line)) {
        return badConfig(from, syntaxAdvice(name));
      }
      column ??= indent!.length;
      if (indent!.length !== column) {
        return badConfig(from, `${name} must begin in the same column as the names above`);
      }
    }
    return null;
  }
}

/** A line without a colon often comes from a redis.conf, where some settings have other names. */
function syntaxAdvice(name: string): string {
  const ours = translatedName(name);
  if (ours === undefined) return `write '${name}: VALUE', with a colon and a plain space`;
  return (
    `'${name}' is a redis.conf setting. This file is YAML, and the closest setting is '${ours}': ` +
    'see "From redis.conf" in docs/operate/configuration.md'
  );
}

function readText(file: string): TextFile {
  let decoded: TextFile;
  try {
    decoded = decodeText(readFileSync(file));
  } catch (error) {
    throw badConfig(file, `cannot be read (${(error as NodeJS.ErrnoException).code})`);
  }
  const lines = decoded.text.split('\n');
  const zero = lines.findIndex((line) => line.includes('\0'));
  if (zero >= 0) throw badConfig(`${file}:${zero + 1}`, 'is not a text file: save it as UTF-8');
  if (decoded.isUnicode) return decoded;
  // Other encodings are accepted in comments.
  const foreign = lines.findIndex((line) => /[^\0-\x7f]/.test(withoutComment(line)));
  if (foreign >= 0) throw badConfig(`${file}:${foreign + 1}`, 'is not UTF-8: save it as UTF-8');
  return decoded;
}

/** Removes the comment. A line with quotes is not changed, because the # may be inside them. */
function withoutComment(line: string): string {
  return /^[^"']*?(?=(^|\s)#)/.exec(line)?.[0] ?? line;
}

function startOf({ key }: Pair): number {
  return yaml().isScalar(key) ? (key.range?.[0] ?? 0) : 0;
}

function nameOf({ key }: Pair): string {
  return yaml().isScalar(key) ? String(key.value) : '';
}

function readPair(pair: Pair, source: Source): Given {
  const from = source.locationOf(startOf(pair));
  const name = nameOf(pair);
  const value = pair.value ?? nothing();
  checkName(name, from);
  if (yaml().isCollection(value) && value.flow !== true) {
    throw badConfig(from, `${name} must be a single value`);
  }
  const ambiguity = yaml().isScalar(value) ? ambiguityOf(name, value, source.text) : foreignMark;
  if (ambiguity !== null) throw badConfig(from, `${name} ${ambiguity}`);
  const { source: text = '' } = value as Scalar;
  return { name, value: isNull(value as Scalar) ? '' : text, from };
}

const nothing = () =>
  Object.assign(new (yaml().Scalar)(''), { type: yaml().Scalar.PLAIN, source: '' });
const foreignMark = 'begins with a character that has a special meaning in YAML: quote it';

function isNull({ type, source = '' }: Scalar): boolean {
  return type === yaml().Scalar.PLAIN && /^(~|null|Null|NULL)?$/.test(source);
}

/**
 * Returns why the value may differ from what the operator meant, or null if it can have only one
 * meaning. In passwords and directory names any character may be intended. Other settings are
 * refused only if their value would be lost.
 */
function ambiguityOf(name: string, value: Scalar, text: string): string | null {
  const { source = '', type, anchor, tag = 'tag:yaml.org,2002:str', range } = value;
  const isFreeForm = isSecret(name) || name === 'data-dir';
  const isMarked = anchor !== undefined || !tag.endsWith(':str');
  if (isMarked && (isFreeForm || source === '')) return foreignMark;
  if (isSecret(name) && source === '' && !type?.startsWith('QUOTE')) {
    return 'is empty: quote it ("") if you don\'t want a password';
  }
  if (isNull(value) && source !== '' && (isFreeForm || !mayBeEmpty(name))) {
    return `has the value ${source}, which YAML reads as null: quote it`;
  }
  const [start, end] = range ?? [0, 0];
  if (isSecret(name) && type === yaml().Scalar.PLAIN && /^[ \t]+#/.test(text.slice(end))) {
    return 'is cut off at the #, which begins a YAML comment: quote it';
  }
  const linesMax = type === yaml().Scalar.BLOCK_FOLDED ? 2 : 1;
  const isFolded = text.slice(start, end).trimEnd().split('\n').length > linesMax;
  if (isFreeForm && isFolded && type !== yaml().Scalar.BLOCK_LITERAL) {
    return 'spans several lines, which YAML joins: quote it on one line';
  }
  return null;
}
