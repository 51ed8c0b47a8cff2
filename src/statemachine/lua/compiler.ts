/**
 * Compiles Lua 5.1 to JavaScript. The result only contains generated names, numbers, quoted strings
 * and calls of the operations in machine.ts. No text of the script becomes a name, so a script can
 * only access Lua values. Each loop and each function counts steps.
 */
import { Lexer, SyntaxFault, type Token } from './lexer.js';
import { FunctionScope } from './scope.js';

/** Generated JavaScript for an expression, with what is known about its value. */
interface Code {
  readonly js: string;
  /** The name in error texts, such as "local 'x'". */
  readonly name: string;
  /** True for a call or `...`, which may have no value or several. */
  readonly isMany: boolean;
  /** A simpler form that can be used as a condition, or null if there is none. */
  readonly test: string | null;
  /** Depth of nesting in the generated code. */
  readonly depth: number;
  /** The target if the expression can be assigned to, otherwise null. */
  readonly target: Target | null;
}

/** An element of a table constructor. */
interface Item {
  /** Null for an element without a key, which gets the next index. */
  readonly key: string | null;
  /** True if the key is a name, which cannot be an index of the list. */
  readonly isNamed: boolean;
  readonly value: Code;
  readonly depth: number;
}

type Target =
  | { readonly kind: 'local'; readonly js: string; readonly isUpvalue: boolean }
  | {
      readonly kind: 'field';
      readonly table: string;
      readonly key: string;
      /** The name of the table in error texts. */
      readonly name: string;
    };

/** A position at which an error may occur, for its text. */
export interface Site {
  readonly line: number;
  /** The names of the operands. It is empty if they have none. */
  readonly names: readonly string[];
  /** True for a call whose results are not used. */
  isStatement: boolean;
}

/** Maximum depth of nested statements and expressions. */
const levelsMax = 200;
const depthMax = 150;

interface Operator {
  readonly left: number;
  readonly right: number;
  readonly call: string;
}

const operators: ReadonlyMap<string, Operator> = new Map([
  ['or', { left: 1, right: 1, call: '' }],
  ['and', { left: 2, right: 2, call: '' }],
  ['<', { left: 3, right: 3, call: 'lt' }],
  ['>', { left: 3, right: 3, call: 'gt' }],
  ['<=', { left: 3, right: 3, call: 'le' }],
  ['>=', { left: 3, right: 3, call: 'ge' }],
  ['~=', { left: 3, right: 3, call: '!eq' }],
  ['==', { left: 3, right: 3, call: 'eq' }],
  ['..', { left: 5, right: 4, call: 'concat' }],
  ['+', { left: 6, right: 6, call: 'add' }],
  ['-', { left: 6, right: 6, call: 'sub' }],
  ['*', { left: 7, right: 7, call: 'mul' }],
  ['/', { left: 7, right: 7, call: 'div' }],
  ['%', { left: 7, right: 7, call: 'mod' }],
  ['^', { left: 10, right: 9, call: 'pow' }],
]);
const unaryPriority = 8;
/** Additional steps for calling a function that can pause. */
const pausingSteps = 20;
const pausingBytes = 300;
/** Stack space for each argument of any call. */
const argumentBytes = 16;
const blockEnds: ReadonlySet<string> = new Set(['else', 'elseif', 'end', 'until']);

function plain(js: string, more: Partial<Code> = {}): Code {
  return { js, name: '', isMany: false, test: null, depth: 0, target: null, ...more };
}

export interface Compiled {
  /**
   * The body of a function with the parameter `V`, the runtime, that returns the function of the
   * chunk.
   */
  readonly js: string;
  readonly sites: readonly Site[];
}

export interface CompilerOptions {
  /** The number of the first position for error texts. */
  readonly firstSite: number;
  /** True if coroutine.yield() can pause the functions of this chunk. */
  readonly canPause: boolean;
  /** True if functions with `...` have the local variable `arg` (see Machine). */
  readonly hasArg: boolean;
  /** True if functions report what LibraryMemory must know. */
  readonly isLibrary: boolean;
}

export class Compiler {
  private readonly lexer: Lexer;
  private token: Token;
  /** The line of the previous token. */
  private lineBefore = 1;
  private ahead: Token | null = null;
  private readonly sites: Site[] = [];
  private readonly operands = new Map<string, readonly string[]>();
  private locals = 0;
  private level = 0;
  private scope: FunctionScope;

  constructor(
    source: string,
    private readonly options: CompilerOptions,
  ) {
    this.lexer = new Lexer(source);
    this.token = this.lexer.next();
    this.scope = new FunctionScope(null, true, 0, (what) => this.fail(what));
  }

  /** @throws SyntaxFault */
  compile(): Compiled {
    const body = this.block();
    if (this.token.kind !== 'end') this.expected('<eof>');
    const js = `return ${this.functionAround(this.scope, ['...A'], body)};`;
    return { js, sites: this.sites };
  }

  // Tokens

  private advance(): Token {
    const { token } = this;
    this.lineBefore = token.line;
    this.token = this.ahead ?? this.lexer.next();
    this.ahead = null;
    return token;
  }

  private peek(): Token {
    this.ahead ??= this.lexer.next();
    return this.ahead;
  }

  private is(text: string): boolean {
    const { kind } = this.token;
    return (kind === 'symbol' || kind === 'keyword') && this.token.text === text;
  }

  private take(text: string): boolean {
    if (!this.is(text)) return false;
    this.advance();
    return true;
  }

  private fail(what: string): never {
    throw new SyntaxFault(what, this.token.line, this.token.near);
  }

  private expected(what: string): never {
    return this.fail(`'${what}' expected`);
  }

  private need(text: string): void {
    if (!this.take(text)) this.expected(text);
  }

  /** Requires the keyword or symbol that closes an earlier one. */
  private needEnd(text: string, begin: string, line: number): void {
    if (this.take(text)) return;
    if (line === this.token.line) this.expected(text);
    this.fail(`'${text}' expected (to close '${begin}' at line ${line})`);
  }

  private name(): string {
    if (this.token.kind !== 'name') this.fail("'<name>' expected");
    return this.advance().text;
  }

  private deeper<T>(make: () => T): T {
    this.level++;
    if (this.level > levelsMax) {
      throw new SyntaxFault('chunk has too many syntax levels', this.token.line, null);
    }
    const made = make();
    this.level--;
    return made;
  }

  // Variables

  private newLocal(name: string): string {
    const js = `L${this.locals++}`;
    this.scope.declare(name, js);
    return js;
  }

  private site(line: number, ...names: readonly string[]): number {
    // Most operations of a script have the same few operands.
    const key = names.join('\0');
    const known = this.operands.get(key) ?? names;
    if (known === names) this.operands.set(key, names);
    this.sites.push({ line, names: known, isStatement: false });
    return this.options.firstSite + this.sites.length - 1;
  }

  // Functions

  private functionAround(scope: FunctionScope, parameters: readonly string[], body: string) {
    // A function that calls no other one cannot be paused.
    const pauses = this.options.canPause && scope.calls;
    const names = pauses ? [...scope.temporaryNames, 'C'] : scope.temporaryNames;
    const temporaries = names.length === 0 ? '' : `let ${names.join()};`;
    const work = scope.work(this.sites.length) + (pauses ? pausingSteps : 0);
    const bytes = scope.bytes + (pauses ? pausingBytes : 0);
    const js =
      `function${pauses ? '*' : ''}(${parameters.join()}){` +
      `const R=${bytes}+${argumentBytes}*arguments.length;` +
      `if((V.steps-=${work})<0||(V.stackLeft-=R)<0)V.end();` +
      `${temporaries}${body}V.stackLeft+=R;return none}`;
    return pauses ? `pausable(${js})` : js;
  }

  /** Compiles a function from its parameters on. `self` is true if it was defined with a colon. */
  private functionBody(self: boolean, line: number): Code {
    this.need('(');
    const names: string[] = self ? ['self'] : [];
    let hasVarargs = false;
    while (!this.is(')')) {
      if (this.take('...')) {
        hasVarargs = true;
        break;
      }
      if (this.token.kind !== 'name') this.fail("<name> or '...' expected");
      names.push(this.name());
      if (!this.take(',')) break;
      if (this.is(')')) this.fail("<name> or '...' expected");
    }
    this.need(')');
    const outer = this.scope;
    const { length } = this.sites;
    this.scope = new FunctionScope(outer, hasVarargs, length, (what) => this.fail(what));
    const parameters = names.map((name) => this.newLocal(name));
    const arg = hasVarargs && this.options.hasArg ? this.newLocal('arg') : null;
    const body = this.block();
    this.needEnd('end', 'function', line);
    const all = hasVarargs ? [...parameters, '...A'] : parameters;
    const js = this.functionAround(this.scope, all, this.argument(arg) + body);
    const { upvalueCount } = this.scope;
    this.scope = outer;
    return plain(`closure(${upvalueCount},${js})`, { test: 'true' });
  }

  /**
   * Declares `arg` for LUA_COMPAT_VARARG. It is nil if the function itself uses `...`, otherwise a
   * table.
   */
  private argument(arg: string | null): string {
    if (arg === null) return '';
    return this.scope.usesVarargs ? `let ${arg};` : `let ${arg}=table(A,["n",A.length],-1);`;
  }

  // Statements

  private block(): string {
    let js = '';
    for (;;) {
      const { kind, text } = this.token;
      if (kind === 'end' || (kind === 'keyword' && blockEnds.has(text))) return js;
      const isLast = this.is('return') || this.is('break');
      js += this.deeper(() => this.statement());
      this.take(';');
      if (isLast) return js;
    }
  }

  /** Compiles a block with its own variables. */
  private innerBlock(): string {
    this.scope.open();
    const js = this.block();
    this.scope.close();
    return js;
  }

  private statement(): string {
    const { line } = this.token;
    if (this.take('if')) return this.ifStatement(line);
    if (this.take('while')) {
      const test = this.condition();
      this.need('do');
      const [body, turn] = this.loopBody(() => this.innerBlock());
      this.needEnd('end', 'while', line);
      return `while(${test}){${turn}${body}}`;
    }
    if (this.take('do')) {
      const body = this.innerBlock();
      this.needEnd('end', 'do', line);
      return `{${body}}`;
    }
    if (this.take('for')) return this.forStatement(line);
    if (this.take('repeat')) return this.repeatStatement(line);
    if (this.take('function')) return this.functionStatement(line);
    if (this.take('local')) {
      return this.take('function') ? this.localFunction(line) : this.localStatement();
    }
    if (this.take('return')) return this.returnStatement();
    if (this.take('break')) return this.breakStatement();
    return this.expressionStatement();
  }

  private condition(): string {
    return testOf(this.expression());
  }

  private ifStatement(line: number): string {
    let js = '';
    do {
      const test = this.condition();
      this.need('then');
      js += `${js === '' ? '' : 'else '}if(${test}){${this.innerBlock()}}`;
    } while (this.take('elseif'));
    if (this.take('else')) js += `else{${this.innerBlock()}}`;
    this.needEnd('end', 'if', line);
    return js;
  }

  private loops = 0;

  private breakStatement(): string {
    if (this.loops === 0) {
      throw new SyntaxFault('no loop to break', this.token.line, this.token.near);
    }
    return 'break;';
  }

  /**
   * Compiles the body of a loop, which `break` can end, and code that counts its operations in each
   * iteration.
   */
  private loopBody(make: () => string): readonly [body: string, turn: string] {
    const before = this.sites.length;
    this.loops++;
    const js = make();
    this.loops--;
    const work = 1 + this.sites.length - before;
    return [js, `if((V.steps-=${work})<0)V.end();`];
  }

  private repeatStatement(line: number): string {
    this.scope.open();
    const [body, turn] = this.loopBody(() => this.block());
    this.needEnd('until', 'repeat', line);
    // The condition can use the variables of the body.
    const test = this.condition();
    this.scope.close();
    return `for(;;){${turn}${body}if(${test})break;}`;
  }

  private forStatement(line: number): string {
    const name = this.name();
    if (this.is('=')) return this.numericFor(name, line);
    const names = [name];
    while (this.take(',')) names.push(this.name());
    if (!this.is('in')) this.fail("'=' or 'in' expected");
    this.advance();
    const given = this.listAsArray(this.expressions());
    this.need('do');
    const [walk, values] = [`W${this.locals++}`, `W${this.locals++}`];
    this.scope.open();
    const locals = names.map((each) => this.newLocal(each));
    const site = this.site(line);
    const [body, turn] = this.loopBody(() => this.block());
    this.scope.close();
    this.needEnd('end', 'for', line);
    const declared = locals.map((local, at) => `${local}=${values}[${at}]`).join();
    return (
      `{const ${walk}=walk(${given},${site});let ${values};` +
      `while((${values}=${walk}.next())!==null){${turn}let ${declared};${body}}}`
    );
  }

  private numericFor(name: string, line: number): string {
    this.need('=');
    const from = single(this.expression());
    this.need(',');
    const to = single(this.expression());
    const step = this.take(',') ? single(this.expression()) : '1';
    this.need('do');
    const [at, last, by] = [`W${this.locals++}`, `W${this.locals++}`, `W${this.locals++}`];
    this.scope.open();
    const local = this.newLocal(name);
    const [body, turn] = this.loopBody(() => this.block());
    this.scope.close();
    this.needEnd('end', 'for', line);
    const site = this.site(line);
    const continues = step === '1' ? `${at}<=${last}` : `${by}>0?${at}<=${last}:${at}>=${last}`;
    return (
      `{let ${at}=bound(${from},'initial',${site});const ${last}=bound(${to},'limit',${site}),` +
      // Lua subtracts the step once before the loop, which may round fractions.
      `${by}=bound(${step},'step',${site});` +
      `for(${at}=${at}-${by}+${by};${continues};${at}+=${by}){${turn}let ${local}=${at};${body}}}`
    );
  }

  private functionStatement(line: number): string {
    let target = this.variable(this.name(), line);
    let self = false;
    while (this.is('.') || this.is(':')) {
      self = this.advance().text === ':';
      const field = this.name();
      target = this.field(target, plain(JSON.stringify(field)), `field '${field}'`, line);
      if (self) break;
    }
    return this.assign(
      target.target!,
      this.inFunction(() => this.functionBody(self, line)).js,
      line,
    );
  }

  private inFunction(make: () => Code): Code {
    const { loops } = this;
    this.loops = 0;
    const code = make();
    this.loops = loops;
    return code;
  }

  private localFunction(line: number): string {
    const js = this.newLocal(this.name());
    return `let ${js};${js}=${this.inFunction(() => this.functionBody(false, line)).js};`;
  }

  private localStatement(): string {
    const names = [this.name()];
    while (this.take(',')) names.push(this.name());
    const values = this.take('=') ? this.expressions() : [];
    if (names.length === 1 && values.length === 1) {
      const value = single(values[0]!);
      return `let ${this.newLocal(names[0]!)}=${value};`;
    }
    return this.spread(names.length, values, (given) =>
      names.map((name, at) => `let ${this.newLocal(name)}=${given[at]};`).join(''),
    );
  }

  /** Evaluates all values and passes the names of their variables to `use`. */
  private spread(
    wanted: number,
    values: readonly Code[],
    use: (given: readonly string[]) => string,
  ): string {
    const last = values.at(-1);
    const nil = 'undefined';
    if (last?.isMany === true && values.length <= wanted) {
      const list = `W${this.locals++}`;
      const given = Array.from({ length: wanted }, (_, at) => `${list}[${at}]`);
      return `const ${list}=${this.listAsArray(values)};${use(given)}`;
    }
    const held = values.map((value) => [`W${this.locals++}`, single(value)] as const);
    const declared = held.map(([name, js]) => `const ${name}=${js};`).join('');
    const given = Array.from({ length: wanted }, (_, at) => held[at]?.[0] ?? nil);
    return `${declared}${use(given)}`;
  }

  private returnStatement(): string {
    const { kind, text } = this.token;
    const isBare = kind === 'end' || this.is(';') || (kind === 'keyword' && blockEnds.has(text));
    if (isBare) return 'V.stackLeft+=R;return none;';
    const values = this.expressions();
    const [only] = values;
    const isOne = values.length === 1 && only!.isMany === false;
    const js = isOne || values.length === 1 ? only!.js : this.listAsArray(values);
    const held = `W${this.locals++}`;
    return `const ${held}=${js};V.stackLeft+=R;return ${held};`;
  }

  private expressionStatement(): string {
    const { line } = this.token;
    const code = this.suffixed();
    // Only a call may have several values here.
    if (code.isMany) {
      // A call gets its position after those of its arguments.
      this.sites.at(-1)!.isStatement = true;
      return `${code.js};`;
    }
    const targets = [this.targetOf(code)];
    while (this.take(',')) targets.push(this.targetOf(this.suffixed()));
    this.need('=');
    const values = this.expressions();
    if (targets.length === 1 && values.length === 1) {
      return this.assign(targets[0]!, single(values[0]!), line);
    }
    return `{${this.assignAll(targets, values, line)}}`;
  }

  private targetOf({ target }: Code): Target {
    return target ?? this.fail('syntax error');
  }

  /**
   * Evaluates tables and keys before the values. Then assigns from the last target to the first.
   */
  private assignAll(targets: readonly Target[], values: readonly Code[], line: number): string {
    let held = '';
    const places = targets.map((target): Target => {
      if (target.kind === 'local') return target;
      const [table, key] = [`W${this.locals++}`, `W${this.locals++}`];
      held += `const ${table}=${target.table},${key}=${target.key};`;
      return { kind: 'field', table, key, name: target.name };
    });
    const assigned = this.spread(targets.length, values, (given) =>
      places
        .map((place, at) => this.assign(place, given[at]!, line))
        .reverse()
        .join(''),
    );
    return held + assigned;
  }

  private assign(target: Target, value: string, line: number): string {
    if (target.kind === 'local') {
      const { js, isUpvalue } = target;
      const reports = isUpvalue && this.options.isLibrary;
      return `${reports ? `assigning(${js},(X)=>{${js}=X});` : ''}${js}=${value};`;
    }
    return `put(${target.table},${target.key},${value},${this.site(line, target.name)});`;
  }

  // Expressions

  private expressions(): Code[] {
    const all = [this.expression()];
    while (this.take(',')) all.push(this.expression());
    return all;
  }

  /** Returns an array of all values, including all results of a last call or `...`. */
  private listAsArray(values: readonly Code[]): string {
    const last = values.at(-1);
    if (last === undefined) return 'none';
    if (!last.isMany) return `[${values.map(single).join()}]`;
    if (values.length === 1) return `all(${last.js})`;
    return `[${values.slice(0, -1).map(single).join()},...all(${last.js})]`;
  }

  private expression(priority = 0): Code {
    return this.deeper(() => {
      let left = this.unary();
      for (;;) {
        const { kind, text, line } = this.token;
        const operator = kind === 'symbol' || kind === 'keyword' ? operators.get(text) : undefined;
        if (operator === undefined || operator.left <= priority) return left;
        this.advance();
        if (text === '..') left = this.concatenation(left, line);
        else left = this.binary(text, operator, left, this.expression(operator.right), line);
        if (left.depth > depthMax) {
          throw new SyntaxFault('chunk has too many syntax levels', line, null);
        }
      }
    });
  }

  /** Concatenates a whole chain at once, as Lua does. */
  private concatenation(left: Code, line: number): Code {
    const parts = [left];
    do parts.push(this.expression(5));
    while (this.take('..'));
    const site = this.site(line, ...parts.map(({ name }) => name));
    const depth = Math.max(...parts.map((part) => part.depth)) + 1;
    return plain(`concat([${parts.map(single).join()}],${site})`, { depth });
  }

  private binary(text: string, { call }: Operator, left: Code, right: Code, line: number): Code {
    const depth = Math.max(left.depth, right.depth) + 1;
    if (text === 'and' || text === 'or') return this.logical(text, left, right, depth);
    const site = this.site(line, left.name, right.name);
    const operands = `${single(left)},${single(right)}`;
    if (call === 'eq' || call === '!eq') {
      const js = `${call}(${operands})`;
      return plain(js, { depth, test: js });
    }
    const js = `${call}(${operands},${site})`;
    const isTest = ['lt', 'gt', 'le', 'ge'].includes(call);
    return plain(js, { depth, test: isTest ? js : null });
  }

  private logical(text: 'and' | 'or', left: Code, right: Code, depth: number): Code {
    const held = this.scope.takeTemporary();
    const [yes, no] = text === 'and' ? [single(right), held] : [held, single(right)];
    const js = `(isTrue(${held}=${single(left)})?${yes}:${no})`;
    this.scope.giveTemporary(held);
    const sign = text === 'and' ? '&&' : '||';
    return plain(js, { depth, test: `(${testOf(left)}${sign}${testOf(right)})` });
  }

  private unary(): Code {
    const { line } = this.token;
    if (this.take('not')) {
      const test = `!${testOf(this.expression(unaryPriority))}`;
      return plain(`(${test})`, { test });
    }
    const call = this.is('-') ? 'minus' : this.is('#') ? 'length' : null;
    if (call === null) return this.simple();
    this.advance();
    const operand = this.expression(unaryPriority);
    if (call === 'minus' && /^[\d.]/.test(operand.js)) {
      return plain(`(-${operand.js})`, { test: 'true' });
    }
    const js = `${call}(${single(operand)},${this.site(line, operand.name)})`;
    return plain(js, { depth: operand.depth + 1 });
  }

  private simple(): Code {
    const { kind, value, text, line } = this.token;
    if (kind === 'number') {
      this.advance();
      return plain(Number.isFinite(value) ? String(value) : '(1/0)', { test: 'true' });
    }
    if (kind === 'string') {
      this.advance();
      return plain(JSON.stringify(text), { test: 'true' });
    }
    if (this.take('nil')) return plain('undefined', { test: 'false' });
    if (this.take('true')) return plain('true', { test: 'true' });
    if (this.take('false')) return plain('false', { test: 'false' });
    if (this.is('{')) return this.table();
    if (this.take('function')) return this.inFunction(() => this.functionBody(false, line));
    if (this.is('...')) {
      if (!this.scope.hasVarargs) this.fail("cannot use '...' outside a vararg function");
      this.advance();
      this.scope.usesVarargs = true;
      return plain('A', { isMany: true });
    }
    return this.suffixed();
  }

  private variable(name: string, line: number): Code {
    const found = this.scope.find(name);
    if (found === null) {
      return this.field(plain('E'), plain(JSON.stringify(name)), `global '${name}'`, line);
    }
    const { js, isUpvalue } = found;
    const called = `${isUpvalue ? 'upvalue' : 'local'} '${name}'`;
    return plain(js, { name: called, target: { kind: 'local', js, isUpvalue } });
  }

  private field(table: Code, key: Code, name: string, line: number): Code {
    const [tableJs, keyJs] = [single(table), single(key)];
    const site = this.site(line, table.name);
    return plain(`index(${tableJs},${keyJs},${site})`, {
      name,
      depth: Math.max(table.depth, key.depth) + 1,
      target: { kind: 'field', table: tableJs, key: keyJs, name: table.name },
    });
  }

  private suffixed(): Code {
    const { line } = this.token;
    let code: Code;
    if (this.take('(')) {
      const inner = this.expression();
      this.needEnd(')', '(', line);
      // An expression in parentheses has exactly one value and cannot be assigned to.
      const { name, test, depth } = inner;
      code = plain(single(inner), { name, test, depth });
    } else if (this.token.kind === 'name') code = this.variable(this.name(), line);
    else return this.fail('unexpected symbol');
    for (;;) {
      const next = this.suffix(code);
      if (next === null) return code;
      code = next;
      if (code.depth > depthMax) {
        throw new SyntaxFault('chunk has too many syntax levels', line, null);
      }
    }
  }

  /** Returns null if no suffix follows. */
  private suffix(code: Code): Code | null {
    const { line, kind } = this.token;
    if (this.take('.')) {
      const field = this.name();
      return this.field(code, plain(JSON.stringify(field)), `field '${field}'`, line);
    }
    if (this.take('[')) {
      const key = this.expression();
      this.need(']');
      const named = /^"(?:[^"\\]|\\.)*"$/.test(key.js)
        ? `field '${JSON.parse(key.js)}'`
        : "field '?'";
      return this.field(code, key, named, line);
    }
    if (this.take(':')) {
      const method = this.name();
      const given = this.callArguments();
      const held = this.scope.takeTemporary();
      this.scope.giveTemporary(held);
      const found = `index(${held}=${single(code)},${JSON.stringify(method)},`;
      const js = `${found}${this.site(line, code.name)})`;
      const self = plain(held, { depth: code.depth });
      return this.called(plain(js, { name: `method '${method}'` }), [self, ...given], line);
    }
    if (!this.is('(') && !this.is('{') && kind !== 'string') return null;
    const given = this.callArguments();
    return this.called(code, given, line);
  }

  private called(called: Code, given: readonly Code[], line: number): Code {
    const depth = Math.max(called.depth, ...given.map((each) => each.depth)) + 1;
    const site = this.site(line, called.name);
    const values = given.map(single);
    const last = given.at(-1);
    if (last?.isMany === true) values[values.length - 1] = `all(${last.js})`;
    // Calls within the arguments change the recorded position, so it is set again before this call.
    if (values.some((js) => js.includes('('))) values.push(`at(${site},${values.pop()})`);
    if (last?.isMany === true) values.push(`...${values.pop()}`);
    const [callee, listed] = [single(called), values.join()];
    if (!this.options.canPause) {
      return plain(`callee(${callee},${site})(${listed})`, { isMany: true, depth });
    }
    // The arguments are evaluated before C is set, so one variable is enough for all calls of a
    // function.
    const begun = `C=pausing(${callee},${site})(${listed})`;
    this.scope.calls = true;
    return plain(`(isPaused(${begun})?yield*C:C)`, { isMany: true, depth });
  }

  private callArguments(): readonly Code[] {
    const { kind, line } = this.token;
    if (kind === 'string') return [plain(JSON.stringify(this.advance().text))];
    if (this.is('{')) return [this.table()];
    if (this.is('(') && line !== this.lineBefore) {
      this.fail('ambiguous syntax (function call x new statement)');
    }
    if (!this.take('(')) this.fail('function arguments expected');
    if (this.take(')')) return [];
    const given = this.expressions();
    this.needEnd(')', '(', line);
    return given;
  }

  private table(): Code {
    const { line } = this.token;
    this.need('{');
    const items: Item[] = [];
    // Holds the table while its elements are evaluated, if they must be added one by one.
    const held = this.scope.takeTemporary();
    while (!this.is('}')) {
      items.push(this.item());
      if (!this.take(',') && !this.take(';')) break;
    }
    this.scope.giveTemporary(held);
    this.needEnd('}', '{', line);
    const depth = 1 + Math.max(0, ...items.map((item) => item.depth));
    return plain(this.tableOf(items, held, this.site(line)), { test: 'true', depth });
  }

  private item(): Item {
    if (this.take('[')) {
      const key = this.expression();
      this.need(']');
      this.need('=');
      const value = this.expression();
      const depth = Math.max(key.depth, value.depth);
      return { key: single(key), isNamed: false, value, depth };
    }
    const isNamed = this.token.kind === 'name' && this.peek().text === '=' && this.isSymbolAhead();
    const key = isNamed ? JSON.stringify(this.name()) : null;
    if (isNamed) this.need('=');
    const value = this.expression();
    return { key, isNamed, value, depth: value.depth };
  }

  private tableOf(items: readonly Item[], held: string, site: number): string {
    const list = items.flatMap(({ key, value }) => (key === null ? value : []));
    const pairs = items.flatMap(({ key, value }) => (key === null ? [] : [key, single(value)]));
    const behind = items.slice(list.length);
    const isPlain = list.length === 0 || behind.every(({ isNamed }) => isNamed);
    if (isPlain) {
      const listed = list.length === 0 ? 'none' : this.listAsArray(list);
      return `table(${listed},[${pairs.join()}],${site})`;
    }
    const added = items.map(({ key, value }, at) => {
      if (key !== null) return `${held}.put(${key},${single(value)},${site})`;
      const isAll = value.isMany && at === items.length - 1;
      return isAll ? `${held}.addAll(all(${value.js}))` : `${held}.add(${single(value)})`;
    });
    return `(${held}=filling(),${added.join()},${held}.filled())`;
  }

  private isSymbolAhead(): boolean {
    return this.peek().kind === 'symbol';
  }
}

/** Returns code for exactly one value. */
function single({ js, isMany }: Code): string {
  if (!isMany) return js;
  return js === 'A' ? 'A[0]' : `first(${js})`;
}

function testOf(code: Code): string {
  return code.test ?? `isTrue(${single(code)})`;
}
