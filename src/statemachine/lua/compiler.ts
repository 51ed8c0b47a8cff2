/**
 * Compiles Lua 5.1 to JavaScript, with a recursive descent parser that emits code directly. The
 * output only contains generated names, numbers, quoted strings and calls to the operations in
 * machine.ts. No text from the script becomes an identifier, so a script can only access Lua
 * values. Every loop iteration and function call counts steps. The generated code uses these names:
 *
 *   V  the Machine          F  the call's frame (README.md)   U  the captured variables
 *   E  the globals table    A  the values of `...`            R  the call's stack space
 *   K  a temporary for a result or a condition
 */
import { Lexer, SyntaxFault, type Token } from './lexer.js';
import { FunctionScope, type Local, type Variable } from './scope.js';
import { stackUseOf } from './stack-use.js';

/** Generated JavaScript for an expression, with what is known about its value. */
interface Code {
  js: string;
  /** The code without the store into the frame, for when nothing runs before the value is used. */
  readonly bare: string;
  /** How error messages refer to the expression, such as "local 'x'". */
  readonly name: string;
  /** True for a call or `...`, which may have no value or several. */
  isMany: boolean;
  /** A simpler form that can be used as a condition, or null if there is none. */
  readonly test: string | null;
  /** Depth of nesting in the generated code. */
  readonly depth: number;
  /** The target if the expression can be assigned to, otherwise null. */
  target: Target | null;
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
  | { readonly kind: 'local'; readonly variable: Variable }
  | {
      readonly kind: 'field';
      readonly table: string;
      readonly key: string;
      /** The name of the table in error texts. */
      readonly name: string;
    };

/** A position in the source where an error can occur, with the details for the error message. */
export interface Site {
  readonly line: number;
  /** The names of the operands. It is empty if they have none. */
  readonly names: readonly string[];
  /** True for a call whose results are not used. */
  isStatement: boolean;
}

/** Maximum depth of nested statements and expressions. */
const levelsMax = 200;
/** Maximum nesting depth of the JavaScript that is generated for one expression. */
const depthMax = 150;
/**
 * The most stack that V8 may need to parse one function. A script that would need more is refused.
 */
const parserBytesMax = 470_000;
/** The stack that is always left for V8's parser, however deep the script's calls are. */
const freeParserBytesMax = 100_000;
/** Stack space of the parser for each enclosing statement. */
const blockBytes = 800;
/** Lists of up to this many values are covered by an operation's fixed cost in steps and stack. */
export const shortListMax = 32;
/**
 * Assignments, constants and loop conditions don't count as steps. So any stretch of at least this
 * many tokens is charged to the work budget when it runs.
 */
const chargedTokensMin = 256;
const tokensPerStep = 16;
/**
 * V8's interpreter keeps temporary values in registers, which can keep garbage alive. The next call
 * overwrites this many of them anyway, so only statements that use more have to clear them.
 */
const callRegisters = 3;
/** Up to this many frame slots are cleared by assignments. Larger ranges use fill(). */
const clearedInPlaceMax = 12;
/** The globals whose fields never change, so their values needn't be stored in the frame. */
const libraries: ReadonlySet<string> = new Set(
  'redis server string table math bit cjson cmsgpack struct'
    .split(' ')
    .map((name) => `global '${name}'`),
);

/** The left precedence of `..`. An expression that is parsed with it ends at the next `..`. */
const concatenationLeft = 5;

/** A binary operator's precedence on each side, and the operation in machine.ts that it calls. */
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
  ['..', { left: concatenationLeft, right: 4, call: 'concat' }],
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
/** Additional stack space for calling a function that can pause. */
const pausingBytes = 300;
/** Stack space for each argument of any call. */
const argumentBytes = 16;
/** The code that runs before a function returns, to release its stack space and its frame. */
const leave = 'V.stackLeft+=R;V.frame=F[0];';
const blockEnds: ReadonlySet<string> = new Set(['else', 'elseif', 'end', 'until']);

/** Returns code for an expression with exactly one value. */
function plain(js: string, test: string | null = null, depth = 0, name = ''): Code {
  return { js, bare: js, name, isMany: false, test, depth, target: null };
}

/** Returns code for a call or `...`. */
function many(js: string, depth: number): Code {
  const code = plain(js, null, depth);
  code.isMany = true;
  return code;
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
  /** The number that the chunk's first Site gets. */
  readonly firstSite: number;
  /** True if coroutine.yield() can pause the functions of this chunk. */
  readonly canPause: boolean;
  /** See `Machine.hasArg`. */
  readonly hasArg: boolean;
  /** True if very wide or deep statements are limited and charged for, as at newer levels. */
  readonly isBounded: boolean;
  /**
   * True for a function library (FUNCTION LOAD). Its code reports assignments to captured
   * variables, so that they can be undone after each call (library-memory.ts).
   */
  readonly isLibrary: boolean;
  /** The stack space left for V8's parser. It is smaller if a running script compiles the chunk. */
  readonly parserBytesLeft: number;
}

/** @throws SyntaxFault */
export function compileChunk(source: string, options: CompilerOptions): Compiled {
  // Whether a variable needs a Cell is only known after its uses, so that takes a second pass.
  const compiler = new Compiler(source, options, []);
  const compiled = compiler.compile();
  const cells = compiler.locals.map(({ isCaptured, isAssigned }) => isCaptured && isAssigned);
  return cells.includes(true) ? new Compiler(source, options, cells).compile() : compiled;
}

/** Compiles one chunk. */
class Compiler {
  private readonly lexer: Lexer;
  private token: Token;
  /** The line of the previous token. */
  private lineBefore = 1;
  private ahead: Token | null = null;
  private readonly sites: Site[] = [];
  /** The lists of operand names, so that sites with the same operands can share one array. */
  private readonly operands = new Map<string, readonly string[]>();
  readonly locals: Local[] = [];
  /** The code of each function's maker, which creates the closure from its captured variables. */
  private readonly makers: string[] = [];
  private level = 0;
  /** Number of tokens that have not been charged. */
  private tokens = 0;
  private scope: FunctionScope;

  constructor(
    source: string,
    private readonly options: CompilerOptions,
    /** For each local variable in the order of the source, whether it has a cell. */
    private readonly cells: readonly boolean[],
  ) {
    this.lexer = new Lexer(source);
    this.token = this.lexer.next();
    this.scope = new FunctionScope(null, true, 0, (what) => this.fail(what));
  }

  compile(): Compiled {
    this.scope.takeSlot();
    const body = this.block();
    if (this.token.kind !== 'end') this.expected('<eof>');
    const main = this.functionAround(['...A'], ['A'], body);
    const made = this.isDeep ? `${this.maker(main)}(null)` : main;
    const js = `${this.makers.join('')}return ${made};`;
    return { js, sites: this.sites };
  }

  // Tokens

  private advance(): Token {
    const { token } = this;
    this.tokens++;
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
    return this.token.mark === text;
  }

  private take(text: string): boolean {
    if (this.token.mark !== text) return false;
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

  /** Call before a nested statement or expression, and decrement `level` after it. */
  private descend(): void {
    this.level++;
    if (this.level > levelsMax) {
      throw new SyntaxFault('chunk has too many syntax levels', this.token.line, null);
    }
  }

  // Variables

  private newLocal(name: string, slot = this.scope.takeSlot()): Local {
    const hasCell = this.cells[this.locals.length] ?? false;
    const local = { slot, hasCell, isCaptured: false, isAssigned: false };
    this.locals.push(local);
    this.scope.declare(name, local);
    return local;
  }

  /** Stores the expression's value in the frame, so that it is counted until the statement ends. */
  private held(code: Code): Code {
    code.js = `${this.scope.takeSlot()}=${code.bare}`;
    return code;
  }

  /** Checks the stack space of a statement, and returns the number of its registers. */
  private measure(js: string): number {
    const { registers, parserBytes: ownBytes } = stackUseOf(js);
    const parserBytes = ownBytes + this.level * blockBytes;
    this.scope.parserBytes = Math.max(this.scope.parserBytes, parserBytes);
    const { isBounded, parserBytesLeft } = this.options;
    if (isBounded && parserBytes > Math.min(parserBytesMax, parserBytesLeft)) {
      throw new SyntaxFault('chunk has too many syntax levels', this.lineBefore, null);
    }
    this.scope.registers = Math.max(this.scope.registers, registers);
    return registers;
  }

  /**
   * Frees the frame slots from `from` on. Returns code that overwrites them and the registers that
   * `js` used, so that V8 doesn't keep their values alive.
   */
  private clearing(js: string, from: number): string {
    const { top } = this.scope;
    this.scope.top = from;
    const registers = this.measure(js);
    if (top === from && registers <= callRegisters) return '';
    if (top - from > clearedInPlaceMax) return `F.fill(${wiping(registers - 2)},${from},${top})`;
    let cleared = '';
    for (let at = from; at < top; at++) cleared += `F[${at}]=0,`;
    return cleared + (registers > callRegisters ? wiping(registers) : '0');
  }

  /** Returns the statement followed by the code from clearing(). */
  private cleared(js: string, from: number): string {
    return `${js}${this.clearing(js, from)};`;
  }

  /** Records a Site, and returns its number. */
  private site(line: number, names: readonly string[] = []): number {
    // Most operations of a script have the same few operands.
    const key = names.length === 1 ? names[0]! : names.join('\0');
    const sharedNames = this.operands.get(key) ?? names;
    if (sharedNames === names) this.operands.set(key, names);
    this.sites.push({ line, names: sharedNames, isStatement: false });
    return this.options.firstSite + this.sites.length - 1;
  }

  // Functions

  /** True if V8 may need more stack to parse the current function than it always has free. */
  private get isDeep(): boolean {
    return this.options.isBounded && this.scope.parserBytes > freeParserBytesMax;
  }

  /** Emits the current function's maker, and returns an expression that refers to it. */
  private maker(js: string): string {
    const name = `M${this.makers.length}`;
    this.makers.push(`function ${name}(U){return ${js}}`);
    return this.isDeep ? `deep(${name},${this.scope.parserBytes - freeParserBytesMax})` : name;
  }

  /** Wraps a body in a function with its prologue. `first` initializes the first frame slots. */
  private functionAround(parameters: readonly string[], first: readonly string[], body: string) {
    const { scope, options } = this;
    const pauses = options.canPause && scope.calls;
    const work = scope.work(this.sites.length) + (pauses ? pausingSteps : 0);
    const ownBytes = Math.max(scope.bytes, options.isBounded ? scope.registerBytes : 0);
    const bytes = ownBytes + (pauses ? pausingBytes : 0);
    const frame = `[V.frame,${first.join()}${',0'.repeat(scope.slotCount - 1 - first.length)}]`;
    const js =
      `function${pauses ? '*' : ''}(${parameters.join()}){` +
      `const R=${bytes}+${argumentBytes}*arguments.length;` +
      `if((V.steps-=${work})<0||(V.stackLeft-=R)<0)V.end();` +
      `const F=V.frame=${frame};let ${['K', ...scope.counters].join()};` +
      `${scope.slotCount > shortListMax ? 'V.entered();' : ''}${body}${leave}return none}`;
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
    const parameters = names.map((_, at) => `L${at}`);
    const first = hasVarargs ? ['U', 'A'] : ['U'];
    for (const _ of first) this.scope.takeSlot();
    for (const [at, name] of names.entries()) {
      first.push(stored(this.newLocal(name), parameters[at]!));
    }
    const arg = hasVarargs && this.options.hasArg ? this.newLocal('arg') : null;
    const body = this.block();
    this.needEnd('end', 'function', line);
    const all = hasVarargs ? [...parameters, '...A'] : parameters;
    const maker = this.maker(this.functionAround(all, first, this.argument(arg) + body));
    const captured = this.scope.upvalues.map((each) => each.js).join();
    this.scope = outer;
    const list = captured === '' ? 'none' : `[${captured}]`;
    return this.held(plain(`closure(${maker},${list})`, 'true'));
  }

  /**
   * Declares the local variable `arg` (see `Machine.hasArg`), which is nil if the function itself
   * uses `...`.
   */
  private argument(arg: Local | null): string {
    if (arg === null) return '';
    return declared(arg, this.scope.usesVarargs ? 'undefined' : 'table(A,["n",A.length],-1)');
  }

  // Statements

  private block(): string {
    const before = this.tokens;
    let js = '';
    for (let isLast = false; !isLast; ) {
      const { kind, text } = this.token;
      if (kind === 'end' || (kind === 'keyword' && blockEnds.has(text))) break;
      isLast = this.is('return') || this.is('break');
      this.descend();
      const statement = this.statement();
      this.level--;
      js += this.charging(before, ';') + statement;
      this.take(';');
    }
    return js;
  }

  /** Returns code that charges the tokens read since `before` as work, if there are enough. */
  private charging(before: number, separator: string): string {
    const tokens = this.tokens - before;
    if (tokens < chargedTokensMin || !this.options.isBounded) return '';
    this.tokens = before;
    return `V.budget.work(${tokens / tokensPerStep})${separator}`;
  }

  /** Compiles a block with its own variables. */
  private innerBlock(): string {
    const { top } = this.scope;
    this.scope.open();
    const js = this.block();
    this.scope.close();
    return js + this.cleared('', top);
  }

  private statement(): string {
    const { line } = this.token;
    const { top } = this.scope;
    if (this.token.kind === 'name') return this.cleared(this.expressionStatement(), top);
    if (this.take('if')) return this.ifStatement(line);
    if (this.take('while')) {
      const test = this.condition();
      this.need('do');
      const [body, turn] = this.loopBody(() => this.innerBlock());
      this.needEnd('end', 'while', line);
      return `while(${test}){${turn}${body}}${this.afterLoop(top)}`;
    }
    if (this.take('do')) {
      const body = this.innerBlock();
      this.needEnd('end', 'do', line);
      return body;
    }
    if (this.take('for')) return this.forStatement(line) + this.afterLoop(top);
    if (this.take('repeat')) return this.repeatStatement(line) + this.afterLoop(top);
    if (this.take('function')) return this.cleared(this.functionStatement(line), top);
    if (this.take('local')) {
      return this.take('function') ? this.localFunction(line) : this.localStatement();
    }
    if (this.take('return')) return this.returnStatement();
    if (this.take('break')) return this.breakStatement();
    return this.cleared(this.expressionStatement(), top);
  }

  /** Compiles a condition, and then frees the frame slots from `from` on. */
  private condition(from = this.scope.top): string {
    const before = this.tokens;
    const test = testOf(this.expression());
    const clearing = this.clearing(test, from);
    return this.charging(before, ',') + (clearing === '' ? test : `K=${test},${clearing},K`);
  }

  /** Emits consecutive `if`s in a labeled block, because V8 parses `else if` chains recursively. */
  private ifStatement(line: number): string {
    const label = `B${this.level}`;
    const branches: string[] = [];
    do {
      const test = this.condition();
      this.need('then');
      branches.push(`if(${test}){${this.innerBlock()}`);
    } while (this.take('elseif'));
    const otherwise = this.take('else') ? `else{${this.innerBlock()}}` : '';
    this.needEnd('end', 'if', line);
    const js = `${branches.join(`break ${label}}`)}}${otherwise}`;
    return branches.length === 1 ? js : `${label}:{${js}}`;
  }

  /** Drops the variables of a loop, and those of the blocks that `break` has left. */
  private afterLoop(from: number): string {
    this.scope.top = Math.max(from, this.scope.variablesEnd);
    return this.cleared('', from);
  }

  private breakStatement(): string {
    if (this.scope.loops === 0) {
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
    this.scope.loops++;
    const js = make();
    this.scope.loops--;
    const work = 1 + this.sites.length - before;
    return [js, `if((V.steps-=${work})<0)V.end();`];
  }

  private repeatStatement(line: number): string {
    const { top } = this.scope;
    this.scope.open();
    const [body, turn] = this.loopBody(() => this.block());
    this.needEnd('until', 'repeat', line);
    // The condition can use the variables of the body.
    const test = this.condition(top);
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
    const walk = this.scope.takeSlot();
    const values = this.scope.takeSlot();
    const { top } = this.scope;
    const given = this.listAsArray(this.expressions());
    this.need('do');
    const head = this.cleared(`${walk}=walk(${given},${this.site(line)});`, top);
    this.scope.open();
    const locals = names.map((each, at) => declared(this.newLocal(each), `${values}[${at}]`));
    const [body, turn] = this.loopBody(() => this.innerBlock());
    this.scope.close();
    this.needEnd('end', 'for', line);
    return `${head}while((${values}=${walk}.next())!==null){${turn}${locals.join('')}${body}}`;
  }

  private numericFor(name: string, line: number): string {
    const { top, loops, counters } = this.scope;
    this.need('=');
    const from = single(this.expression());
    this.need(',');
    const to = single(this.expression());
    const step = this.take(',') ? single(this.expression()) : '1';
    this.need('do');
    // Each nesting depth has its own variables, which the prologue declares.
    const at = `I${loops}`;
    const last = `J${loops}`;
    const by = `S${loops}`;
    counters.add(at).add(last).add(by);
    const site = this.site(line);
    const head = this.cleared(
      `${at}=bound(${from},'initial',${site});${last}=bound(${to},'limit',${site});` +
        `${by}=bound(${step},'step',${site});`,
      top,
    );
    this.scope.open();
    const local = declared(this.newLocal(name), at);
    const [body, turn] = this.loopBody(() => this.innerBlock());
    this.scope.close();
    this.needEnd('end', 'for', line);
    const continues = step === '1' ? `${at}<=${last}` : `${by}>0?${at}<=${last}:${at}>=${last}`;
    // Lua subtracts the step once before the loop, which may round fractions.
    return `${head}for(${at}=${at}-${by}+${by};${continues};${at}+=${by}){${turn}${local}${body}}`;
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
    return this.assign(target.target!, this.functionBody(self, line).js, line);
  }

  private localFunction(line: number): string {
    const local = this.newLocal(this.name());
    const { top } = this.scope;
    const { bare } = this.functionBody(false, line);
    // A recursive function captures its variable before that has a value.
    if (local.isCaptured) local.isAssigned = true;
    const js = local.hasCell
      ? `${declared(local, 'undefined')}${local.slot}.value=${bare};`
      : declared(local, bare);
    return this.cleared(js, top);
  }

  private localStatement(): string {
    const names = [this.name()];
    while (this.take(',')) names.push(this.name());
    const slots = names.map(() => this.scope.takeSlot());
    const { top } = this.scope;
    const values = this.take('=') ? this.expressions() : [];
    const declare = (given: readonly string[]) =>
      names.map((name, at) => declared(this.newLocal(name, slots[at]), given[at]!)).join('');
    const isSingle = names.length === 1 && values.length === 1;
    const js = isSingle
      ? declare([lastUse(values[0]!)])
      : this.spread(names.length, values, declare);
    return this.cleared(js, top);
  }

  /** Evaluates all values, and passes `use` the code that reads each of the first `wanted`. */
  private spread(
    wanted: number,
    values: readonly Code[],
    use: (given: readonly string[]) => string,
  ): string {
    const listOf = (make: (at: number) => string) =>
      Array.from({ length: wanted }, (_, at) => make(at));
    if (values.at(-1)?.isMany === true && values.length <= wanted) {
      const list = this.scope.takeSlot();
      return `${list}=${this.listAsArray(values)};${use(listOf((at) => `${list}[${at}]`))}`;
    }
    const slots = values.map(() => this.scope.takeSlot());
    const evaluated = values.map((value, at) => `${slots[at]}=${single(value)};`).join('');
    return evaluated + use(listOf((at) => slots[at] ?? 'undefined'));
  }

  private returnStatement(): string {
    const { kind, text } = this.token;
    const isBare = kind === 'end' || this.is(';') || (kind === 'keyword' && blockEnds.has(text));
    if (isBare) return `${leave}return none;`;
    const { top } = this.scope;
    const values = this.expressions();
    const js = values.length === 1 ? values[0]!.bare : this.listAsArray(values);
    this.measure(js);
    this.scope.top = top;
    return `K=${js};${leave}return K;`;
  }

  private expressionStatement(): string {
    const { line } = this.token;
    const code = this.suffixed();
    if (code.isMany) {
      // A call's Site is added after its arguments' sites, so it is the last one.
      this.sites.at(-1)!.isStatement = true;
      return `${code.bare};`;
    }
    const targets = [this.targetOf(code)];
    while (this.take(',')) targets.push(this.targetOf(this.suffixed()));
    this.need('=');
    const values = this.expressions();
    if (targets.length === 1 && values.length === 1) {
      const target = targets[0]!;
      const value = values[0]!;
      return this.assign(target, target.kind === 'local' ? lastUse(value) : single(value), line);
    }
    return this.assignAll(targets, values, line);
  }

  private targetOf({ target }: Code): Target {
    return target ?? this.fail('syntax error');
  }

  /**
   * Evaluates tables and keys before the values. Then assigns from the last target to the first.
   */
  private assignAll(targets: readonly Target[], values: readonly Code[], line: number): string {
    let held = '';
    const evaluated = targets.map((target): Target => {
      if (target.kind === 'local') return target;
      const table = this.scope.takeSlot();
      const key = this.scope.takeSlot();
      held += `${table}=${target.table};${key}=${target.key};`;
      return { kind: 'field', table, key, name: target.name };
    });
    const assigned = this.spread(targets.length, values, (given) =>
      evaluated
        .map((target, at) => this.assign(target, given[at]!, line))
        .reverse()
        .join(''),
    );
    return held + assigned;
  }

  private assign(target: Target, value: string, line: number): string {
    if (target.kind === 'local') {
      const { js, isUpvalue, local } = target.variable;
      local.isAssigned = true;
      if (!local.hasCell) return `${js}=${value};`;
      const reports = isUpvalue && this.options.isLibrary;
      return `${reports ? `assigning(${js});` : ''}${js}.value=${value};`;
    }
    return `put(${target.table},${target.key},${value},${this.site(line, [target.name])});`;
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
    if (!last.isMany) {
      const list = `[${values.map(single).join()}]`;
      return values.length > shortListMax ? `listed(${list})` : list;
    }
    if (values.length === 1) return `all(${last.js})`;
    return `joined([${values.slice(0, -1).map(single).join()}],${last.js})`;
  }

  private expression(priority = 0): Code {
    this.descend();
    let left = this.unary();
    for (;;) {
      const { mark, line } = this.token;
      const operator = operators.get(mark);
      if (operator === undefined || operator.left <= priority) break;
      this.advance();
      if (mark === '..') left = this.concatenation(left, line);
      else left = this.binary(mark, operator, left, this.expression(operator.right), line);
      if (left.depth > depthMax) {
        throw new SyntaxFault('chunk has too many syntax levels', line, null);
      }
    }
    this.level--;
    return left;
  }

  /** Concatenates a whole chain at once, as Lua does. */
  private concatenation(left: Code, line: number): Code {
    const parts = [left];
    do parts.push(this.expression(concatenationLeft));
    while (this.take('..'));
    const site = this.site(
      line,
      parts.map(({ name }) => name),
    );
    const depth = deepest(parts) + 1;
    return this.held(plain(`concat([${parts.map(single).join()}],${site})`, null, depth));
  }

  private binary(text: string, { call }: Operator, left: Code, right: Code, line: number): Code {
    const depth = Math.max(left.depth, right.depth) + 1;
    if (text === 'and' || text === 'or') return this.logical(text, left, right, depth);
    const site = this.site(line, [left.name, right.name]);
    const operands = `${single(left)},${single(right)}`;
    if (call === 'eq' || call === '!eq') {
      const js = `${call}(${operands})`;
      return plain(js, js, depth);
    }
    const js = `${call}(${operands},${site})`;
    const isTest = call === 'lt' || call === 'gt' || call === 'le' || call === 'ge';
    return isTest ? plain(js, js, depth) : this.held(plain(js, null, depth));
  }

  private logical(text: 'and' | 'or', left: Code, right: Code, depth: number): Code {
    const held = this.scope.takeTemporary();
    const choice = text === 'and' ? `${single(right)}:${held}` : `${held}:${single(right)}`;
    const js = `(isTrue(${held}=${single(left)})?${choice})`;
    const sign = text === 'and' ? '&&' : '||';
    return plain(js, `(${testOf(left)}${sign}${testOf(right)})`, depth);
  }

  private unary(): Code {
    const { line, mark } = this.token;
    if (mark === '') return this.simple();
    if (this.take('not')) {
      const test = `!${testOf(this.expression(unaryPriority))}`;
      return plain(`(${test})`, test);
    }
    const call = this.is('-') ? 'minus' : this.is('#') ? 'length' : null;
    if (call === null) return this.simple();
    this.advance();
    const operand = this.expression(unaryPriority);
    if (call === 'minus' && /^[\d.]/.test(operand.js)) {
      return plain(`(-${operand.js})`, 'true');
    }
    const js = `${call}(${single(operand)},${this.site(line, [operand.name])})`;
    const code = plain(js, null, operand.depth + 1);
    return call === 'length' ? code : this.held(code);
  }

  private simple(): Code {
    const { kind, value, text, line } = this.token;
    if (kind === 'name') return this.suffixed();
    if (kind === 'number') {
      this.advance();
      return plain(Number.isFinite(value) ? String(value) : '(1/0)', 'true');
    }
    if (kind === 'string') {
      this.advance();
      return plain(JSON.stringify(text), 'true');
    }
    if (this.take('nil')) return plain('undefined', 'false');
    if (this.take('true')) return plain('true', 'true');
    if (this.take('false')) return plain('false', 'false');
    if (this.is('{')) return this.table();
    if (this.take('function')) return this.functionBody(false, line);
    if (this.is('...')) {
      if (!this.scope.hasVarargs) this.fail("cannot use '...' outside a vararg function");
      this.advance();
      this.scope.usesVarargs = true;
      return many('A', 0);
    }
    return this.suffixed();
  }

  private variable(name: string, line: number): Code {
    const found = this.scope.find(name);
    if (found === null) {
      return this.field(plain('E'), plain(JSON.stringify(name)), `global '${name}'`, line);
    }
    const { js, isUpvalue, local } = found;
    const called = `${isUpvalue ? 'upvalue' : 'local'} '${name}'`;
    const code = plain(local.hasCell ? `${js}.value` : js, null, 0, called);
    code.target = { kind: 'local', variable: found };
    // A call may assign to the variable while the statement still needs its old value.
    return local.hasCell ? this.held(code) : code;
  }

  private field(table: Code, key: Code, name: string, line: number): Code {
    const tableJs = single(table);
    const keyJs = single(key);
    const site = this.site(line, [table.name]);
    const js = `index(${tableJs},${keyJs},${site})`;
    const code = plain(js, null, Math.max(table.depth, key.depth) + 1, name);
    code.target = { kind: 'field', table: tableJs, key: keyJs, name: table.name };
    return tableJs === 'E' || libraries.has(table.name) ? code : this.held(code);
  }

  private suffixed(): Code {
    const { line } = this.token;
    let code: Code;
    if (this.take('(')) {
      const inner = this.expression();
      this.needEnd(')', '(', line);
      // An expression in parentheses has exactly one value and cannot be assigned to.
      const { name, test, depth } = inner;
      code = plain(single(inner), test, depth, name);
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
    const { line, kind, mark } = this.token;
    if (mark === '(' || mark === '{' || kind === 'string') {
      return this.called(code, this.callArguments(), line);
    }
    if (mark !== '.' && mark !== '[' && mark !== ':') return null;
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
    this.advance();
    return this.methodCall(code, line);
  }

  private methodCall(code: Code, line: number): Code {
    const method = this.name();
    const given = this.callArguments();
    const held = this.scope.takeTemporary();
    const object = `${held}=${single(code)}`;
    // A call that can pause is a comma expression. Putting the object first reduces nesting.
    const [before, table] = this.options.canPause ? [`${object},`, held] : ['', object];
    const found = `index(${table},${JSON.stringify(method)},`;
    const js = `${found}${this.site(line, [code.name])})`;
    const self = plain(held, null, code.depth);
    const callee = this.held(plain(js, null, 0, `method '${method}'`));
    return this.called(callee, [self, ...given], line, before);
  }

  private called(called: Code, given: readonly Code[], line: number, before = ''): Code {
    const depth = Math.max(called.depth, deepest(given)) + 1;
    const site = this.site(line, [called.name]);
    const callee = single(called);
    const listed = this.listAsArguments(given, site);
    if (!this.options.canPause)
      return this.held(many(`callee(${callee},${site})(${listed})`, depth));
    const slot = this.scope.takeSlot();
    const begun = `${slot}=pausing(${callee},${site})(${listed})`;
    this.scope.calls = true;
    return many(`(${before}${begun},isPaused(${slot})?${slot}=yield*${slot}:${slot})`, depth);
  }

  private listAsArguments(given: readonly Code[], site: number): string {
    const last = given.at(-1);
    if (last === undefined) return '';
    // V8 takes a register for each argument that is written out, and limits their number.
    if (given.length > shortListMax) return `...spread(${this.listAsArray(given)},${site})`;
    const values = given.map(single);
    // The machine records the Site of the current call for error messages. Calls within the
    // arguments overwrite that, so `spread` and `at` set it again just before this call.
    if (last.isMany) values[values.length - 1] = `...spread(${last.js},${site})`;
    else if (values.some((js) => js.includes('('))) values.push(`at(${site},${values.pop()})`);
    return values.join();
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
    this.scope.constructors++;
    while (!this.is('}')) {
      items.push(this.item());
      if (!this.take(',') && !this.take(';')) break;
    }
    this.scope.constructors--;
    this.needEnd('}', '{', line);
    const bare = this.tableOf(items, held, this.site(line));
    const code = plain(bare, 'true', 1 + deepest(items));
    code.js = `${held}=${bare}`;
    return code;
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

  /**
   * Creates the table with a single call if it has no list elements, or if they come first and only
   * named fields follow. Otherwise, filling() returns a builder that takes the elements in order.
   */
  private tableOf(items: readonly Item[], held: string, site: number): string {
    const list = items.flatMap(({ key, value }) => (key === null ? value : []));
    const pairs = items.flatMap(({ key, value }) => (key === null ? [] : [key, single(value)]));
    const behind = items.slice(list.length);
    const isPlain = list.length === 0 || behind.every(({ isNamed }) => isNamed);
    if (isPlain) {
      // In `{f(), x = 1}`, `f()` isn't the last element, so it only gives one value. Older cluster
      // levels lack this rule.
      if (list.length > 0 && behind.length > 0 && this.options.isBounded) {
        list.push(plain(single(list.pop()!)));
      }
      const listed = list.length === 0 ? 'none' : this.listAsArray(list);
      return `table(${listed},[${pairs.join()}],${site})`;
    }
    const added = items.map(({ key, value }, at) => {
      if (key !== null) return `${held}.put(${key},${single(value)},${site})`;
      const isAll = value.isMany && at === items.length - 1;
      return isAll ? `${held}.addAll(all(${value.js}))` : `${held}.add(${single(value)})`;
    });
    return `[${held}=filling(),${added.join()}][0].filled()`;
  }

  private isSymbolAhead(): boolean {
    return this.peek().kind === 'symbol';
  }
}

/** Returns code for exactly one value. */
function single({ js, isMany }: Code): string {
  return isMany ? firstOf(js) : js;
}

function firstOf(js: string): string {
  return js === 'A' ? 'A[0]' : `first(${js})`;
}

/** Like single(), but skips the frame, for a value that goes straight into a variable. */
function lastUse({ bare, isMany }: Code): string {
  return isMany ? firstOf(bare) : bare;
}

/** Returns a call whose function and arguments overwrite this number of registers. */
function wiping(registers: number): string {
  return `wipe(${'0,'.repeat(Math.max(0, registers - 1))})`;
}

function stored({ hasCell }: Local, value: string): string {
  return hasCell ? `cell(${value})` : value;
}

function declared(local: Local, value: string): string {
  return `${local.slot}=${stored(local, value)};`;
}

function deepest(parts: readonly { readonly depth: number }[]): number {
  let highest = 0;
  for (let at = 0; at < parts.length; at++) highest = Math.max(highest, parts[at]!.depth);
  return highest;
}

function testOf(code: Code): string {
  return code.test ?? `isTrue(${single(code)})`;
}
