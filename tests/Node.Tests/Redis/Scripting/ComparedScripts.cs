using System.Text.RegularExpressions;

namespace AkkaKv.Node.Tests;

/// <summary>Scripts whose replies must match Valkey's. Each gets an unused key and the arguments <c>10</c> and <c>abc</c>.</summary>
/// <remarks>An indented line continues the script above it.</remarks>
internal static class ComparedScripts
{
    private const string Replies = """
        return
        return nil
        return {true, false, 1.9, -1.9, 'a', {}, {{1}}, nil, 5}
        return {1e15, 2^53, 2^63, -2^63, 1/0, 0/0}
        return {ok = 'fine'}
        return {err = 'MY failure'}
        return {{err = 'ERR a\r\nb'}, {ok = 'a\nb'}}
        return {ok = 5, err = 6, 7}
        return {double = 3.5}
        return {{double = 1e100}, {double = 1/0}, {double = 3}, {double = 1e-7}}
        return {map = {a = {1, 2}}}
        return {set = {a = true}}
        return {verbatim_string = {format = 'txt', string = 'hi'}}
        return function() end
        return cjson.null
        return setmetatable({}, {__index = function() error('raw access') end})
        return 1, 2
        redis.setresp(3) return {true, false}
        redis.setresp(3) return redis.call('get', KEYS[1]) == nil
        redis.setresp(3) redis.call('hset', KEYS[1], 'f', 'v') return redis.call('hgetall', KEYS[1])
        redis.setresp(3) redis.call('hset', KEYS[1], 'f', 'v') return redis.call('hrandfield', KEYS[1], 1, 'withvalues')
        redis.setresp(4)
        redis.setresp()
        return {#KEYS, #ARGV, ARGV[1] + 1, ARGV[2], table.remove(ARGV, 1), ARGV[1]}
        return {redis.status_reply('A'), redis.error_reply('B'), redis.error_reply('-C d'), redis.error_reply('E f\r\n')}
        return redis.error_reply(1)
        return redis.status_reply()
        return redis.error_reply('')
        return {redis.sha1hex(''), redis.sha1hex('\255\0'), redis.sha1hex(12)}
        return redis.sha1hex()
        return {redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING, redis.log(redis.LOG_DEBUG, 'a', 1)}
        redis.log(1)
        redis.log(9, 'a')
        return {redis.REPL_NONE, redis.REPL_AOF, redis.REPL_SLAVE, redis.REPL_REPLICA, redis.REPL_ALL, redis.replicate_commands()}
        redis.set_repl(redis.REPL_ALL) return server == redis
        redis.set_repl(9)
        """;

    private const string Commands = """
        local r = redis.call('set', KEYS[1], '\0\255é') return {type(r), r.ok, redis.call('get', KEYS[1]), #'é'}
        return {redis.call('get', KEYS[1]) == false, redis.call('incrby', KEYS[1], 5), redis.call('mget', KEYS[1], KEYS[1])}
        redis.call('hset', KEYS[1], 'a', 1, 'b', 2) return {redis.call('hgetall', KEYS[1]), redis.call('hmget', KEYS[1], 'a', 'x')}
        local r = {} for i, n in ipairs{1700000000000123, 0.1, 1/3, -1.5, 1e15, 1e17, 1e25, 1e-5, 1.5e-9, 2^53, 12345.678, 1/0} do
          r[i] = redis.call('echo', n) end return r
        redis.call('set', KEYS[1], 'v', 'pxat', 4102444800 * 1000) return redis.call('pexpiretime', KEYS[1])
        redis.call('set', KEYS[1], 'x') return redis.call('incr', KEYS[1])
        redis.call('set', KEYS[1], 'x')
          local r = redis.pcall('hget', KEYS[1], 'f') return {type(r), r.err}
        redis.call('set', KEYS[1], 'x') return {pcall(redis.call, 'incr', KEYS[1])}
        redis.call('set', KEYS[1], 'x') return {xpcall(function() redis.call('incr', KEYS[1]) end, function(e) return e.err end)}
        redis.call('set', KEYS[1], 'kept')
          error('after the write')
        return redis.call()
        return redis.pcall()
        return redis.call('set', KEYS[1], {})
        return redis.call('set', KEYS[1], nil)
        return redis.call('nosuch')
        return redis.call('get')
        return redis.call('multi')
        return redis.call('eval', 'return 1', 0)
        return {redis.call('ping'), redis.call('publish', 'nobody', 'x'), #redis.call('time')}
        """;

    private const string Errors = """
        return a
        a = 1
        function f() end
        redis = 1
        redis.call = 1
        string.x = 1
        cjson.encode = nil
        _G = {}
        rawset(_G, 'a', 1)
        setmetatable(_G, {})
        setmetatable(math, nil)
        getmetatable(_G).__index = {}
        getmetatable('').__index = {}
        table.insert(table, 1)
        return io
        return print
        return require
        return debug
        return loadfile
        return dofile
        error('a')
        error('a', 0)
        error(42)
        error({})
        error({err = 'CODE text'})
        error(redis.error_reply('CODE text'))
        local function f() error('deep', 2) end
          f()
        assert(false)
        assert(nil, 'why')
        return {pcall(error)}
        return {pcall(error, {1})}
        return {pcall(function() error('x') end)}
        return {pcall(function() local t = nil; return t.x end)}
        return {pcall(5)}
        return {xpcall(function() return 1, 2 end, error)}
        return {xpcall(function() error('x') end, function(e) return e .. '!' end)}
        local t = {} t.a.b = 1
        local t return (function() return t.x end)()
        local t; (function() t.x = 1 end)()
        local t = {} t.f()
        local f f()
        return redis.nosuch()
        return 1 + nil
        local x return x * 2
        return 1 + {}
        return ARGV[2] + 1
        return tonumber(ARGV[3]) < 1
        return 1 < 'a'
        return {} <= {}
        return 'a' .. {}
        return #5
        local t = {} t[nil] = 1
        local t = {} t[0/0] = 1
        for i = 1, 'x' do end
        for k in pairs(nil) do end
        return math.floor()
        return string.rep('a', 'b')
        return (
        return 1 +
        x = = 1
        if true then
        local 1
        return 'a
        retur 1
        for i = 1 do end
        return 1 2
        local t = {1,
          2
        """;

    private const string Language = """
        return {tostring(10/2), tostring(0.1 + 0.2), tostring(1/3), tostring(1e14), tostring(1e15), tostring(2^53), tostring(-1/0)}
        return 1700000000000 .. ':' .. 1700000000000123 .. ':' .. 0.00001 .. ':' .. 100/3 .. ':' .. 1e100 .. ':' .. .5
        return {0xff+1, ({7})[0x1], 0XA*2, 1e2, 3e+0, 5 % -3, -5 % 3, tostring(5.5 % 2), 2^10, '0x10' + 0, ' 5 ' * '2'}
        return {'\65\066\x41\-\z\\', [==[a]]\n]==], "\"'", #'\0'} -- it's a comment
        --[[ it's ]] local _ENV = 1 return _ENV + (function() return _ENV end)()
        return {tonumber('1e2'), tonumber(' 7 '), tonumber('0x1F'), tonumber('z', 36), tonumber('101', 2), tostring(tonumber('1x'))}
        return {tostring(tonumber('')), tostring(tonumber(nil)), tostring(tonumber(false)), tostring(tonumber('inf')), tonumber('-5.')}
        return {select('#'), select('#', nil, nil), select(-1, 1, 2), select(2, 'a', 'b', 'c')}
        return {unpack({1, 2, 3}, 2)}
        return {pcall(unpack, {}, 1, 1e7)}
        return {pcall(unpack, {}, -2^31, 2^31 - 1)}
        return {type(nil), type(type), type(cjson.null), type(_G), _VERSION, rawequal(_G._G, _G), rawget(math, 'pi') > 3}
        local t = {} for i = 100, 1, -1 do t[i] = i end return {#t, table.getn(t), #{1, 2, nil, 4}, #{n = 1}, #{nil}}
        local t = {a = 1, b = 2, 3} for k in pairs(t) do t[k] = nil end return next(t) == nil
        local n = 0 for i = 10, 1, -3 do n = n + i end repeat local d = n n = n - 1 until d < 20 return n
        local fs = {} for i = 1, 3 do fs[i] = function() i = i + 1 return i end end return {fs[1](), fs[1](), fs[3]()}
        local function f(a, b, ...) return select('#', ...), a, b, ... end return {{f()}, {f(1, 2, 3, 4)}, {(f(1, 2, 3))}}
        local V = {} V.__index = V V.__add = function(a, b) return a.n + b end V.__unm = function(a) return -a.n end
          V.__concat = function(a, b) return 'joined' end V.__call = function(a, b, c) return c, b end
          V.__tostring = function() return 'V' end V.__len = function() return 9 end function V:get() return self.n end
          local v = setmetatable({n = 2}, V) return {v + 1, -v, 'a' .. 'b' .. v .. 'c', tostring(v), #v, v:get(), v(1, 2)}
        local m = {__eq = function() return true end, __lt = function(a, b) return a[1] < b[1] end}
          local a, b = setmetatable({1}, m), setmetatable({2}, m) return {a == b, a == {}, a == 1, a < b, a <= b, a >= b, a ~= b}
        local log = {} local t = setmetatable({}, {__newindex = function(t, k, v) rawset(t, k, v * 2) end, __index = {x = 1}})
          t.a = 2 t.a = t.a + 1 setmetatable(log, {__newindex = t}).b = 5 return {t.a, t.b, t.x, rawget(log, 'b') == nil}
        local t = setmetatable({}, {__metatable = 'locked'}) return {getmetatable(t), pcall(setmetatable, t, {})}
        local t = {} setmetatable(t, {__index = t}) return t.x
        local c = coroutine.create(function(a) local b = coroutine.yield(a + 1) return b * 2, coroutine.status(coroutine.running()) end)
          return {{coroutine.resume(c, 1)}, coroutine.status(c), {coroutine.resume(c, 5)}, coroutine.status(c), {coroutine.resume(c)}}
        local r = {} for v in coroutine.wrap(function() for i = 1, 3 do coroutine.yield(i) end end) do r[#r + 1] = v end return r
        return {coroutine.resume(coroutine.create(function() coroutine.yield(redis.call('incr', KEYS[1])) end))}
        return {coroutine.resume(coroutine.create(function() error('inside') end))}
        return {coroutine.resume(coroutine.create(function() return pcall(coroutine.yield) end))}
        return {loadstring('return 1 + ...')(2), loadstring('\27Lua') == nil, (select(2, loadstring('return +')))}
        """;

    private const string Libraries = """
        local s = 'Hello\200' return {s:upper(), s:lower(), s:len(), s:reverse(), s:rep(2), s:rep(-1), s:sub(2, -2), s:sub(0), s:sub(9)}
        return {string.char(0, 255), string.len(123), ('abc'):byte(-2, 10)}
        return string.char(256)
        return {{('a.b'):find('.', 1, true)}, {('a.b'):find('%.')}, {('abc'):find('(b)()')},
          {('abc'):find('', 10)}, {('abc'):find('c', -1)}}
        return {{('k=v; x=1'):match('^(%w+)=(%w*)')}, ('f(a(b))c'):match('%b()'),
          ('THE (quick) fox'):match('%f[%a]%l+'), ('aXa'):match('(a)%u%1')}
        return {{('abc'):gsub('', '-')}, {('a b'):gsub('(%w)', '%1%0%%')}, {('aaa'):gsub('^a', 'b')}, {('aaa'):gsub('a', 'b', 2)}}
        return {('$a $b'):gsub('%$(%w)', {a = 1}), ('1 2'):gsub('%d', function(d) if d == '1' then return d * 5 end end)}
        local r = {} for k, v in ('a=1, b=2'):gmatch('(%w+)=(%w+)') do r[#r + 1] = k .. v end return r
        return ('a'):find('[a')
        return ('a'):find('%')
        return ('a'):match('(a')
        return ('a'):gsub('a', '%2')
        return string.format('%5d|%-5d|%05d|%+d|%x|%#X|%o|%c|%5.2s|%-4s|%%|%.3d|%i', 1, 2, -3, 4, 255, 255, 8, 65, 'abc', 1.5, 7, 3.9)
        return string.format('%f|%.0f|%.0f|%.2f|%8.3e|%g|%g|%G|%.17g|%#g|%010.2f',
          1/3, 0.5, 1.5, 0.125, 1234.5, 1e5, 1e6, 1e-10, 0.1, 1, -1)
        return string.format('%d %.0f %s %q', 1700000000000123, 2^63, 1700000000000123, 'a"\n\r\0\\')
        return string.format('%100d', 1)
        return string.format('%d')
        return string.format('%y', 1)
        return string.format('%s', {})
        local t = {3, 1} table.insert(t, 2) table.insert(t, 1, 9) return {table.remove(t, 2), table.remove(t), table.concat(t, ','), #t}
        local t = {5, 3, 9, 1} table.sort(t) local u = {'b', 'a', 'B'} table.sort(u, function(a, b) return a > b end) return {t, u}
        return {table.maxn({1, [7] = 1}), table.concat({1, 2, 3}, '-', 2, 3), table.concat({}), select('#', table.remove({}))}
        local n = 0 table.foreach({a = 1}, function(k, v) n = n + v end) table.foreachi({5, 6}, function(i, v) n = n + i * v end) return n
        return table.concat({1, {}})
        return {math.floor(-1.5), math.ceil(1.2), math.max(1, '5', 3), math.min(2, 1), math.abs(-3), math.fmod(-7, 3), math.pow(2, 5)}
        return {tostring(math.sqrt(2)), tostring(math.log(10)), math.ldexp(3, 2), {math.frexp(8)}, {math.modf(3.5)}, tostring(math.huge)}
        math.randomseed(ARGV[1]) return {tostring(math.random()), math.random(1000), math.random(-5, 5000)}
        return math.random(0)
        return {bit.tobit(2^32 + 5), bit.band(0xff, 0x0f, 3), bit.bor(1, 2), bit.bxor(5, 1), bit.bnot(0), bit.tobit(0xffffffff)}
        return {bit.lshift(1, 31), bit.rshift(-1, 28), bit.arshift(-256, 4), bit.rol(1, 33), bit.ror(1, 1), bit.bswap(0x01020304)}
        return {bit.tohex(255), bit.tohex(-1, -4), bit.tohex(65535, -2147483648)}
        return {struct.pack('>I2<i4bsc2d', 258, -2, -1, 'ab', 'xyz', 1.5), struct.size('!4bi'), struct.unpack('>HBc0s', '\1\2\2abcd\0')}
        return {struct.unpack('<hf', struct.pack('<hf', -2, 2))}
        return struct.unpack('i4', 'a')
        return struct.pack('>I2147483648', 1)
        return cjson.encode({1, 'a/"\n\1\127\200', true, cjson.null, {}, {a = {1.5}}, 1e15, 0.1, {[2] = 1}, {[1.5] = 1}})
        return cjson.encode({[100] = 1})
        return cjson.encode(0/0)
        return cjson.encode(type)
        local t = {} t[1] = t return cjson.encode(t)
        local v = cjson.decode(' {"a": [1, -2.5e1, "\\u00e9\\ud83d\\ude00\\n", null, false], "b": {}} ')
          return {#v.a, v.a[2], v.a[3], v.a[4] == cjson.null, v.a[5] == false, next(v.b) == nil, cjson.decode(7)}
        return cjson.decode('{"a" 1}')
        return cjson.decode('[1,]')
        return cjson.decode('{1:2}')
        return cjson.decode('1 2')
        return cjson.decode('nope')
        return cjson.decode('')
        return cjson.decode('"\\q"')
        return cjson.decode('"abc')
        return cjson.decode(string.rep('[', 1001))
        return cmsgpack.pack(0, 127, 128, 65536, 2^32, -1, -33, -200, -40000, -2^40, 0.5, 0.1, 1/0, true, nil, {}, {a = 1}, {1, {2}})
        return {cmsgpack.pack(('a'):rep(32)), #cmsgpack.pack(('a'):rep(300)), #cmsgpack.pack(('a'):rep(70000))}
        return {cmsgpack.unpack(cmsgpack.pack(-200, 2^40, 'x', {1, {2}}, {unpack({1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16})}))}
        local p = cmsgpack.pack(1, 2, 3) return {{cmsgpack.unpack_one(p, 0)}, {cmsgpack.unpack_limit(p, 2, 1)}}
        local t = {} t[1] = t return cmsgpack.pack(t)
        return cmsgpack.unpack('\221\255\255\255\255')
        return cmsgpack.unpack('\193')
        """;

    private const string Shebangs = """
        #!lua
          return redis.call('incr', KEYS[1])
        #!lua flags=no-writes,allow-stale
          return redis.call('incr', KEYS[1])
        #!lua flags=
          error('on line 2')
        #!lua flags=unknown
          return 1
        #!lua name=a
          return 1
        #!lua
        """;

    public static IEnumerable<string> All =>
        new[] { Replies, Commands, Errors, Language, Libraries, Shebangs }.SelectMany(group => Regex.Split(group, @"\n(?! )"));
}
