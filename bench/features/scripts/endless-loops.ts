/** Endless loops over each Lua operator and library function, with arguments that make it slow. */

const setup = `
local n, f, tiny, huge = 3, 0.1 + 0.2, 5e-324, 1.7e308
local s, digits = string.rep('a', 200), '0.' .. string.rep('1234567', 40)
local long, twin = string.rep('a', 1000), string.rep('a', 999) .. 'a'
local t, words, empty = {}, {}, {}
for i = 1, 100 do t[i] = (i * 37 % 100) / 7 words[i] = s .. i * 37 % 100 end
local json, packed, double = cjson.encode(t), cmsgpack.pack(t), struct.pack('>d', f)
local function id(...) return ... end
local object = setmetatable({}, {__index = id, __newindex = id, __add = id, __call = id})
local endless = coroutine.create(function() while true do coroutine.yield() end end)
local x`;

export const operators = [
  ...['+', '-', '*', '/', '%', '^', '..'],
  ...['==', '~=', '<', '<=', '>', '>='],
  ...['and', 'or', 'not', '#'],
];

/** One expression per line, or several that are separated by semicolons. */
const table = `
n + f; digits + 1; object + 1; tiny - f; -digits; tiny * f; tiny / n; huge % f; huge % tiny
n ^ -7; n ^ -70; 7 ^ 300; 95 ^ -150; 10 ^ -300; 2 ^ -n; (-1) ^ 63; f ^ f; huge ^ 0.999; tiny ^ f
s .. n; f .. ''; huge .. ''; tiny .. ''
long == twin; long ~= twin; long < twin; long <= twin; long > twin; long >= twin
n and f; n or f; not n; #t; t[f]; empty[long]; object.field; object()
{n, f}; function() return n end

assert(n); collectgarbage('count'); gcinfo(); getmetatable(s); setmetatable(empty, empty)
ipairs(t); pairs(t); next(t, 50); rawequal(long, twin); rawget(t, long); rawset(empty, long, n)
pcall(error, t); pcall(id); xpcall(error, id); xpcall(error, error); select(50, unpack(t)); type(t)
loadstring('return 1'); loadstring('?'); load(function() end)
tostring(f); tostring(tiny); tostring(t)
tonumber(digits); tonumber('zzzzzzzzzz', 36); tonumber('0x1p-1074')

coroutine.create(id); coroutine.resume(endless); coroutine.running(); coroutine.status(endless)
coroutine.wrap(function() coroutine.yield() end)()

math.abs(f); math.ceil(f); math.floor(f); math.deg(tiny); math.rad(tiny); math.sqrt(tiny)
math.acos(f); math.asin(f); math.asin(0.7); math.atan(f); math.atan2(f, n); math.atan2(huge, huge)
math.cos(huge); math.sin(huge); math.sin(1e-90); math.tan(1e22); math.tan(huge)
math.cosh(f); math.sinh(f); math.tanh(59); math.exp(-700); math.log(f); math.log10(f)
math.pow(f, f)
math.fmod(huge, tiny); math.mod(huge, tiny); math.modf(huge); math.frexp(tiny); math.ldexp(f, -1070)
math.max(unpack(t)); math.min(unpack(t)); math.random(); math.randomseed(n)

string.byte(s, 1, -1); string.char(65, 66, 67); string.len(s); string.sub(s, 2); string.rep('', 1e4)
string.lower(s); string.upper(s); string.reverse(s); pcall(string.dump, id)
string.find(s, 'a-a-b'); string.find(long, s .. 'b', 1, true); string.match(s, '(a*)b')
string.gmatch(s, '%f[b]')(); string.gfind(s, '%bab')()
string.gsub(s, 'a', 'b'); string.gsub(s, '.', id)
string.format('%.17g', f); string.format('%.99f', huge); string.format('%.99e', tiny)
string.format('%q', s); string.format('%99d', n)

table.concat(t); table.getn(t); table.maxn(t); pcall(table.setn, t, 1)
table.foreach(t, function() end); table.foreachi(t, function() end)
table.insert(t, 1, table.remove(t, 1)); table.sort({unpack(t)}); table.sort({unpack(words)})

bit.band(huge, n); bit.bor(huge, n); bit.bxor(huge, n); bit.bnot(huge); bit.bswap(huge)
bit.lshift(huge, n); bit.rshift(huge, n); bit.arshift(huge, n); bit.rol(huge, n); bit.ror(huge, n)
bit.tobit(huge); bit.tohex(huge)

cjson.encode(t); cjson.encode(tiny); cjson.encode(words); cjson.decode(json); cjson.decode(digits)
cjson.new(); cjson.encode_sparse_array(); cjson.encode_max_depth(); cjson.decode_max_depth()
cjson.encode_number_precision(); cjson.encode_keep_buffer(); cjson.encode_invalid_numbers()
cjson.decode_invalid_numbers(); cjson.decode_array_with_array_mt()
cmsgpack.pack(t); cmsgpack.unpack(packed); cmsgpack.unpack_one(packed)
cmsgpack.unpack_limit(packed, 1)
struct.pack('>d', f); struct.pack('i8', -huge); struct.unpack('>d', double); struct.unpack('i8', s)
struct.size('bhid')

os.clock(); redis.sha1hex(s); redis.sha1hex(''); redis.error_reply(s); redis.status_reply(s)
redis.call('TIME'); redis.call('ZSCORE', 'z', tiny); redis.pcall('GET'); pcall(redis.call, 'nope')
redis.log(redis.LOG_DEBUG, s); redis.setresp(2); redis.set_repl(redis.REPL_ALL)
redis.replicate_commands(); redis.acl_check_cmd('GET', s); redis.breakpoint(); redis.debug(t)
`;

export const expressions = table
  .split(/[;\n]/)
  .map((each) => each.trim())
  .filter((each) => each !== '');

/** Returns a script that evaluates the expression `rounds` times, or until a limit stops it. */
export function loopOver(expression: string, rounds?: number): string {
  const head = rounds === undefined ? 'while true' : `for round = 1, ${rounds}`;
  return `${setup} ${head} do x = ${expression} end`;
}
