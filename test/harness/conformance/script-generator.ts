/**
 * Random Lua for the differential test: expressions on the edges of what Lua takes, with the
 * libraries that scripts find, each shown as text with its type or its error. What Lua leaves open
 * is left out: the order of pairs(), the names of tables, and the length of lists with holes.
 */
import type { Random } from './command-generator.js';
import { bodies, commands } from './script-bodies.js';

const numbers = [
  'zero',
  '1',
  '-1',
  '2',
  '3',
  '7',
  '10',
  '0.5',
  '-2.5',
  '1e15',
  '1e100',
  '123456789012',
  '1/3',
  '2^53',
  '-2^31',
  '0x1F',
  '1/0',
  '-1/0',
  '255',
  '256',
  '65536',
  '4294967296',
  '1e-7',
  '100',
];
const strings = [
  `''`,
  `'a'`,
  `'abc'`,
  `'hello world'`,
  `'10'`,
  `' 5 '`,
  `'0x10'`,
  `'1e2'`,
  `'a.b'`,
  `'%d'`,
  `'\\0\\255x'`,
  `'key=value, k2=v2'`,
  `'(a(b)c)'`,
  `'ABCabc123'`,
  `'\\n\\t'`,
  `'aaa'`,
];
const patterns = [
  `'a'`,
  `'.'`,
  `'%a+'`,
  `'%d+'`,
  `'(%w+)=(%w+)'`,
  `'^a'`,
  `'b$'`,
  `'[abc]'`,
  `'[^a-c]+'`,
  `'.-b'`,
  `'a*'`,
  `'a?b'`,
  `'%s'`,
  `'()'`,
  `'%b()'`,
  `'%f[%w]%w+'`,
  `'(a)(%1)'`,
  `'[%w_]+'`,
  `'%'`,
  `'['`,
  `'(a'`,
  `'%p'`,
  `'l+'`,
  `'%W'`,
  `'x*'`,
];
const formats = [
  '%d',
  '%5d',
  '%-5d|',
  '%05d',
  '%+d',
  '%x',
  '%X',
  '%#x',
  '%o',
  '%c',
  '%s',
  '%5s',
  '%.2s',
  '%q',
  '%g',
  '%.3g',
  '%e',
  '%.0f',
  '%.2f',
  '%10.3f',
  '%i',
  '%u',
  '%%',
  '%5.1f',
  '%.14g',
];
const jsonPieces = [
  '{',
  '}',
  '[',
  ']',
  ',',
  ':',
  ' ',
  '1',
  '-2.5e3',
  '.5',
  '-',
  '+1',
  '01',
  'null',
  'true',
  '"a"',
  '"',
  '"\\\\n"',
  '"\\\\u00e9"',
  '"\\\\ud83d\\\\ude00"',
  '"\\\\x"',
  'x',
  '\\0',
  '\\n',
  '{"a":',
  '[1,',
  '{"b":[1,{}]}',
  '[]',
  '{}',
  '0x1F',
  'inf',
];
const tables = ['{}', '{1,2,3}', `{'a','b'}`, '{3,1,2}', '{{1},{2}}', `{a=1}`, '{0}'];
const sortable = ['{}', '{3,1,2}', `{'b','a','c'}`, '{1}', '{2.5,-1,1e100,0}'];
const arithmetic = ['+', '-', '*', '/', '%', '^'];
const comparisons = ['==', '~=', '<', '<=', '>', '>='];
const ofNumber = ['floor', 'ceil', 'abs', 'sqrt', 'sin', 'cos', 'exp', 'log', 'deg', 'rad'];
const ofString = ['len', 'lower', 'upper', 'reverse'];
const ofBits = ['band', 'bor', 'bxor', 'lshift', 'rshift', 'arshift', 'rol', 'ror'];
const fewest = 3;

const keys = [`'a'`, `'b'`, `'c'`];

/** They leave the keys as they found them: there are none. */
const prologue = [
  `redis.call('DEL', ${keys.join()})`,
  // The sign of NaN is left open too, and some operations keep it.
  'local function sound(v) if v ~= v then return 0/0 end return v end',
  'local function neg(v) return sound(-v) end',
  // Lua 5.1 may take one constant for both zeros.
  'local zero = 0',
  'local function show(v)',
  '  if v == 0 then v = 0 end',
  `  if type(v) == 'function' then return 'function' end`,
  `  if type(v) ~= 'table' then return type(v) .. ':' .. tostring(v) end`,
  '  local r = {tostring(v.err or v.ok or nil)}',
  '  for i = 1, #v do r[i + 1] = show(v[i]) end',
  `  return '{' .. table.concat(r, ',') .. '}'`,
  'end',
  'local function try(f)',
  '  local r = {pcall(f)}',
  '  for i = 1, 5 do r[i] = show(r[i]) end',
  `  return table.concat(r, ' ')`,
  'end',
].join('\n');

/** Some powers of NaN change its sign. */
function calculation(a: string, sign: string, b: string): string {
  return sign === '^' ? `sound(${a} ^ ${b})` : `${a} ${sign} ${b}`;
}

export class ScriptGenerator {
  constructor(
    private readonly random: Random,
    /** What else its scripts may do, as in script-bodies.ts. */
    private readonly more: readonly string[] = [],
  ) {}

  private pick<T>(from: readonly T[]): T {
    return from[this.random(from.length)]!;
  }

  /** Returns a list of texts; the last one says what became of the keys. */
  script(): string {
    return `${prologue}\nreturn ${this.texts()}`;
  }

  /** The same, as the value of a key. */
  storing(key: string): string {
    return `${prologue}\nredis.call('SET', '${key}', table.concat(${this.texts()}, '\\n'))`;
  }

  private texts(): string {
    const shown: string[] = [];
    for (let left = fewest + this.random(6); left > 0; left--) {
      shown.push(`try(function() ${this.body()} end)`);
    }
    shown.push(`show(redis.call('MGET', ${keys.join()}))`);
    return `{\n${shown.join(',\n')}}`;
  }

  private body(): string {
    if (this.random(3) > 0) return this.filled(this.pick([...bodies, ...this.more]));
    const makers = [
      () => `return ${this.any(3)}`,
      () => `return ${this.any(2)}, ${this.any(2)}`,
      () => `local a, b = ${this.any(2)}, ${this.any(2)} return ${this.operation('a', 'b')}`,
      () => `local t = ${this.pick(tables)} t[#t + 1] = ${this.any(1)} return t, #t`,
      () => `local t = {} t[${this.string(1)}] = ${this.any(1)} return t, #t`,
      () => this.loop(),
      () => `local s = ${this.string(1)} return s:${this.pick(ofString)}(), #s`,
      () => `local t = ${this.pick(sortable)} table.sort(t) return t`,
    ];
    return this.pick(makers)();
  }

  private filled(body: string): string {
    const letters: Readonly<Record<string, () => string>> = {
      $a: () => this.any(1),
      $n: () => this.number(this.random(2)),
      $s: () => this.string(this.random(2)),
      $i: () => String(this.random(8) - 2),
      $t: () => this.pick(tables),
      $p: () => this.pick(patterns),
      $k: () => this.pick(keys),
      $j: () => this.json(),
      $c: () => this.filled(this.pick(commands)),
    };
    return body.replace(/\$[a-z]/g, (letter) => letters[letter]!());
  }

  private json(): string {
    const pieces = Array.from({ length: 1 + this.random(6) }, () => this.pick(jsonPieces));
    return `'${pieces.join('')}'`;
  }

  private loop(): string {
    const [from, to, step] = [this.random(5) - 2, this.random(9) - 2, this.pick([1, 2, -1, 0.5])];
    const head = `for i = ${from}, ${to}, ${step} do`;
    const cut = this.random(3) === 0 ? `if i > ${this.random(4)} then break end` : '';
    return `local s = '' ${head} ${cut} s = s .. i .. ${this.string(0)} end return s`;
  }

  private operation(a: string, b: string): string {
    return calculation(a, this.pick([...arithmetic, ...comparisons, '..', 'and', 'or']), b);
  }

  private any(depth: number): string {
    const kind = this.random(10);
    if (kind < 4) return this.number(depth);
    if (kind < 8) return this.string(depth);
    return kind === 8 ? this.pick(tables) : this.pick(['nil', 'true', 'false']);
  }

  private number(depth: number): string {
    if (depth === 0) return `(${this.pick(numbers)})`;
    const inner = () => this.any(depth - 1);
    const makers = [
      () => `(${this.pick(numbers)})`,
      () => `(${calculation(this.number(depth - 1), this.pick(arithmetic), inner())})`,
      () => `math.${this.pick(ofNumber)}(${inner()})`,
      () => `sound(math.${this.pick(['max', 'min', 'fmod', 'pow'])}(${inner()}, ${inner()}))`,
      () => `tonumber(${inner()})`,
      () => `tonumber(${this.string(0)}, ${this.pick([2, 8, 10, 16, 36])})`,
      () => `(#${inner()})`,
      () => `(-${this.pick(numbers)})`,
      () => `neg(${inner()})`,
      () => `bit.${this.pick(ofBits)}(${inner()}, ${this.random(40)})`,
      () => `(string.byte(${inner()}, ${this.random(5) - 2}))`,
      () => `(string.find(${this.string(0)}, ${this.pick(patterns)}))`,
    ];
    return this.pick(makers)();
  }

  private string(depth: number): string {
    if (depth === 0) return `(${this.pick(strings)})`;
    const inner = () => this.any(depth - 1);
    const text = () => this.string(depth - 1);
    const place = () => String(this.random(12) - 5);
    const makers = [
      () => `(${this.pick(strings)})`,
      () => `(${inner()} .. ${inner()})`,
      () => `tostring(${this.number(depth - 1)})`,
      () => `string.sub(${text()}, ${place()}, ${place()})`,
      () => `string.rep(${text()}, ${this.random(5) - 1})`,
      () => `string.format('${this.pick(formats)}', ${inner()})`,
      () => `(string.gsub(${text()}, ${this.pick(patterns)}, ${this.replacement()}))`,
      () => `string.match(${text()}, ${this.pick(patterns)})`,
      () => `table.concat(${this.pick(tables)}, ${text()})`,
      () => `type(${inner()})`,
      () => `cjson.encode(${this.pick([inner(), '{1,2,{3}}', `{a='b'}`])})`,
      () => `cmsgpack.pack(${inner()})`,
      () => `bit.tohex(${inner()}, ${this.random(10) - 2})`,
    ];
    return this.pick(makers)();
  }

  private replacement(): string {
    return this.pick([`'<%0>'`, `'x'`, `'%1'`, `'%%'`, `{a='z'}`, 'string.upper', `''`]);
  }
}
