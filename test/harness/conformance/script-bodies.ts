/**
 * What generated scripts do, beside single expressions. The letters stand for something random:
 * $a anything, $n a number, $s a string, $i a small whole number, $t a table, $p a pattern,
 * $k a key, $c a command with its arguments, $j something like JSON in quotes.
 */

/** Each begins at the margin; lines with `--` are headings. */
export function bodiesIn(text: string): readonly string[] {
  const blocks = text.trim().split(/\n(?=\S)/);
  return blocks
    .filter((block) => !block.startsWith('--'))
    .map((block) => block.replace(/\n\s+/g, ' '));
}

export const bodies = bodiesIn(String.raw`
-- Closures and varargs
local function from(n) return function(by) n = n + by return n end end local c, d = from($i),
  from($i) return c(1), c($n), d(2)
local fs = {} for i = 1, 3 do fs[i] = function() i = i + $i return i end end return fs[1](),
  fs[1](), fs[3]()
local function f(...) local a, b = ... return select('#', ...), a, b end return f($a, $a, nil)
local function f(...) return ... end return (f($a, $a)), f($a, $a)
local function f(...) return #{...}, {...} end return f($n, $s, $i)
local function f(...) return arg.n, #arg, arg end return f($a, $n, $s)
local function f(a, ...) return a, arg, unpack(arg, $i, $i) end return f($a, $a, $a)
local function f(...) local a = $a return arg, (select($i, ...)) end return f($a, $a)
local arg = $a local function f(...) local function g() return arg end return g(), g end return
  f($a)
local function f(...) local function g(...) return select('#', ...), arg end return g(arg[$i]), arg
  end return f($a, $a)
local function f(arg, ...) arg[1] = $a return arg, arg.n end return f($a, $n)
local function f(...) local n = arg.n return function(...) n = n + #arg return n end end return
  f($a)($n, $s), f()()
return arg, ...
return select($i, $a, $a, $a)
return unpack({$n, $s, $i}, $i, $i)
local function fib(n) if n < 2 then return n end return fib(n - 1) + fib(n - 2) end return
  fib($i + 3)
local a, b, c = (function() return $a, $a end)() a, b = b, a return a, b, c
-- Loops and branches
local n, s = $i, '' while n < 9 do n = n + 2 if n == 4 then s = s .. 4 elseif n > 7 then break
  else s = s .. $s end end return s, n
local n = 0 repeat local stop = n >= $i n = n + 1 until stop return n
local s = '' for i, v in ipairs($t) do for j = i, 1, -1 do if j == 2 then break end s = s .. j
  .. type(v) end end return s
local t = {} for k, v in pairs({a = $a, b = $a, 3, 4}) do t[#t + 1] = tostring(k) end
  table.sort(t) return t, #t
for i = $a, $i do return i end
local s = '' for a, b in string.gmatch($s, $p) do s = s .. a .. (b or '-') end return s
if $a then return 1 elseif $a then return 2 else return 3 end
local a = $a local b = not a and $a or $a return b, not b
-- Errors
local ok, e = pcall(error, {code = $a}) return ok, type(e), e.code
local ok, e = pcall(error, {err = $s}) return ok, e
return pcall(function() error($a, $i % 3) end)
return pcall(assert, $a, $a)
return xpcall(function() return $n + $a end, function(e) return 'x' .. tostring(e) end)
error($a)
error(redis.error_reply($s))
local t = $t return t.x.y
local t = {a = {}} t.a.b = $a return t.a.b, t.a.b.c
local s = $a return s:upper()
local n = $a n() return n
local n = 0 return load(function() n = n + 1 return n < 3 and $a or nil end)
local n = 0 local f, e = load(function() n = n + 1 return ({'return ', 1, $s})[n] end, $s) return
  e, f and f()
-- Coroutines
local co = coroutine.create(function(a, b) local c = coroutine.yield($a, b) return c, $a end)
  return coroutine.status(co), {coroutine.resume(co, $a, 2)}, {coroutine.resume(co, $a)},
  {coroutine.resume(co)}, coroutine.status(co)
local s = '' for a, b in coroutine.wrap(function() for i = 1, $i do coroutine.yield(i, $s) end
  end) do s = s .. a .. b end return s
local co = coroutine.wrap(function(a) return $a + coroutine.yield(a) .. $s end) return co($a),
  co($a), co()
local function tree(n) if n > 0 then tree(n - 1) coroutine.yield(n) tree(n - 1) end end local s
  = '' for n in coroutine.wrap(function() tree(3) end) do s = s .. n end return s
local co = coroutine.create(function() return $a, pcall(coroutine.yield, $a) end) return
  coroutine.resume(co)
local co = coroutine.wrap(function() local t = {coroutine.yield(1), k = coroutine.yield(2),
  coroutine.yield(3)} return t, t.k end) return co(), co($a), co($a), co($a)
local co = coroutine.create(function() return redis.call($c), coroutine.yield(redis.pcall($c))
  end) return coroutine.resume(co), type(co)
return coroutine.running(), pcall(coroutine.wrap(function() $a() end))
return coroutine.resume($a), coroutine.create($a)
-- Tables and metatables
local n = 0 local function f() n = n + 1 return n end local t = {f(), k = f(), [$i + 3] = f(),
  f(), (f())} return t, t.k, #t
local t = {[1] = $a, $a, [2] = $a, $a, unpack($t)} return t[1], t[2], t[3]
local t = $t table.insert(t, $a) table.insert(t, 1, $s or 1) return t, #t, table.remove(t, $i),
  t
local t = $t return table.remove(t), table.remove(t, 1), t, table.maxn(t)
local t = {5, 3, 9, $n} table.sort(t, function(a, b) return a > b end) return t
return table.concat({1, $n, $s}, $s, $i, $i)
return next({$a}), next({}), rawequal($a, $a), rawget({$a}, 1)
local t = setmetatable({b = $a}, {__index = function(t, k) return k .. '!' end}) return t.a,
  t.b, t[$s], rawget(t, 'a')
local m = {} for _, e in ipairs({"add", "concat", "unm", "call", "lt", "eq"}) do m["__" .. e] =
  function(a, b) return type(a) .. e .. type(b) end end local t, u = setmetatable({}, m),
  setmetatable({}, m) return t + $a, $s .. t, t($a), tostring(t < u) .. tostring(t == u)
local log = {} local t = setmetatable({}, {__newindex = function(t, k, v) log[#log + 1] = k
  rawset(t, k, v) end}) t.a = 1 t.a = 2 t[$s] = $a return log, t.a
return setmetatable({}, {__tostring = function() return $a end}), tostring(setmetatable({},
  {__tostring = function() return $s end}))
-- Strings
return string.gsub($s, $p, function(a, b) return $a end)
return string.gsub($s, $p, function(a, b) return '<' .. a .. (b or '') .. '>' end, $i)
return string.gsub($s, $p, {a = $a, b = false, l = 1})
return string.find($s, $p, $i)
return string.find($s, $s, $i, true)
return string.match($s, $p, $i)
return string.format('%s|%5d|%-6.2f|%q', $a, $n, $n, $s)
return string.format('%5s%%%x%c', $s, $n, $i + 60)
return string.byte($s, $i, $i)
return string.char($i, $n)
return tonumber($s), tonumber($s, $i), tostring($n), ($s):len()
return $s < $s, $s == $s, $a < $a, $a == $a
return loadstring('return ' .. $s)
local f = loadstring('local a, b = ... return b, a') return f($a, $a)
return loadstring($s)
-- The libraries beside Lua's own
return cjson.decode(cjson.encode($t)), cjson.encode({$a, $n})
return cjson.decode('{"a":[1,2.5,{"b":null}],"c":"\\u00e9\\n"}').a, cjson.decode('[' .. $n ..
  ',"x"]')
return cjson.decode($s)
return cjson.decode($j)
return cjson.decode($j), cjson.decode($j)
local j = cjson.new() j.encode_number_precision($i + 3) j.encode_sparse_array($i > 2, $i, $i)
  return j.encode($t), j.encode({[$i] = $a}), j.encode($n)
local j = cjson.new() j.decode_invalid_numbers(false) j.decode_max_depth(2) return j.decode($j)
return cjson.decode("[null]")[1] == cjson.null, cjson.encode({[$s] = $a})
return cmsgpack.unpack(cmsgpack.pack($a, $t, $n))
return cmsgpack.unpack($s)
return struct.unpack('>I2i4', struct.pack('>I2i4', $n, $n))
return struct.pack('<hBs', $n, $n, $s), struct.unpack('<dLf', struct.pack('<dLf', $n, $i, $n))
return struct.unpack('c3', $s), struct.size('!8bdi')
return bit.band($n, $n, $n), bit.bnot($n), bit.bswap($n), bit.tobit($n)
return math.modf($n), math.frexp($n)
return math.ldexp($n, $i), math.atan2($n, $n), sound(math.log10($n))
math.randomseed($i) return math.random($i + 6), math.random(), math.random($i, 9)
return redis.sha1hex($s), redis.status_reply($s), redis.error_reply($s)
-- Keys
return redis.call($c)
return redis.pcall($c)
redis.call($c) redis.call($c) return redis.call($c)
local r = redis.pcall($c) return type(r), redis.call($c)
redis.call('SET', $k, $a) return redis.call('GET', $k), redis.call('STRLEN', $k)
local n = tonumber(redis.call('GET', $k) or $i) redis.call('SET', $k, n + 1) return n
if redis.call('EXISTS', $k) == 0 then redis.call('SET', $k, $n, 'EX', 100) end return
  redis.call('INCR', $k), redis.call('TTL', $k)
local r = redis.call('MGET', 'a', 'b', 'c') return r, #r, r[1] == false, tostring(r[2])
return pcall(redis.call, 'INCR', $k), redis.pcall('INCRBY', $k, $a)
`);

export const commands: readonly string[] = [
  "'GET', $k",
  "'SET', $k, $a",
  "'SET', $k, $a, 'NX'",
  "'SET', $k, $s, 'XX', 'GET'",
  "'SET', $k, $s, 'EX', $n",
  "'SETNX', $k, $a",
  "'SETEX', $k, $n, $a",
  "'GETSET', $k, $a",
  "'GETDEL', $k",
  "'GETEX', $k, 'PERSIST'",
  "'MSET', $k, $a, $k, $a",
  "'MGET', $k, $k",
  "'MSETNX', $k, $a, $k, $a",
  "'APPEND', $k, $a",
  "'STRLEN', $k",
  "'GETRANGE', $k, $i, $i",
  "'SETRANGE', $k, $i, $s",
  "'INCR', $k",
  "'DECR', $k",
  "'INCRBY', $k, $n",
  "'DECRBY', $k, $a",
  "'INCRBYFLOAT', $k, $n",
  "'DEL', $k, $k",
  "'EXISTS', $k, $k",
  "'TYPE', $k",
  "'RENAME', $k, $k",
  "'COPY', $k, $k",
  "'EXPIRE', $k, $n",
  "'PEXPIRE', $k, 5000",
  "'TTL', $k",
  "'PTTL', $k",
  "'PERSIST', $k",
  "'SETBIT', $k, $i, $i",
  "'GETBIT', $k, $i",
  "'BITCOUNT', $k",
  "'HSET', $k, $s, $a",
  "'HGET', $k, $s",
  "'HGETALL', $k",
  "'HINCRBY', $k, $s, $n",
  "'HDEL', $k, $s",
  "'HMGET', $k, $s, $s",
  "'HLEN', $k",
  "'DUMP', $k",
  "'HSETNX', $k, $s, $a",
  "'ZADD', $k, $i, $s",
  "'ZINCRBY', $k, $i, $s",
  "'ZRANGE', $k, 0, -1, 'WITHSCORES'",
  "'ZSCORE', $k, $s",
  "'ZREM', $k, $s",
  "'ZPOPMIN', $k",
  "'ZUNION', 2, $k, $k, 'WITHSCORES'",
  "'GET'",
  "'NONE', $k",
  '$a',
  "'ECHO', $s",
  "'PING'",
  "'get', $k, $a",
  "'SET', $k, $t",
];
