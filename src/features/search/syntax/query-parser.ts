/**
 * A recursive descent parser for Redis's query syntax, dialect 2. It also accepts dialect 1, except
 * for queries whose operators Redis would group differently in that dialect.
 */
import { AllOf, AnyOf, type Condition, everything, Not, nothing } from '../fields/condition.js';
import type { Field } from '../fields/field.js';
import { Terms } from '../fields/terms.js';
import { TextField, TextScope } from '../fields/text.js';
import { VectorField } from '../fields/vector.js';
import { searchLimits } from '../limits.js';
import { SearchError, shown, unsupported } from '../search-error.js';
import { parseCount, parseNumber } from './arguments.js';
import type { Definition } from './definition.js';
import type { Nearness, Query } from './query.js';
import { type QueryOptions, QueryScanner } from './query-scanner.js';
import { quotation } from './scanner.js';
import { unescaped } from './words.js';

const patterns = {
  name: /(?:\\.|[\w\x80-\xff])+/sy,
  word: /(\*?)(\$?(?:\\.|[\w\x80-\xff])+)(\*?)/sy,
  /** An apostrophe directly after a word doesn't start a quoted text. */
  punctuation: /(?:[ \t-\r.,!?#&+/^`]|(?<=[\w\x80-\xff])')+/y,
  negativeNumber: /-\d+(?:\.\d+)?(?![\\*\w\x80-\xff])/y,
  endOfSequence: /(?=[|)]|=>|$)/y,
  wordOrUnion: /(?=[|"'$\\\w\x80-\xff])/y,
};
/** Attributes that tune a graph search. We ignore them, because our search is exact. */
const tunings = /^(EF_RUNTIME|EPSILON|HYBRID_POLICY|BATCH_SIZE)$/i;
/** Keeps scores finite, however many weights are multiplied. */
const WEIGHT_MAX = 1e100;

/**
 * A parsed part of a query. It is null for an unquoted stop word, which the query ignores. For
 * example, some libraries put `AND` between terms, which is a stop word here and not an operator.
 */
type Parsed = Condition | null;

export function parseQuery(text: string, definition: Definition, options: QueryOptions): Query {
  return new QueryParser(new QueryScanner(text, options), definition).query();
}

function joined(Kind: typeof AllOf | typeof AnyOf, all: readonly Parsed[]): Parsed {
  const parts = all.filter((part) => part !== null);
  return parts.length > 1 ? new Kind(parts) : (parts[0] ?? null);
}

class QueryParser {
  /** The vector clauses (KNN and VECTOR_RANGE) that have been parsed so far. */
  private readonly nears: Nearness[] = [];

  constructor(
    private readonly scanner: QueryScanner,
    private readonly definition: Definition,
  ) {}

  query(): Query {
    const { scanner, nears } = this;
    const { fields, stopWords } = this.definition;
    const texts = [...fields.values()].filter((field) => field instanceof TextField);
    const filter = scanner.take(/$/y) ? null : this.union(new TextScope(scanner, stopWords, texts));
    if (scanner.take(/=>/y)) this.nearest();
    scanner.expect(/$/y);
    const scored = new Map<string, number>();
    for (const { text, weight, counts } of scanner.scored) {
      if (counts) scored.set(text, Math.max(weight, scored.get(text) ?? 0));
    }
    return { condition: filter ?? (nears.length === 0 ? nothing : everything), nears, scored };
  }

  /** Parses alternatives separated by `|`. `scope` has the text fields that plain words search. */
  private union(scope: TextScope): Parsed {
    const nears = this.nears.length;
    const sequences = [this.sequence(scope)];
    while (this.scanner.take(/\|/y)) sequences.push(this.sequence(scope));
    if (sequences.length > 1) {
      if (this.nears.length > nears) throw unsupported('VECTOR_RANGE in a union');
      if (sequences.some(({ length }) => length > 1)) this.refuseInDialect1();
    }
    const parts = sequences.map((units) => joined(AllOf, units));
    return joined(AnyOf, parts);
  }

  private sequence(scope: TextScope): Parsed[] {
    const { scanner } = this;
    const units: Parsed[] = [];
    scanner.take(patterns.punctuation);
    do {
      const firstTerm = scanner.scored.length;
      units.push(scanner.nested(() => this.unit(scope)));
      scanner.take(patterns.punctuation);
      const weight = this.attribute('WEIGHT', null);
      if (weight === null) continue;
      this.weigh(firstTerm, weight);
      scanner.take(patterns.punctuation);
    } while (!scanner.take(patterns.endOfSequence));
    return units;
  }

  private weigh(firstTerm: number, text: string): void {
    const weight = parseNumber(text);
    if (!Number.isFinite(weight) || weight < 0) {
      throw new SearchError(`Invalid value (${shown(text)}) for \`weight\``);
    }
    for (const term of this.scanner.scored.slice(firstTerm)) {
      term.weight = Math.min(WEIGHT_MAX, term.weight * weight);
      term.counts = true;
    }
  }

  private refuseInDialect1(): void {
    if (this.scanner.options.dialect > 1) return;
    throw unsupported('this grouping in dialect 1: add parentheses, or use DIALECT 2');
  }

  private unit(scope: TextScope): Parsed {
    const { scanner } = this;
    if (scanner.take(/@/y)) return this.inFields(scope);
    const number = scanner.take(patterns.negativeNumber);
    // Search for a negative number as a word.
    if (number !== null) return scope.word(number[0], 'exact');
    const sign = scanner.take(/[-~]/y);
    if (sign !== null) return this.signed(scope, sign[0] === '~');
    if (scanner.take(/\(/y)) {
      const inner = this.union(scope);
      scanner.expect(/\)/y);
      return inner;
    }
    if (scanner.take(/ismissing\(/iy)) return this.missing();
    scanner.refuseLacking();
    const quoted = scanner.take(quotation);
    if (quoted !== null) return scope.quoted(quoted);
    const found = scanner.take(patterns.word);
    if (found !== null) return scope.unquoted(found);
    scanner.expect(/\*/y);
    scanner.countTerms(1);
    return everything;
  }

  /** Parses a negation, or an optional part, which counts only for the score. */
  private signed(scope: TextScope, isOptional: boolean): Parsed {
    const { scanner } = this;
    const [firstTerm, nears] = [scanner.scored.length, this.nears.length];
    const part = scanner.nested(() => this.unit(scope));
    if (this.nears.length > nears) throw unsupported('VECTOR_RANGE in a negation or after ~');
    if (!scanner.take(/(?=\)|=>|$)/y)) this.refuseInDialect1();
    if (isOptional) this.weigh(firstTerm, '1');
    else scanner.scored.length = firstTerm;
    // An empty AllOf matches every row, so an optional part doesn't filter anything out.
    return part && (isOptional ? new AllOf([]) : new Not(part));
  }

  private missing(): Condition {
    this.scanner.expect(/@/y);
    const field = this.field();
    this.scanner.expect(/\)/y);
    this.scanner.countTerms(1);
    if (field.has('INDEXMISSING')) return new Terms([field.secondMark]);
    throw new SearchError(
      `'ismissing' requires field '${shown(field.name)}' to be defined with 'INDEXMISSING'`,
    );
  }

  private field(): Field {
    const name = unescaped(this.scanner.expect(patterns.name)[0]);
    const field = this.definition.fields.get(name);
    if (field === undefined) throw this.scanner.error('Unknown field', name);
    return field;
  }

  private expected(type: string, { name }: Field): SearchError {
    return this.scanner.error(`Expected a ${type} field`, name);
  }

  private inFields(outer: TextScope): Parsed {
    const { scanner } = this;
    const field = this.field();
    if (scanner.take(/: *\[ *VECTOR_RANGE\b/iy)) return this.within(field);
    const condition = field.parse(scanner);
    if (condition !== null) return condition;
    if (scanner.take(/: *\{/y)) throw this.expected('TAG', field);
    if (scanner.take(/[=!]=|[<>]=?|: *\[/y)) throw this.expected('NUMERIC', field);
    const named = new Set([field]);
    while (scanner.take(/\|/y)) named.add(this.field());
    for (const each of named) if (!(each instanceof TextField)) throw this.expected('TEXT', each);
    scanner.expect(/:/y);
    const isEnclosed = scanner.take(/(?=\()/y) !== null;
    const inner = scanner.nested(() => this.unit(outer.within(named)));
    if (inner === everything) throw unsupported('* as the text of a field');
    scanner.take(patterns.punctuation);
    if (!isEnclosed && scanner.take(patterns.wordOrUnion)) this.refuseInDialect1();
    return inner;
  }

  /**
   * Parses VECTOR_RANGE. The radius is enforced through `nears` for the whole query, so the
   * returned condition matches everything.
   */
  private within(field: Field): Condition {
    const most = searchLimits.searchVectorRangesMax;
    if (this.nears.length === most) throw unsupported(`more than ${most} VECTOR_RANGE in a query`);
    const radius = this.scanner.number();
    if (radius < 0) throw this.scanner.error('Negative radius');
    const target = this.target(field);
    this.scanner.expect(/\]/y);
    this.nears.push({ count: null, radius, alias: this.alias(null), ...target });
    return new AllOf([]);
  }

  private nearest(): void {
    const { scanner } = this;
    scanner.expect(/\[ *KNN\b/iy);
    if (this.nears.length > 0) throw unsupported('KNN and VECTOR_RANGE in one query');
    const count = parseCount(scanner.value(), 'KNN');
    scanner.expect(/@/y);
    const target = this.target(this.field());
    let alias = `__${target.field.name}_score`;
    while (!scanner.take(/\]/y)) {
      const [name, value] = [scanner.expect(patterns.name)[0], scanner.value()];
      if (name.toUpperCase() === 'AS') alias = value;
      else if (!tunings.test(name)) throw unsupported(`the attribute ${name}`);
    }
    this.nears.push({ count, radius: Infinity, alias: this.alias(alias), ...target });
  }

  private target(field: Field): Pick<Nearness, 'field' | 'vector'> {
    const { scanner } = this;
    if (!(field instanceof VectorField)) throw this.expected('VECTOR', field);
    return { field, vector: field.vectorOf(scanner.parameter(scanner.expect(/\$(\w+)/y)[1]!)) };
  }

  /** Reads the attributes after a vector clause, and returns the name for its distance. */
  private alias(given: string | null): string | null {
    const alias = this.attribute('YIELD_DISTANCE_AS', tunings) ?? given;
    if (alias === null) return null;
    if (this.nears.some((near) => near.alias === alias)) {
      throw new SearchError(`Property \`${shown(alias)}\` specified more than once`);
    }
    if (!this.definition.fields.has(alias)) return alias;
    throw new SearchError(`Property \`${shown(alias)}\` already exists in schema`);
  }

  /** Reads a list of attributes if one follows, and returns the value of the wanted one. */
  private attribute(wanted: string, ignored: RegExp | null): string | null {
    const { scanner } = this;
    if (!scanner.take(/=> *\{/y)) return null;
    let found: string | null = null;
    while (!scanner.take(/\}/y)) {
      const [name, value] = [scanner.expect(/\$(\w+) *:/y)[1]!, scanner.value()];
      if (name.toUpperCase() === wanted) found = value;
      else if (!ignored?.test(name)) throw unsupported(`the attribute ${name}`);
      scanner.take(/;/y);
    }
    return found;
  }
}
