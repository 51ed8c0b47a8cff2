/** Parses a query of dialect 2. In dialect 1, it refuses what Redis would group in another way. */
import { vectorOfBytes } from '../documents.js';
import { SearchError, shown, unsupported } from '../search-error.js';
import { parseCount, parseNumber } from './arguments.js';
import type { Definition, Field } from './definition.js';
import { type Condition, everything, type Nearness, nothing, type Query } from './query.js';
import { Scanner } from './scanner.js';
import { literalOf, lowerCase, stemOf, tagOf, unescaped, Words } from './words.js';

export interface QueryOptions {
  readonly parameters: ReadonlyMap<string, string>;
  readonly dialect: number;
  /** True if words match only themselves, and not others with the same stem. */
  readonly isVerbatim: boolean;
}

const patterns = {
  name: /(?:\\.|[\w\x80-\xff])+/sy,
  word: /(\*?)(\$?(?:\\.|[\w\x80-\xff])+)(\*?)/sy,
  quoted: /"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'/sy,
  tag: /(\*?)((?:\\.|[^\\|{}*])+)(\*?)/sy,
  value: /\$?[\w.+-]+/y,
  /** An apostrophe directly after a word begins no quotation. */
  punctuation: /(?:[ \t-\r.,!?#&+/^`]|(?<=[\w\x80-\xff])')+/y,
  negativeNumber: /-\d+(?:\.\d+)?(?![\\*\w\x80-\xff])/y,
  endOfSequence: /(?=[|)]|=>|$)/y,
  wordOrUnion: /(?=[|"'$\\\w\x80-\xff])/y,
};
const lacking = [
  [/%/y, 'fuzzy words (%)'],
  [/~/y, 'optional words (~)'],
  [/w'/y, "wildcards (w'...')"],
  [/ismissing\(/iy, 'ismissing()'],
] as const;
/** These choose how a graph is searched, and do not change an exact result. */
const tunings = /^(EF_RUNTIME|EPSILON|HYBRID_POLICY|BATCH_SIZE)$/i;
const emptyValues = 'a search for empty values (INDEXEMPTY)';

type Fields = readonly Field[];
/** Null stands for bare stop words, such as the AND of libraries. Nothing else is left out. */
type Parsed = Condition | null;

export function parseQuery(text: string, definition: Definition, options: QueryOptions): Query {
  return new QueryParser(new Scanner(text), definition, options).query();
}

function joined(is: 'and' | 'or', all: readonly Parsed[]): Parsed {
  const parts = all.filter((part) => part !== null);
  return parts.length > 1 ? { is, parts } : (parts[0] ?? null);
}

class QueryParser {
  private near: Nearness | null = null;
  private readonly scored = new Map<string, number>();
  private negations = 0;

  constructor(
    private readonly scanner: Scanner,
    private readonly definition: Definition,
    private readonly options: QueryOptions,
  ) {}

  query(): Query {
    const { scanner } = this;
    const texts = [...this.definition.fields.values()].filter(({ type }) => type === 'TEXT');
    const filter = scanner.take(/$/y) ? null : this.union(texts);
    if (scanner.take(/=>/y)) this.nearest();
    const condition = filter ?? (this.near === null ? nothing : everything);
    scanner.expect(/$/y);
    return { condition, near: this.near, scored: this.scored };
  }

  private union(fields: Fields): Parsed {
    const { near } = this;
    const sequences = [this.sequence(fields)];
    while (this.scanner.take(/\|/y)) sequences.push(this.sequence(fields));
    if (sequences.length > 1) {
      if (this.near !== near) throw unsupported('VECTOR_RANGE in a union');
      if (sequences.some(({ length }) => length > 1)) this.refuseInDialect1();
    }
    const parts = sequences.map((units) => joined('and', units));
    return joined('or', parts);
  }

  private sequence(fields: Fields): Parsed[] {
    const { scanner } = this;
    const units: Parsed[] = [];
    scanner.take(patterns.punctuation);
    do {
      units.push(scanner.nested(() => this.unit(fields)));
      scanner.take(patterns.punctuation);
      if (scanner.take(/=> *\{/y)) throw unsupported('attributes such as $weight and $slop');
    } while (!scanner.take(patterns.endOfSequence));
    return units;
  }

  private refuseInDialect1(): void {
    if (this.options.dialect > 1) return;
    throw unsupported('this grouping in dialect 1: add parentheses, or use DIALECT 2');
  }

  private refuseLacking(): void {
    for (const [pattern, what] of lacking) if (this.scanner.take(pattern)) throw unsupported(what);
  }

  private unit(fields: Fields): Parsed {
    const { scanner } = this;
    const number = scanner.take(patterns.negativeNumber);
    if (number !== null) return this.word(fields, number[0], true);
    if (scanner.take(/-/y)) return this.negation(fields);
    if (scanner.take(/@/y)) return this.inFields(fields);
    if (scanner.take(/\(/y)) {
      const inner = this.union(fields);
      scanner.expect(/\)/y);
      return inner;
    }
    this.refuseLacking();
    const quoted = scanner.take(patterns.quoted);
    if (quoted !== null) return this.quoted(fields, quoted);
    const found = scanner.take(patterns.word);
    if (found === null) {
      scanner.expect(/\*/y);
      scanner.countTerms(1);
      return everything;
    }
    const word = lowerCase(this.resolved(found[2]!));
    const affix = this.affix(fields, word, found);
    if (affix !== null) return affix;
    const condition = this.word(fields, word, this.options.isVerbatim);
    return this.definition.stopWords.has(word) && !found[2]!.startsWith('$') ? null : condition;
  }

  private negation(fields: Fields): Parsed {
    this.negations++;
    const part = this.scanner.nested(() => this.unit(fields));
    this.negations--;
    if (!this.scanner.take(/(?=\)|=>|$)/y)) this.refuseInDialect1();
    return part && { is: 'not', part };
  }

  /** The index has no stop words, so they are looked for in the keys that the other words find. */
  private quoted(fields: Fields, [, phrase, loose]: RegExpExecArray): Condition {
    const text = phrase ?? loose!;
    if (text === '') throw unsupported(emptyValues);
    const { stopWords } = this.definition;
    const words = new Words(text, new Set()).next(text.length);
    const named = new Set(words.filter((word) => stopWords.has(word)));
    if (named.size > 0 || words.length === 0) this.scanner.countTerms(named.size);
    const isExact = phrase !== undefined || this.options.isVerbatim;
    const parts = words.flatMap((word) =>
      named.has(word) ? [] : this.word(fields, word, isExact),
    );
    if (parts.length === 0) return nothing;
    if (words.length === 1) return parts[0]!;
    const skipped = { has: (word: string) => stopWords.has(word) && !named.has(word) };
    const phrases = phrase === undefined ? [...named].map((word) => [word]) : [words];
    for (const each of phrases) parts.push({ is: 'phrase', fields, words: each, skipped });
    return { is: 'and', parts };
  }

  private word(fields: Fields, word: string, isExact: boolean): Condition {
    this.scanner.countTerms(fields.length);
    if (this.definition.stopWords.has(word)) return nothing;
    const stem = stemOf(word);
    const texts: string[] = [];
    for (const { mark, stemMark, flags, weight } of fields) {
      const own = [mark + word];
      if (!isExact && !flags.includes('NOSTEM')) {
        own.push(stemMark + stem);
        if (stem !== word) own.push(mark + stem);
      }
      texts.push(...own);
      if (this.negations === 0) for (const text of own) this.scored.set(text, weight);
    }
    return { is: 'terms', texts };
  }

  /** Returns null if there is no star before or after the text. */
  private affix(fields: Fields, text: string, [, before, , after]: RegExpExecArray): Parsed {
    if (before === '' && after === '') return null;
    if (before === after) throw unsupported('a search inside of words (*part*)');
    this.scanner.countTerms(fields.length);
    const [begin, end] = before === '' ? [text, ''] : ['', text];
    const parts = fields.map(({ mark }): Condition => ({ is: 'affix', begin: mark + begin, end }));
    return joined('or', parts) ?? nothing;
  }

  private field(): Field {
    const name = unescaped(this.scanner.expect(patterns.name)[0]);
    const field = this.definition.fields.get(name);
    if (field === undefined) throw this.scanner.error('Unknown field', name);
    return field;
  }

  private ofType(type: Field['type'], field: Field): Field {
    if (field.type !== type) throw this.scanner.error(`Expected a ${type} field`, field.name);
    return field;
  }

  private inFields(outer: Fields): Parsed {
    const { scanner, near } = this;
    const field = this.field();
    const operator = scanner.take(/[=!]=|[<>]=?/y);
    if (operator !== null) return this.comparison(this.ofType('NUMERIC', field), operator[0]);
    if (scanner.take(/: *\{/y)) return this.tags(this.ofType('TAG', field));
    if (scanner.take(/: *\[ *VECTOR_RANGE\b/iy)) return this.within(field);
    if (scanner.take(/: *\[/y)) return this.range(this.ofType('NUMERIC', field));
    const named = new Set([this.ofType('TEXT', field)]);
    while (scanner.take(/\|/y)) named.add(this.ofType('TEXT', this.field()));
    scanner.expect(/:/y);
    const isEnclosed = scanner.take(/(?=\()/y) !== null;
    const inner = scanner.nested(() => this.unit(outer.filter((each) => named.has(each))));
    if (inner === everything && this.near === near) throw unsupported('* as the text of a field');
    scanner.take(patterns.punctuation);
    if (!isEnclosed && scanner.take(patterns.wordOrUnion)) this.refuseInDialect1();
    return inner;
  }

  private tags(field: Field): Parsed {
    const { scanner } = this;
    const isCaseSensitive = field.flags.includes('CASESENSITIVE');
    const texts: string[] = [];
    const affixes: Parsed[] = [];
    do {
      this.refuseLacking();
      scanner.countTerms(1);
      const quoted = scanner.take(patterns.quoted);
      const found = quoted ?? scanner.expect(patterns.tag);
      const text = quoted ? literalOf(quoted[1] ?? quoted[2]!) : this.tagText(found[2]!);
      if (text === '') throw unsupported(emptyValues);
      const affix = quoted
        ? null
        : this.affix([field], isCaseSensitive ? text : lowerCase(text), found);
      if (affix === null) texts.push(field.mark + tagOf(text, isCaseSensitive));
      else affixes.push(affix);
    } while (scanner.take(/\|/y));
    scanner.expect(/\}/y);
    return joined('or', [{ is: 'terms', texts }, ...affixes]);
  }

  private tagText(given: string): string {
    if (given.startsWith('$')) return literalOf(this.resolved(given));
    // Some programs escape all bytes but ASCII letters and digits.
    return given.replace(/\\([^a-zA-Z\d])/g, '$1');
  }

  private range(field: Field): Condition {
    const { scanner } = this;
    const excludesLow = scanner.take(/\(/y) !== null;
    const low = this.number();
    if (!excludesLow && scanner.take(/\]/y)) return this.comparison(field, '==', low);
    scanner.take(/,/y);
    const excludesHigh = scanner.take(/\(/y) !== null;
    const high = this.number();
    scanner.expect(/\]/y);
    return { is: 'range', field, low, high, excludesLow, excludesHigh };
  }

  private comparison(field: Field, operator: string, number = this.number()): Condition {
    const low = operator[0] === '<' ? Number.NEGATIVE_INFINITY : number;
    const high = operator[0] === '>' ? Number.POSITIVE_INFINITY : number;
    const [excludesLow, excludesHigh] = [operator === '>', operator === '<'];
    const part: Condition = { is: 'range', field, low, high, excludesLow, excludesHigh };
    return operator === '!=' ? { is: 'not', part } : part;
  }

  private within(field: Field): Condition {
    if (this.negations > 0) throw unsupported('VECTOR_RANGE in a negation');
    const radius = this.number();
    if (radius < 0) throw this.scanner.error('Negative radius');
    const vector = this.vector(field);
    this.scanner.expect(/\]/y);
    this.near = { field, vector, count: null, radius, alias: this.alias(null) };
    return everything;
  }

  private nearest(): void {
    const { scanner } = this;
    scanner.expect(/\[ *KNN\b/iy);
    const count = parseCount(this.value(), 'KNN');
    scanner.expect(/@/y);
    const field = this.field();
    const vector = this.vector(field);
    let alias = `__${field.name}_score`;
    while (!scanner.take(/\]/y)) {
      const [name, value] = [scanner.expect(patterns.name)[0], this.value()];
      if (name.toUpperCase() === 'AS') alias = value;
      else if (!tunings.test(name)) throw unsupported(`the attribute ${name}`);
    }
    this.near = {
      field,
      vector,
      count,
      radius: Number.POSITIVE_INFINITY,
      alias: this.alias(alias),
    };
  }

  /** Reads the attributes after a search for vectors, and returns the name of the distance. */
  private alias(given: string | null): string | null {
    const { scanner } = this;
    let alias = given;
    const hasAttributes = scanner.take(/=> *\{/y) !== null;
    while (hasAttributes && !scanner.take(/\}/y)) {
      const [name, value] = [scanner.expect(/\$(\w+) *:/y)[1]!, this.value()];
      if (name.toUpperCase() === 'YIELD_DISTANCE_AS') alias = value;
      else if (!tunings.test(name)) throw unsupported(`the attribute ${name}`);
      scanner.take(/;/y);
    }
    if (alias === null || !this.definition.fields.has(alias)) return alias;
    throw new SearchError(`Property \`${shown(alias)}\` already exists in schema`);
  }

  private vector(field: Field): Float32Array {
    if (this.near !== null) throw unsupported('several searches for vectors in one query');
    const { dimensions } = this.ofType('VECTOR', field).vector!;
    const bytes = Buffer.from(this.parameter(this.scanner.expect(/\$(\w+)/y)[1]!), 'latin1');
    const vector = new Float32Array(dimensions);
    if (vectorOfBytes(bytes, vector)) return vector;
    const why =
      bytes.length === vector.byteLength
        ? 'has a number that is not finite'
        : `blob size (${bytes.length}) does not match index's expected size (${4 * dimensions})`;
    throw new SearchError(`Error parsing vector similarity query: query vector ${why}.`);
  }

  private number(): number {
    const sign = this.scanner.take(/[+-](?=\$)/y)?.[0] === '-' ? -1 : 1;
    const text = this.value();
    const number = parseNumber(text);
    if (Number.isNaN(number)) throw this.scanner.error('Syntax error', text);
    return sign * number;
  }

  private value(): string {
    this.scanner.countTerms(1);
    return this.resolved(this.scanner.expect(patterns.value)[0]);
  }

  /** Returns the value of a parameter, or the text without its escapes. */
  private resolved(text: string): string {
    if (!text.startsWith('$')) return unescaped(text);
    const value = this.parameter(text.slice(1).trimEnd());
    this.scanner.countBytes(value.length);
    return value;
  }

  private parameter(name: string): string {
    const value = this.options.parameters.get(name);
    if (value === undefined) throw new SearchError(`No such parameter \`${shown(name)}\``);
    return value;
  }
}
